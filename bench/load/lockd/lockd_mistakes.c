/* SPDX-License-Identifier: Apache-2.0 */
/* The faulty clients of bench/mistakes. Each prints one count when it has set up its mistake, and another after a line
 * on stdin. bench/README.md says what they count. */
#include "bench/load/lockd/lockd_fleet.h"
#include "bench/load/lockd/lockd_workloads.h"

#include <pthread.h>
#include <unistd.h>

enum { BATCH_NAMES = 50, TIMEOUT_MS = 60000, RESUME_MS = 10000, CONNECT_MS = 2000 };

static struct fleet fleet;
static atomic_int started, done;

static void check(const char *what, enum lockd_status status) {
	if (status != LOCKD_OK)
		fleet_fail(NULL, what, status);
}

static void print_count(int count) {
	printf("{\"count\": %d}\n", count);
	(void)fflush(stdout);
}

static void report_setup(int count) {
	print_count(count);
	(void)getchar();
}

[[noreturn]] static void finish(void) {
	print_count(done);
	_exit(0);
}

static void await_count(const atomic_int *count, int timeout_ms) {
	for (int ms = 0; ms < timeout_ms && *count < fleet.options->locks; ms += 10)
		fleet_sleep(0.01);
}

static void start_thread(void *(*run)(void *user), void *user) {
	pthread_t thread;

	if (pthread_create(&thread, NULL, run, user) != 0)
		fleet_fail_because("threads", "cannot be started");
}

static const char *format_name(char name[FLEET_NAME_BYTES], int number) {
	(void)snprintf(name, FLEET_NAME_BYTES, "%s/%d", fleet.options->prefix, number);
	return name;
}

static enum lockd_status acquire_batch(struct lockd_session *session, int first, int timeout_ms,
				       struct lockd_hold **ret) {
	char texts[BATCH_NAMES][FLEET_NAME_BYTES];
	const char *names[BATCH_NAMES];
	const struct lockd_with with = {.size = sizeof with, .names = names, .n_names = BATCH_NAMES};

	for (int i = 0; i < BATCH_NAMES; i++)
		names[i] = format_name(texts[i], first + i);
	return lockd_acquire_with(session, &with, timeout_ms, ret);
}

/* Grants the names that the watches or observers wait for, and counts those that are notified. */
[[noreturn]] static void run_subscribers(void) {
	struct lockd_hold *hold;

	await_count(&started, TIMEOUT_MS);
	report_setup(started);
	if (acquire_batch(fleet.sessions[0], 0, RESUME_MS, &hold) == LOCKD_OK)
		await_count(&done, RESUME_MS);
	finish();
}

static void on_start(void *user, const char *resume) {
	(void)user;
	(void)resume;
	started++;
}

static void on_news(void *user, const struct lockd_news *news) {
	int *grants = user;

	done += news->kind == LOCKD_NEWS_GRANTED && ++*grants == BATCH_NAMES;
}

void lockd_watches(const struct options *options) {
	struct lockd_watch_options watch = {
		.size = sizeof watch, .prefix = "", .on_news = on_news, .on_start = on_start};
	struct lockd_watcher *watcher;

	fleet_open(&fleet, options, 1);
	for (int i = 0; i < options->locks; i++) {
		watch.user = fleet_alloc(1, sizeof(int));
		check("watch", lockd_watch_with(fleet.clients[i % options->handles], &watch, &watcher));
	}
	run_subscribers();
}

static void on_event(void *user, const struct lockd_event *event) {
	(void)user;
	started += event->kind == LOCKD_EVENT_VACANT;
	done += event->kind == LOCKD_EVENT_LEADER;
}

void lockd_observers(const struct options *options) {
	struct lockd_observation *observation;
	char name[FLEET_NAME_BYTES];

	fleet_open(&fleet, options, 1);
	for (int i = 0; i < options->locks; i++)
		check("observe", lockd_observe(fleet.clients[i % options->handles], format_name(name, i % BATCH_NAMES),
					       0, on_event, NULL, &observation));
	run_subscribers();
}

/* Returns the number of entries, or -1. */
static int (*read_entries)(struct lockd_client *client);

static void *repeat_read(void *client) {
	for (;;)
		done += read_entries(client) >= 0;
	return NULL;
}

[[noreturn]] static void run_readers(void) {
	int entries = read_entries(fleet.clients[0]);

	for (int i = 0; i < fleet.options->handles; i++)
		start_thread(repeat_read, fleet.clients[i]);
	report_setup(entries);
	finish();
}

static int read_list(struct lockd_client *client) {
	struct lockd_lock_list *list;
	int n;

	if (lockd_list(client, fleet.options->prefix, NULL, TIMEOUT_MS, &list) != LOCKD_OK)
		return -1;
	n = (int)list->n;
	lockd_lock_list_free(list);
	return n;
}

void lockd_lists(const struct options *options) {
	fleet_open(&fleet, options, 1);
	read_entries = read_list;
	run_readers();
}

static int read_history(struct lockd_client *client) {
	struct lockd_history *history;
	int n;

	if (lockd_get_history(client, fleet.options->prefix, 0, TIMEOUT_MS, &history) != LOCKD_OK)
		return -1;
	n = (int)history->n;
	lockd_history_free(history);
	return n;
}

void lockd_histories(const struct options *options) {
	struct lockd_grant grant;

	fleet_open(&fleet, options, 1);
	check("acquire", lockd_acquire(fleet.sessions[0], options->prefix, NULL, LOCKD_TRY, TIMEOUT_MS, &grant));
	read_entries = read_history;
	run_readers();
}

static void look_again(void *client, enum lockd_status status, const struct lockd_view *view) {
	(void)view;
	done += status == LOCKD_NOT_FOUND;
	check("look", lockd_look_async(client, fleet.options->prefix, TIMEOUT_MS, look_again, client));
}

void lockd_reads(const struct options *options) {
	fleet_open(&fleet, options, 1);
	for (int i = 0; i < options->locks; i++)
		look_again(fleet.clients[i % options->handles], LOCKD_OK, NULL);
	report_setup(options->locks);
	finish();
}

/* The read paces the handshakes. If it fails, the client keeps reconnecting. */
void lockd_leak(const struct options *options) {
	for (int i = 0; i < options->locks; i++) {
		struct lockd_client *client;
		struct lockd_views *views;

		check("open", lockd_open(&(struct lockd_options){.endpoints = options->endpoints}, &client));
		(void)lockd_look(client, options->prefix, NULL, CONNECT_MS, &views);
		done++;
	}
	report_setup(options->locks);
	finish();
}

static void *leave_cooldowns(void *session) {
	struct lockd_hold *hold;
	int first;

	while ((first = atomic_fetch_add(&started, BATCH_NAMES)) < fleet.options->locks) {
		check("acquire", acquire_batch(session, first, TIMEOUT_MS, &hold));
		check("release", lockd_hold_release(hold, fleet.options->ttl_ms, TIMEOUT_MS));
	}
	(void)sem_post(&fleet.ended);
	return NULL;
}

void lockd_cooldowns(const struct options *options) {
	struct lockd_views *views;

	fleet_open(&fleet, options, options->sessions);
	for (int i = 0; i < fleet.n_sessions; i++)
		start_thread(leave_cooldowns, fleet.sessions[i]);
	for (int ended = 0; ended < fleet.n_sessions;)
		ended += fleet_await(&fleet, 1);
	check("list", lockd_look_below(fleet.clients[0], options->prefix, NULL, TIMEOUT_MS, &views));
	printf("{\"done\": %zu}\n", views->n);
	(void)fflush(stdout);
	_exit(0);
}
