/* SPDX-License-Identifier: Apache-2.0 */
/* The slot of lock "a" moves between two groups, each led by its own node, at moments that the tests choose. */
#include "tests/unit/client/harness/fake.h"

#include "api/slot.h"
#include "client-lib/src/client.h"
#include "client-lib/src/session/grants.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <lockd/groups.h>
#include <lockd/hold.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { TOKEN = 40, GUEST = 0x7000, COOLDOWN_MS = 60000 };

struct scene {
	struct fake *nodes[3]; /* by group */
	struct fake_manner manners[3];
	struct lockd_client *client;
	struct lockd_session *session;
	struct lockd_hold *hold;
	struct fake_result result;
	struct fake_request last;
	enum lockd_status entrusted;
};

/* Starts with a single group. */
static int begin(void **test) {
	struct scene *scene = *test = calloc(1, sizeof *scene);
	char endpoints[80];

	for (uint32_t node = 1; node <= 2; node++) {
		scene->manners[node] = fake_leader;
		scene->manners[node].node = node;
		scene->nodes[node] = fake_new(&scene->manners[node]);
	}
	snprintf(endpoints, sizeof endpoints, "%s,%s", fake_address(scene->nodes[1]), fake_address(scene->nodes[2]));
	scene->client = fake_client(endpoints);
	scene->session = fake_session(scene->client, 3000);
	for (uint32_t node = 1; node <= 2; node++) {
		scene->manners[node].takes_open = scene->manners[node].takes_close = true;
		fake_set(scene->nodes[node], &scene->manners[node]);
	}
	return 0;
}

static int end(void **test) {
	struct scene *scene = *test;

	lockd_close(scene->client);
	if (scene->last.message)
		fake_request_free(&scene->last);
	for (uint32_t node = 1; node <= 2; node++)
		fake_free(scene->nodes[node]);
	free(scene);
	return 0;
}

/* Moves the slot to `group`. The source group's node notifies the client. */
static void move_to(struct scene *scene, uint32_t group) {
	for (uint32_t node = 1; node <= 2; node++) {
		struct fake_manner *manner = &scene->manners[node];

		manner->groups = manner->leaders[0] = 2;
		manner->grown = true;
		manner->moved.slot = lockd_slot_of("a");
		manner->moved.group = group;
		manner->moved.stay++;
		fake_set(scene->nodes[node], manner);
	}
	fake_greet_again(scene->nodes[3 - group], 0);
}

/* Returns the group's next request, which must be of this kind. It is valid until the next call. */
static const Client__Request *expect(struct scene *scene, uint32_t group, Client__Request__BodyCase kind) {
	do {
		if (scene->last.message)
			fake_request_free(&scene->last);
		scene->last = fake_take(scene->nodes[group]);
	} while (scene->last.message->body_case == CLIENT__REQUEST__BODY_ATTEND);
	assert_int_equal(scene->last.message->body_case, kind);
	return scene->last.message;
}

static void answer(struct scene *scene, uint32_t group, enum lockd_status status, uint64_t token) {
	Client__SessionId id = CLIENT__SESSION_ID__INIT;
	Client__Reply reply = CLIENT__REPLY__INIT;

	id.epoch = 1;
	id.group = group;
	id.opened = GUEST;
	if (scene->last.message->body_case == CLIENT__REQUEST__BODY_OPEN)
		reply.session = &id;
	reply.status = status;
	reply.token = reply.revision = token;
	fake_reply(scene->nodes[group], &scene->last, &reply);
}

static void expect_guest(struct scene *scene, uint32_t group, Command__Guest__Wish wish) {
	const Client__Request *request = expect(scene, group, CLIENT__REQUEST__BODY_OPEN);

	assert_true(slot_nonce_is_marked(request->open->nonce.data));
	assert_int_equal(request->stay, scene->manners[group].moved.stay);
	assert_int_equal(request->open->guest->slot, lockd_slot_of("a"));
	assert_int_equal(request->open->guest->stay, 0);
	assert_int_equal(request->open->guest->wish, wish);
}

static void ask(struct scene *scene) {
	assert_int_equal(lockd_acquire_async(scene->session, "a", NULL, LOCKD_FOREVER, fake_done, &scene->result, NULL),
			 LOCKD_OK);
	(void)expect(scene, 1, CLIENT__REQUEST__BODY_ACQUIRE);
}

