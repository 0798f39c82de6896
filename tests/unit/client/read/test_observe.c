/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/client/harness/fake.h"

#include "client-lib/src/client.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <stdlib.h>
#include <stdio.h>
#include <string.h>

/* Events as they were called back, one line. */
static struct {
	pthread_mutex_t mutex;
	pthread_cond_t changed;
	char text[65536];
	unsigned n;
	bool blocked;                   /* the callback waits while this is set */
	struct lockd_observation *stop; /* to be stopped by the callback */
} heard = {.mutex = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER};

static void on_event(void *user, const struct lockd_event *event) {
	static const char *const kinds[] = {"leader", "vacant", "gap"};
	size_t n;

	(void)user;
	pthread_mutex_lock(&heard.mutex);
	while (heard.blocked)
		pthread_cond_wait(&heard.changed, &heard.mutex);
	n = strlen(heard.text);
	snprintf(heard.text + n, sizeof heard.text - n, "%s %llu %llu %s%s%s ", kinds[event->kind],
		 (unsigned long long)event->revision, (unsigned long long)event->token, event->value, event->owner,
		 event->host);
	heard.n++;
	pthread_cond_broadcast(&heard.changed);
	pthread_mutex_unlock(&heard.mutex);
	lockd_observe_stop(heard.stop);
}

static void await_events(unsigned n, const char *text) {
	struct timespec until;
	int r = 0;

	clock_gettime(CLOCK_REALTIME, &until);
	until.tv_sec += FAKE_PATIENCE_MS / 1000;
	pthread_mutex_lock(&heard.mutex);
	while (heard.n < n && r == 0)
		r = pthread_cond_timedwait(&heard.changed, &heard.mutex, &until);
	pthread_mutex_unlock(&heard.mutex);
	assert_int_equal(heard.n, n);
	if (text)
		assert_string_equal(heard.text, text);
}

static void tell(struct fake *fake, const struct fake_request *observe, Client__Event__Kind kind, uint64_t revision) {
	Client__Event event = CLIENT__EVENT__INIT;
	Client__Session holder = CLIENT__SESSION__INIT;

	event.kind = kind;
	event.revision = revision;
	if (kind == CLIENT__EVENT__KIND__LEADER) {
		event.token = revision + 100;
		event.value = (ProtobufCBinaryData){.len = 1, .data = (uint8_t *)"v"};
		holder.owner = (ProtobufCBinaryData){.len = 1, .data = (uint8_t *)"o"};
		holder.host = (ProtobufCBinaryData){.len = 1, .data = (uint8_t *)"h"};
		event.holder = &holder;
	}
	fake_event(fake, observe, &event);
}

struct scene {
	struct fake *fake;
	struct lockd_client *client;
	struct lockd_observation *observation;
	struct fake_request observe;
};

static struct scene begin(uint64_t after) {
	struct scene scene = {.fake = fake_new(&fake_leader)};

	heard.text[0] = '\0';
	heard.n = 0;
	heard.stop = NULL;
	scene.client = fake_client(fake_address(scene.fake));
	assert_int_equal(lockd_observe(scene.client, "e", after, on_event, NULL, &scene.observation), LOCKD_OK);
	scene.observe = fake_take_kind(scene.fake, CLIENT__REQUEST__BODY_OBSERVE);
	assert_int_equal(scene.observe.message->observe->after, after);
	assert_memory_equal(scene.observe.message->observe->name.data, "e", 1);
	fake_reply_status(scene.fake, &scene.observe, LOCKD_OK);
	return scene;
}

static void end(struct scene *scene) {
	fake_request_free(&scene->observe);
	lockd_close(scene->client);
	fake_free(scene->fake);
}

/* The subscription is taken up again, behind `after`. */
static void take_again(struct scene *scene, uint64_t after) {
	fake_request_free(&scene->observe);
	scene->observe = fake_take_kind(scene->fake, CLIENT__REQUEST__BODY_OBSERVE);
	assert_int_equal(scene->observe.message->observe->after, after);
}

static void test_observe__refuses_bad_arguments(void **test) {
	struct lockd_client *client = fake_client("127.0.0.1:1");
	struct lockd_observation *observation;

	(void)test;
	assert_int_equal(lockd_observe(NULL, "e", 0, on_event, NULL, &observation), LOCKD_MISUSE);
	assert_int_equal(lockd_observe(client, NULL, 0, on_event, NULL, &observation), LOCKD_MISUSE);
	assert_int_equal(lockd_observe(client, "", 0, on_event, NULL, &observation), LOCKD_MISUSE);
	assert_int_equal(lockd_observe(client, "\x7f", 0, on_event, NULL, &observation), LOCKD_MISUSE);
	assert_int_equal(lockd_observe(client, "e", 0, NULL, NULL, &observation), LOCKD_MISUSE);
	assert_int_equal(lockd_observe(client, "e", 0, on_event, NULL, NULL), LOCKD_MISUSE);
	lockd_observe_stop(NULL);
	lockd_close(client);
}

