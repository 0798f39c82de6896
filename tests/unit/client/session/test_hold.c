/* SPDX-License-Identifier: Apache-2.0 */
/* While the program relies on a hold, another session cannot acquire its lock, and afterwards it can. The library
 * runs in virtual time, and the server's state machine answers its requests. */
#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"
#include "tests/unit/client/harness/virtual_cluster.h"
#include "tests/unit/state/harness/replica.h"

#include <lockd/groups.h>
#include <lockd/hold.h>
#include <string.h>

enum { TTL_MS = 10000, TIMEOUT_MS = 300, RETRY_MS = 3000, HELD_MAX = 8 };

static struct replica replica;
static state_session_id holder, rival;
static uint64_t rival_sequence;
static Client__Request__BodyCase refused; /* the leader answers requests of this kind with `refusal` */
static enum lockd_status refusal;
static unsigned subscriptions; /* Attend requests so far */
static bool marks_grants;      /* it sets Reply.barred */
static bool has_waiter_quota;  /* it answers a Take that would wait for "b" with LIMIT */
static bool loses_result;      /* it applies the next request, and then answers LEADER_CHANGED */
static struct lockd_client *client;
static struct lockd_session *session;
static char reserved[HELD_MAX + 1]; /* the first letters of the locks that a DETACH has found, or "-" before it */

/* ---- The leader ---- */

static void list_grants(uint64_t first, uint64_t last, Client__Reply *reply) {
	static Client__Held rows[HELD_MAX], *list[HELD_MAX];
	struct state_grant grant = {.sequence = first};

	reply->held = list;
	while (state_next_held(replica.state, holder, grant.sequence, grant.name, &grant) && grant.sequence <= last) {
		Client__Held *row = &rows[reply->n_held];

		client__held__init(row);
		row->name = (ProtobufCBinaryData){grant.name.n, (uint8_t *)grant.name.bytes};
		row->token = grant.token;
		row->sequence = grant.sequence;
		row->tokens = grant.terms.keep ? LIMIT_TOKENS_PER_KEEP : 0;
		list[reply->n_held++] = row;
	}
}

/* Returns false for a request that these tests do not apply. */
static bool translate(const Client__Request *request, struct script *ret) {
	switch (request->body_case) {
	case CLIENT__REQUEST__BODY_TAKE:
		script_take(ret, holder, request->sequence, 0);
		ret->command.take = request->take;
		return true;
	case CLIENT__REQUEST__BODY_ACQUIRE:
		script_acquire(ret, holder, request->sequence, "", request->acquire->wait_ms, "");
		ret->body.acquire.name = request->acquire->name;
		return true;
	case CLIENT__REQUEST__BODY_RELEASE:
		script_release(ret, holder, request->sequence, "", request->release->token);
		ret->body.release.name = request->release->name;
		return true;
	case CLIENT__REQUEST__BODY_GIVE:
		script_give(ret, holder, request->sequence, request->give->target, request->give->rest_ms);
		return true;
	case CLIENT__REQUEST__BODY_CLOSE: script_close(ret, holder, request->sequence); return true;
	case CLIENT__REQUEST__BODY_USE: script_use(ret, holder, request->sequence, request->use->target); return true;
	case CLIENT__REQUEST__BODY_CANCEL:
		script_cancel(ret, holder, request->sequence, request->cancel->target);
		return true;
	case CLIENT__REQUEST__BODY_DOWNGRADE:
		script_downgrade(ret, holder, request->sequence, request->downgrade->target);
		return true;
	case CLIENT__REQUEST__BODY_SET_VALUE:
		script_set_value(ret, holder, request->sequence, "", 0, "");
		ret->command.set_value = request->set_value;
		return true;
	default: return false;
	}
}

/* There are no events and no second replies. The library learns of a change when it reconnects. */
static void answer(const Client__Request *request, Client__Reply *reply) {
	struct script script;

	if (request->body_case == refused) {
		reply->status = refusal;
	} else if (has_waiter_quota && request->body_case == CLIENT__REQUEST__BODY_TAKE && request->take->wait_ms > 0 &&
		   replica_holder(&replica, "b")) {
		reply->status = LOCKD_LIMIT;
	} else if (request->body_case == CLIENT__REQUEST__BODY_ATTEND) {
		subscriptions++;
		reply->listed = true;
		list_grants(1, UINT64_MAX, reply);
	} else if (request->body_case == CLIENT__REQUEST__BODY_DETACH) {
		list_grants(1, UINT64_MAX, reply);
		memset(reserved, 0, sizeof reserved);
		while (reply->n_held-- > 0)
			reserved[reply->n_held] = (char)reply->held[reply->n_held]->name.data[0];
		reply->n_held = 0;
	} else if (translate(request, &script)) {
		reply->barred = marks_grants;
		reply->status = (uint32_t)replica_request(&replica, &script);
		reply->token = replica_only(&replica, STATE_ANSWERED)->token;
		reply->revision = replica_only(&replica, STATE_ANSWERED)->revision;
		reply->recalled = replica_only(&replica, STATE_ANSWERED)->recalled;
		if (reply->status == LOCKD_OK)
			list_grants(request->sequence, request->sequence, reply);
		if (loses_result)
			reply->status = LOCKD_LEADER_CHANGED;
		loses_result = false;
	}
}