static void hold(struct scene *scene) {
	ask(scene);
	answer(scene, 1, LOCKD_OK, TOKEN);
	fake_await(&scene->result);
	scene->result = (struct fake_result){0};
}

static void await_expiry(struct scene *scene) {
	for (int ms = 0; ms < 2 * FAKE_PATIENCE_MS && lockd_session_get_state(scene->session) != LOCKD_EXPIRED;
	     ms += 10)
		usleep(10 * 1000);
	assert_int_equal(lockd_session_get_state(scene->session), LOCKD_EXPIRED);
}

static void test_migration__is_not_renewed_by_the_group_that_it_has_left(void **test) {
	struct scene *scene = *test;

	hold(scene);
	move_to(scene, 2);
	expect_guest(scene, 2, COMMAND__GUEST__WISH__FIND);
	await_expiry(scene);
	assert_int_equal(lockd_release(scene->session, "a", TOKEN, 0), LOCKD_SESSION_EXPIRED);
	expect_guest(scene, 2, COMMAND__GUEST__WISH__CLOSE);
}

/* A node up to 0.7.0 can report more time than the next leader grants. */
static void test_migration__the_lookup_of_a_revoked_session_extends_no_lease(void **test) {
	struct scene *scene = *test;
	Client__SessionId id = CLIENT__SESSION_ID__INIT;
	Client__Reply reply = CLIENT__REPLY__INIT;

	hold(scene);
	scene->manners[2].drops_keep_alive = true;
	move_to(scene, 2);
	expect_guest(scene, 2, COMMAND__GUEST__WISH__FIND);
	id.epoch = 1;
	id.group = 2;
	id.opened = GUEST;
	reply.session = &id;
	reply.barred = true;
	reply.ttl_ms = 3600 * 1000;
	fake_reply(scene->nodes[2], &scene->last, &reply);
	await_expiry(scene);
}

static void test_migration__that_has_not_come_along_ends_the_session(void **test) {
	struct scene *scene = *test;

	hold(scene);
	move_to(scene, 2);
	expect_guest(scene, 2, COMMAND__GUEST__WISH__FIND);
	answer(scene, 2, LOCKD_SESSION_EXPIRED, 0);
	await_expiry(scene);
}

static void *entrust(void *user) {
	struct scene *scene = user;

	scene->entrusted = lockd_session_entrust(scene->session, "sixteen or more bytes", 5000, FAKE_PATIENCE_MS);
	return NULL;
}

/* The acquire of another thread needs a sub-session, which the access rules deny. */
static void test_migration__a_denied_open_does_not_fail_an_entrust(void **test) {
	struct scene *scene = *test;
	struct fake_request open;
	pthread_t thread;

	ask(scene);
	move_to(scene, 2);
	open = fake_take_kind(scene->nodes[2], CLIENT__REQUEST__BODY_OPEN);
	assert_int_equal(pthread_create(&thread, NULL, entrust, scene), 0);
	(void)expect(scene, 1, CLIENT__REQUEST__BODY_ENTRUST);
	answer(scene, 1, LOCKD_OK, 0);
	usleep(100 * 1000); /* The call now waits for the sub-session, which no node can observe. */
	fake_reply_status(scene->nodes[2], &open, LOCKD_DENIED);
	fake_request_free(&open);
	assert_int_equal(pthread_join(thread, NULL), 0);
	fake_await(&scene->result);
	assert_int_equal(scene->result.status, LOCKD_DENIED);
	assert_int_equal(scene->entrusted, LOCKD_OK);
}

static void test_migration__repeats_a_request_and_hears_no_late_answer(void **test) {
	struct scene *scene = *test;
	const Client__Request *again;

	ask(scene);
	move_to(scene, 2);
	answer(scene, 1, LOCKD_OK, TOKEN);
	expect_guest(scene, 2, COMMAND__GUEST__WISH__HAVE);
	answer(scene, 2, LOCKD_MOVED, 0);
	expect_guest(scene, 2, COMMAND__GUEST__WISH__HAVE);
	answer(scene, 2, LOCKD_OK, 0);
	again = expect(scene, 2, CLIENT__REQUEST__BODY_ACQUIRE);
	assert_int_equal(again->session->opened, GUEST);
	assert_int_equal(again->sequence, 1);
	assert_int_equal(again->stay, 1);
	answer(scene, 2, LOCKD_OK, TOKEN + 1);
	fake_await(&scene->result);
	assert_int_equal(scene->result.grant.token, TOKEN + 1);
}

