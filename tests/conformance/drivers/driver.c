/* SPDX-License-Identifier: Apache-2.0 */
/* The conformance driver for liblockd. ../README.md describes the arguments, commands and events. */
#include <inttypes.h>
#include <lockd/lockd.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { LINE_BYTES_MAX = 16384, TIMEOUT_MS = 20000, RELEASE_MS = 3000, STACK_BYTES = 256 * 1024, NAMES_MAX = 64 };

static const char *id;
static const char *own_name; /* NAME on the command line */
static struct lockd_client *client;
static struct lockd_canceller canceller;
static atomic_bool closing;
static int commands[2];  /* a pipe of pointers to the lines that the function under the lock serves */
static int cancelled[2]; /* a pipe that becomes readable after `cancel` */

__attribute__((format(printf, 1, 2))) static void emit(const char *format, ...) {
	char event[LINE_BYTES_MAX], *line;
	va_list arguments;
	int n;

	va_start(arguments, format);
	(void)vsnprintf(event, sizeof event, format, arguments);
	va_end(arguments);
	n = asprintf(&line, "%s %s\n", id, event);
	if (n < 0 || write(STDOUT_FILENO, line, (size_t)n) != n)
		_exit(1);
	free(line);
}

static void *close_client(void *unused) {
	lockd_close(client);
	emit("closed");
	return unused;
}

static void *read_commands(void *unused) {
	char line[LINE_BYTES_MAX];

	(void)unused;
	while (fgets(line, sizeof line, stdin)) {
		char *copy;
		pthread_t closer;

		if (strcmp(line, "cancel\n") == 0) {
			lockd_run_cancel(&canceller);
			if (write(cancelled[1], "", 1) < 0)
				_exit(1);
		} else if (strcmp(line, "close\n") == 0) {
			closing = true;
			if (pthread_create(&closer, NULL, close_client, NULL) != 0)
				_exit(1);
		} else if (!(copy = strndup(line, strcspn(line, "\n"))) || write(commands[1], &copy, sizeof copy) < 0) {
			_exit(1);
		}
	}
	_exit(0);
}

static void release(struct lockd_hold **hold, uint32_t cooldown_ms) {
	enum lockd_status status = lockd_hold_release(*hold, cooldown_ms, RELEASE_MS);

	if (status != LOCKD_MISUSE)
		*hold = NULL;
	if (status == LOCKD_OK || status == LOCKD_DEADLINE)
		emit(status == LOCKD_OK ? "released" : "unconfirmed");
	else
		emit("refused %s", lockd_status_text(status));
}

/* Returns false after `finish`. */
static bool serve_command(struct lockd_hold **hold) {
	char *line;
	bool more;

	if (read(commands[0], &line, sizeof line) != sizeof line)
		_exit(1);
	more = strcmp(line, "finish") != 0;
	if (strcmp(line, "check") == 0) {
		emit("valid %s", *hold && lockd_hold_remaining_ms(*hold) > 0 ? "yes" : "no");
	} else if (strncmp(line, "release ", strlen("release ")) == 0) {
		release(hold, (uint32_t)strtoul(line + strlen("release "), NULL, 10));
	} else if (strncmp(line, "value ", strlen("value ")) == 0) {
		enum lockd_status status = lockd_hold_set_value(*hold, NULL, line + strlen("value "), TIMEOUT_MS);

		if (status == LOCKD_OK)
			emit("changed");
		else
			emit("unchanged %s", lockd_status_text(status));
	}
	free(line);
	return more;
}