static void reconnect(void) {
	virtual_cut(client);
	virtual_run(client, RETRY_MS);
}

/* ---- The other session ---- */

static int rival_try_lock(const char *name) {
	return replica_acquire(&replica, rival, ++rival_sequence, name, 0);
}

static int rival_share(const char *name) {
	struct script script;

	script_take(&script, rival, ++rival_sequence, 0);
	script_part(&script, name, 1, STATE_OF_MANY);
	return replica_request(&replica, &script);
}

static void rival_cache(const char *name) {
	struct script script;

	script_take(&script, rival, ++rival_sequence, 0);
	script_part(&script, name, 0, 0);
	script.body.take.keep = true;
	assert_int_equal(replica_request(&replica, &script), LOCKD_OK);
}

static void rival_release(const char *name) {
	assert_int_equal(replica_release(&replica, rival, ++rival_sequence, name, replica_token(&replica, name)),
			 LOCKD_OK);
}

/* ---- The program ---- */

/* `second` may be NULL. */
static enum lockd_status try_lock(const char *first, const char *second, unsigned flags, struct lockd_hold **ret) {
	const char *names[] = {first, second};
	struct lockd_with with = {.size = sizeof with, .names = names, .n_names = second ? 2 : 1, .flags = flags};

	return lockd_acquire_with(session, &with, TIMEOUT_MS, ret);
}

static struct lockd_hold *acquire(const char *first, const char *second, unsigned flags) {
	struct lockd_hold *hold;

	assert_int_equal(try_lock(first, second, flags, &hold), LOCKD_OK);
	return hold;
}

static void note_status(void *user, enum lockd_status status, struct lockd_hold *hold) {
	(void)hold;
	*(enum lockd_status *)user = status;
}

static void assert_excludes_rival(struct lockd_hold *hold, const char *name) {
	assert_int_equal(lockd_hold_signal(hold), LOCKD_SIGNAL_NONE);
	assert_int_not_equal(rival_try_lock(name), LOCKD_OK);
}

static int start(void **unused) {
	(void)unused;
	replica_init_latest(&replica);
	holder = replica_open(&replica, 1);
	rival = replica_open(&replica, 2);
	rival_sequence = 0;
	subscriptions = 0;
	has_waiter_quota = marks_grants = false;
	refusal = LOCKD_BUSY;
	memcpy(reserved, "-", sizeof "-");
	refused = CLIENT__REQUEST__BODY__NOT_SET;
	client = virtual_begin_direct(0);
	virtual_cluster.answer_session = answer;
	return (int)lockd_session_open(client, &(struct lockd_session_options){.ttl_ms = TTL_MS}, RETRY_MS, &session);
}

static int halt(void **unused) {
	(void)unused;
	lockd_close(client);
	replica_deinit(&replica);
	return 0;
}

/* ---- Cached locks ---- */

/* Returns the fencing token of this use. */
static uint64_t use_and_cache(void) {
	struct lockd_hold *hold = acquire("lock", NULL, LOCKD_CACHE);
	uint64_t token = lockd_hold_token(hold, NULL);

	assert_int_equal(lockd_hold_release(hold, 0, TIMEOUT_MS), LOCKD_OK);
	return token;
}

static void test_hold__cache_is_not_used_after_a_pause_beyond_the_lease(void **unused) {
	struct lockd_hold *hold;

	(void)unused;
	use_and_cache();
	virtual_pause(TTL_MS);
	replica_expire(&replica, holder);
	assert_int_equal(rival_try_lock("lock"), LOCKD_OK);
	assert_int_equal(try_lock("lock", NULL, LOCKD_CACHE, &hold), LOCKD_SESSION_EXPIRED);
}

static void test_hold__cache_is_not_used_by_an_asynchronous_call_after_a_pause(void **unused) {
	const struct lockd_with with = {
		.size = sizeof with, .names = (const char *[]){"lock"}, .n_names = 1, .flags = LOCKD_CACHE};
	enum lockd_status status;

	(void)unused;
	use_and_cache();
	virtual_pause(TTL_MS);
	assert_int_equal(lockd_acquire_with_async(session, &with, note_status, &status, NULL), LOCKD_SESSION_EXPIRED);
}

static void test_hold__is_not_cached_after_its_revocation(void **unused) {
	struct lockd_hold *hold = acquire("lock", NULL, LOCKD_CACHE);
	struct script script;

	(void)unused;
	script_order(&script, COMMAND__ORDER__KIND__BREAK, "lock", lockd_hold_token(hold, NULL), 0);
	assert_int_equal(replica_request(&replica, &script), LOCKD_OK);
	assert_int_equal(rival_try_lock("lock"), LOCKD_OK);
	reconnect();
	assert_int_equal(lockd_hold_release(hold, 0, TIMEOUT_MS), LOCKD_NOT_HOLDER);
	assert_int_equal(try_lock("lock", NULL, LOCKD_CACHE, &hold), LOCKD_HELD);
}

static void test_hold__own_cached_lock_is_no_deadlock(void **unused) {
	const struct lockd_with with = {.size = sizeof with,
					.names = (const char *[]){"a", "lock"},
					.n_names = 2,
					.wait_ms = TIMEOUT_MS,
					.flags = LOCKD_UNLESS_DEADLOCK};
	struct lockd_hold *hold;

	(void)unused;
	use_and_cache();
	assert_int_equal(lockd_acquire_with(session, &with, TIMEOUT_MS, &hold), LOCKD_OK);
}

