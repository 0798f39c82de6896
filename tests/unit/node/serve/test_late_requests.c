/* SPDX-License-Identifier: Apache-2.0 */
/* A transmission can arrive on an old connection long after its repetition, and after later requests of its client. */
#include "tests/unit/node/harness/lock_request_senders.h"

#include "api/slot.h"

enum {
	CURRENT = 5,
	OLD = 6,
	LATE_ID = 100, /* the frame that was sent first */
	LATE_MS = 30000,
	TTL_MS = 10000,
	SESSION_TTL_MS = 600000,
	RETRY = LOCKD_MOVED,
};

static struct cluster cluster;
static uint32_t leader;
static uint64_t session, last_id, token, admin_sequence;

static void advance_ms(raft_usec ms) {
	cluster_advance(&cluster, ms * CLUSTER_MS);
}

static void connect_to_leader(void) {
	cluster_hello(&cluster, leader, CURRENT);
	cluster_hello(&cluster, leader, OLD);
}

static int start(void **unused) {
	(void)unused;
	cluster_init(&cluster, 3);
	cluster_found(&cluster);
	advance_ms(1000);
	leader = cluster_leader(&cluster);
	connect_to_leader();
	session = cluster_open(&cluster, leader, CURRENT, "first", SESSION_TTL_MS);
	last_id = LATE_ID;
	return 0;
}

static int halt(void **unused) {
	(void)unused;
	cluster_deinit(&cluster);
	return 0;
}

static const struct state *leader_state(void) {
	return node_state(cluster_node(&cluster, leader)->node, 1);
}

static bool is_held(void) {
	struct state_lock lock;

	return state_get_lock(leader_state(), "lock", 4, &lock) && lock.holder;
}

static uint64_t next_id(node_connection connection) {
	return connection == OLD ? LATE_ID : ++last_id;
}

/* Returns the status of the reply, or -1, and sets `token` if the reply has a grant. */
static int await(node_connection connection, uint64_t id) {
	Client__Reply *reply;
	int status;

	advance_ms(20);
	reply = cluster_take_reply(&cluster, connection, id);
	if (!reply)
		return -1;
	status = (int)reply->status;
	admin_sequence = reply->admin_sequence;
	if (reply->n_held > 0)
		token = reply->held[0]->token;
	client__reply__free_unpacked(reply, NULL);
	return status;
}

static uint64_t post(node_connection connection, Client__Request request) {
	uint64_t id = next_id(connection);

	request.base.descriptor = &client__request__descriptor;
	cluster_request(&cluster, leader, connection, id, &request);
	return id;
}

static int ask(node_connection connection, Client__Request request) {
	return await(connection, post(connection, request));
}

/* ---- Sessions --------------------------------------------------------------------------------------------------- */

static int acquire(node_connection connection, uint64_t sequence) {
	uint64_t id = next_id(connection);

	cluster_send_acquire(&cluster, leader, connection, id, session, sequence, "lock", UINT32_MAX);
	return await(connection, id);
}

static void release(uint64_t holder, uint64_t sequence, uint64_t target) {
	lock_request_release(&cluster, leader, CURRENT, ++last_id, holder, sequence, target, 0);
	assert_int_equal(await(CURRENT, last_id), LOCKD_OK);
}

static int ask_in_session(uint64_t opened, uint64_t sequence, Client__Request request) {
	Client__SessionId id = CLIENT__SESSION_ID__INIT;

	id.epoch = cluster.epoch;
	id.group = 1;
	id.opened = opened;
	request.session = &id;
	request.sequence = request.floor = sequence;
	return ask(CURRENT, request);
}

static void close_session(uint64_t opened) {
	Client__Close close = CLIENT__CLOSE__INIT;

	assert_int_equal(
		ask_in_session(opened, 9, (Client__Request){.body_case = CLIENT__REQUEST__BODY_CLOSE, .close = &close}),
		LOCKD_OK);
}

/* Returns another session, which holds the lock with sequence 1. */
static uint64_t start_rival(void) {
	uint64_t rival = cluster_open(&cluster, leader, CURRENT, "rival", SESSION_TTL_MS);

	assert_int_not_equal(cluster_acquire(&cluster, leader, CURRENT, rival, 1, "lock"), 0);
	return rival;
}

static void test_late_requests__acquire_does_not_follow_its_release(void **unused) {
	(void)unused;
	assert_int_equal(acquire(CURRENT, 1), LOCKD_OK);
	release(session, 2, 1);
	advance_ms(LATE_MS);
	(void)acquire(OLD, 1);
	assert_false(is_held());
}

