/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/client/harness/fake.h"

#include "client-lib/src/client.h"
#include "client-lib/src/session/session.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <pthread.h>
#include <string.h>
#include <unistd.h>

enum { TOKEN = 5000, GRANTS_MAX = 8 };

struct scene {
	struct fake *fake;
	struct lockd_client *client;
	struct lockd_session *session;
	struct fake_request attend;      /* the session's recall subscription, once it has acquired a lock */
	struct lockd_hold *hold;         /* the hold from the last lockd_acquire_with_async() */
	enum lockd_status status;        /* the status of that call; MISUSE: still pending */
	Client__Held grants[GRANTS_MAX]; /* for the reply to the subscription */
	uint8_t names[GRANTS_MAX][8];
	size_t n_grants;
};

static void begin(struct scene *scene) {
	*scene = (struct scene){.fake = fake_new(&fake_leader), .status = LOCKD_MISUSE};
	scene->client = fake_client(fake_address(scene->fake));
	scene->session = fake_session(scene->client, 0);
}

static void end(struct scene *scene) {
	if (scene->attend.message)
		fake_request_free(&scene->attend);
	lockd_close(scene->client);
	fake_free(scene->fake);
}

static void done(void *user, enum lockd_status status, struct lockd_hold *hold) {
	struct scene *scene = user;

	scene->hold = hold;
	__atomic_store_n(&scene->status, status, __ATOMIC_RELEASE);
}

static void await(struct scene *scene, enum lockd_status status) {
	for (int ms = 0; ms < FAKE_PATIENCE_MS && __atomic_load_n(&scene->status, __ATOMIC_ACQUIRE) == LOCKD_MISUSE;
	     ms++)
		usleep(1000);
	assert_int_equal(scene->status, status);
	scene->status = LOCKD_MISUSE;
}

static struct lockd_with with(const char *const *name, unsigned flags) {
	return (struct lockd_with){.size = sizeof(struct lockd_with), .names = name, .n_names = 1, .flags = flags};
}

static void answer_subscription(struct scene *scene) {
	Client__Reply reply = CLIENT__REPLY__INIT;
	Client__Held *rows[GRANTS_MAX];

	for (size_t i = 0; i < scene->n_grants; i++)
		rows[i] = &scene->grants[i];
	reply.listed = true;
	reply.held = rows;
	reply.n_held = scene->n_grants;
	fake_reply(scene->fake, &scene->attend, &reply);
}

/* Returns the next request, which must be of this kind. The recall subscription can arrive at any time, and is
 * skipped. */
static struct fake_request take(struct scene *scene, Client__Request__BodyCase kind) {
	struct fake_request request = fake_take(scene->fake);

	if (request.message->body_case == CLIENT__REQUEST__BODY_ATTEND && kind != CLIENT__REQUEST__BODY_ATTEND) {
		scene->attend = request;
		answer_subscription(scene);
		request = fake_take(scene->fake);
	}
	assert_int_equal(request.message->body_case, kind);
	return request;
}

/* Grants the next Take, with a range of `tokens` tokens that starts at TOKEN. */
static void grant(struct scene *scene, uint32_t tokens, bool recalled) {
	struct fake_request asked = take(scene, CLIENT__REQUEST__BODY_TAKE);
	Client__Reply reply = CLIENT__REPLY__INIT;
	Client__Held held = CLIENT__HELD__INIT, *all = &held;
	Record__Terms terms = RECORD__TERMS__INIT;

	held.name = asked.message->take->parts[0]->name;
	held.sequence = asked.message->sequence;
	held.token = reply.token = TOKEN;
	held.tokens = tokens;
	held.terms = &terms;
	terms.keep = tokens > 0;
	terms.recalled = recalled;
	reply.held = &all;
	reply.n_held = 1;
	fake_reply(scene->fake, &asked, &reply);
	assert_true(scene->n_grants < GRANTS_MAX);
	assert_true(held.name.len <= sizeof *scene->names);
	held.name.data = memcpy(scene->names[scene->n_grants], held.name.data, held.name.len);
	held.terms = NULL;
	scene->grants[scene->n_grants++] = held;
	fake_request_free(&asked);
}

/* Replies OK to the next request, which must be of this kind. */
static void expect(struct scene *scene, Client__Request__BodyCase kind) {
	struct fake_request request = take(scene, kind);

	fake_reply_status(scene->fake, &request, LOCKD_OK);
	fake_request_free(&request);
}

static void acquire(struct scene *scene, const char *name, unsigned flags, uint32_t tokens, bool recalled) {
	struct lockd_with asked = with(&name, flags);

	assert_int_equal(lockd_acquire_with_async(scene->session, &asked, done, scene, NULL), LOCKD_OK);
	grant(scene, tokens, recalled);
	await(scene, LOCKD_OK);
}