static void test_hold__try_lock_of_two_names_waits_for_a_cached_lock(void **unused) {
	const struct lockd_with with = {.size = sizeof with, .names = (const char *[]){"a", "b"}, .n_names = 2};
	enum lockd_status status = LOCKD_QUEUED;

	(void)unused;
	for (int releases = 0; releases < 2; releases++) {
		rival_cache("b");
		assert_int_equal(lockd_acquire_with_async(session, &with, note_status, &status, NULL), LOCKD_OK);
		virtual_run(client, TIMEOUT_MS);
		if (!releases)
			replica_timer(&replica, holder, 2);
		rival_release("b");
		reconnect();
		assert_int_equal(status, releases ? LOCKD_OK : LOCKD_HELD);
	}
}

/* The stored result does not say that the lock was recalled. */
static void test_hold__resent_try_lock_of_two_names_waits_for_a_cached_lock(void **unused) {
	const struct lockd_with with = {.size = sizeof with, .names = (const char *[]){"a", "b"}, .n_names = 2};
	enum lockd_status status = LOCKD_QUEUED;

	(void)unused;
	rival_cache("b");
	loses_result = true;
	assert_int_equal(lockd_acquire_with_async(session, &with, note_status, &status, NULL), LOCKD_OK);
	virtual_run(client, RETRY_MS);
	rival_release("b");
	reconnect();
	assert_int_equal(status, LOCKD_OK);
}

static void test_hold__is_not_cached_during_a_downgrade(void **unused) {
	struct lockd_hold *hold = acquire("lock", NULL, LOCKD_CACHE);

	(void)unused;
	assert_int_equal(lockd_hold_share(hold, 0), LOCKD_DEADLINE);
	assert_int_equal(lockd_hold_release_async(hold, 0), LOCKD_OK);
	acquire("lock", NULL, LOCKD_CACHE);
	virtual_run(client, TIMEOUT_MS);
	assert_int_not_equal(rival_share("lock"), LOCKD_OK);
}

static void test_hold__leaves_the_cache_after_a_lost_revocation(void **unused) {
	struct lockd_hold *hold;
	struct script script;

	(void)unused;
	script_order(&script, COMMAND__ORDER__KIND__BREAK, "lock", use_and_cache(), 0);
	virtual_run(client, TIMEOUT_MS);
	assert_int_equal(replica_request(&replica, &script), LOCKD_OK);
	assert_int_equal(rival_try_lock("lock"), LOCKD_OK);
	reconnect();
	assert_int_equal(try_lock("lock", NULL, LOCKD_CACHE, &hold), LOCKD_HELD);
}

/* The second request, which may wait, meets the quota of waiters. */
static void test_hold__try_lock_of_two_names_polls_without_a_place_in_the_queue(void **unused) {
	const struct lockd_with with = {.size = sizeof with, .names = (const char *[]){"a", "b"}, .n_names = 2};
	enum lockd_status status = LOCKD_QUEUED;

	(void)unused;
	rival_cache("b");
	has_waiter_quota = true;
	assert_int_equal(lockd_acquire_with(session, &with, RETRY_MS, &(struct lockd_hold *){NULL}), LOCKD_HELD);
	assert_int_equal(lockd_acquire_with_async(session, &with, note_status, &status, NULL), LOCKD_OK);
	virtual_run(client, 20);
	rival_release("b");
	virtual_run(client, RETRY_MS);
	assert_int_equal(status, LOCKD_OK);
}

static void test_hold__try_lock_of_two_names_reports_a_cooldown_behind_a_cached_lock(void **unused) {
	const struct lockd_with with = {.size = sizeof with, .names = (const char *[]){"a", "b"}, .n_names = 2};
	enum lockd_status status = LOCKD_QUEUED;

	(void)unused;
	assert_int_equal(lockd_hold_release(acquire("b", NULL, 0), TTL_MS, TIMEOUT_MS), LOCKD_OK);
	rival_cache("a");
	assert_int_equal(lockd_acquire_with_async(session, &with, note_status, &status, NULL), LOCKD_OK);
	virtual_run(client, 20);
	rival_release("a");
	reconnect();
	assert_int_equal(status, LOCKD_RESTING);
}

/* Otherwise each try-lock of a rival would wait for a release. */
static void test_hold__inherited_cached_lock_is_reported_as_in_use(void **unused) {
	const uint64_t sequence = session->window.next_sequence++;
	Client__Reply reply = CLIENT__REPLY__INIT;
	struct script script;

	(void)unused;
	script_take(&script, holder, sequence, 0);
	script_part(&script, "lock", 0, 0);
	script.body.take.keep = true;
	assert_int_equal(replica_request(&replica, &script), LOCKD_OK);
	list_grants(1, UINT64_MAX, &reply);
	assert_true(lockd__holds_inherit(session, &reply));
	assert_true(lockd__hold_notify(session, sequence, LOCKD_WANTED));
	virtual_run(client, TIMEOUT_MS);
	assert_int_equal(rival_try_lock("lock"), LOCKD_HELD);
}

/* ---- Releases by token ---- */