static void test_late_requests__acquire_does_not_follow_its_cancellation(void **unused) {
	Client__Cancel cancel = CLIENT__CANCEL__INIT;
	Client__Request request = {.body_case = CLIENT__REQUEST__BODY_CANCEL, .cancel = &cancel};

	(void)unused;
	cancel.target = 1;
	assert_int_equal(ask_in_session(session, 2, request), LOCKD_OK);
	advance_ms(LATE_MS);
	(void)acquire(OLD, 1);
	assert_false(is_held());
}

/* The grant would go to the old connection, and the session would hold the lock without knowing it. */
static void test_late_requests__displaced_waiter_asks_again(void **unused) {
	uint64_t rival = start_rival(), waiting;

	(void)unused;
	assert_int_equal(acquire(CURRENT, 1), -1);
	waiting = last_id;
	assert_int_equal(acquire(OLD, 1), -1);
	assert_int_equal(await(CURRENT, waiting), LOCKD_LEADER_CHANGED);

	assert_int_equal(acquire(CURRENT, 1), -1);
	waiting = last_id;
	assert_int_equal(await(OLD, LATE_ID), LOCKD_QUEUED);
	release(rival, 2, 1);
	assert_int_equal(await(CURRENT, waiting), LOCKD_OK);
}

static int subscribe(node_connection connection) {
	uint64_t id = next_id(connection);

	lock_request_subscribe(&cluster, leader, connection, id, session);
	return await(connection, id);
}

/* The recalls and revocations would go to the old connection. */
static void test_late_requests__displaced_subscriber_subscribes_again(void **unused) {
	(void)unused;
	assert_int_equal(subscribe(CURRENT), LOCKD_OK);
	assert_int_equal(subscribe(OLD), LOCKD_OK);
	assert_int_equal(await(CURRENT, last_id), LOCKD_BUSY);
	assert_int_equal(subscribe(CURRENT), LOCKD_OK);
	assert_int_equal(await(OLD, LATE_ID), -1);
}

static void test_late_requests__open_leaves_an_empty_session_that_expires(void **unused) {
	uint64_t first = cluster_open(&cluster, leader, CURRENT, "second", TTL_MS), copy;
	struct state_session found;

	(void)unused;
	assert_int_not_equal(cluster_acquire(&cluster, leader, CURRENT, first, 1, "lock"), 0);
	close_session(first);
	copy = cluster_open(&cluster, leader, OLD, "second", TTL_MS);
	assert_int_not_equal(copy, first);
	assert_false(is_held());
	advance_ms(TTL_MS + 1);
	assert_false(state_get_session(leader_state(), copy, &found));
}

static void test_late_requests__inherit_finds_nothing_after_the_close(void **unused) {
	/* The SHA-256 digest of "s". */
	static const char digest[] = "\x04\x3a\x71\x87\x74\xc5\x72\xbd\x8a\x25\xad\xbe\xb1\xbf\xcd\x5c"
				     "\x02\x56\xae\x11\xce\xcf\x9f\x9c\x3f\x92\x5d\x0e\x52\xbe\xaf\x89";
	Command__Entrust entrust = COMMAND__ENTRUST__INIT;
	Command__Detach detach = COMMAND__DETACH__INIT;
	Command__Inherit inherit = COMMAND__INHERIT__INIT;
	Command__Open open = COMMAND__OPEN__INIT;
	const Client__Request entrusting = {.body_case = CLIENT__REQUEST__BODY_ENTRUST, .entrust = &entrust};
	const Client__Request detaching = {.body_case = CLIENT__REQUEST__BODY_DETACH, .detach = &detach};
	const Client__Request inheriting = {.body_case = CLIENT__REQUEST__BODY_INHERIT, .inherit = &inherit};
	uint8_t nonce[LIMIT_NONCE_BYTES] = {[LIMIT_NONCE_BYTES - 1] = 1};

	(void)unused;
	entrust.digest = (ProtobufCBinaryData){sizeof digest - 1, (uint8_t *)digest};
	entrust.linger_ms = 2 * LATE_MS;
	slot_mark_nonce(nonce);
	open.nonce = (ProtobufCBinaryData){sizeof nonce, nonce};
	open.ttl_ms = TTL_MS;
	inherit.open = &open;
	inherit.from = session;
	inherit.secret = cluster_bytes("s");
	inherit.scope = COMMAND__INHERIT__SCOPE__SESSION;
	assert_int_equal(acquire(CURRENT, 1), LOCKD_OK);
	assert_int_equal(ask_in_session(session, 2, entrusting), LOCKD_OK);
	assert_int_equal(ask_in_session(session, 3, detaching), LOCKD_OK);
	assert_int_equal(ask(CURRENT, inheriting), LOCKD_OK);
	struct state_session successor;

	assert_true(state_next_session(leader_state(), 0, &successor));
	close_session(successor.id);

	assert_int_equal(ask(OLD, inheriting), LOCKD_NOT_FOUND);
	assert_false(is_held());
}

