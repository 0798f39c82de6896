/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/dev/service.h"
#include "cli/base/report.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

static const struct program {
	const char *name;              /* also of its Debian package */
	const char *installed, *built; /* its directory, relative to that of lockctl */
	int default_port;
	const char *listening; /* the log message that precedes the address */
	const char *ready;
} programs[DEV_SERVICES] = {
	[DEV_NODE] = {"lockd", LOCKCTL_BIN_TO_SBIN "/", "../lockd/", 7600, "listening client=", "ready: "},
	[DEV_WEB] = {"lockd-web", "", "../web/", 7680, "listening on ", "listening on "},
	[DEV_REDIS] = {"lockd-redis", "", "../gateways/redis/", 7379, "listening on ", "listening on "},
};

static bool find_in(struct dev_service *service, const char *own_directory, const char *relative) {
	char path[2 * PATH_MAX];

	(void)snprintf(path, sizeof path, "%s/%s%s", own_directory, relative, programs[service->kind].name);
	return realpath(path, service->path) != NULL;
}

int dev_service_init(struct dev_service *service, enum dev_service_kind kind) {
	const struct program *program = &programs[kind];
	char own[PATH_MAX];

	*service = (struct dev_service){.kind = kind, .log_fd = -1};
	if (!realpath("/proc/self/exe", own)) {
		report("dev: cannot find lockctl's directory through /proc/self/exe: %s; mount /proc", strerror(errno));
		return EXIT_OTHER;
	}
	*strrchr(own, '/') = '\0';
	if (find_in(service, own, program->installed) || find_in(service, own, program->built))
		return 0;
	report("dev: %s is not installed as %s/%s%s; install the package %s, or build and install all programs",
	       program->name, own, program->installed, program->name, program->name);
	return EXIT_OTHER;
}

/* The variables of a systemd service would give the node that service's socket, certificates and notifications. */
static void leave_systemd_service(void) {
	static const char *const names[] = {"STATE_DIRECTORY", "RUNTIME_DIRECTORY", "CREDENTIALS_DIRECTORY",
					    "NOTIFY_SOCKET", "WATCHDOG_USEC"};

	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		(void)unsetenv(names[i]);
}

/* The node authenticates no client, so it always stays on loopback. */
static void choose_address(struct dev_service *service, const struct dev_service_options *options) {
	const char *address = options->listen && service->kind != DEV_NODE ? options->listen : "127.0.0.1:";
	const char *colon = strrchr(address, ':');
	long port = options->free_port ? 0 : programs[service->kind].default_port;

	if (options->listen && service->kind == DEV_WEB)
		port = strtol(colon + 1, NULL, 10);
	(void)snprintf(service->listen, sizeof service->listen, "%.*s:%ld", (int)(colon - address), address, port);
}

/* The data directory is relative, because lockd refuses some paths that are valid in TMPDIR. A user replaces
 * --allow-writes, because the clients of a forwarded port can appear to be local. */
static void execute(const struct dev_service *service, const struct dev_service_options *options) {
	const char *path = service->path, *address = service->listen;
	const char *anonymous = service->kind == DEV_WEB ? "--allow-writes" : NULL;
	const bool has_host = service->kind == DEV_WEB && !strpbrk(address, "*[");
	char host[sizeof "--host=" + sizeof service->listen];

	(void)snprintf(host, sizeof host, "--host=%.*s", (int)strcspn(address, ":"), address);
	if (options->has_user && setenv("LOCKD_ALLOW_PLAINTEXT", "1", 1) < 0)
		return;
	if (service->kind == DEV_NODE)
		(void)execl(path, path, "--data", "data", "--listen-client", address, "--listen-peer", "127.0.0.1:0",
			    "--reserve-mib", "0", (char *)NULL);
	else
		(void)execl(path, path, "--listen", address, "--endpoints", options->endpoint, "--tls-ca", "off",
			    options->has_user ? "--users=" DEV_USER_FILE : anonymous, has_host ? host : NULL,
			    (char *)NULL);
}

[[noreturn]] static void become_service(const struct dev_service *service, const struct dev_service_options *options,
					pid_t parent, int log_fd) {
	int null_fd = open("/dev/null", O_RDWR | O_CLOEXEC);
	sigset_t none;

	(void)setsid();
	if (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || getppid() != parent)
		_exit(EXIT_OTHER);
	leave_systemd_service();
	(void)sigemptyset(&none);
	(void)sigprocmask(SIG_SETMASK, &none, NULL);
	if (dup2(log_fd, STDERR_FILENO) >= 0 && dup2(null_fd, STDIN_FILENO) >= 0 && dup2(null_fd, STDOUT_FILENO) >= 0 &&
	    fcntl(options->directory->lock_fd, F_SETFD, 0) == 0 && chdir(options->directory->path) == 0)
		execute(service, options);
	(void)dprintf(STDERR_FILENO, "cannot run %s: %s; check the installation\n", service->path, strerror(errno));
	_exit(EXIT_OTHER);
}