/* The cluster knows a cached lock by the first token of its range. */
static void test_hold__survives_a_release_with_the_token_of_an_earlier_use(void **unused) {
	uint64_t token = use_and_cache();
	struct lockd_hold *hold = acquire("lock", NULL, LOCKD_CACHE);
	enum lockd_status status = lockd_release(session, "lock", token, TIMEOUT_MS);

	(void)unused;
	assert_excludes_rival(hold, "lock");
	assert_int_equal(status, LOCKD_NOT_HOLDER);
}

static void test_hold__keeps_its_value_against_the_token_of_an_earlier_use(void **unused) {
	uint64_t token = use_and_cache();
	struct lockd_hold *hold = acquire("lock", NULL, LOCKD_CACHE);

	(void)unused;
	assert_int_equal(lockd_set_value(session, "lock", token, "old", TIMEOUT_MS), LOCKD_NOT_HOLDER);
	assert_int_equal(lockd_set_value(session, "lock", lockd_hold_token(hold, NULL), "new", TIMEOUT_MS), LOCKD_OK);
}

/* The rival's shared grant keeps the token in use. */
static void test_hold__survives_the_repeated_release_of_an_earlier_shared_hold(void **unused) {
	struct lockd_hold *hold;
	uint64_t token;

	(void)unused;
	assert_int_equal(rival_share("lock"), LOCKD_OK);
	token = lockd_hold_token(acquire("lock", NULL, LOCKD_SHARED), NULL);
	assert_int_equal(lockd_release(session, "lock", token, 0), LOCKD_DEADLINE);
	refused = CLIENT__REQUEST__BODY_RELEASE;
	assert_int_equal(lockd_release(session, "lock", token, TIMEOUT_MS), LOCKD_DEADLINE);
	hold = acquire("lock", NULL, LOCKD_SHARED);
	refused = CLIENT__REQUEST__BODY__NOT_SET;
	virtual_run(client, RETRY_MS);
	rival_release("lock");
	assert_excludes_rival(hold, "lock");
}

static void test_hold__repeated_release_waits_for_the_first(void **unused) {
	uint64_t token = lockd_hold_token(acquire("lock", NULL, LOCKD_SHARED), NULL);

	(void)unused;
	refused = CLIENT__REQUEST__BODY_GIVE;
	assert_int_equal(lockd_release(session, "lock", token, TIMEOUT_MS), LOCKD_DEADLINE);
	assert_int_equal(lockd_release(session, "lock", token, TIMEOUT_MS), LOCKD_DEADLINE);
	refused = CLIENT__REQUEST__BODY__NOT_SET;
	assert_int_equal(lockd_release(session, "lock", token, RETRY_MS), LOCKD_NOT_HOLDER);
	assert_int_equal(rival_try_lock("lock"), LOCKD_OK);
}

static void test_hold__survives_a_delayed_partial_release_of_another_shared_hold(void **unused) {
	struct lockd_hold *first = acquire("a", "b", LOCKD_SHARED), *second = acquire("a", NULL, LOCKD_SHARED);

	(void)unused;
	refused = CLIENT__REQUEST__BODY_RELEASE;
	assert_int_equal(lockd_release(session, "a", lockd_hold_token(first, "a"), TIMEOUT_MS), LOCKD_DEADLINE);
	assert_int_equal(lockd_hold_release_async(first, 0), LOCKD_OK);
	virtual_run(client, TIMEOUT_MS);
	refused = CLIENT__REQUEST__BODY__NOT_SET;
	virtual_run(client, RETRY_MS);
	assert_excludes_rival(second, "a");
	assert_int_equal(rival_try_lock("b"), LOCKD_OK);
}

/* The request holds "a" while it waits for "b". Its grant is the older one, so the release ends that. */
static void test_hold__is_not_granted_with_a_lock_that_a_partial_release_has_ended(void **unused) {
	const char *names[] = {"a", "b"};
	struct lockd_with with = {
		.size = sizeof with, .names = names, .n_names = 2, .flags = LOCKD_SHARED, .wait_ms = LOCKD_FOREVER};
	enum lockd_status status = LOCKD_QUEUED;
	struct lockd_hold *hold;

	(void)unused;
	assert_int_equal(rival_try_lock("b"), LOCKD_OK);
	assert_int_equal(lockd_acquire_with_async(session, &with, note_status, &status, NULL), LOCKD_OK);
	hold = acquire("a", "c", LOCKD_SHARED);
	refused = CLIENT__REQUEST__BODY_CANCEL;
	assert_int_equal(lockd_release(session, "a", lockd_hold_token(hold, "a"), TIMEOUT_MS), LOCKD_DEADLINE);
	refused = CLIENT__REQUEST__BODY__NOT_SET;
	virtual_run(client, RETRY_MS);
	assert_int_equal(rival_try_lock("a"), LOCKD_OK);
	rival_release("b");
	reconnect();
	assert_int_equal(status, LOCKD_CANCELLED);
}