static void test_observe__tells_in_order(void **test) {
	struct scene scene = begin(0);

	(void)test;
	tell(scene.fake, &scene.observe, CLIENT__EVENT__KIND__VACANT, 5);
	tell(scene.fake, &scene.observe, CLIENT__EVENT__KIND__LEADER, 6);
	tell(scene.fake, &scene.observe, CLIENT__EVENT__KIND__VACANT, 7);
	await_events(3, "vacant 5 0  leader 6 106 voh vacant 7 0  ");
	end(&scene);
}

static void test_observe__goes_on_behind_the_last_revision(void **test) {
	struct scene scene = begin(0);

	(void)test;
	tell(scene.fake, &scene.observe, CLIENT__EVENT__KIND__LEADER, 6);
	await_events(1, NULL);
	fake_cut(scene.fake);
	take_again(&scene, 6);
	/* What is told again is not heard again. */
	tell(scene.fake, &scene.observe, CLIENT__EVENT__KIND__LEADER, 6);
	tell(scene.fake, &scene.observe, CLIENT__EVENT__KIND__VACANT, 9);
	await_events(2, "leader 6 106 voh vacant 9 0  ");
	fake_reply_status(scene.fake, &scene.observe, LOCKD_LEADER_CHANGED);
	take_again(&scene, 9);
	end(&scene);
}

/* Makes the observation start again from the current state, as a slot move does, and sends that state. */
static void restart_with(struct scene *scene, uint64_t after, uint64_t revision, const char *value) {
	Client__Reply reply = CLIENT__REPLY__INIT;
	Client__Event event = CLIENT__EVENT__INIT;

	fake_cut(scene->fake);
	take_again(scene, after);
	reply.revision = revision;
	fake_reply(scene->fake, &scene->observe, &reply);
	take_again(scene, 0);
	event.revision = revision;
	event.token = 106;
	event.value = (ProtobufCBinaryData){.len = strlen(value), .data = (uint8_t *)value};
	fake_event(scene->fake, &scene->observe, &event);
}

static void test_observe__reports_a_new_value_of_the_same_leader_after_a_restart(void **test) {
	struct scene scene = begin(0);

	(void)test;
	tell(scene.fake, &scene.observe, CLIENT__EVENT__KIND__LEADER, 6);
	await_events(1, NULL);
	restart_with(&scene, 6, 4, "w");
	await_events(3, "leader 6 106 voh gap 4 0  leader 4 106 w ");
	restart_with(&scene, 4, 2, "w");
	tell(scene.fake, &scene.observe, CLIENT__EVENT__KIND__VACANT, 3);
	await_events(4, "leader 6 106 voh gap 4 0  leader 4 106 w vacant 3 0  ");
	end(&scene);
}

static void test_observe__resumes_where_the_caller_says(void **test) {
	struct scene scene = begin(50);

	(void)test;
	tell(scene.fake, &scene.observe, CLIENT__EVENT__KIND__LEADER, 50);
	tell(scene.fake, &scene.observe, CLIENT__EVENT__KIND__LEADER, 51);
	await_events(1, "leader 51 151 voh ");
	end(&scene);
}

static void test_observe__passes_gaps_on_with_the_state_of_affairs(void **test) {
	struct scene scene = begin(10);

	(void)test;
	tell(scene.fake, &scene.observe, CLIENT__EVENT__KIND__GAP, 90);
	tell(scene.fake, &scene.observe, CLIENT__EVENT__KIND__LEADER, 70); /* granted before the gap's end */
	tell(scene.fake, &scene.observe, CLIENT__EVENT__KIND__LEADER, 80); /* only one event is exempt */
	tell(scene.fake, &scene.observe, CLIENT__EVENT__KIND__VACANT, 91);
	await_events(3, "gap 90 0  leader 70 170 voh vacant 91 0  ");
	fake_cut(scene.fake);
	take_again(&scene, 91);
	end(&scene);
}

static void test_observe__tries_again_when_refused(void **test) {
	struct scene scene = begin(0);

	(void)test;
	fake_cut(scene.fake);
	take_again(&scene, 0);
	fake_reply_status(scene.fake, &scene.observe, LOCKD_BUSY);
	take_again(&scene, 0);
	fake_reply_status(scene.fake, &scene.observe, LOCKD_NOT_LEADER);
	take_again(&scene, 0);
	end(&scene);
}