/* The timer thread sends the subscription, possibly after later requests, and not at all for a closing session. */
static void await_subscription(struct scene *scene) {
	if (!scene->attend.message) {
		scene->attend = take(scene, CLIENT__REQUEST__BODY_ATTEND);
		answer_subscription(scene);
	}
}

static void tell(struct scene *scene, Client__Event__Kind kind, uint64_t sequence) {
	Client__Event event = CLIENT__EVENT__INIT;

	await_subscription(scene);
	event.kind = kind;
	event.sequence = sequence;
	fake_event(scene->fake, &scene->attend, &event);
}

static void test_lock_options__refuses_bad_arguments(void **test) {
	const char *names[] = {"a", "a"};
	struct lockd_with asked = with(names, 0);
	struct lockd_hold *hold;
	struct scene scene;

	(void)test;
	begin(&scene);
	assert_int_equal(lockd_acquire_with(scene.session, NULL, 0, &hold), LOCKD_MISUSE);
	asked.n_names = 2; /* the same name twice */
	assert_int_equal(lockd_acquire_with(scene.session, &asked, 0, &hold), LOCKD_MISUSE);
	asked = with(names, LOCKD_CACHE | LOCKD_SHARED);
	assert_int_equal(lockd_acquire_with(scene.session, &asked, 0, &hold), LOCKD_MISUSE);
	asked = with(names, 1u << 31);
	assert_int_equal(lockd_acquire_with(scene.session, &asked, 0, &hold), LOCKD_MISUSE);
	asked = with(names, 0);
	asked.permits = 3;
	asked.of = 2;
	assert_int_equal(lockd_acquire_with(scene.session, &asked, 0, &hold), LOCKD_MISUSE);
	asked = with(names, LOCKD_SHARED); /* would remove the limit */
	asked.permits = 1;
	asked.of = 2;
	assert_int_equal(lockd_acquire_with(scene.session, &asked, 0, &hold), LOCKD_MISUSE);
	asked = with(names, 0);
	asked.size = 8;
	assert_int_equal(lockd_acquire_with(scene.session, &asked, 0, &hold), LOCKD_MISUSE);
	assert_false(fake_has(scene.fake, 20));
	end(&scene);
}

static void test_lock_options__that_is_kept_needs_no_message(void **test) {
	const char *name = "lock";
	struct lockd_with asked = with(&name, LOCKD_CACHE);
	struct lockd_hold *hold;
	struct scene scene;

	(void)test;
	begin(&scene);
	acquire(&scene, name, LOCKD_CACHE, LIMIT_TOKENS_PER_KEEP, false);
	for (uint64_t i = 0; i < 100; i++) {
		assert_int_equal(lockd_hold_token(scene.hold, NULL), TOKEN + i);
		assert_int_equal(lockd_hold_release(scene.hold, 0, 0), LOCKD_OK);
		assert_int_equal(lockd_acquire_with(scene.session, &asked, 0, &scene.hold), LOCKD_OK);
	}
	assert_int_equal(lockd_hold_release(scene.hold, 0, 0), LOCKD_OK);
	assert_int_equal(lockd_acquire_with_async(scene.session, &asked, done, &scene, NULL), LOCKD_OK);
	await(&scene, LOCKD_OK);
	assert_int_equal(lockd_hold_token(scene.hold, NULL), TOKEN + 101);
	await_subscription(&scene);
	assert_false(fake_has(scene.fake, 20));
	/* A cached lock that cannot satisfy a request is released before that request is sent. */
	assert_int_equal(lockd_hold_release(scene.hold, 0, 0), LOCKD_OK);
	asked.flags = 0;
	assert_int_equal(lockd_acquire_with(scene.session, &asked, 1, &hold), LOCKD_DEADLINE);
	expect(&scene, CLIENT__REQUEST__BODY_GIVE);
	end(&scene);
}

/* More tokens are requested long before they run out, because a busy thread can use them up within one round trip. */
static void test_lock_options__that_is_kept_draws_tokens_early(void **test) {
	const char *name = "lock";
	struct lockd_with asked = with(&name, LOCKD_CACHE);
	struct scene scene;

	(void)test;
	begin(&scene);
	acquire(&scene, name, LOCKD_CACHE, LIMIT_TOKENS_PER_KEEP, false);
	for (int i = 0; i < LIMIT_TOKENS_PER_KEEP / 8; i++) {
		assert_int_equal(lockd_hold_release(scene.hold, 0, 0), LOCKD_OK);
		assert_int_equal(lockd_acquire_with(scene.session, &asked, 0, &scene.hold), LOCKD_OK);
	}
	expect(&scene, CLIENT__REQUEST__BODY_DRAW);
	end(&scene);
}