/* The first request is repeated after BUSY, and an overloaded leader delays its cancellation until the grant has come. */
static void test_hold__is_not_granted_if_its_grant_overtakes_the_cancellation(void **unused) {
	const struct lockd_with with = {
		.size = sizeof with, .names = (const char *[]){"a"}, .n_names = 1, .flags = LOCKD_SHARED};
	enum lockd_status status = LOCKD_QUEUED;
	struct lockd_hold *hold;

	(void)unused;
	virtual_run(client, TIMEOUT_MS);
	refused = CLIENT__REQUEST__BODY_TAKE;
	assert_int_equal(lockd_acquire_with_async(session, &with, note_status, &status, NULL), LOCKD_OK);
	virtual_run(client, 1);
	refused = CLIENT__REQUEST__BODY__NOT_SET;
	hold = acquire("a", "b", LOCKD_SHARED);
	virtual_cluster.round_trip_ms = 200;
	virtual_run(client, 100);
	client->groups[0].prompt_max = 0;
	client->groups[0].limited_until_us = lockd__clock_us() + (int64_t)TIMEOUT_MS * 1000;
	assert_int_equal(lockd_release(session, "a", lockd_hold_token(hold, "a"), RETRY_MS), LOCKD_OK);
	assert_int_equal(status, LOCKD_CANCELLED);
	assert_int_equal(rival_try_lock("a"), LOCKD_OK);
}

/* The cluster has applied the downgrade, but the library has no reply yet and does not know the new token. */
static void test_hold__is_told_if_a_partial_release_ends_its_downgraded_grant(void **unused) {
	enum { ACQUIRE_SEQUENCE = 1, DOWNGRADE_SEQUENCE };
	struct lockd_hold *first = acquire("a", NULL, 0), *second;
	struct script script;

	(void)unused;
	refused = CLIENT__REQUEST__BODY_DOWNGRADE;
	assert_int_equal(lockd_hold_share(first, 0), LOCKD_DEADLINE);
	script_downgrade(&script, holder, DOWNGRADE_SEQUENCE, ACQUIRE_SEQUENCE);
	assert_int_equal(replica_request(&replica, &script), LOCKD_OK);
	second = acquire("a", "b", LOCKD_SHARED);
	assert_int_equal(lockd_release(session, "a", lockd_hold_token(second, "a"), TIMEOUT_MS), LOCKD_OK);
	assert_int_equal(rival_try_lock("a"), LOCKD_OK);
	assert_int_equal(lockd_hold_signal(first), LOCKD_SIGNAL_LOST);
}

static void test_hold__release_by_name_spares_a_hold_that_the_program_has_not_received(void **unused) {
	const struct lockd_with with = {
		.size = sizeof with, .names = (const char *[]){"a"}, .n_names = 1, .flags = LOCKD_SHARED};
	enum lockd_status status = LOCKD_QUEUED, released;
	struct lockd_hold *hold, *listed;

	(void)unused;
	client->handle.calling = true; /* as if another thread were in a slow callback */
	assert_int_equal(lockd_acquire_with_async(session, &with, note_status, &status, NULL), LOCKD_OK);
	hold = acquire("a", NULL, LOCKD_SHARED);
	listed = lockd_session_next_hold(session, NULL);
	released = lockd_release(session, "a", lockd_hold_token(hold, NULL), TIMEOUT_MS);
	client->handle.calling = false;
	lockd__callbacks_run(client);
	assert_ptr_equal(listed, hold);
	assert_int_equal(released, LOCKD_OK);
	assert_int_equal(lockd_hold_signal(hold), LOCKD_SIGNAL_LOST);
	assert_int_equal(status, LOCKD_OK);
	assert_excludes_rival(lockd_session_next_hold(session, NULL), "a");
}

/* The release of one of several names needs the token, which would select the older grant. */
static void test_hold__is_not_reported_if_a_partial_release_has_ended_its_grant(void **) {
	const struct lockd_with with = {
		.size = sizeof with, .names = (const char *[]){"a"}, .n_names = 1, .flags = LOCKD_SHARED};
	enum lockd_status status = LOCKD_QUEUED, released;
	struct lockd_hold *hold;

	client->handle.calling = true; /* as if another thread were in a slow callback */
	assert_int_equal(lockd_acquire_with_async(session, &with, note_status, &status, NULL), LOCKD_OK);
	hold = acquire("a", "b", LOCKD_SHARED);
	released = lockd_release(session, "a", lockd_hold_token(hold, "a"), TIMEOUT_MS);
	client->handle.calling = false;
	lockd__callbacks_run(client);
	assert_int_equal(released, LOCKD_OK);
	assert_int_equal(rival_try_lock("a"), LOCKD_OK);
	assert_int_equal(status, LOCKD_CANCELLED);
}

/* With one group, one request acquires names of several slots. These cannot move until one is released. */
static void test_hold__follows_its_slot_after_a_release_by_name(void **unused) {
	struct lockd_hold *hold = acquire("a", "b", 0);

	(void)unused;
	assert_int_equal(lockd_release(session, "a", lockd_hold_token(hold, "a"), TIMEOUT_MS), LOCKD_OK);
	virtual_cluster.n_groups = virtual_cluster.moved_to = 2;
	virtual_cluster.leaders[1] = 1;
	virtual_cluster.moved_slot = lockd_slot_of("b");
	reconnect();
	assert_int_equal(lockd_group_of(client, "b"), 2);
	assert_int_equal(lockd_hold_recall(hold), 0);
}