static int serve(void *user, struct lockd_hold *hold) {
	static const char *const reasons[] = {[LOCKD_SIGNAL_RECALLED] = "recalled",
					      [LOCKD_SIGNAL_CANCELLED] = "cancelled",
					      [LOCKD_SIGNAL_LOST] = "lost",
					      [LOCKD_SIGNAL_REVOKED] = "revoked"};
	struct pollfd ready[] = {{.events = POLLIN}, {.fd = commands[0], .events = POLLIN}};
	enum lockd_status status = lockd_hold_fd(hold, &ready[0].fd);

	(void)user;
	if (status != LOCKD_OK)
		return status;
	emit("started %" PRIu64, lockd_hold_token(hold, NULL));
	for (bool more = true; more;) {
		if (poll(ready, 2, -1) < 0)
			continue;
		if (ready[0].revents) {
			emit("signal %s", reasons[lockd_hold_signal(hold)]);
			ready[0].fd = -1;
		}
		if (ready[1].revents)
			more = serve_command(&hold);
	}
	emit("returned");
	return 0;
}

static int hold_without_form(const char *name, uint32_t ttl_ms) {
	const struct lockd_with with = {.size = sizeof with, .names = &name, .n_names = 1, .wait_ms = LOCKD_FOREVER};
	struct lockd_session *session;
	struct lockd_hold *hold;
	enum lockd_status status =
		lockd_session_open(client, &(struct lockd_session_options){.ttl_ms = ttl_ms}, TIMEOUT_MS, &session);

	if (status == LOCKD_OK)
		status = lockd_acquire_with(session, &with, TIMEOUT_MS, &hold);
	if (status != LOCKD_OK)
		return status;
	emit("started %" PRIu64, lockd_hold_token(hold, NULL));
	while (serve_command(&hold))
		;
	emit("returned");
	return lockd_hold_release(hold, 0, TIMEOUT_MS);
}

struct burst {
	const char *name;
	const struct lockd_run_options *options;
	long locks;
	atomic_long calls, started;
	atomic_int result; /* of a call that has failed */
	sem_t finished;
};

static int hold_until_finished(void *user, struct lockd_hold *hold) {
	struct burst *burst = user;

	(void)hold;
	if (++burst->started == burst->locks)
		emit("holding");
	return sem_wait(&burst->finished) || sem_post(&burst->finished);
}

static void *call_in_burst(void *user) {
	struct burst *burst = user;
	char name[LINE_BYTES_MAX];
	int result;

	(void)snprintf(name, sizeof name, "%s/%ld", burst->name, burst->calls++ % burst->locks);
	result = lockd_run(client, name, LOCKD_FOREVER, burst->options, hold_until_finished, burst);
	if (result != LOCKD_OK)
		burst->result = result;
	return NULL;
}

static int run_burst(struct burst *burst, size_t calls) {
	pthread_t *threads = calloc(calls, sizeof *threads);
	pthread_attr_t attributes;
	char *line;

	if (!threads || sem_init(&burst->finished, 0, 0) != 0 || pthread_attr_init(&attributes) != 0 ||
	    pthread_attr_setstacksize(&attributes, STACK_BYTES) != 0)
		_exit(1);
	for (size_t i = 0; i < calls; i++)
		if (pthread_create(&threads[i], &attributes, call_in_burst, burst) != 0)
			_exit(1);
	if (read(commands[0], &line, sizeof line) != sizeof line || sem_post(&burst->finished) != 0)
		_exit(1);
	free(line);
	for (size_t i = 0; i < calls; i++)
		pthread_join(threads[i], NULL);
	free(threads);
	return burst->result;
}

static void report(int result) {
	char reason[512] = "";

	if (!closing)
		lockd_last_error(client, reason, sizeof reason);
	switch (result) {
	case LOCKD_OK: emit("done ok"); break;
	case LOCKD_HELD:
	case LOCKD_WAIT_EXPIRED: emit("done timeout"); break;
	case LOCKD_CLOSED:
	case LOCKD_CANCELLED: emit("done cancelled"); break;
	case LOCKD_NOT_HOLDER:
	case LOCKD_SESSION_EXPIRED: emit("done lost %s", reason); break;
	default: emit("done error %s (%s)", lockd_status_text(result), reason);
	}
}

