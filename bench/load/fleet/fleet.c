/* SPDX-License-Identifier: Apache-2.0 */
/* The lockd clients of bench/fleet, each with its own connections, session and lock:
 *
 *   load-fleet ENDPOINTS FIRST COUNT TTL_MS
 *
 * The clients are numbered from FIRST, and use the files LOCKD_TLS_CERT and LOCKD_TLS_KEY. The program answers the
 * commands that bench/sidebyside/workloads/fleet_clients.py describes, until stdin is closed. */
#include "driver.h"
#include "tls_client.h"

#include <err.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

enum { EXIT_USAGE = 64, CLIENTS_MAX = 65000 };
enum state { IDLE, STARTING, HOLDING, STATES };

struct holder {
	uint32_t number;
	enum state state;
	struct lockd_client *client;   /* NULL until the first start */
	struct lockd_session *session; /* an expired one stays until the next start */
	unsigned starts;
	int64_t lease_end_us;
	bool renewed; /* by a request that was sent after the mark */
};

static struct {
	const char *endpoints;
	uint32_t ttl_ms;
	struct holder *holders;
	size_t n;
	int64_t mark_us;
	int64_t renewed_us;    /* when `renewed` was last set */
	int64_t least_left_us; /* of a lease at its renewal, since the previous report */
	int64_t lost;
} fleet = {.least_left_us = INT64_MAX};

/* ---- One holder ------------------------------------------------------------------------------------------------- */

static void note_renewal(void *user) {
	struct holder *holder = user;
	struct driver_lease lease;
	int64_t now_us;

	if (holder->state != HOLDING)
		return;
	lease = driver_get_lease(holder->session);
	if (lease.end_us <= holder->lease_end_us)
		return;
	now_us = driver_now_us();
	fleet.least_left_us = MIN(fleet.least_left_us, holder->lease_end_us - now_us);
	holder->lease_end_us = lease.end_us;
	if (!holder->renewed && lease.sent_us > fleet.mark_us) {
		holder->renewed = true;
		fleet.renewed_us = now_us;
	}
}

static void on_state(void *user, struct lockd_session *session, enum lockd_session_state state) {
	struct holder *holder = user;
	char why[1024];

	if (state != LOCKD_EXPIRED)
		return;
	fleet.lost += holder->state == HOLDING;
	holder->state = IDLE;
	lockd_session_last_error(session, why, sizeof why);
	warnx("client %" PRIu32 " lost its session: %s", holder->number, why);
}

static void check(struct holder *holder, const char *operation, enum lockd_status status) {
	if (status != LOCKD_OK && status != LOCKD_SESSION_EXPIRED)
		errx(1, "client %" PRIu32 " cannot %s: %s", holder->number, operation, lockd_status_text(status));
	if (status != LOCKD_OK)
		holder->state = IDLE;
}

static void on_granted(void *user, enum lockd_status status, const struct lockd_grant *grant) {
	struct holder *holder = user;

	(void)grant;
	check(holder, "acquire its lock", status);
	if (holder->state != STARTING)
		return;
	holder->state = HOLDING;
	holder->lease_end_us = driver_get_lease(holder->session).end_us;
}

static void on_recall(void *user, const char *name, uint64_t token, enum lockd_recall recall) {
	(void)user, (void)name, (void)token, (void)recall;
}

static void on_opened(void *user, enum lockd_status status, struct lockd_session *session) {
	struct holder *holder = user;
	char name[64];

	check(holder, "open a session", status);
	if (status != LOCKD_OK)
		return;
	holder->session = session;
	/* As a hold does. The subscription must be repeated after each reconnect. */
	lockd_session_on_recall(session, on_recall, NULL);
	/* The cluster may not have released the lock of the previous session yet. */
	(void)snprintf(name, sizeof name, "fleet/%" PRIu32 "/%u", holder->number, holder->starts);
	check(holder, "acquire its lock",
	      lockd_acquire_async(session, name, NULL, LOCKD_FOREVER, on_granted, holder, NULL));
}

static void start_holder(struct holder *holder) {
	struct lockd_session_options options = {.ttl_ms = fleet.ttl_ms, .on_state = on_state, .user = holder};

	if (!holder->client)
		holder->client = driver_open(fleet.endpoints, holder->number, note_renewal, holder);
	if (holder->session)
		driver_discard(holder->session);
	holder->session = NULL;
	holder->state = STARTING;
	holder->starts++;
	check(holder, "open a session", lockd_session_open_async(holder->client, &options, on_opened, holder));
	driver_wake(holder->client);
}