/* ---- Leases by name --------------------------------------------------------------------------------------------- */

/* All calls have the same nonce, like calls with the same request ID. */
static uint64_t post_lease(node_connection connection, Command__Lease__Action action, uint64_t call) {
	Command__Lease lease = COMMAND__LEASE__INIT;
	uint8_t nonce[LIMIT_NONCE_BYTES] = {1};

	lease.action = action;
	lease.name = cluster_bytes("lock");
	if (action == COMMAND__LEASE__ACTION__RELEASE)
		lease.token = token;
	else
		lease.nonce = (ProtobufCBinaryData){sizeof nonce, nonce};
	lease.wait = action == COMMAND__LEASE__ACTION__ACQUIRE;
	return post(connection,
		    (Client__Request){.body_case = CLIENT__REQUEST__BODY_LEASE, .lease = &lease, .call = call});
}

static int acquire_lease(node_connection connection, uint64_t call) {
	return await(connection, post_lease(connection, COMMAND__LEASE__ACTION__ACQUIRE, call));
}

static void release_lease(void) {
	assert_int_equal(await(CURRENT, post_lease(CURRENT, COMMAND__LEASE__ACTION__RELEASE, 0)), LOCKD_OK);
}

static void test_late_requests__released_lease_stays_released(void **unused) {
	(void)unused;
	assert_int_equal(acquire_lease(CURRENT, 1), LOCKD_OK);
	assert_int_equal(acquire_lease(CURRENT, 2), LOCKD_OK);
	release_lease();
	advance_ms(LATE_MS);
	assert_int_equal(acquire_lease(OLD, 1), LOCKD_CANCELLED);

	cluster_stop(&cluster, leader);
	leader = cluster_await_leader(&cluster, leader);
	connect_to_leader();
	assert_int_equal(acquire_lease(OLD, 2), LOCKD_CANCELLED);
	assert_false(is_held());
}

/* The library of 0.2.0 sends no call. */
static void test_late_requests__new_call_reuses_a_released_id(void **unused) {
	static const uint64_t calls[] = {1, 2, 0, 0};

	(void)unused;
	for (size_t i = 0; i < sizeof calls / sizeof *calls; i++) {
		assert_int_equal(acquire_lease(CURRENT, calls[i]), LOCKD_OK);
		assert_int_equal(acquire_lease(CURRENT, calls[i]), LOCKD_OK);
		release_lease();
	}
}

/* The node cannot tell this copy from that of a call that has never received its reply. */
static void test_late_requests__acquire_follows_an_expiry_for_one_ttl(void **unused) {
	(void)unused;
	assert_int_equal(acquire_lease(CURRENT, 1), LOCKD_OK);
	advance_ms(LATE_MS);
	assert_int_equal(acquire_lease(OLD, 1), LOCKD_OK);
	advance_ms(TTL_MS);
	assert_false(is_held());
}

static void test_late_requests__acquire_does_not_follow_its_release_into_the_log(void **unused) {
	uint64_t releasing;

	(void)unused;
	assert_int_equal(acquire_lease(CURRENT, 1), LOCKD_OK);
	releasing = post_lease(CURRENT, COMMAND__LEASE__ACTION__RELEASE, 0);
	assert_int_equal(acquire_lease(OLD, 1), RETRY);
	assert_int_equal(await(CURRENT, releasing), LOCKD_OK);
	assert_false(is_held());
}

static void test_late_requests__acquire_does_not_follow_the_end_of_its_call(void **unused) {
	(void)unused;
	assert_int_equal(await(CURRENT, post_lease(CURRENT, COMMAND__LEASE__ACTION__ABANDON, 1)), LOCKD_NOT_HOLDER);
	advance_ms(LATE_MS);
	assert_int_equal(acquire_lease(OLD, 1), LOCKD_CANCELLED);
	assert_int_equal(acquire_lease(CURRENT, 2), LOCKD_OK);
}