static void read_kind(struct lockd_run_options *options) {
	static const char *more_names[NAMES_MAX];
	static char names[LINE_BYTES_MAX];
	const char *mode = getenv("CONFORMANCE_MODE"), *period = getenv("CONFORMANCE_ONCE_PER_MS");
	const char *more = getenv("CONFORMANCE_MORE_NAMES");
	char *rest;

	if (mode && strcmp(mode, "shared") == 0) {
		options->flags = LOCKD_SHARED;
	} else if (mode && strchr(mode, '/')) {
		options->permits = (uint32_t)strtoul(mode, NULL, 10);
		options->of = (uint32_t)strtoul(strchr(mode, '/') + 1, NULL, 10);
	}
	if (period)
		options->once_per_ms = (uint32_t)strtoul(period, NULL, 10);
	(void)snprintf(names, sizeof names, "%s", more ? more : "");
	options->more_names = more_names;
	for (const char *name = strtok_r(names, " ", &rest); name && options->n_more_names < NAMES_MAX;
	     name = strtok_r(NULL, " ", &rest))
		more_names[options->n_more_names++] = name;
}

static void run_once(int wait_ms, const struct lockd_run_options *options) {
	int result = lockd_run(client, own_name, wait_ms, options, serve, NULL);

	if (options->once_per_ms > 0 && (result == LOCKD_HELD || result == LOCKD_RESTING))
		emit("done skipped");
	else
		report(result == LOCKD_DEADLINE ? LOCKD_OK : result); /* the cooldown is repeated in the background */
}

struct call {
	const char *name, *more_name, *ending;
	struct lockd_run_options options;
	int wait_ms;
	sem_t *finished;
	pthread_t thread;
};

static int do_nothing(void *user, struct lockd_hold *hold) {
	(void)user;
	(void)hold;
	return 0;
}

static int run_job(void *user, struct lockd_hold *hold) {
	const struct call *call = user;

	emit("%s started %" PRIu64, call->name, lockd_hold_token(hold, NULL));
	if (strcmp(call->ending, "signal") == 0)
		emit("%s signal %s", call->name,
		     lockd_hold_wait(hold, LOCKD_FOREVER) == LOCKD_SIGNAL_RECALLED ? "recalled" : "lost");
	if (sem_wait(call->finished) != 0 || sem_post(call->finished) != 0)
		_exit(1);
	if (strcmp(call->ending, "nest") == 0)
		return lockd_run(client, call->name, call->wait_ms, &call->options, do_nothing, NULL);
	if (strcmp(call->ending, "decline") == 0)
		return lockd_hold_set_release_mode(hold, LOCKD_RELEASE_NO_COOLDOWN) == LOCKD_OK ? -1 : LOCKD_MISUSE;
	return strcmp(call->ending, "fail") == 0 ? -1 : 0;
}

static void *make_call(void *user) {
	struct call *call = user;
	int result = lockd_run(client, call->name, call->wait_ms, &call->options, run_job, call);
	const char *word = "error";
	char reason[512];

	switch (result) {
	case -1: word = "failed"; break;
	case LOCKD_DEADLINE: /* the cooldown is repeated in the background */
	case LOCKD_OK: word = "ok"; break;
	case LOCKD_COOLDOWN:
	case LOCKD_HELD:
	case LOCKD_WAIT_EXPIRED: word = call->options.once_per_ms > 0 ? "skipped" : "timeout"; break;
	case LOCKD_NOT_HOLDER:
	case LOCKD_SESSION_EXPIRED: word = "lost"; break;
	case LOCKD_MISUSE: word = "invalid"; break;
	}
	lockd_last_error(client, reason, sizeof reason);
	emit("%s done %s %s", call->name, word, reason);
	return NULL;
}

static void parse_call(char *text, struct call *call) {
	struct lockd_run_options *options = &call->options;
	uint32_t *const numbers[] = {&options->flags,       &options->permits,     &options->of,
				     &options->once_per_ms, &options->max_hold_ms, &options->lock_delay_ms};

	call->name = strsep(&text, ",");
	call->more_name = strsep(&text, ",");
	options->more_names = &call->more_name;
	options->n_more_names = *call->more_name != '\0';
	options->value = strsep(&text, ",");
	call->ending = strsep(&text, ",");
	for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
		*numbers[i] = (uint32_t)strtoul(strsep(&text, ","), NULL, 10);
	call->wait_ms = (int)strtol(text, NULL, 10);
}

