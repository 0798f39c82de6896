/* SPDX-License-Identifier: Apache-2.0 */
/* gateway_calls PID: tests lockd_look_async() and the conversions of lease TTLs against the node with that process ID,
 * which has several Raft groups. */
#include "tests/integration/harness/expect.h"

#include <lockd/lease.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdlib.h>

enum { N_LOCKS = 40, TTL_MS = 600000 };

struct look {
	atomic_int calls;
	enum lockd_status status;
	uint64_t token, rest_ms;
};

static pid_t node;

static void on_looked(void *user, enum lockd_status status, const struct lockd_view *view) {
	struct look *look = user;

	CHECK((status == LOCKD_OK) == (view != NULL));
	look->status = status;
	look->token = view ? view->token : 0;
	look->rest_ms = view ? view->rest_ms : 0;
	CHECK(look->calls++ == 0);
}

static enum lockd_status await(const struct look *look) {
	AWAIT(look->calls > 0);
	return look->status;
}

static struct lockd_lease acquire(struct lockd_client *client, const char *name, int64_t ttl_ms) {
	const struct lockd_lease_request request = {.size = sizeof request, .name = name, .ttl_ms = (uint32_t)ttl_ms};
	struct lockd_lease lease;

	OK(lockd_lease_acquire(client, &request, PATIENCE_MS, &lease));
	return lease;
}

static void test_misuse(struct lockd_client *client) {
	EXPECT(lockd_look_async(NULL, "a", 0, on_looked, NULL), LOCKD_MISUSE);
	EXPECT(lockd_look_async(client, NULL, 0, on_looked, NULL), LOCKD_MISUSE);
	EXPECT(lockd_look_async(client, "", 0, on_looked, NULL), LOCKD_MISUSE);
	EXPECT(lockd_look_async(client, "a\n", 0, on_looked, NULL), LOCKD_MISUSE);
	EXPECT(lockd_look_async(client, "a", -2, on_looked, NULL), LOCKD_MISUSE);
	EXPECT(lockd_look_async(client, "a", 0, NULL, NULL), LOCKD_MISUSE);
	CHECK(lockd_lease_ttl_for(NULL, 1) == -1 && lockd_lease_valid_for(NULL, 1) == -1);
}

/* The reader is a new handle, so it does not yet know which group has which lock. */
static void test_locks_in_all_groups(struct lockd_client *client) {
	struct look looks[N_LOCKS] = {0}, cooling = {0};
	uint64_t tokens[N_LOCKS] = {0};
	struct lockd_client *reader;
	char names[N_LOCKS][16];

	for (int i = 0; i < N_LOCKS; i++) {
		(void)snprintf(names[i], sizeof names[i], "lock%d", i);
		if (i % 2)
			tokens[i] = acquire(client, names[i], TTL_MS).token;
	}
	OK(lockd_lease_release(client, "cooling", acquire(client, "cooling", TTL_MS).token, TTL_MS, PATIENCE_MS));
	OK(lockd_open(NULL, &reader));
	for (int i = 0; i < N_LOCKS; i++)
		OK(lockd_look_async(reader, names[i], PATIENCE_MS, on_looked, &looks[i]));
	OK(lockd_look_async(reader, "cooling", LOCKD_FOREVER, on_looked, &cooling));
	for (int i = 0; i < N_LOCKS; i++) {
		EXPECT(await(&looks[i]), i % 2 ? LOCKD_OK : LOCKD_NOT_FOUND);
		CHECK(looks[i].token == tokens[i]);
	}
	OK(await(&cooling));
	CHECK(cooling.rest_ms == TTL_MS);
	lockd_close(reader);
}

static void test_ttl_covers_the_time(struct lockd_client *client) {
	static const uint32_t times_ms[] = {0, 1, 2999, 5000, 123457, 19 * 3600 * 1000};

	for (size_t i = 0; i < sizeof times_ms / sizeof *times_ms; i++) {
		const int64_t ttl_ms = lockd_lease_ttl_for(client, times_ms[i]), began_us = now_us();
		char name[16];
		struct lockd_lease lease;

		(void)snprintf(name, sizeof name, "ttl%zu", i);
		lease = acquire(client, name, ttl_ms);
		CHECK(lease.ttl_ms == ttl_ms);
		CHECK(lease.lease_ms >= times_ms[i]);
		CHECK(lease.lease_ms >= lockd_lease_valid_for(client, lease.ttl_ms));
		CHECK(lease.lease_ms <=
		      lockd_lease_valid_for(client, lease.ttl_ms) + (now_us() - began_us) / 1000 + 10);
	}
	for (uint32_t ms = 3000; ms < UINT32_MAX / 4; ms += ms / 100) {
		const int64_t valid_ms = lockd_lease_valid_for(client, (uint32_t)lockd_lease_ttl_for(client, ms));

		CHECK(valid_ms >= ms && valid_ms <= ms + 1);
	}
	CHECK(lockd_lease_valid_for(client, 0) == 0);
	CHECK(lockd_lease_ttl_for(client, UINT32_MAX) > UINT32_MAX);
}

static void test_timeout_and_close(struct lockd_client *client) {
	struct look patient = {0}, late = {0}, early = {0}, closed[2] = {0};
	struct lockd_client *other;
	int64_t began_us;

	freeze(node);
	began_us = now_us();
	OK(lockd_look_async(client, "lock1", LOCKD_FOREVER, on_looked, &patient));
	OK(lockd_look_async(client, "lock1", 400, on_looked, &late));
	OK(lockd_look_async(client, "lock1", 0, on_looked, &early));
	CHECK(await(&early) == LOCKD_DEADLINE || early.status == LOCKD_UNREACHABLE);
	CHECK(await(&late) == LOCKD_DEADLINE || late.status == LOCKD_UNREACHABLE);
	CHECK(now_us() - began_us >= 399000);

	OK(lockd_open(NULL, &other));
	CHECK(lockd_lease_ttl_for(other, 5000) == -1 && lockd_lease_valid_for(other, 5000) == -1);
	OK(lockd_look_async(other, "lock1", LOCKD_FOREVER, on_looked, &closed[0]));
	OK(lockd_look_async(other, "lock2", TTL_MS, on_looked, &closed[1]));
	lockd_close(other);
	for (int i = 0; i < 2; i++)
		CHECK(closed[i].calls == 1 && closed[i].status == LOCKD_CLOSED);

	CHECK(patient.calls == 0);
	CHECK(kill(node, SIGCONT) == 0);
	OK(await(&patient));
}

int main(int argc, char **argv) {
	struct lockd_client *client;

	CHECK(argc == 2);
	node = (pid_t)strtol(argv[1], NULL, 10);
	OK(lockd_open(NULL, &client));
	test_misuse(client);
	test_locks_in_all_groups(client);
	test_ttl_covers_the_time(client);
	test_timeout_and_close(client);
	lockd_close(client);
	return 0;
}