static void test_late_requests__displaced_lease_waiter_asks_again(void **unused) {
	(void)unused;
	(void)start_rival();
	assert_int_equal(acquire_lease(CURRENT, 1), LOCKD_QUEUED);
	assert_int_equal(acquire_lease(OLD, 1), LOCKD_QUEUED);
	assert_int_equal(await(CURRENT, last_id), RETRY);
}

/* ---- Admin requests --------------------------------------------------------------------------------------------- */

/* Returns the number that the leader issues for the request. */
static uint64_t number_of(Client__Request request) {
	request.admin_sequence = 1;
	assert_int_equal(ask(CURRENT, request), LOCKD_MISMATCH);
	assert_true(admin_sequence > 1);
	return admin_sequence;
}

static int ask_numbered(node_connection connection, Client__Request request, uint64_t sequence) {
	request.admin_sequence = sequence;
	return ask(connection, request);
}

struct rule_request {
	Record__Rule rule;
	Command__SetRule body;
};

static Client__Request set_rule(struct rule_request *storage, const char *principal, uint32_t rights) {
	*storage = (struct rule_request){RECORD__RULE__INIT, COMMAND__SET_RULE__INIT};
	storage->rule.principal = cluster_bytes(principal);
	storage->rule.rights = rights;
	storage->body.rule = &storage->rule;
	return (Client__Request){.body_case = CLIENT__REQUEST__BODY_SET_RULE, .set_rule = &storage->body};
}

static void test_late_requests__rule_change_does_not_undo_a_later_one(void **unused) {
	struct rule_request a, b;
	const Client__Request mistake = set_rule(&a, "anybody", STATE_MAY_ADMINISTER);
	const Client__Request correction = set_rule(&b, "anybody", STATE_MAY_ALL);
	uint64_t late = number_of(mistake);

	(void)unused;
	assert_int_equal(ask_numbered(CURRENT, correction, number_of(correction)), LOCKD_OK);
	advance_ms(LATE_MS);
	assert_int_equal(ask_numbered(OLD, mistake, late), LOCKD_MISMATCH);
	/* An unconditional correction counts too. */
	late = number_of(mistake);
	assert_int_equal(ask_numbered(CURRENT, correction, 0), LOCKD_OK);
	assert_int_equal(ask_numbered(OLD, mistake, late), LOCKD_MISMATCH);
	assert_true(state_may(leader_state(), (struct state_text){0}, STATE_MAY_LOCK, (struct state_text){0}));
	/* A caller that still waits succeeds with the number in the refusal. */
	assert_int_equal(ask_numbered(CURRENT, mistake, admin_sequence), LOCKD_OK);
}

static void test_late_requests__removal_of_a_missing_rule_is_a_correction(void **unused) {
	struct rule_request a, b, c;
	const Client__Request mistake = set_rule(&a, "user:bob", STATE_MAY_ALL), removal = set_rule(&b, "user:bob", 0);
	uint64_t late;

	(void)unused;
	assert_int_equal(ask(CURRENT, set_rule(&c, "anybody", STATE_MAY_ALL)), LOCKD_OK);
	late = number_of(mistake);
	b.body.remove = true;
	assert_int_equal(ask_numbered(CURRENT, removal, number_of(removal)), LOCKD_NOT_FOUND);
	assert_int_equal(ask_numbered(OLD, mistake, late), LOCKD_MISMATCH);
}

static void test_late_requests__rules_of_other_principals_do_not_interfere(void **unused) {
	struct rule_request a, b;
	const Client__Request slow = set_rule(&a, "user:bob", STATE_MAY_SEE),
			      fast = set_rule(&b, "anybody", STATE_MAY_ALL);
	uint64_t sequence = number_of(slow);

	(void)unused;
	assert_int_equal(ask_numbered(CURRENT, fast, number_of(fast)), LOCKD_OK);
	assert_int_equal(ask_numbered(CURRENT, slow, sequence), LOCKD_OK);
}

static void transfer_to(uint32_t node) {
	Client__TransferLeader transfer = CLIENT__TRANSFER_LEADER__INIT;

	transfer.node = node;
	(void)post(CURRENT,
		   (Client__Request){.body_case = CLIENT__REQUEST__BODY_TRANSFER_LEADER, .transfer_leader = &transfer});
	advance_ms(2000);
	leader = cluster_leader(&cluster);
	assert_int_equal(leader, node);
}