static void run_calls(const struct lockd_run_options *options, char **texts, size_t n) {
	struct call *calls = calloc(n, sizeof *calls);
	sem_t finished;
	char *line;

	if (!calls || sem_init(&finished, 0, 0) != 0)
		_exit(1);
	for (size_t i = 0; i < n; i++) {
		calls[i] = (struct call){.options = *options, .finished = &finished};
		parse_call(texts[i], &calls[i]);
		if (pthread_create(&calls[i].thread, NULL, make_call, &calls[i]) != 0)
			_exit(1);
	}
	if (read(commands[0], &line, sizeof line) != sizeof line || sem_post(&finished) != 0)
		_exit(1);
	free(line);
	for (size_t i = 0; i < n; i++)
		pthread_join(calls[i].thread, NULL);
	free(calls);
}

static bool await_cancel(int timeout_ms) {
	return poll(&(struct pollfd){.fd = cancelled[0], .events = POLLIN}, 1, timeout_ms) > 0;
}

static void on_event(void *user, const struct lockd_event *event) {
	(void)user;
	if (event->kind == LOCKD_EVENT_LEADER)
		emit("leader %" PRIu64 " %s", event->token, event->value);
	else if (event->kind == LOCKD_EVENT_VACANT)
		emit("none");
}

static int observe(const char *name) {
	struct lockd_observation *observation;
	enum lockd_status status = lockd_observe(client, name, 0, on_event, NULL, &observation);

	if (status != LOCKD_OK)
		return status;
	while (!await_cancel(-1))
		;
	lockd_observe_stop(observation);
	return LOCKD_CANCELLED;
}

int main(int argc, char **argv) {
	struct lockd_run_options options = {.size = sizeof options, .canceller = &canceller};
	const char *form = argc > 3 ? argv[3] : "";
	pthread_t reader;

	if (argc < 5) {
		(void)fprintf(stderr, "usage: driver ID ENDPOINTS FORM NAME [ARGUMENT...]\n");
		return 2;
	}
	/* Scenarios cause losses, which the library logs. The exit status still shows a finding of a sanitizer. */
	if (!getenv("CONFORMANCE_LOG") && !freopen("/dev/null", "w", stderr))
		return 2;
	id = argv[1];
	own_name = argv[4];
	if (pipe(commands) != 0 || pipe(cancelled) != 0 || pthread_create(&reader, NULL, read_commands, NULL) != 0 ||
	    lockd_open(&(struct lockd_options){.endpoints = argv[2]}, &client) != LOCKD_OK)
		return 1;
	if (argc > 5)
		options.ttl_ms = (uint32_t)strtoul(argv[5], NULL, 10);

	emit("ready");
	if (strcmp(form, "lock") == 0) {
		options.value = argv[7];
		read_kind(&options);
		for (long rounds = strtol(argv[8], NULL, 10); rounds > 0; rounds = await_cancel(0) ? 0 : rounds - 1)
			run_once((int)strtol(argv[6], NULL, 10), &options);
	} else if (strcmp(form, "lead") == 0) {
		options.value = argv[6];
		report(lockd_lead(client, argv[4], &options, serve, NULL));
	} else if (strcmp(form, "acquire") == 0) {
		report(hold_without_form(argv[4], options.ttl_ms));
	} else if (strcmp(form, "calls") == 0) {
		run_calls(&options, argv + 6, (size_t)argc - 6);
	} else if (strcmp(form, "burst") == 0) {
		struct burst burst = {.name = argv[4], .options = &options, .locks = strtol(argv[6], NULL, 10)};

		report(run_burst(&burst, strtoul(argv[7], NULL, 10)));
	} else {
		report(observe(argv[4]));
	}
	if (closing || getenv("CONFORMANCE_STAY"))
		pthread_join(reader, NULL);
	lockd_close(client);
	_exit(0); /* exit() may wait for the lock of stdin, which the reader holds */
}