/* ---- Commands --------------------------------------------------------------------------------------------------- */

static void start(int64_t count) {
	for (size_t i = 0; i < fleet.n && count > 0; i++) {
		if (fleet.holders[i].state == IDLE) {
			start_holder(&fleet.holders[i]);
			count--;
		}
	}
}

static void mark(int64_t mark_us) {
	fleet.mark_us = mark_us;
	fleet.renewed_us = 0;
	for (size_t i = 0; i < fleet.n; i++)
		fleet.holders[i].renewed = false;
}

static void report(int nodes) {
	size_t in_state[STATES] = {0}, unrenewed = 0, unconnected = 0;

	for (size_t i = 0; i < fleet.n; i++) {
		const struct holder *holder = &fleet.holders[i];

		in_state[holder->state]++;
		unrenewed += holder->state == HOLDING && !holder->renewed;
		unconnected += holder->state == HOLDING && nodes > 0 && !driver_is_connected(holder->client, nodes);
	}
	printf("{\"idle\": %zu, \"starting\": %zu, \"unrenewed\": %zu, \"unconnected\": %zu, \"lost\": %" PRId64
	       ", \"dials\": %" PRId64 ", \"handshakes\": %" PRId64 ", \"resumed\": %" PRId64
	       ", \"renewed_us\": %" PRId64 ", \"least_left_us\": %" PRId64 ", \"lag_us\": %" PRId64 "}\n",
	       in_state[IDLE], in_state[STARTING], unrenewed, unconnected, fleet.lost, driver_counts.dials,
	       driver_counts.handshakes, driver_counts.resumed, fleet.renewed_us, fleet.least_left_us,
	       driver_counts.lag_us);
	(void)fflush(stdout);
	fleet.least_left_us = INT64_MAX;
	driver_counts.lag_us = 0;
}

static int64_t parse_number(const char *text, int64_t max) {
	char *end;
	int64_t number = strtoll(text, &end, 10);

	if (end == text || *end || number < 0 || number > max)
		errx(EXIT_USAGE, "'%s' is not a number from 0 to %" PRId64, text, max);
	return number;
}

static void run_command(const char *name, int64_t argument) {
	if (strcmp(name, "start") == 0)
		start(argument);
	else if (strcmp(name, "mark") == 0)
		mark(argument);
	else if (strcmp(name, "report") == 0)
		report((int)argument);
	else
		errx(EXIT_USAGE, "unknown command '%s'", name);
}

int main(int argc, char **argv) {
	const char *certificate = getenv("LOCKD_TLS_CERT"), *key = getenv("LOCKD_TLS_KEY");
	char line[64], name[16], argument[24];
	int64_t first;

	if (argc != 5)
		errx(EXIT_USAGE, "usage: load-fleet ENDPOINTS FIRST COUNT TTL_MS");
	fleet.endpoints = argv[1];
	first = parse_number(argv[2], CLIENTS_MAX);
	fleet.n = (size_t)parse_number(argv[3], CLIENTS_MAX - first);
	fleet.ttl_ms = (uint32_t)parse_number(argv[4], UINT32_MAX);
	if (!certificate || !key || !tls_client_load(certificate, key))
		errx(1, "cannot load a P-256 certificate and its key from LOCKD_TLS_CERT and LOCKD_TLS_KEY");
	if (fleet.n == 0)
		errx(EXIT_USAGE, "COUNT must be above 0");
	fleet.holders = calloc(fleet.n, sizeof *fleet.holders);
	if (!fleet.holders)
		err(1, "cannot create the clients");
	for (size_t i = 0; i < fleet.n; i++)
		fleet.holders[i].number = (uint32_t)(first + i);

	srandom((unsigned)getpid());
	(void)setvbuf(stdin, NULL, _IONBF, 0); /* epoll would not report a buffered command */
	driver_init(STDIN_FILENO);
	for (driver_run(); fgets(line, sizeof line, stdin); driver_run()) {
		if (sscanf(line, "%15s %23s", name, argument) != 2)
			errx(EXIT_USAGE, "a command needs a name and a number");
		run_command(name, parse_number(argument, INT64_MAX));
	}
	return 0;
}