int dev_service_start(struct dev_service *service, const struct dev_service_options *options) {
	pid_t parent = getpid(), pid;
	int log[2], error;

	choose_address(service, options);
	if (pipe2(log, O_CLOEXEC) < 0)
		return report_resource_error("create a pipe", errno);
	pid = fork();
	if (pid == 0)
		become_service(service, options, parent, log[1]);
	error = errno;
	(void)close(log[1]);
	(void)fcntl(log[0], F_SETFL, O_NONBLOCK);
	service->log_fd = log[0];
	if (pid < 0)
		return report_resource_error("start a process", error);
	service->pid = pid;
	return 0;
}

/* Returns the rest of `text` if it begins with `prefix`, and otherwise NULL. */
static const char *after(const char *text, const char *prefix) {
	return strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : NULL;
}

/* Returns the message without the program's name, with which a gateway begins it. */
static const char *without_name(const char *message, const char *name) {
	const char *rest = after(message, name);

	return rest && after(rest, ": ") ? after(rest, ": ") : message;
}

/* Clients cannot use a wildcard address, so they get the loopback address that it includes. */
static void take_address(struct dev_service *service, const char *text) {
	const char *rest = strstr(text, "//") ? strstr(text, "//") + 2 : text;
	const char *port = after(rest, "[::]:") ? after(rest, "[::]:") : after(rest, "0.0.0.0:");
	const char *loopback = *service->listen == '[' ? "[::1]:" : "127.0.0.1:";

	(void)snprintf(service->address, sizeof service->address, "%.*s%s%s", (int)(rest - text), text,
		       port ? loopback : "", port ? port : rest);
	service->address[strcspn(service->address, " ")] = '\0';
}

/* A log line is "TIME LEVEL MESSAGE". Other lines are errors from the start of the program. */
static void take_line(struct dev_service *service, const char *line) {
	const struct program *program = &programs[service->kind];
	const char *space = strchr(line, ' '), *address;
	const char *level = space && space > line && space[-1] == 'Z' ? space + 1 : NULL;
	const char *message = without_name(level && strchr(level, ' ') ? strchr(level, ' ') + 1 : line, program->name);

	/* Any busy machine causes this warning, which would mix with the command's own errors. */
	if (after(message, "the disk is slow"))
		return;
	if (!level || !after(level, "info ")) {
		if (strstr(message, "cannot listen on ") && strstr(message, service->listen))
			service->cannot_listen = true;
		report("dev: %s: %s", program->name, message);
		return;
	}
	address = after(message, program->listening);
	if (address)
		take_address(service, address);
	if (after(message, program->ready))
		service->ready = true;
}

static void take_byte(struct dev_service *service, char byte) {
	if (byte == '\n') {
		service->line[service->n_line] = '\0';
		service->n_line = 0;
		take_line(service, service->line);
	} else if (service->n_line < sizeof service->line - 1) {
		service->line[service->n_line++] = byte;
	}
}

void dev_service_read_log(struct dev_service *service) {
	char bytes[1 << 16]; /* the capacity of a pipe */
	ssize_t n = service->log_fd < 0 ? -1 : read(service->log_fd, bytes, sizeof bytes);

	for (ssize_t i = 0; i < n; i++)
		take_byte(service, bytes[i]);
	if (n == 0) {
		(void)close(service->log_fd);
		service->log_fd = -1;
	}
}

void dev_service_report_exit(struct dev_service *service, int status, bool has_listen_option) {
	const struct program *program = &programs[service->kind];

	service->pid = 0;
	dev_service_read_log(service);
	if (service->cannot_listen)
		report("dev: %s needs %s; %s", program->name, service->listen,
		       service->kind == DEV_WEB && has_listen_option
			       ? "give --listen an address of this host with a free port"
			       : "stop the program that listens there, or use free ports: lockctl dev -- COMMAND");
	else if (WIFSIGNALED(status))
		report("dev: %s was killed by signal %d", program->name, WTERMSIG(status));
	else
		report("dev: %s has exited with status %d", program->name, WEXITSTATUS(status));
}

/* The data is discarded, so an orderly shutdown would only take longer. */
void dev_service_stop(struct dev_service *service) {
	dev_service_read_log(service);
	if (service->pid > 0) {
		(void)kill(service->pid, SIGKILL);
		(void)waitpid(service->pid, NULL, 0);
	}
	if (service->log_fd >= 0)
		(void)close(service->log_fd);
}
