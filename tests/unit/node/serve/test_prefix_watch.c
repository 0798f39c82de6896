/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/node/harness/lock_request_senders.h"

#include "api/slot.h"

#include <string.h>

/* Consumes the next event and returns its revision. */
static uint64_t expect(struct cluster *cluster, node_connection connection, Client__Event__Kind kind, const char *name,
		       bool whole) {
	Client__Event *event = cluster_take_event(cluster, connection, 1);
	uint64_t revision;

	assert_non_null(event);
	assert_int_equal(event->kind, kind);
	assert_int_equal(event->whole, whole);
	assert_int_equal(event->name.len, strlen(name));
	assert_memory_equal(event->name.data, name, event->name.len);
	revision = event->revision;
	client__event__free_unpacked(event, NULL);
	return revision;
}

static void close_session(struct cluster *cluster, uint64_t opened, uint64_t sequence) {
	Client__Request request = CLIENT__REQUEST__INIT;
	Client__Close close = CLIENT__CLOSE__INIT;
	Client__SessionId session = CLIENT__SESSION_ID__INIT;

	session.epoch = cluster->epoch;
	session.group = CLUSTER_GROUP;
	session.opened = opened;
	request.session = &session;
	request.sequence = sequence;
	request.floor = 1;
	request.body_case = CLIENT__REQUEST__BODY_CLOSE;
	request.close = &close;
	cluster_request(cluster, 1, 5, 900, &request);
	cluster_settle(cluster);
}

static void test_prefix_watch__reports_events_under_the_prefix(void **unused) {
	struct cluster cluster;
	uint64_t session, first;

	(void)unused;
	session = lock_request_setup(&cluster, 1);
	cluster_hello(&cluster, 1, 6);
	lock_request_watch(&cluster, 1, 6, 1, "job/", 0);
	cluster_settle(&cluster);
	assert_int_equal(cluster_take_status(&cluster, 6, 1), LOCKD_OK);
	assert_int_not_equal(cluster_acquire(&cluster, 1, 5, session, 1, "job/a"), 0);
	assert_int_not_equal(cluster_acquire(&cluster, 1, 5, session, 2, "other"), 0);
	assert_int_not_equal(cluster_acquire(&cluster, 1, 5, session, 3, "job/b"), 0);
	close_session(&cluster, session, 4);
	first = expect(&cluster, 6, CLIENT__EVENT__KIND__GRANTED, "job/a", true);
	(void)expect(&cluster, 6, CLIENT__EVENT__KIND__GRANTED, "job/b", true);
	/* One command ends two grants. The first event is not `whole`, because resuming after it would skip the
	 * second. */
	(void)expect(&cluster, 6, CLIENT__EVENT__KIND__RELEASED, "job/a", false);
	(void)expect(&cluster, 6, CLIENT__EVENT__KIND__RELEASED, "job/b", true);
	assert_null(cluster_take_event(&cluster, 6, 1));

	cluster_hello(&cluster, 1, 7);
	lock_request_watch(&cluster, 1, 7, 1, "job/", first);
	cluster_settle(&cluster);
	(void)expect(&cluster, 7, CLIENT__EVENT__KIND__GRANTED, "job/b", true);
	cluster_deinit(&cluster);
}

/* The history is empty after a restart. */
static void test_prefix_watch__reports_a_gap(void **unused) {
	struct node_config config = {.checkpoint_log_entries = 1, .trailing_log_entries = 1};
	struct cluster cluster;
	uint64_t session;

	(void)unused;
	cluster_init_with(&cluster, 1, &config);
	cluster_found(&cluster);
	cluster_hello(&cluster, 1, 5);
	session = cluster_open(&cluster, 1, 5, "nonce", 60000);
	assert_int_not_equal(cluster_acquire(&cluster, 1, 5, session, 1, "lock"), 0);
	cluster_advance(&cluster, 2000 * CLUSTER_MS);
	cluster_restart(&cluster, 1);
	(void)cluster_await_leader(&cluster, 0);
	cluster_hello(&cluster, 1, 6);
	lock_request_watch(&cluster, 1, 6, 1, "", 1);
	cluster_settle(&cluster);
	assert_int_equal(cluster_take_status(&cluster, 6, 1), LOCKD_OK);
	(void)expect(&cluster, 6, CLIENT__EVENT__KIND__GAP, "", true);
	cluster_deinit(&cluster);
}

static void test_prefix_watch__reports_an_export_as_a_gap_without_markers(void **unused) {
	Client__Request request = CLIENT__REQUEST__INIT;
	Client__Arrange arrange = CLIENT__ARRANGE__INIT;
	uint32_t slots[] = {slot_of_name("a", 1), slot_of_name("b", 1)};
	struct cluster cluster;
	uint64_t session;

	(void)unused;
	session = lock_request_setup(&cluster, 1);
	cluster_hello(&cluster, 1, 6);
	lock_request_watch(&cluster, 1, 6, 1, "", 0);
	cluster_settle(&cluster);
	assert_int_not_equal(cluster_acquire(&cluster, 1, 5, session, 1, "a"), 0);
	close_session(&cluster, session, 2);

	request.body_case = CLIENT__REQUEST__BODY_ARRANGE;
	request.arrange = &arrange;
	arrange.kind = CLIENT__ARRANGE__KIND__GROW;
	arrange.group = 2;
	cluster_request(&cluster, 1, 5, 901, &request);
	cluster_advance(&cluster, 2000 * CLUSTER_MS);
	assert_int_equal(cluster_take_status(&cluster, 5, 901), LOCKD_OK);
	arrange.kind = CLIENT__ARRANGE__KIND__MOVE;
	arrange.slots = slots;
	arrange.n_slots = 2;
	cluster_request(&cluster, 1, 5, 902, &request);
	cluster_advance(&cluster, 2000 * CLUSTER_MS);
	assert_int_equal(cluster_group_of(cluster_node(&cluster, 1)->node, "b"), 2);

	(void)expect(&cluster, 6, CLIENT__EVENT__KIND__GRANTED, "a", true);
	(void)expect(&cluster, 6, CLIENT__EVENT__KIND__RELEASED, "a", true);
	(void)expect(&cluster, 6, CLIENT__EVENT__KIND__GAP, "", true);
	assert_null(cluster_take_event(&cluster, 6, 1)); /* the slot of "b" had no events */
	cluster_deinit(&cluster);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_prefix_watch__reports_an_export_as_a_gap_without_markers),
		cmocka_unit_test(test_prefix_watch__reports_events_under_the_prefix),
		cmocka_unit_test(test_prefix_watch__reports_a_gap),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
