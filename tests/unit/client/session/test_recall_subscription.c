/* SPDX-License-Identifier: Apache-2.0 */
/* Tests revocations that overtake a grant. The simulator produces these orders in only one of thousands of seeds. */
#include "tests/unit/client/harness/fake.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <lockd/groups.h>
#include <lockd/hold.h>
#include <stdio.h>
#include <unistd.h>

enum { GROUPS = 2, TOKEN = 7, REVISION = 10 };

/* One node leads both groups. */
struct scene {
	struct fake *fake;
	struct lockd_client *client;
	char names[GROUPS][16];                 /* one lock name per group, in name order */
	struct fake_request subscription, take; /* the latest ones; the subscription is that of group 1 */
	struct fake_result result;
	struct lockd_hold *hold;
};

static void note_hold(void *user, enum lockd_status status, struct lockd_hold *hold) {
	struct scene *scene = user;

	scene->hold = hold;
	fake_done(&scene->result, status, &(struct lockd_grant){0});
}

static void forget(struct fake_request *request) {
	if (request->message)
		fake_request_free(request);
	request->message = NULL;
}

/* Subscriptions and acquires arrive in any order. */
static void await_subscription_and_take(struct scene *scene) {
	while (!scene->subscription.message || !scene->take.message) {
		struct fake_request request = fake_take(scene->fake);

		if (request.message->body_case == CLIENT__REQUEST__BODY_TAKE) {
			scene->take = request;
		} else if (request.message->session->group == 1) {
			assert_int_equal(request.message->body_case, CLIENT__REQUEST__BODY_ATTEND);
			forget(&scene->subscription);
			scene->subscription = request;
		} else {
			fake_request_free(&request);
		}
	}
}

/* Starts to acquire the locks of the first `n_locks` groups. */
static void begin(struct scene *scene, size_t n_locks) {
	const char *names[] = {scene->names[0], scene->names[1]};
	struct lockd_with with = {.size = sizeof with, .names = names, .n_names = n_locks, .wait_ms = LOCKD_FOREVER};
	struct fake_manner manner = fake_leader;

	manner.groups = GROUPS;
	manner.leaders[0] = manner.node;
	*scene = (struct scene){.fake = fake_new(&manner)};
	for (unsigned group = 0, i = 100; group < GROUPS; group++)
		do
			(void)snprintf(scene->names[group], sizeof scene->names[group], "lock-%u", i++);
		while (lockd_slot_of(scene->names[group]) % GROUPS != group);
	scene->client = fake_client(fake_address(scene->fake));
	assert_int_equal(lockd_acquire_with_async(fake_session(scene->client, 0), &with, note_hold, scene, NULL),
			 LOCKD_OK);
	await_subscription_and_take(scene);
}

static void end(struct scene *scene) {
	forget(&scene->subscription);
	forget(&scene->take);
	lockd_close(scene->client);
	fake_free(scene->fake);
}

static void grant(struct scene *scene) {
	Client__Reply reply = CLIENT__REPLY__INIT;

	reply.token = TOKEN;
	reply.revision = REVISION;
	fake_reply(scene->fake, &scene->take, &reply);
}

/* The event concerns the first of two locks, while the request waits for the second. */
static void expect_cancellation_after(Client__Event__Kind kind, bool blocks_renewal) {
	Client__Event event = CLIENT__EVENT__INIT;
	struct scene scene;

	begin(&scene, 2);
	event.kind = kind;
	event.seized = blocks_renewal;
	event.sequence = scene.take.message->sequence;
	fake_reply_status(scene.fake, &scene.subscription, LOCKD_OK);
	grant(&scene);
	forget(&scene.take);
	await_subscription_and_take(&scene);
	assert_int_equal(scene.take.message->session->group, 2);
	fake_reply_status(scene.fake, &scene.take, LOCKD_QUEUED);

	fake_event(scene.fake, &scene.subscription, &event);
	fake_await(&scene.result);
	assert_int_equal(scene.result.status, LOCKD_CANCELLED);
	end(&scene);
}

static void test_recall_subscription__revocation_ends_a_multi_lock_request(void **test) {
	(void)test;
	expect_cancellation_after(CLIENT__EVENT__KIND__BROKEN, false);
}

static void test_recall_subscription__blocked_renewal_ends_a_multi_lock_request(void **test) {
	(void)test;
	expect_cancellation_after(CLIENT__EVENT__KIND__RECALLED, true);
}

static void list_no_grants(struct scene *scene) {
	Client__Reply reply = CLIENT__REPLY__INIT;

	reply.listed = true;
	reply.revision = REVISION + 1;
	fake_reply(scene->fake, &scene->subscription, &reply);
	forget(&scene->subscription);
}

/* A retried acquire returns its stored result, although the grant was revoked before the listing. */
static void test_recall_subscription__checks_a_grant_that_is_older_than_the_listing(void **test) {
	struct scene scene;

	(void)test;
	begin(&scene, 1);
	list_no_grants(&scene);
	grant(&scene);
	fake_await(&scene.result);
	assert_int_equal(scene.result.status, LOCKD_OK);

	await_subscription_and_take(&scene);
	list_no_grants(&scene);
	for (int ms = 0; ms < FAKE_PATIENCE_MS && lockd_hold_recall(scene.hold) == 0; ms++)
		usleep(1000);
	assert_int_equal(lockd_hold_recall(scene.hold), LOCKD_TAKEN);
	end(&scene);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_recall_subscription__revocation_ends_a_multi_lock_request),
		cmocka_unit_test(test_recall_subscription__blocked_renewal_ends_a_multi_lock_request),
		cmocka_unit_test(test_recall_subscription__checks_a_grant_that_is_older_than_the_listing),
	};

	fake_takes_attend = true;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