/* A callback that does not keep up costs a new subscription, not an event. */
static void test_observe__loses_nothing_when_the_callback_is_slow(void **test) {
	enum { N = LOCKD__EVENTS_MAX + 50 };
	struct scene scene;
	uint64_t after;

	(void)test;
	scene = begin(0);
	pthread_mutex_lock(&heard.mutex);
	heard.blocked = true;
	pthread_mutex_unlock(&heard.mutex);
	for (unsigned i = 1; i <= N; i++)
		tell(scene.fake, &scene.observe, CLIENT__EVENT__KIND__VACANT, i);
	assert_false(fake_has(scene.fake, 100));
	pthread_mutex_lock(&heard.mutex);
	heard.blocked = false;
	pthread_cond_broadcast(&heard.changed);
	pthread_mutex_unlock(&heard.mutex);
	fake_request_free(&scene.observe);
	scene.observe = fake_take_kind(scene.fake, CLIENT__REQUEST__BODY_OBSERVE);
	after = scene.observe.message->observe->after;
	assert_in_range(after, LOCKD__EVENTS_MAX, LOCKD__EVENTS_MAX + 1);
	for (uint64_t i = after + 1; i <= N; i++)
		tell(scene.fake, &scene.observe, CLIENT__EVENT__KIND__VACANT, i);
	await_events(N, NULL);
	end(&scene);
}

static void test_observe__is_quiet_when_stopped(void **test) {
	struct scene scene = begin(0);

	(void)test;
	tell(scene.fake, &scene.observe, CLIENT__EVENT__KIND__LEADER, 6);
	await_events(1, NULL);
	lockd_observe_stop(scene.observation);
	tell(scene.fake, &scene.observe, CLIENT__EVENT__KIND__LEADER, 7);
	lockd_session_close(fake_session(scene.client, 0),
			    FAKE_PATIENCE_MS); /* behind the event on the same connection */
	await_events(1, "leader 6 106 voh ");
	end(&scene);
}

static void test_observe__may_be_stopped_by_another_ones_callback(void **test) {
	struct scene scene = begin(0);
	struct lockd_observation *other;
	struct fake_request request;

	(void)test;
	assert_int_equal(lockd_observe(scene.client, "f", 0, on_event, NULL, &other), LOCKD_OK);
	request = fake_take_kind(scene.fake, CLIENT__REQUEST__BODY_OBSERVE);
	heard.stop = other;
	tell(scene.fake, &scene.observe, CLIENT__EVENT__KIND__LEADER, 6);
	await_events(1, NULL);
	fake_request_free(&request);
	end(&scene);
}

static void on_refused(void *user, enum lockd_status status) {
	struct lockd_client *const *client = user;
	char text[64];

	lockd_last_error(*client, text, sizeof text);
	pthread_mutex_lock(&heard.mutex);
	(void)snprintf(heard.text + strlen(heard.text), sizeof heard.text - strlen(heard.text), "refused %d", status);
	heard.n++;
	pthread_cond_broadcast(&heard.changed);
	pthread_mutex_unlock(&heard.mutex);
	assert_non_null(strstr(text, lockd_status_text(status)));
}

/* Behind the last event, once, and for good. */
static void test_observe__says_that_it_is_refused(void **test) {
	struct scene scene = begin(0);
	const struct lockd_observer observer = {
		.size = sizeof observer, .election = "f", .on_event = on_event, .on_refused = on_refused, .user = &scene.client};
	const struct lockd_observer shorter = {.size = sizeof observer - 1, .election = "f", .on_event = on_event};
	struct lockd_observation *other;
	struct fake_request request;
	char wanted[64];

	(void)test;
	assert_int_equal(lockd_observe_with(scene.client, NULL, &other), LOCKD_MISUSE);
	assert_int_equal(lockd_observe_with(scene.client, &shorter, &other), LOCKD_MISUSE);
	assert_int_equal(lockd_observe_with(scene.client, &observer, &other), LOCKD_OK);
	request = fake_take_kind(scene.fake, CLIENT__REQUEST__BODY_OBSERVE);
	fake_reply_status(scene.fake, &request, LOCKD_OK);
	tell(scene.fake, &request, CLIENT__EVENT__KIND__VACANT, 5);
	fake_reply_status(scene.fake, &request, LOCKD_DENIED);
	(void)snprintf(wanted, sizeof wanted, "vacant 5 0  refused %d", LOCKD_DENIED);
	await_events(2, wanted);
	assert_false(fake_has(scene.fake, 1500));
	lockd_observe_stop(other);
	fake_request_free(&request);
	end(&scene);
}

