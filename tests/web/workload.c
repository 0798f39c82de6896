/* SPDX-License-Identifier: Apache-2.0 */
/* web-workload QUIET [ordinary]: a sample load for the web page. Forty clients of eight users hold a few locks for some
 * seconds each, so that queues form. One more client holds QUIET uncontended locks. Runs until it is killed.
 * `ordinary` replaces the names that test the page's escaping. */
#include <lockd/lockd.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum { PROGRAMS = 40, TTL_MS = 10000, UNDER_WAY_MAX = 30 };

static const struct person {
	const char *owner, *host;
} people[] = {{"maria", "build-1"}, {"deploy", "ci-eu-2"},    {"billing", "app-07"}, {"søren", "laptop"},
	      {"etl", "data-3"},    {"<b>bob</b>", "app-01"}, {"backup", "store-2"}, {"Олег", "build-2"}};

/* The first entries have the most contention. */
static struct work {
	const char *name, *label;
	int hold_ms, shared;
} works[] = {
	{"deploy/production", "rollout", 2500, 0},
	{"db/orders/migrate", "migrate", 4000, 0},
	{"jobs/nightly-report", "report", 3000, 0},
	{"cache/warm/eu-central", "warmer", 1200, 0},
	{"search/index", "reindex", 2000, 1},
	{"billing/invoices/2026-12", "invoices", 1500, 0},
	{"mail/<script>alert('lockd')</script>", "mailer", 2500, 0},
	{"backup/weekly", "borg", 6000, 0},
};

enum { N_PEOPLE = sizeof people / sizeof *people, N_WORKS = sizeof works / sizeof *works };

static bool ordinary;

[[noreturn]] static void fail(const char *what, enum lockd_status status) {
	fprintf(stderr, "crowd: %s: %s\n", what, lockd_status_text(status));
	exit(1);
}

static void pause_ms(long ms) {
	const struct timespec time = {.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000};

	(void)nanosleep(&time, NULL);
}

static struct lockd_session *open_session(const struct person *person, const char *label) {
	const struct lockd_options who = {.owner = person->owner, .host = person->host};
	const struct lockd_session_options options = {.ttl_ms = TTL_MS, .label = label};
	struct lockd_session *session;
	struct lockd_client *client;
	enum lockd_status status = lockd_open(&who, &client);

	if (!status)
		status = lockd_session_open(client, &options, 30000, &session);
	if (status)
		fail("session", status);
	return session;
}

/* Clients with the same host and process ID would appear to wait for each other. */
static struct lockd_session *open_ordinary_session(size_t i, const char *label) {
	static const char *const owners[] = {"deploy", "billing", "reports", "web", "ci"};
	char host[32];

	(void)snprintf(host, sizeof host, "app-%zu", i + 10);
	return open_session(&(struct person){owners[i % (sizeof owners / sizeof *owners)], host}, label);
}

static void *program(void *user) {
	const size_t i = *(const size_t *)user;
	/* The minimum of two random indexes favours the first entries. */
	unsigned seed = (unsigned)i * 7919 + 1, a = (unsigned)rand_r(&seed) % N_WORKS,
		 b = (unsigned)rand_r(&seed) % N_WORKS;
	const struct work *work = &works[a < b ? a : b];
	struct lockd_session *session =
		ordinary ? open_ordinary_session(i, work->label) : open_session(&people[i % N_PEOPLE], work->label);
	const struct lockd_with with = {.size = sizeof with,
					.names = &work->name,
					.n_names = 1,
					.value = i % 3 ? "" : "10.0.3.17:8080",
					.wait_ms = LOCKD_FOREVER,
					.flags = work->shared ? LOCKD_SHARED : 0};

	for (;;) {
		struct lockd_hold *hold;

		if (lockd_acquire_with(session, &with, LOCKD_FOREVER, &hold) == LOCKD_OK) {
			pause_ms(work->hold_ms / 2 + rand_r(&seed) % work->hold_ms);
			(void)lockd_hold_release(hold, 0, 10000);
		}
		pause_ms(200 + rand_r(&seed) % 1500);
	}
	return NULL;
}

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t answered = PTHREAD_COND_INITIALIZER;
static int under_way;

static void on_quiet(void *user, enum lockd_status status, const struct lockd_grant *grant) {
	(void)user;
	(void)grant;
	if (status)
		fail("a quiet lock", status);
	(void)pthread_mutex_lock(&mutex);
	under_way--;
	(void)pthread_cond_signal(&answered);
	(void)pthread_mutex_unlock(&mutex);
}

static void hold_quietly(int n) {
	static const struct person shop = {"orders", "app-03"};
	struct lockd_session *session = open_session(&shop, "checkout");
	char name[64];

	/* The session must outlast the revocation of one lock. */
	(void)lockd_session_on_recall(session, NULL, NULL);
	for (int i = 0; i < n; i++) {
		enum lockd_status status;

		(void)pthread_mutex_lock(&mutex);
		while (under_way == UNDER_WAY_MAX)
			(void)pthread_cond_wait(&answered, &mutex);
		under_way++;
		(void)pthread_mutex_unlock(&mutex);
		(void)snprintf(name, sizeof name, "orders/%08d", 10000000 + i * 37);
		status = lockd_acquire_async(session, name, NULL, LOCKD_TRY, on_quiet, NULL, NULL);
		if (status)
			fail(name, status);
	}
	(void)pthread_mutex_lock(&mutex);
	while (under_way > 0)
		(void)pthread_cond_wait(&answered, &mutex);
	(void)pthread_mutex_unlock(&mutex);
}

int main(int argc, char **argv) {
	size_t numbers[PROGRAMS];
	pthread_t thread;

	ordinary = argc > 2;
	if (ordinary)
		works[6].name = "mail/digest";
	for (size_t i = 0; i < PROGRAMS; i++) {
		numbers[i] = i;
		if (pthread_create(&thread, NULL, program, &numbers[i]) != 0)
			fail("thread", LOCKD_NO_MEMORY);
	}
	hold_quietly(argc > 1 ? (int)strtol(argv[1], NULL, 10) : 0);
	puts("ready");
	(void)fflush(stdout);
	(void)pthread_join(thread, NULL);
	return 0;
}
