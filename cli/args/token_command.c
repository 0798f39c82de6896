/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/args/token_command.h"
#include "api/limits.h"
#include "cli/args/arguments.h"
#include "cli/base/report.h"
#include "common/system/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/wait.h>
#include <unistd.h>

#define VARIABLE "LOCKD_BEARER_TOKEN_COMMAND"
#define SPACE " \t\r\n"

enum { PERIOD_MS_MIN = 1000, PERIOD_MS_MAX = 60000, TIMEOUT_MS_MIN = 10000, RETRY_DIVISOR = 8, FIRST_RETRY_MS = 250 };

static struct {
	char **environment; /* a copy, because the main thread changes its own */
	int fd;             /* of the file, which exists only in memory */
	char path[32];
	int64_t period_ms;
	bool has_token;
	char token[LIMIT_BEARER_TOKEN_BYTES_MAX + 64]; /* with white space and the exit status */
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

/* The shell prints a zero byte and the exit status after the command's output, because another part of lockctl may reap
 * it, and a daemon may keep the output open. If its input ends without a line, as when lockctl is killed, it kills its
 * process group. Returns 0 or an errno. */
static int spawn(int input, int output, pid_t *ret) {
	static char script[] = "set -- \"$" VARIABLE "\"; unset " VARIABLE "; "
			       "{ (eval \"$1\"); printf '\\000%d' $?; } </dev/null & read -r _ || kill -9 0; wait";
	static char *const arguments[] = {(char *)"sh", (char *)"-c", script, NULL};
	posix_spawn_file_actions_t actions;
	posix_spawnattr_t attributes;
	sigset_t none;
	int r;

	(void)sigemptyset(&none);
	(void)posix_spawnattr_init(&attributes);
	(void)posix_spawnattr_setsigmask(&attributes, &none);
	(void)posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGMASK);
	(void)posix_spawn_file_actions_init(&actions);
	if (!(r = posix_spawn_file_actions_adddup2(&actions, input, STDIN_FILENO)) &&
	    !(r = posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO)))
		r = posix_spawn(ret, "/bin/sh", &actions, &attributes, arguments, source.environment);
	(void)posix_spawn_file_actions_destroy(&actions);
	(void)posix_spawnattr_destroy(&attributes);
	return r;
}

/* Leaves the terminated output in source.token. Returns NULL, or the fault. */
static const char *read_token(int fd) {
	const int64_t end_ms = clock_ms() + MAX(TIMEOUT_MS_MIN, source.period_ms);
	const char *end = NULL, *word;
	size_t n = 0;

	if (!source.has_token && poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, TIMEOUT_MS_MIN) == 0)
		report("warning: " VARIABLE ": the command has printed nothing for %d s", TIMEOUT_MS_MIN / 1000);
	while (!end) {
		ssize_t more;

		if (n == sizeof source.token)
			return "the output exceeds 16 KiB; print only the token";
		if (poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, (int)MAX(0, end_ms - clock_ms())) == 0)
			return "the command did not finish in time; give its requests a timeout";
		more = read(fd, source.token + n, sizeof source.token - n);
		if (more <= 0)
			break;
		n += (size_t)more;
		end = memchr(source.token, '\0', n - 1);
	}
	word = end ? source.token + strspn(source.token, SPACE) : NULL;
	if (!end || end[1] != '0' || word == end)
		return "the command failed or printed nothing; run it by hand to find the cause";
	n = strcspn(word, SPACE);
	if (n > LIMIT_BEARER_TOKEN_BYTES_MAX)
		return "the token exceeds 16 KiB; remove claims from it";
	return word[n + strspn(word + n, SPACE)] ? "the command printed more than one word; print only the token"
						 : NULL;
}

/* Runs the command and stores its token. Returns NULL, or the fault. */
static const char *refresh(void) {
	int input[2] = {-1, -1}, output[2] = {-1, -1}, error;
	const char *fault;
	pid_t pid = 0;
	size_t n;

	error = pipe2(input, O_CLOEXEC) < 0 || pipe2(output, O_CLOEXEC) < 0 ? errno : spawn(input[0], output[1], &pid);
	(void)close(output[1]);
	fault = error == ENOENT ? "/bin/sh is missing; add a shell" : error ? strerror(error) : read_token(output[0]);
	if (!fault)
		(void)!write(input[1], "\n", 1);
	(void)close(input[1]);
	(void)close(input[0]);
	(void)close(output[0]);
	if (!error)
		(void)waitpid(pid, NULL, 0);
	if (fault)
		return fault;
	source.has_token = true;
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

/* Returns how long the call may wait for the cluster. */
static int64_t find_timeout_ms(const struct arguments *arguments) {
	if (arguments->outlasts_outages)
		return INT64_MAX / 2;
	return arguments->wait_ms > 0 && !arguments_given(arguments, OPTION_TIMEOUT) ? arguments->wait_ms
										     : arguments->timeout_ms;
}

/* Repeats the command until it prints a token or the time is over. Returns NULL, or the last fault. */
static const char *await_first_token(int64_t end_ms) {
	const char *fault, *previous = NULL;
	int64_t pause_ms = FIRST_RETRY_MS;

	while ((fault = refresh()) && clock_ms() < end_ms) {
		if (fault != previous || pause_ms == PERIOD_MS_MAX)
			report("warning: " VARIABLE ": %s; lockctl tries again", fault);
		previous = fault;
		(void)poll(NULL, 0, (int)MAX(0, MIN(pause_ms, end_ms - clock_ms())));
		pause_ms = MIN(2 * pause_ms, PERIOD_MS_MAX);
		source.period_ms = MIN(PERIOD_MS_MAX, end_ms - clock_ms()); /* limits the next run */
	}
	return fault;
}

static int start(const struct arguments *arguments) {
	const char *fault;
	sigset_t set, before;
	pthread_t thread;
	size_t n = 0;
	int r;

	while (environ[n])
		n++;
	source.fd = memfd_create("token", MFD_CLOEXEC);
	if (source.fd < 0 || !(source.environment = calloc(n + 1, sizeof *environ)))
		return report_resource_error("store the bearer token", errno);
	memcpy((void *)source.environment, (void *)environ, n * sizeof *environ);
	/* No lock is held yet, so a signal can end lockctl at once. */
	(void)sigfillset(&set);
	(void)sigdelset(&set, SIGUSR1);
	(void)sigdelset(&set, SIGUSR2);
	(void)pthread_sigmask(SIG_UNBLOCK, &set, &before);
	fault = await_first_token(clock_ms() + find_timeout_ms(arguments));
	(void)pthread_sigmask(SIG_SETMASK, &before, NULL);
	if (fault) {
		report(VARIABLE ": %s", fault);
		return EXIT_UNREACHABLE;
	}
	(void)sigfillset(&set);
	(void)pthread_sigmask(SIG_SETMASK, &set, NULL);
	r = pthread_create(&thread, NULL, repeat, NULL);
	(void)pthread_sigmask(SIG_SETMASK, &before, NULL);
	if (r)
		return report_resource_error("start a thread for " VARIABLE, r);
	(void)pthread_detach(thread);
	(void)snprintf(source.path, sizeof source.path, "/proc/self/fd/%d", source.fd);
	return 0;
}

int token_command_start(const struct arguments *arguments, const char **ret_path) {
	const char *command = getenv(VARIABLE);
	const int r = command && *command && !*source.path ? start(arguments) : 0;

	*ret_path = *source.path ? source.path : NULL;
	return r;
}