static void test_migration__keeps_its_name_until_it_is_empty(void **test) {
	struct scene *scene = *test;

	hold(scene);
	for (uint32_t group = 2; group > 0; group--) {
		move_to(scene, group);
		expect_guest(scene, group, COMMAND__GUEST__WISH__FIND);
		answer(scene, group, LOCKD_OK, 0);
	}
	assert_int_equal(lockd_release_async(scene->session, "a", TOKEN, fake_done, &scene->result, NULL), LOCKD_OK);
	assert_int_equal(expect(scene, 1, CLIENT__REQUEST__BODY_RELEASE)->session->opened, GUEST);
	answer(scene, 1, LOCKD_OK, TOKEN);
	expect_guest(scene, 1, COMMAND__GUEST__WISH__CLOSE);
}

static void test_migration__is_closed_behind_a_close_that_has_missed_it(void **test) {
	struct scene *scene = *test;

	hold(scene);
	assert_int_equal(lockd_session_close(scene->session, 0), LOCKD_DEADLINE);
	(void)expect(scene, 1, CLIENT__REQUEST__BODY_CLOSE);
	move_to(scene, 2);
	answer(scene, 1, LOCKD_OK, 0);
	expect_guest(scene, 2, COMMAND__GUEST__WISH__CLOSE);
}

/* The waiter has moved to group 2, which never answers, so it may still be granted the lock. */
static void test_migration__reports_an_unconfirmed_close(void **test) {
	struct scene *scene = *test;

	scene->manners[1].takes_close = false;
	ask(scene);
	move_to(scene, 2);
	expect_guest(scene, 2, COMMAND__GUEST__WISH__HAVE);
	assert_int_equal(lockd_session_close(scene->session, LOCKD_FOREVER), LOCKD_SESSION_EXPIRED);
}

static void test_migration__is_closed_if_it_expires_during_a_release(void **test) {
	struct scene *scene = *test;

	hold(scene);
	move_to(scene, 2);
	expect_guest(scene, 2, COMMAND__GUEST__WISH__FIND);
	assert_int_equal(lockd_release_async(scene->session, "a", TOKEN, fake_done, &scene->result, NULL), LOCKD_OK);
	await_expiry(scene);
	expect_guest(scene, 2, COMMAND__GUEST__WISH__CLOSE);
}

/* A detach of the migrated session would reserve the lock that the program has released. */
static void test_migration__is_closed_if_it_expires_during_a_release_and_a_detach(void **test) {
	struct scene *scene = *test;

	hold(scene);
	move_to(scene, 2);
	expect_guest(scene, 2, COMMAND__GUEST__WISH__FIND);
	assert_int_equal(lockd_release_async(scene->session, "a", TOKEN, fake_done, &scene->result, NULL), LOCKD_OK);
	assert_int_equal(lockd_session_detach(scene->session, 0), LOCKD_DEADLINE);
	expect_guest(scene, 2, COMMAND__GUEST__WISH__CLOSE);
}

static void note_hold(void *user, enum lockd_status status, struct lockd_hold *held) {
	fake_done(user, status, &(struct lockd_grant){.token = lockd_hold_token(held, "b")});
}

static void test_migration__is_none_for_a_request_of_several_slots(void **test) {
	const char *names[] = {"b", "a"};
	const struct lockd_with with = {.size = sizeof with, .names = names, .n_names = 2, .wait_ms = LOCKD_FOREVER};
	struct scene *scene = *test;

	assert_int_equal(lockd_acquire_with_async(scene->session, &with, note_hold, &scene->result, NULL), LOCKD_OK);
	assert_int_equal(expect(scene, 1, CLIENT__REQUEST__BODY_TAKE)->take->n_parts, 2);
	move_to(scene, 2);
	answer(scene, 1, LOCKD_MOVED, 1);
	assert_null(expect(scene, 2, CLIENT__REQUEST__BODY_OPEN)->open->guest);
	answer(scene, 2, LOCKD_OK, 0);
	for (uint32_t group = 2; group > 0; group--) {
		assert_int_equal(expect(scene, group, CLIENT__REQUEST__BODY_TAKE)->take->n_parts, 1);
		answer(scene, group, LOCKD_OK, TOKEN + group);
	}
	fake_await(&scene->result);
	assert_int_equal(scene->result.grant.token, TOKEN + 1);
}