/* The release of the older hold is delayed, so the token alone would select its grant. */
static void test_hold__inherited_shared_hold_is_released_in_order(void **unused) {
	Record__Terms shared = RECORD__TERMS__INIT;
	Client__Reply reply = CLIENT__REPLY__INIT;
	struct lockd_hold *older;
	struct script script;

	(void)unused;
	for (; session->window.next_sequence <= 2; session->window.next_sequence++) {
		script_take(&script, holder, session->window.next_sequence, 0);
		script_part(&script, "a", 1, STATE_OF_MANY);
		script_part(&script, "b", 1, STATE_OF_MANY);
		assert_int_equal(replica_request(&replica, &script), LOCKD_OK);
	}
	list_grants(1, UINT64_MAX, &reply);
	shared.of = UINT32_MAX;
	for (size_t i = 0; i < reply.n_held; i++)
		reply.held[i]->terms = &shared;
	assert_true(lockd__holds_inherit(session, &reply));

	refused = CLIENT__REQUEST__BODY_GIVE;
	older = lockd_session_next_hold(session, NULL);
	assert_int_equal(lockd_hold_release(older, 0, TIMEOUT_MS), LOCKD_DEADLINE);
	(void)lockd_release(session, "a", replica_token(&replica, "a"), TIMEOUT_MS);
	refused = CLIENT__REQUEST__BODY__NOT_SET;
	virtual_run(client, RETRY_MS);
	assert_int_equal(rival_try_lock("a"), LOCKD_OK);
}

/* ---- Failed acquires ---- */

static uint64_t find_own_token(const char *name) {
	struct lockd_grant grant;

	assert_int_equal(lockd_acquire(session, name, NULL, LOCKD_TRY, TIMEOUT_MS, &grant), LOCKD_HELD);
	return grant.token;
}

static void test_hold__failed_acquire_reports_only_a_current_grant(void **unused) {
	struct lockd_hold *hold = acquire("a", NULL, 0);

	(void)unused;
	assert_int_equal(find_own_token("a"), lockd_hold_token(hold, NULL));
	assert_int_equal(lockd_hold_share(hold, TIMEOUT_MS), LOCKD_OK);
	assert_int_equal(find_own_token("a"), lockd_hold_token(hold, NULL));
	assert_int_equal(lockd_hold_release(hold, 0, TIMEOUT_MS), LOCKD_OK);
	assert_int_equal(rival_try_lock("a"), LOCKD_OK);
	assert_int_equal(find_own_token("a"), 0);
	hold = acquire("b", "c", 0);
	assert_int_equal(find_own_token("c"), lockd_hold_token(hold, "c"));
}

/* ---- Detaching ---- */

/* Leaves "k" held. "lock" is cached, "p" is granted to an unfinished acquire, and the releases of "r" and "s" fail. */
static void prepare_detach(enum lockd_status *ret_pending) {
	const struct lockd_with with = {
		.size = sizeof with, .names = (const char *[]){"p"}, .n_names = 1, .wait_ms = TTL_MS};
	struct lockd_hold *hold = acquire("k", "s", 0);

	use_and_cache();
	assert_int_equal(rival_try_lock("p"), LOCKD_OK);
	assert_int_equal(lockd_acquire_with_async(session, &with, note_status, ret_pending, NULL), LOCKD_OK);
	virtual_run(client, TIMEOUT_MS);
	rival_release("p");
	refused = CLIENT__REQUEST__BODY_RELEASE;
	assert_int_equal(lockd_release(session, "s", lockd_hold_token(hold, "s"), TIMEOUT_MS), LOCKD_DEADLINE);
	hold = acquire("r", NULL, 0);
	assert_int_equal(lockd_release(session, "k", 1, 0), LOCKD_DEADLINE); /* later releases wait for this one */
	assert_int_equal(lockd_hold_release(hold, 0, TIMEOUT_MS), LOCKD_DEADLINE);
}

static void test_hold__detach_reserves_only_what_the_program_holds(void **unused) {
	enum lockd_status pending = LOCKD_QUEUED;

	(void)unused;
	prepare_detach(&pending);
	refused = CLIENT__REQUEST__BODY__NOT_SET;
	assert_int_equal(lockd_session_detach(session, RETRY_MS), LOCKD_OK);
	assert_int_equal(pending, LOCKD_CLOSED);
	assert_string_equal(reserved, "k");
}

static void test_hold__detach_continues_after_its_timeout_for_longer_than_a_ttl(void **unused) {
	enum lockd_status pending;

	(void)unused;
	prepare_detach(&pending);
	assert_int_equal(lockd_session_detach(session, TIMEOUT_MS), LOCKD_DEADLINE);
	virtual_run(client, 2 * TTL_MS);
	assert_string_equal(reserved, "-");
	refused = CLIENT__REQUEST__BODY__NOT_SET;
	virtual_run(client, RETRY_MS);
	assert_string_equal(reserved, "k");
}

/* The cluster's window can lag behind the library's while other cancellations are delayed. */
static void test_hold__detach_repeats_a_cancellation_beyond_the_window(void **unused) {
	enum lockd_status pending;

	(void)unused;
	prepare_detach(&pending);
	refused = CLIENT__REQUEST__BODY_CANCEL;
	refusal = LOCKD_WINDOW;
	assert_int_equal(lockd_session_detach(session, RETRY_MS), LOCKD_DEADLINE);
	refused = CLIENT__REQUEST__BODY__NOT_SET;
	virtual_run(client, RETRY_MS);
	assert_string_equal(reserved, "k");
}

static void test_hold__closing_the_client_completes_a_detach(void **unused) {
	(void)unused;
	acquire("k", NULL, 0);
	use_and_cache();
	assert_int_equal(lockd_session_detach(session, 0), LOCKD_DEADLINE);
	lockd_close(client);
	client = NULL;
	assert_string_equal(reserved, "k");
}

