/* SPDX-License-Identifier: Apache-2.0 */
/* struct_sizes: calls the library with the longer structs of a later version. An input is refused exactly if it sets an
 * unknown member. The rest of an output is left alone. */
#include "tests/integration/harness/expect.h"

#include <lockd/admin.h>
#include <lockd/direct.h>
#include <lockd/groups.h>
#include <lockd/lease.h>
#include <lockd/watch.h>

enum { UNKNOWN_BYTES = 16, TTL_MS = 600000 };

#define LATER(type, name, ...)                                                                                         \
	struct {                                                                                                       \
		struct type known;                                                                                     \
		char unknown[UNKNOWN_BYTES];                                                                           \
	}(name) = {.known = {.size = sizeof(name), __VA_ARGS__}}

/* The call returns `refusal` if the first or the last unknown byte is set. */
#define REFUSES(later, call, refusal)                                                                                  \
	for (int at = 0; at < UNKNOWN_BYTES; at += UNKNOWN_BYTES - 1) {                                                \
		(later).unknown[at] = 1;                                                                               \
		CHECK((call) == (refusal));                                                                            \
		(later).unknown[at] = 0;                                                                               \
	}

#define CHECKS(later, call)                                                                                            \
	REFUSES(later, call, LOCKD_MISUSE)                                                                             \
	OK((enum lockd_status)(call))

static struct lockd_client *client;

static int succeed(void *user, struct lockd_hold *hold) {
	(void)user, (void)hold;
	return 0;
}

static void on_event(void *user, const struct lockd_event *event) {
	(void)user, (void)event;
}

static void on_watch_event(void *user, const struct lockd_news *event) {
	(void)user, (void)event;
}

static void on_lease(void *user, enum lockd_status status, const struct lockd_lease *lease) {
	(void)user, (void)status, (void)lease;
}

static void on_hold(void *user, enum lockd_status status, struct lockd_hold *hold) {
	(void)user, (void)status, (void)hold;
}

static void test_holds(void) {
	const char *name = "blocking";
	LATER(lockd_run_options, options, .ttl_ms = TTL_MS);
	LATER(lockd_with, with, .names = &name, .n_names = 1);
	LATER(lockd_direct, direct, .timeout_ms = PATIENCE_MS, .hold_done = on_hold);
	struct lockd_session *session;
	struct lockd_hold *hold;
	uint64_t sequence;

	CHECKS(options, lockd_run(client, "run", PATIENCE_MS, &options.known, succeed, NULL));
	CHECKS(options, lockd_lead(client, "lead", &options.known, succeed, NULL));
	OK(lockd_session_open(client, NULL, PATIENCE_MS, &session));
	CHECKS(with, lockd_acquire_with(session, &with.known, PATIENCE_MS, &hold));
	name = "asynchronous";
	CHECKS(with, lockd_acquire_with_async(session, &with.known, on_hold, NULL, &sequence));
	name = "direct";
	REFUSES(direct, lockd_direct_acquire_with(session, &with.known, &sequence, &direct.known), 0)
	CHECK(lockd_direct_acquire_with(session, &with.known, &sequence, &direct.known) == 1);
	OK(lockd_session_close(session, PATIENCE_MS));
}

static void test_leases_and_administration(void) {
	LATER(lockd_lease_request, request, .name = "lease", .ttl_ms = TTL_MS);
	LATER(lockd_lease_change, change, .name = "lease", .value = "changed");
	LATER(lockd_order, order, .kind = LOCKD_ORDER_RECALL, .name = "lease");
	LATER(lockd_rule, rule, .principal = "anybody",
	      .rights = LOCKD_MAY_SEE | LOCKD_MAY_LOCK | LOCKD_MAY_REVOKE | LOCKD_MAY_ADMINISTER);
	struct lockd_lease lease;

	CHECKS(request, lockd_lease_acquire(client, &request.known, PATIENCE_MS, &lease));
	CHECKS(request, lockd_lease_acquire_async(client, &request.known, PATIENCE_MS, on_lease, NULL, NULL));
	order.known.token = change.known.token = lease.token;
	CHECKS(change, lockd_lease_update(client, &change.known, PATIENCE_MS, &lease));
	CHECKS(change, lockd_lease_update_async(client, &change.known, PATIENCE_MS, on_lease, NULL));
	CHECKS(order, lockd_give_order(client, &order.known, PATIENCE_MS));
	order.known.size = offsetof(struct lockd_order, value);
	CHECK(lockd_give_order(client, &order.known, PATIENCE_MS) == LOCKD_MISUSE);
	CHECKS(rule, lockd_set_rule(client, &rule.known, PATIENCE_MS));
}

static void test_reads(void) {
	LATER(lockd_observer, observer, .election = "election", .on_event = on_event);
	LATER(lockd_watch_options, watch, .prefix = "", .on_news = on_watch_event);
	LATER(lockd_cursor, cursor, .limit = 1);
	LATER(lockd_protection, output, );
	struct lockd_observation *observation;
	struct lockd_watcher *watcher;
	struct lockd_node_list *nodes;
	struct lockd_views *views;

	CHECKS(observer, lockd_observe_with(client, &observer.known, &observation));
	lockd_observe_stop(observation);
	CHECKS(watch, lockd_watch_with(client, &watch.known, &watcher));
	lockd_watch_stop(watcher);
	CHECKS(cursor, lockd_look_next(client, &cursor.known, PATIENCE_MS, &views));
	lockd_views_free(views);

	output.unknown[0] = 1;
	OK(lockd_nodes(client, PATIENCE_MS, &nodes));
	OK(lockd_node_protection(nodes, 0, &output.known));
	CHECK(output.unknown[0] == 1);
	lockd_node_list_free(nodes);
}

int main(void) {
	LATER(lockd_access, settings, .owner = "test");

	CHECKS(settings, lockd_open_with(&settings.known, &client));
	test_holds();
	test_leases_and_administration();
	test_reads();
	lockd_close(client);
	return 0;
}