/* The node does not know what another leader has admitted meanwhile. */
static void test_late_requests__number_ends_with_its_term(void **unused) {
	struct rule_request a;
	const Client__Request mistake = set_rule(&a, "anybody", STATE_MAY_ADMINISTER);
	const uint64_t late = number_of(mistake);
	const uint32_t first = leader;

	(void)unused;
	transfer_to(first % 3 + 1);
	connect_to_leader();
	(void)number_of(mistake);
	assert_int_equal(ask_numbered(OLD, mistake, late), LOCKD_MISMATCH);
	transfer_to(first);
	(void)number_of(mistake);
	assert_int_equal(ask_numbered(OLD, mistake, late), LOCKD_MISMATCH);
}

/* The correction removes a node that is no member, so it writes nothing to the log. */
static void test_late_requests__cluster_change_does_not_undo_a_later_one(void **unused) {
	Client__MemberChange absent = CLIENT__MEMBER_CHANGE__INIT, *changes = &absent;
	Client__ChangeMembers change = CLIENT__CHANGE_MEMBERS__INIT;
	Client__TransferLeader transfer = CLIENT__TRANSFER_LEADER__INIT;
	Client__Arrange arrange = CLIENT__ARRANGE__INIT;
	Client__Recover recover = CLIENT__RECOVER__INIT;
	const Client__Request requests[] = {
		{.body_case = CLIENT__REQUEST__BODY_CHANGE_MEMBERS, .change_members = &change},
		{.body_case = CLIENT__REQUEST__BODY_TRANSFER_LEADER, .transfer_leader = &transfer},
		{.body_case = CLIENT__REQUEST__BODY_ARRANGE, .arrange = &arrange},
		{.body_case = CLIENT__REQUEST__BODY_RECOVER, .recover = &recover},
	};

	(void)unused;
	absent.kind = CLIENT__MEMBER_CHANGE__KIND__ABSENT;
	absent.node = 4;
	change.changes = &changes;
	change.n_changes = 1;
	arrange.kind = CLIENT__ARRANGE__KIND__BALANCE;
	recover.resume = true;
	for (size_t i = 0; i < sizeof requests / sizeof *requests; i++) {
		const uint64_t late = number_of(requests[i]);

		assert_int_equal(ask_numbered(CURRENT, requests[0], number_of(requests[0])), LOCKD_OK);
		assert_int_equal(ask_numbered(OLD, requests[i], late), LOCKD_MISMATCH);
	}
}

static void test_late_requests__wake_does_not_follow_a_later_one(void **unused) {
	Command__Order order = COMMAND__ORDER__INIT;
	const Client__Request wake = {.body_case = CLIENT__REQUEST__BODY_ORDER, .order = &order};
	uint64_t late;

	(void)unused;
	order.kind = COMMAND__ORDER__KIND__WAKE;
	order.name = cluster_bytes("lock");
	late = number_of(wake);
	assert_int_equal(ask_numbered(CURRENT, wake, number_of(wake)), LOCKD_NOT_FOUND);
	assert_int_equal(ask_numbered(OLD, wake, late), LOCKD_MISMATCH);
}

#define TEST(name) cmocka_unit_test_setup_teardown(test_late_requests__##name, start, halt)

int main(void) {
	const struct CMUnitTest tests[] = {
		TEST(acquire_does_not_follow_its_release),
		TEST(acquire_does_not_follow_its_cancellation),
		TEST(displaced_waiter_asks_again),
		TEST(displaced_subscriber_subscribes_again),
		TEST(open_leaves_an_empty_session_that_expires),
		TEST(inherit_finds_nothing_after_the_close),
		TEST(released_lease_stays_released),
		TEST(new_call_reuses_a_released_id),
		TEST(acquire_follows_an_expiry_for_one_ttl),
		TEST(acquire_does_not_follow_its_release_into_the_log),
		TEST(acquire_does_not_follow_the_end_of_its_call),
		TEST(displaced_lease_waiter_asks_again),
		TEST(rule_change_does_not_undo_a_later_one),
		TEST(removal_of_a_missing_rule_is_a_correction),
		TEST(rules_of_other_principals_do_not_interfere),
		TEST(number_ends_with_its_term),
		TEST(cluster_change_does_not_undo_a_later_one),
		TEST(wake_does_not_follow_a_later_one),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