static void keep_hold(void *user, enum lockd_status status, struct lockd_hold *held) {
	struct scene *scene = user;

	scene->hold = held;
	fake_done(&scene->result, status, &(struct lockd_grant){0});
}

static void acquire_hold(struct scene *scene) {
	const char *name = "a";
	const struct lockd_with with = {.size = sizeof with, .names = &name, .n_names = 1};

	assert_int_equal(lockd_acquire_with_async(scene->session, &with, keep_hold, scene, NULL), LOCKD_OK);
	(void)expect(scene, 1, CLIENT__REQUEST__BODY_TAKE);
	answer(scene, 1, LOCKD_OK, TOKEN);
	fake_await(&scene->result);
}

static bool has_ended(const struct lockd_hold *held) {
	bool ended;

	assert_int_equal(lockd__client_enter(held->client), LOCKD_OK);
	ended = held->session->ended;
	lockd__client_leave(held->client);
	return ended;
}

static void test_migration__ends_alone_if_its_hold_has_no_lock_left(void **test) {
	struct scene *scene = *test;

	acquire_hold(scene);
	scene->result = (struct fake_result){0};
	assert_int_equal(lockd_release_async(scene->session, "a", TOKEN, fake_done, &scene->result, NULL), LOCKD_OK);
	(void)expect(scene, 1, CLIENT__REQUEST__BODY_GIVE);
	answer(scene, 1, LOCKD_OK, TOKEN);
	fake_await(&scene->result);
	move_to(scene, 2);
	expect_guest(scene, 2, COMMAND__GUEST__WISH__HAVE);
	answer(scene, 2, LOCKD_SESSION_EXPIRED, 0);
	for (int ms = 0; ms < FAKE_PATIENCE_MS && !has_ended(scene->hold); ms += 10)
		usleep(10 * 1000);
	assert_int_equal(lockd_hold_release(scene->hold, 0, 1000), LOCKD_NOT_HOLDER);
}

static const Client__Request *expect_cooldown(struct scene *scene, uint32_t group) {
	const Client__Request *request = expect(scene, group, CLIENT__REQUEST__BODY_GIVE);

	assert_int_equal(request->sequence, 2);
	assert_int_equal(request->give->target, 1);
	assert_int_equal(request->give->rest_ms, COOLDOWN_MS);
	return request;
}

static void close_during_cooldown_release(struct scene *scene) {
	acquire_hold(scene);
	assert_int_equal(lockd_hold_release(scene->hold, COOLDOWN_MS, 0), LOCKD_DEADLINE);
	(void)expect_cooldown(scene, 1);
	assert_int_equal(lockd_session_close(scene->session, 0), LOCKD_DEADLINE);
	(void)expect_cooldown(scene, 1);
}

/* The close would release the lock without the cooldown. */
static void test_migration__a_close_waits_for_a_release_with_a_cooldown(void **test) {
	struct scene *scene = *test;

	close_during_cooldown_release(scene);
	answer(scene, 1, LOCKD_BUSY, 0);
	(void)expect_cooldown(scene, 1);
	fake_cut(scene->nodes[1]);
	(void)expect_cooldown(scene, 1);
	answer(scene, 1, LOCKD_OK, TOKEN);
	assert_int_equal(expect(scene, 1, CLIENT__REQUEST__BODY_CLOSE)->sequence, 3);
}

static void test_migration__a_cooldown_follows_its_slot_after_a_close(void **test) {
	struct scene *scene = *test;

	close_during_cooldown_release(scene);
	move_to(scene, 2);
	answer(scene, 1, LOCKD_NOT_HOLDER, 0);
	(void)expect(scene, 1, CLIENT__REQUEST__BODY_CLOSE);
	answer(scene, 1, LOCKD_OK, 0);
	expect_guest(scene, 2, COMMAND__GUEST__WISH__FIND);
	answer(scene, 2, LOCKD_OK, 0);
	assert_int_equal(expect_cooldown(scene, 2)->session->group, 2);

	move_to(scene, 1);
	answer(scene, 2, LOCKD_SESSION_EXPIRED, 0);
	expect_guest(scene, 1, COMMAND__GUEST__WISH__FIND);
	answer(scene, 1, LOCKD_OK, 0);
	assert_int_equal(expect_cooldown(scene, 1)->session->opened, GUEST);
	answer(scene, 1, LOCKD_OK, TOKEN);
	expect_guest(scene, 1, COMMAND__GUEST__WISH__CLOSE);
}