/* Acquires and releases the cached lock, and returns the token that it got. */
static uint64_t use(struct scene *scene, const char *name) {
	struct lockd_with asked = with(&name, LOCKD_CACHE);
	uint64_t token;

	assert_int_equal(lockd_acquire_with(scene->session, &asked, FAKE_PATIENCE_MS, &scene->hold), LOCKD_OK);
	token = lockd_hold_token(scene->hold, NULL);
	assert_int_equal(lockd_hold_release(scene->hold, 0, 0), LOCKD_OK);
	return token;
}

static void answer_draw(struct scene *scene, struct fake_request *asked, uint64_t token) {
	Client__Reply reply = CLIENT__REPLY__INIT;

	reply.token = token;
	fake_reply(scene->fake, asked, &reply);
	fake_request_free(asked);
}

static bool caller_waits(struct scene *scene) {
	bool waits;

	lockd__driver_lock(scene->client);
	waits = scene->session->resolving > 0;
	lockd__driver_unlock(scene->client);
	return waits;
}

/* Answers the request for tokens only after the caller has run out of them. */
static void *answer_late(void *user) {
	struct scene *scene = user;
	struct fake_request asked = take(scene, CLIENT__REQUEST__BODY_DRAW);

	for (int ms = 0; ms < FAKE_PATIENCE_MS && !caller_waits(scene); ms++)
		usleep(1000);
	answer_draw(scene, &asked, 2 * TOKEN);
	return NULL;
}

/* A caller that runs out of tokens waits for the cluster, and the library then prefetches more. Tokens must increase
 * even if the replies are reordered. */
static void test_lock_options__that_is_kept_waits_for_tokens(void **test) {
	struct fake_request first, second;
	struct scene scene;
	pthread_t thread;

	(void)test;
	begin(&scene);
	acquire(&scene, "lock", LOCKD_CACHE, LIMIT_TOKENS_PER_KEEP, false);
	assert_int_equal(lockd_hold_release(scene.hold, 0, 0), LOCKD_OK);
	assert_int_equal(pthread_create(&thread, NULL, answer_late, &scene), 0);
	for (int i = 1; i < LIMIT_TOKENS_PER_KEEP; i++)
		assert_int_equal(use(&scene, "lock"), TOKEN + i);
	assert_int_equal(use(&scene, "lock"), 2 * TOKEN);
	assert_int_equal(pthread_join(thread, NULL), 0);

	for (int i = 1; i < LIMIT_TOKENS_PER_KEEP; i++)
		(void)use(&scene, "lock");
	first = take(&scene, CLIENT__REQUEST__BODY_DRAW);
	second = take(&scene, CLIENT__REQUEST__BODY_DRAW);
	answer_draw(&scene, &second, 4 * TOKEN);
	assert_int_equal(use(&scene, "lock"), 4 * TOKEN);
	answer_draw(&scene, &first, 3 * TOKEN);
	for (int i = 1; i < LIMIT_TOKENS_PER_KEEP; i++)
		assert_int_equal(use(&scene, "lock"), 4 * TOKEN + i);
	end(&scene);
}

static void test_lock_options__that_is_kept_goes_back_when_somebody_wants_it(void **test) {
	struct scene scene;

	(void)test;
	begin(&scene);
	acquire(&scene, "lock", LOCKD_CACHE, LIMIT_TOKENS_PER_KEEP, false);
	assert_int_equal(lockd_hold_release(scene.hold, 0, 0), LOCKD_OK);
	tell(&scene, CLIENT__EVENT__KIND__RECALLED, 1);
	expect(&scene, CLIENT__REQUEST__BODY_GIVE);

	/* If the lock is in use, the library reports that (USE), and returns the lock when the program releases it. */
	acquire(&scene, "lock", LOCKD_CACHE, LIMIT_TOKENS_PER_KEEP, false);
	tell(&scene, CLIENT__EVENT__KIND__RECALLED, 3);
	expect(&scene, CLIENT__REQUEST__BODY_USE);
	assert_int_equal(lockd_hold_recall(scene.hold), LOCKD_WANTED);
	assert_int_equal(lockd_hold_release_async(scene.hold, 0), LOCKD_OK);
	expect(&scene, CLIENT__REQUEST__BODY_GIVE);
	end(&scene);
}

/* The program has released the lock, so it must not block other clients until the cluster expires the session. */
static void test_lock_options__that_is_kept_goes_back_with_the_lease(void **test) {
	struct fake_manner manner = fake_leader;
	struct scene scene;

	(void)test;
	begin(&scene);
	manner.drops_keep_alive = true;
	fake_set(scene.fake, &manner);
	scene.session = fake_session(scene.client, 1000);
	acquire(&scene, "lock", LOCKD_CACHE, LIMIT_TOKENS_PER_KEEP, false);
	assert_int_equal(lockd_hold_release(scene.hold, 0, FAKE_PATIENCE_MS), LOCKD_OK);
	expect(&scene, CLIENT__REQUEST__BODY_GIVE);
	assert_int_equal(lockd_session_get_state(scene.session), LOCKD_EXPIRED);
	end(&scene);
}