/* ---- Revocations ---- */

static uint64_t acquire_plain(const char *name) {
	struct lockd_grant grant;

	assert_int_equal(lockd_acquire(session, name, NULL, LOCKD_TRY, TIMEOUT_MS, &grant), LOCKD_OK);
	return grant.token;
}

static void revoke_now(const char *name) {
	struct script script;

	script_order(&script, COMMAND__ORDER__KIND__BREAK, name, replica_token(&replica, name), 0);
	assert_int_equal(replica_request(&replica, &script), LOCKD_OK);
	reconnect();
}

static void test_hold__revoked_plain_lock_expires_a_session_that_keeps_its_other_locks(void **unused) {
	uint64_t token = acquire_plain("released");
	char text[256];

	(void)unused;
	acquire_plain("revoked");
	acquire_plain("in use");
	revoke_now("revoked");
	assert_int_equal(lockd_session_get_state(session), LOCKD_EXPIRED);
	assert_int_equal(lockd_session_remaining_ms(session), 0);
	lockd_session_last_error(session, text, sizeof text);
	assert_non_null(strstr(text, "was revoked"));

	assert_int_equal(lockd_release(session, "released", token, TIMEOUT_MS), LOCKD_SESSION_EXPIRED);
	virtual_run(client, TIMEOUT_MS);
	assert_int_equal(rival_try_lock("released"), LOCKD_OK);
	assert_int_equal(lockd_session_close(session, TIMEOUT_MS), LOCKD_SESSION_EXPIRED);
	virtual_run(client, TIMEOUT_MS);
	assert_int_equal(rival_try_lock("in use"), LOCKD_HELD);
}

static void test_hold__revoked_plain_lock_spares_a_session_that_polls(void **unused) {
	uint64_t token = acquire_plain("lock");

	(void)unused;
	assert_int_equal(lockd_grant_recall(session, "lock", token), 0);
	revoke_now("lock");
	assert_int_equal(lockd_session_get_state(session), LOCKD_SAFE);
	assert_int_equal(lockd_grant_recall(session, "lock", token), LOCKD_TAKEN);
}

static void test_hold__revocation_expires_the_session_only_if_the_hold_is_unwatched(void **unused) {
	struct lockd_hold *watched = acquire("watched", NULL, 0);

	(void)unused;
	acquire("unwatched", NULL, 0);
	revoke_now("watched");
	assert_int_equal(lockd_hold_signal(watched), LOCKD_SIGNAL_REVOKED);
	assert_int_equal(lockd_session_get_state(session), LOCKD_SAFE);
	revoke_now("unwatched");
	assert_int_equal(lockd_session_remaining_ms(session), 0);
}

static void note_state(void *user, struct lockd_session *handle, enum lockd_session_state state) {
	(void)handle;
	*(enum lockd_session_state *)user = state;
}

static void test_hold__revocation_of_an_unwatched_hold_reaches_the_session_callback(void **unused) {
	static enum lockd_session_state state = LOCKD_SAFE;
	const struct lockd_session_options options = {.ttl_ms = TTL_MS, .on_state = note_state, .user = &state};

	(void)unused;
	assert_int_equal(lockd_session_close(session, TIMEOUT_MS), LOCKD_OK);
	holder = replica_open(&replica, 3);
	assert_int_equal(lockd_session_open(client, &options, RETRY_MS, &session), LOCKD_OK);
	acquire("lock", NULL, 0);
	revoke_now("lock");
	assert_int_equal(state, LOCKD_EXPIRED);
}

static void test_hold__plain_locks_cost_one_subscription_and_none_while_idle(void **unused) {
	(void)unused;
	for (int i = 0; i < 3; i++) {
		uint64_t token = acquire_plain("lock");

		virtual_run(client, 1);
		assert_int_equal(lockd_release(session, "lock", token, TIMEOUT_MS), LOCKD_OK);
	}
	reconnect();
	assert_int_equal(subscriptions, 1);
	acquire_plain("lock");
	revoke_now("lock");
	assert_int_equal(lockd_session_get_state(session), LOCKD_EXPIRED);
}

/* ---- Grants that are ending ---- */

static void test_hold__ending_grant_is_released_unused(void **unused) {
	struct lockd_grant grant;
	struct lockd_hold *hold;

	(void)unused;
	marks_grants = true;
	assert_int_equal(try_lock("a", NULL, 0, &hold), LOCKD_CANCELLED);
	assert_int_equal(lockd_acquire(session, "b", NULL, LOCKD_TRY, TIMEOUT_MS, &grant), LOCKD_CANCELLED);
	assert_int_equal(rival_try_lock("a"), LOCKD_OK);
	assert_int_equal(rival_try_lock("b"), LOCKD_OK);
}

static void test_hold__cache_is_not_used_while_renewal_is_blocked(void **unused) {
	struct lockd_hold *hold;

	(void)unused;
	use_and_cache();
	virtual_cluster.renewal = LOCKD_RECALLED;
	marks_grants = true;
	virtual_run(client, TTL_MS / 4);
	assert_int_equal(try_lock("lock", NULL, LOCKD_CACHE, &hold), LOCKD_CANCELLED);
}