static void test_migration__a_cooldown_precedes_the_close_of_an_expired_session(void **test) {
	struct scene *scene = *test;

	acquire_hold(scene);
	move_to(scene, 2);
	expect_guest(scene, 2, COMMAND__GUEST__WISH__FIND);
	assert_int_equal(lockd_hold_release_async(scene->hold, COOLDOWN_MS), LOCKD_OK);
	await_expiry(scene);
	expect_guest(scene, 2, COMMAND__GUEST__WISH__FIND);
	answer(scene, 2, LOCKD_OK, 0);
	(void)expect_cooldown(scene, 2);
	answer(scene, 2, LOCKD_OK, TOKEN);
	expect_guest(scene, 2, COMMAND__GUEST__WISH__CLOSE);
}

/* Compares the grant table with a plain array, over a fixed sequence of additions, removals and moves. */
static void test_migration__gets_all_grants_of_its_slot_and_no_other(void **test) {
	enum { SLOTS = 8, TOKENS = 32 };
	bool held[SLOTS][TOKENS + 1] = {0};
	struct lockd__grants grants = {0}, guest = {0};
	uint32_t die = 1;

	(void)test;
	for (int i = 1; i <= 100000; i++) {
		uint32_t slot = (die >> 24) % SLOTS, token = 1 + (die >> 16) % TOKENS;

		die = die * 1664525 + 1013904223;
		assert_int_equal(lockd__grants_remove(&grants, slot, token), held[slot][token]);
		held[slot][token] = !held[slot][token];
		if (held[slot][token])
			assert_non_null(lockd__grants_add(&grants, slot, token, "name"));
		if (i % 100 > 0)
			continue;
		lockd__grants_hand_over(&grants, &guest, slot);
		for (token = 1; token <= TOKENS; token++) {
			assert_int_equal(lockd__grants_remove(&guest, slot, token), held[slot][token]);
			held[slot][token] = false;
		}
		assert_int_equal(guest.n, 0);
	}
	lockd__grants_deinit(&grants);
	lockd__grants_deinit(&guest);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_migration__is_not_renewed_by_the_group_that_it_has_left, begin,
						end),
		cmocka_unit_test_setup_teardown(test_migration__the_lookup_of_a_revoked_session_extends_no_lease, begin,
						end),
		cmocka_unit_test_setup_teardown(test_migration__that_has_not_come_along_ends_the_session, begin, end),
		cmocka_unit_test_setup_teardown(test_migration__a_denied_open_does_not_fail_an_entrust, begin, end),
		cmocka_unit_test_setup_teardown(test_migration__repeats_a_request_and_hears_no_late_answer, begin, end),
		cmocka_unit_test_setup_teardown(test_migration__keeps_its_name_until_it_is_empty, begin, end),
		cmocka_unit_test_setup_teardown(test_migration__is_closed_behind_a_close_that_has_missed_it, begin,
						end),
		cmocka_unit_test_setup_teardown(test_migration__reports_an_unconfirmed_close, begin, end),
		cmocka_unit_test_setup_teardown(test_migration__is_closed_if_it_expires_during_a_release, begin, end),
		cmocka_unit_test_setup_teardown(test_migration__is_closed_if_it_expires_during_a_release_and_a_detach,
						begin, end),
		cmocka_unit_test_setup_teardown(test_migration__ends_alone_if_its_hold_has_no_lock_left, begin, end),
		cmocka_unit_test_setup_teardown(test_migration__is_none_for_a_request_of_several_slots, begin, end),
		cmocka_unit_test_setup_teardown(test_migration__a_close_waits_for_a_release_with_a_cooldown, begin,
						end),
		cmocka_unit_test_setup_teardown(test_migration__a_cooldown_follows_its_slot_after_a_close, begin, end),
		cmocka_unit_test_setup_teardown(test_migration__a_cooldown_precedes_the_close_of_an_expired_session,
						begin, end),
		cmocka_unit_test_setup_teardown(test_migration__gets_all_grants_of_its_slot_and_no_other, begin, end),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