static void *close_session(void *arg) {
	(void)lockd_session_close(arg, LOCKD_FOREVER);
	return NULL;
}

/* Recalls of an idle and a used cached lock arrive while the session is closing. The CLOSE releases both locks, so the
 * library sends nothing else. */
static void test_lock_options__is_asked_back_in_vain_when_its_session_ends(void **test) {
	struct fake_manner manner = fake_leader;
	struct fake_request close;
	struct scene scene;
	pthread_t thread;

	(void)test;
	begin(&scene);
	manner.takes_close = true;
	fake_set(scene.fake, &manner);
	acquire(&scene, "used", LOCKD_CACHE, LIMIT_TOKENS_PER_KEEP, false);
	acquire(&scene, "kept", LOCKD_CACHE, LIMIT_TOKENS_PER_KEEP, false);
	assert_int_equal(lockd_hold_release(scene.hold, 0, FAKE_PATIENCE_MS), LOCKD_OK);
	await_subscription(&scene);
	assert_int_equal(pthread_create(&thread, NULL, close_session, scene.session), 0);
	close = take(&scene, CLIENT__REQUEST__BODY_CLOSE);
	for (uint64_t sequence = 1; sequence <= 2; sequence++)
		tell(&scene, CLIENT__EVENT__KIND__RECALLED, sequence);
	assert_false(fake_has(scene.fake, 50));
	fake_reply_status(scene.fake, &close, LOCKD_OK);
	pthread_join(thread, NULL);
	fake_request_free(&close);
	end(&scene);
}

static void test_lock_options__that_is_kept_goes_back_with_the_handle(void **test) {
	struct fake_request give;
	struct scene scene;

	(void)test;
	begin(&scene);
	acquire(&scene, "lock", LOCKD_CACHE, LIMIT_TOKENS_PER_KEEP, false);
	assert_int_equal(lockd_hold_release(scene.hold, 0, FAKE_PATIENCE_MS), LOCKD_OK);
	lockd_close(scene.client);
	scene.client = NULL;
	give = take(&scene, CLIENT__REQUEST__BODY_GIVE);
	fake_request_free(&give);
	end(&scene);
}

/* The grant is already marked as recalled, so no separate recall event follows. */
static void test_lock_options__that_is_wanted_at_once_is_not_kept(void **test) {
	struct scene scene;

	(void)test;
	begin(&scene);
	acquire(&scene, "lock", LOCKD_CACHE, LIMIT_TOKENS_PER_KEEP, true);
	assert_int_equal(lockd_hold_recall(scene.hold), LOCKD_WANTED);
	expect(&scene, CLIENT__REQUEST__BODY_USE);
	assert_int_equal(lockd_hold_release_async(scene.hold, 0), LOCKD_OK);
	expect(&scene, CLIENT__REQUEST__BODY_GIVE);
	end(&scene);
}

static void test_lock_options__says_that_it_was_taken(void **test) {
	struct scene scene;

	(void)test;
	begin(&scene);
	acquire(&scene, "lock", 0, 0, false);
	assert_int_equal(lockd_hold_recall(scene.hold), 0);
	tell(&scene, CLIENT__EVENT__KIND__BROKEN, 1);
	for (int ms = 0; ms < FAKE_PATIENCE_MS && lockd_hold_recall(scene.hold) == 0; ms++)
		usleep(1000);
	assert_int_equal(lockd_hold_recall(scene.hold), LOCKD_TAKEN);
	assert_int_equal(lockd_hold_release_async(scene.hold, 0), LOCKD_OK);
	end(&scene);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_lock_options__refuses_bad_arguments),
		cmocka_unit_test(test_lock_options__that_is_kept_needs_no_message),
		cmocka_unit_test(test_lock_options__that_is_kept_draws_tokens_early),
		cmocka_unit_test(test_lock_options__that_is_kept_waits_for_tokens),
		cmocka_unit_test(test_lock_options__that_is_kept_goes_back_when_somebody_wants_it),
		cmocka_unit_test(test_lock_options__that_is_kept_goes_back_with_the_lease),
		cmocka_unit_test(test_lock_options__is_asked_back_in_vain_when_its_session_ends),
		cmocka_unit_test(test_lock_options__that_is_kept_goes_back_with_the_handle),
		cmocka_unit_test(test_lock_options__that_is_wanted_at_once_is_not_kept),
		cmocka_unit_test(test_lock_options__says_that_it_was_taken),
	};

	fake_takes_attend = true;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
