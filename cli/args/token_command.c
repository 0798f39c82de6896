/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/args/token_command.h"
#include "api/limits.h"
#include "cli/base/report.h"
#include "common/system/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <spawn.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/wait.h>
#include <unistd.h>

#define VARIABLE "LOCKD_BEARER_TOKEN_COMMAND"

enum { PERIOD_MS_MIN = 1000, PERIOD_MS_MAX = 60000, TIMEOUT_MS_MIN = 10000, RETRY_DIVISOR = 8 };

static struct {
	char **environment; /* a copy, because the main thread changes its own */
	int fd;             /* of the file, which exists only in memory */
	char path[32];
	int64_t period_ms;
	_Atomic pid_t running; /* the process group of the command; 0: none */
	char token[LIMIT_BEARER_TOKEN_BYTES_MAX + 2];
} source = {.period_ms = PERIOD_MS_MAX};

/* Returns a third of the time until a JSON Web Token expires, within the bounds. */
static int64_t find_period_ms(const char *token) {
	static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
	char text[sizeof source.token];
	const char *at = strchr(token, '.'), *digit;
	unsigned bits = 0, n_bits = 0;
	double expiry, left_ms;
	json_t *claims;
	size_t n = 0;

	while (at && *++at && (digit = strchr(digits, *at))) {
		bits = bits << 6 | (unsigned)(digit - digits);
		n_bits += 6;
		if (n_bits >= 8)
			text[n++] = (char)(bits >> (n_bits -= 8));
	}
	claims = json_loadb(text, n, JSON_DECODE_INT_AS_REAL, NULL);
	expiry = json_number_value(json_object_get(claims, "exp"));
	json_decref(claims);
	left_ms = (expiry - (double)time(NULL)) * 1000;
	return expiry > 0 ? (int64_t)MAX(PERIOD_MS_MIN, MIN(PERIOD_MS_MAX, left_ms / 3)) : PERIOD_MS_MAX;
}

/* Another part of lockctl may reap the shell, so it reports a failure by printing nothing. Returns 0 or an errno. */
static int spawn(int output, pid_t *ret) {
	static const char script[] = "set -- \"$" VARIABLE "\"; unset " VARIABLE "; "
				     "token=$(eval \"$1\" </dev/null) && printf %s \"$token\"";
	posix_spawn_file_actions_t actions;
	posix_spawnattr_t attributes;
	sigset_t none;
	int r;

	(void)sigemptyset(&none);
	(void)posix_spawnattr_init(&attributes);
	(void)posix_spawnattr_setsigmask(&attributes, &none);
	(void)posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGMASK);
	(void)posix_spawn_file_actions_init(&actions);
	r = posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
	if (r == 0)
		r = posix_spawn(ret, "/bin/sh", &actions, &attributes,
				(char *[]){(char *)"sh", (char *)"-c", (char *)script, NULL}, source.environment);
	(void)posix_spawn_file_actions_destroy(&actions);
	(void)posix_spawnattr_destroy(&attributes);
	return r;
}

static void kill_command(void) {
	const pid_t group = atomic_exchange(&source.running, 0);

	if (group > 0)
		(void)kill(-group, SIGKILL);
}

/* Reads until the end of the output. Returns NULL, or the fault. */
static const char *read_token(int fd) {
	const int64_t end_ms = clock_ms() + MAX(TIMEOUT_MS_MIN, source.period_ms);
	size_t n = 0;

	for (ssize_t more = 1; more > 0; n += (size_t)MAX(more, 0)) {
		if (poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, (int)MAX(0, end_ms - clock_ms())) == 0)
			return "the command did not finish in time; give its requests a timeout";
		more = read(fd, source.token + n, sizeof source.token - n);
	}
	n -= n > 0 && source.token[n - 1] == '\r';
	if (n > LIMIT_BEARER_TOKEN_BYTES_MAX)
		return "the token exceeds 16 KiB; remove claims from it";
	source.token[n] = '\0';
	if (n == 0)
		return "the command failed or printed nothing; run it by hand to find the cause";
	return strpbrk(source.token, " \t\n") ? "the command printed more than one word; print only the token" : NULL;
}

/* Runs the command and stores its token. Returns NULL, or the fault. */
static const char *refresh(void) {
	const char *fault;
	int ends[2], error;
	size_t n;
	pid_t pid;

	if (pipe2(ends, O_CLOEXEC) < 0)
		return strerror(errno);
	error = spawn(ends[1], &pid);
	(void)close(ends[1]);
	source.running = error ? 0 : pid;
	fault = error == ENOENT ? "/bin/sh is missing; add a shell" : error ? strerror(error) : read_token(ends[0]);
	(void)close(ends[0]);
	if (fault)
		kill_command();
	source.running = 0;
	if (!error)
		(void)waitpid(pid, NULL, 0);
	if (fault)
		return fault;
	source.period_ms = find_period_ms(source.token);
	/* One write replaces the whole file. The library ignores the padding. */
	n = strlen(source.token);
	memset(source.token + n, '\n', sizeof source.token - n);
	return pwrite(source.fd, source.token, sizeof source.token, 0) < 0 ? strerror(errno) : NULL;
}

static void *repeat(void *unused) {
	for (const char *fault = NULL, *previous;;) {
		(void)poll(NULL, 0, (int)MAX(PERIOD_MS_MIN, source.period_ms / (fault ? RETRY_DIVISOR : 1)));
		previous = fault;
		fault = refresh();
		if (fault && fault != previous)
			report("warning: " VARIABLE ": %s; lockctl keeps the previous token and tries again", fault);
	}
	return unused;
}

static int start(void) {
	const char *fault;
	sigset_t all, before;
	pthread_t thread;
	size_t n = 0;
	int r;

	while (environ[n])
		n++;
	source.fd = memfd_create("token", MFD_CLOEXEC);
	if (source.fd < 0 || !(source.environment = calloc(n + 1, sizeof *environ)))
		return report_resource_error("store the bearer token", errno);
	memcpy((void *)source.environment, (void *)environ, n * sizeof *environ);
	fault = refresh();
	if (fault) {
		report(VARIABLE ": %s", fault);
		return EXIT_UNREACHABLE;
	}
	(void)sigfillset(&all);
	(void)pthread_sigmask(SIG_SETMASK, &all, &before);
	r = pthread_create(&thread, NULL, repeat, NULL);
	(void)pthread_sigmask(SIG_SETMASK, &before, NULL);
	if (r)
		return report_resource_error("start a thread for " VARIABLE, r);
	(void)pthread_detach(thread);
	(void)atexit(kill_command);
	(void)snprintf(source.path, sizeof source.path, "/proc/self/fd/%d", source.fd);
	return 0;
}

int token_command_start(const char **ret_path) {
	const char *command = getenv(VARIABLE);
	const int r = command && *command && !*source.path ? start() : 0;

	*ret_path = *source.path ? source.path : NULL;
	return r;
}
