/* SPDX-License-Identifier: Apache-2.0 */
/* lockctl dev: a temporary node with both gateways, until a signal arrives or a command ends (ADR 55). */
#include "cli/args/arguments.h"
#include "cli/base/report.h"
#include "cli/dev/environment.h"
#include "cli/dev/runner.h"

#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

enum { START_LIMIT_MS = 60000 };

struct dev {
	char *const *command;        /* NULL: none */
	const char *listen;          /* NULL: the default */
	char token[DEV_TOKEN_BYTES]; /* empty: the gateways have no user */
	struct signals signals;
	struct dev_directory directory;
	struct dev_service services[DEV_SERVICES];
	struct dev_runner runner;
	bool ending;
	int exit_status;
	int exit_signal; /* 0: none */
};

static void end_with(struct dev *dev, int exit_status) {
	if (!dev->ending)
		dev->exit_status = exit_status;
	dev->ending = true;
}

static void end_by_signal(struct dev *dev, int signal) {
	if (!dev->ending)
		dev->exit_signal = signal;
	end_with(dev, EXIT_SIGNALLED + signal);
}

/* If a service fails while the command runs, the command continues and determines the exit status. */
static void take_exit(struct dev *dev, pid_t pid, int status) {
	for (int i = 0; i < DEV_SERVICES; i++) {
		if (pid != dev->services[i].pid)
			continue;
		dev_service_report_exit(&dev->services[i], status, dev->listen != NULL);
		if (!dev->runner.pid)
			end_with(dev, EXIT_OTHER);
	}
	if (pid == dev->directory.cleaner)
		dev->directory.cleaner = 0;
	if (pid != dev->runner.pid)
		return;
	dev->runner.pid = 0;
	if (WIFSIGNALED(status))
		end_by_signal(dev, WTERMSIG(status));
	else
		end_with(dev, WEXITSTATUS(status));
}

static void take_signal(struct dev *dev, const struct signalfd_siginfo *info) {
	const int signal = (int)info->ssi_signo;
	const bool typed = (signal == SIGINT || signal == SIGQUIT) && info->ssi_code == SI_KERNEL;

	if (signal == SIGCHLD || signal == SIGCONT)
		return;
	if (signal_stops(signal))
		(void)signals_stop(signal);
	else if (!dev->command)
		end_with(dev, 0);
	else if (!dev->runner.pid)
		end_by_signal(dev, signal);
	else if (!typed) /* the terminal has sent ^C to the command too */
		(void)kill(dev->runner.pid, signal);
}

/* Returns false if nothing has happened within the limit; -1 means no limit. */
static bool await_event(struct dev *dev, int limit_ms) {
	struct pollfd fds[DEV_SERVICES + 1] = {[DEV_SERVICES] = {.fd = dev->signals.fd, .events = POLLIN}};
	struct signalfd_siginfo info;
	int status, n;
	pid_t pid;

	for (int i = 0; i < DEV_SERVICES; i++)
		fds[i] = (struct pollfd){.fd = dev->services[i].log_fd, .events = POLLIN};
	n = poll(fds, DEV_SERVICES + 1, limit_ms);
	for (int i = 0; i < DEV_SERVICES; i++)
		dev_service_read_log(&dev->services[i]);
	while (read(dev->signals.fd, &info, sizeof info) == sizeof info)
		take_signal(dev, &info);
	while ((pid = waitpid(-1, &status, WNOHANG)) > 0)
		take_exit(dev, pid, status);
	return n != 0;
}

/* A wrong guess is safe, because gateways without a user refuse other hosts. */
static bool is_loopback(const char *address) {
	return strstr(address, "127.0.0.1:") == address || strstr(address, "[::1]:") == address ||
	       strstr(address, "localhost:") == address;
}

/* The gateways start after the node has elected itself, so that their first view of the cluster is complete. */
static void start_services(struct dev *dev) {
	const struct dev_service_options options = {&dev->directory, dev->services[DEV_NODE].address,
						    .free_port = dev->command != NULL, .listen = dev->listen,
						    .has_user = dev->listen && !is_loopback(dev->listen)};

	if (options.has_user && dev_directory_add_user(&dev->directory, dev->token))
		end_with(dev, EXIT_OTHER);
	for (int i = 0; i < DEV_SERVICES && !dev->ending; i++) {
		int r = dev_service_start(&dev->services[i], &options);

		if (r)
			end_with(dev, r);
		while (!dev->services[i].ready && !dev->ending) {
			if (await_event(dev, START_LIMIT_MS))
				continue;
			report("dev: %s is not ready after %d s; check that it has the version of lockctl",
			       dev->services[i].path, START_LIMIT_MS / 1000);
			end_with(dev, EXIT_OTHER);
		}
	}
}

static int announce(void) {
	int r;

	dev_environment_print();
	r = report_stdout();
	if (r == 0)
		report("dev: ready; the locks are lost when this command ends");
	return r;
}

static int admit_clients(struct dev *dev) {
	int r;

	if (*dev->token)
		report("dev: warning: with --listen %s, other hosts may reach lockd-web and lockd-redis; clients need "
		       "LOCKD_BEARER_TOKEN, which they send unencrypted, and LOCKD_ALLOW_PLAINTEXT=1",
		       dev->listen);
	if (!dev->command)
		dev_environment_warn(dev->services);
	r = dev_environment_set(dev->services, dev->token);
	if (r)
		return r;
	return dev->command ? dev_runner_start(&dev->runner, dev->command, &dev->signals) : announce();
}

static void serve(struct dev *dev) {
	start_services(dev);
	if (!dev->ending) {
		int r = admit_clients(dev);

		if (r)
			end_with(dev, r);
	}
	while (!dev->ending)
		(void)await_event(dev, -1);

	dev_runner_finish(&dev->runner);
	for (int i = DEV_SERVICES - 1; i >= 0; i--)
		dev_service_stop(&dev->services[i]);
	dev_directory_remove(&dev->directory);
	while (waitpid(-1, NULL, WNOHANG) > 0)
		continue;
}

/* Keeps lockctl's own files from becoming a standard stream that the caller has closed. */
static void reserve_standard_streams(void) {
	for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
		if (fcntl(fd, F_GETFD) < 0)
			(void)open("/dev/null", O_RDONLY | O_CLOEXEC);
}

int verb_dev(const struct arguments *arguments) {
	struct dev dev = {.command = arguments->command, .listen = arguments->listen};
	int r = 0;

	for (int i = 0; i < DEV_SERVICES; i++)
		if (dev_service_init(&dev.services[i], (enum dev_service_kind)i))
			r = EXIT_OTHER;
	if (r)
		return r;
	reserve_standard_streams();
	dev_environment_clear();
	r = signals_block(&dev.signals);
	if (r)
		return r;
	/* A closed pipe on standard error must not end the cluster under the command, which gets the earlier mask. */
	signals_mask_one(SIG_BLOCK, SIGPIPE);

	r = dev_directory_create(&dev.directory);
	if (r)
		return r;
	serve(&dev);
	if (dev.exit_signal)
		signals_die(dev.exit_signal);
	return dev.exit_status;
}