static void test_hold__refused_renewal_spares_a_wait_beside_a_partly_revoked_hold(void **unused) {
	const struct lockd_with with = {
		.size = sizeof with, .names = (const char *[]){"lock"}, .n_names = 1, .wait_ms = LOCKD_FOREVER};
	struct lockd_hold *both = acquire("a", "b", 0);
	enum lockd_status status = LOCKD_QUEUED;

	(void)unused;
	assert_int_equal(lockd_hold_signal(both), 0);
	revoke_now("a");
	assert_int_equal(lockd_hold_signal(both), LOCKD_SIGNAL_REVOKED);
	assert_int_equal(rival_try_lock("lock"), LOCKD_OK);
	assert_int_equal(lockd_acquire_with_async(session, &with, note_status, &status, NULL), LOCKD_OK);
	virtual_cluster.renewal = LOCKD_RECALLED;
	virtual_run(client, TTL_MS / 4);
	assert_int_equal(status, LOCKD_QUEUED);
	assert_int_equal(lockd_session_close(session, TIMEOUT_MS), LOCKD_OK); /* while `status` exists */
	virtual_run(client, TIMEOUT_MS);
}

/* A refusal may also concern another lock of the session, whose release ends it. */
static void test_hold__refused_renewal_ends_the_wait_of_a_session_without_locks(void **unused) {
	const struct lockd_with with = {
		.size = sizeof with, .names = (const char *[]){"lock"}, .n_names = 1, .wait_ms = LOCKD_FOREVER};
	struct lockd_hold *other = acquire("other", NULL, 0);
	enum lockd_status status = LOCKD_QUEUED;

	(void)unused;
	assert_int_equal(rival_try_lock("lock"), LOCKD_OK);
	assert_int_equal(lockd_acquire_with_async(session, &with, note_status, &status, NULL), LOCKD_OK);
	virtual_cluster.renewal = LOCKD_RECALLED;
	virtual_run(client, TTL_MS / 4);
	assert_int_equal(status, LOCKD_QUEUED);
	assert_int_equal(lockd_hold_release(other, 0, TIMEOUT_MS), LOCKD_OK);
	virtual_run(client, TIMEOUT_MS);
	assert_int_equal(status, LOCKD_CANCELLED);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, start, halt)

int main(void) {
	const struct CMUnitTest tests[] = {
		TEST(test_hold__cache_is_not_used_after_a_pause_beyond_the_lease),
		TEST(test_hold__cache_is_not_used_by_an_asynchronous_call_after_a_pause),
		TEST(test_hold__is_not_cached_after_its_revocation),
		TEST(test_hold__own_cached_lock_is_no_deadlock),
		TEST(test_hold__try_lock_of_two_names_waits_for_a_cached_lock),
		TEST(test_hold__resent_try_lock_of_two_names_waits_for_a_cached_lock),
		TEST(test_hold__is_not_cached_during_a_downgrade),
		TEST(test_hold__leaves_the_cache_after_a_lost_revocation),
		TEST(test_hold__try_lock_of_two_names_polls_without_a_place_in_the_queue),
		TEST(test_hold__try_lock_of_two_names_reports_a_cooldown_behind_a_cached_lock),
		TEST(test_hold__inherited_cached_lock_is_reported_as_in_use),
		TEST(test_hold__survives_a_release_with_the_token_of_an_earlier_use),
		TEST(test_hold__keeps_its_value_against_the_token_of_an_earlier_use),
		TEST(test_hold__survives_the_repeated_release_of_an_earlier_shared_hold),
		TEST(test_hold__repeated_release_waits_for_the_first),
		TEST(test_hold__survives_a_delayed_partial_release_of_another_shared_hold),
		TEST(test_hold__is_not_granted_with_a_lock_that_a_partial_release_has_ended),
		TEST(test_hold__is_not_granted_if_its_grant_overtakes_the_cancellation),
		TEST(test_hold__is_told_if_a_partial_release_ends_its_downgraded_grant),
		TEST(test_hold__release_by_name_spares_a_hold_that_the_program_has_not_received),
		TEST(test_hold__is_not_reported_if_a_partial_release_has_ended_its_grant),
		TEST(test_hold__follows_its_slot_after_a_release_by_name),
		TEST(test_hold__inherited_shared_hold_is_released_in_order),
		TEST(test_hold__failed_acquire_reports_only_a_current_grant),
		TEST(test_hold__detach_reserves_only_what_the_program_holds),
		TEST(test_hold__detach_continues_after_its_timeout_for_longer_than_a_ttl),
		TEST(test_hold__detach_repeats_a_cancellation_beyond_the_window),
		TEST(test_hold__closing_the_client_completes_a_detach),
		TEST(test_hold__revoked_plain_lock_expires_a_session_that_keeps_its_other_locks),
		TEST(test_hold__revoked_plain_lock_spares_a_session_that_polls),
		TEST(test_hold__revocation_expires_the_session_only_if_the_hold_is_unwatched),
		TEST(test_hold__revocation_of_an_unwatched_hold_reaches_the_session_callback),
		TEST(test_hold__plain_locks_cost_one_subscription_and_none_while_idle),
		TEST(test_hold__ending_grant_is_released_unused),
		TEST(test_hold__cache_is_not_used_while_renewal_is_blocked),
		TEST(test_hold__refused_renewal_spares_a_wait_beside_a_partly_revoked_hold),
		TEST(test_hold__refused_renewal_ends_the_wait_of_a_session_without_locks),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