static void test_observe__reports_the_limit_only_before_its_start(void **test) {
	struct scene scene = begin(0);
	const struct lockd_observer observer = {
		.size = sizeof observer, .election = "f", .on_event = on_event, .on_refused = on_refused, .user = &scene.client};
	struct lockd_observation *observations[2];
	struct fake_request request;
	char wanted[64];

	(void)test;
	for (int started = 0; started < 2; started++) {
		assert_int_equal(lockd_observe_with(scene.client, &observer, &observations[started]), LOCKD_OK);
		request = fake_take_kind(scene.fake, CLIENT__REQUEST__BODY_OBSERVE);
		if (started)
			fake_reply_status(scene.fake, &request, LOCKD_OK);
		fake_reply_status(scene.fake, &request, LOCKD_LIMIT);
		fake_request_free(&request);
		await_events(1, NULL);
	}
	request = fake_take_kind(scene.fake, CLIENT__REQUEST__BODY_OBSERVE);
	(void)snprintf(wanted, sizeof wanted, "refused %d", LOCKD_LIMIT);
	await_events(1, wanted);
	fake_request_free(&request);
	end(&scene);
}

static struct fake_request take_observe(struct fake *fake, const char *name) {
	struct fake_request observe = fake_take_kind(fake, CLIENT__REQUEST__BODY_OBSERVE);

	assert_int_equal(observe.message->observe->name.len, strlen(name));
	assert_memory_equal(observe.message->observe->name.data, name, strlen(name));
	return observe;
}

/* One observation backs off, one is stopped, and the others subscribe again under other frame IDs. */
static void test_observe__keeps_many_observations_apart(void **test) {
	enum { N = 40, DENIED = 3, STOPPED = 20 };
	struct scene scene = begin(0);
	struct lockd_observation *observations[N];
	struct fake_request requests[N];
	char names[N][16];

	(void)test;
	for (unsigned i = 0; i < N; i++) {
		(void)snprintf(names[i], sizeof names[i], "e%u", i);
		assert_int_equal(lockd_observe(scene.client, names[i], 0, on_event, NULL, &observations[i]), LOCKD_OK);
		requests[i] = take_observe(scene.fake, names[i]);
	}
	fake_reply_status(scene.fake, &requests[DENIED], LOCKD_DENIED);
	lockd_observe_stop(observations[STOPPED]);
	/* An event is dropped if it reaches an observation that has seen a later one. */
	for (unsigned i = N; i-- > 0;) {
		tell(scene.fake, &requests[i], CLIENT__EVENT__KIND__VACANT, i + 1);
		fake_request_free(&requests[i]);
	}
	await_events(N - 2, NULL);

	fake_cut(scene.fake);
	for (unsigned n = 0; n < N; n++) { /* including the scene's own observation */
		struct fake_request observe = fake_take_kind(scene.fake, CLIENT__REQUEST__BODY_OBSERVE);
		uint64_t after = observe.message->observe->after;

		assert_in_range(after, 0, N);
		assert_int_not_equal(after, STOPPED + 1);
		if (after > 0)
			assert_memory_equal(observe.message->observe->name.data, names[after - 1], strlen(names[after - 1]));
		tell(scene.fake, &observe, CLIENT__EVENT__KIND__VACANT, after + 1);
		fake_request_free(&observe);
	}
	await_events(2 * N - 2, NULL);
	end(&scene);
}

static void test_observe__subscribes_past_a_refused_observation(void **test) {
	struct scene scene = begin(0);
	const struct lockd_observer observer = {
		.size = sizeof observer, .election = "f", .on_event = on_event, .on_refused = on_refused, .user = &scene.client};
	struct lockd_observation *refused, *later;
	struct fake_request request;

	(void)test;
	assert_int_equal(lockd_observe_with(scene.client, &observer, &refused), LOCKD_OK);
	request = take_observe(scene.fake, "f");
	fake_reply_status(scene.fake, &request, LOCKD_DENIED);
	fake_request_free(&request);
	await_events(1, NULL);
	assert_int_equal(lockd_observe(scene.client, "g", 0, on_event, NULL, &later), LOCKD_OK);
	request = take_observe(scene.fake, "g");
	fake_request_free(&request);
	end(&scene);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_observe__refuses_bad_arguments),
		cmocka_unit_test(test_observe__tells_in_order),
		cmocka_unit_test(test_observe__goes_on_behind_the_last_revision),
		cmocka_unit_test(test_observe__reports_a_new_value_of_the_same_leader_after_a_restart),
		cmocka_unit_test(test_observe__resumes_where_the_caller_says),
		cmocka_unit_test(test_observe__passes_gaps_on_with_the_state_of_affairs),
		cmocka_unit_test(test_observe__tries_again_when_refused),
		cmocka_unit_test(test_observe__loses_nothing_when_the_callback_is_slow),
		cmocka_unit_test(test_observe__is_quiet_when_stopped),
		cmocka_unit_test(test_observe__says_that_it_is_refused),
		cmocka_unit_test(test_observe__reports_the_limit_only_before_its_start),
		cmocka_unit_test(test_observe__may_be_stopped_by_another_ones_callback),
		cmocka_unit_test(test_observe__keeps_many_observations_apart),
		cmocka_unit_test(test_observe__subscribes_past_a_refused_observation),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
