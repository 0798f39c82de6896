/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/client/harness/fake.h"

#include "api/slot.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <lockd/admin.h>
#include <lockd/hold.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* Tests with two nodes and two groups: node 1 leads group 1, and node 2 leads group 2. */
struct scene {
	struct fake *nodes[2];
	struct lockd_client *client;
	char names[2][16]; /* one lock name per group, in name order */
};

static void find_names(struct scene *scene) {
	for (unsigned group = 0, i = 0; group < 2; group++) {
		do
			snprintf(scene->names[group], sizeof scene->names[group], "lock-%u", i++);
		while (slot_of_name(scene->names[group], strlen(scene->names[group])) % 2 != group);
	}
}

static void lead(struct scene *scene, uint32_t first, uint32_t second) {
	for (uint32_t i = 0; i < 2; i++) {
		struct fake_manner manner = fake_leader;

		manner.node = i + 1;
		manner.leader = first;
		manner.groups = 2;
		manner.leaders[0] = second;
		if (scene->nodes[i])
			fake_set(scene->nodes[i], &manner);
		else
			scene->nodes[i] = fake_new(&manner);
	}
}

static void begin(struct scene *scene) {
	char endpoints[80];

	*scene = (struct scene){0};
	find_names(scene);
	lead(scene, 1, 2);
	snprintf(endpoints, sizeof endpoints, "%s,%s", fake_address(scene->nodes[0]), fake_address(scene->nodes[1]));
	scene->client = fake_client(endpoints);
}

static void end(struct scene *scene) {
	lockd_close(scene->client);
	for (unsigned i = 0; i < 2; i++)
		fake_free(scene->nodes[i]);
}

static void count(void *user, const struct lockd_event *event) {
	(void)user;
	(void)event;
}

/* The observations start before the client has learned which groups exist. */
static void test_group__of_a_name_is_asked_at_its_leader(void **test) {
	struct lockd_observation *observations[2];
	struct scene scene;

	(void)test;
	begin(&scene);
	for (uint32_t i = 0; i < 2; i++)
		assert_int_equal(lockd_observe(scene.client, scene.names[i], 0, count, NULL, &observations[i]),
				 LOCKD_OK);
	for (uint32_t i = 0; i < 2; i++) {
		struct fake_request observe = fake_take_kind(scene.nodes[i], CLIENT__REQUEST__BODY_OBSERVE);

		assert_int_equal(observe.message->group, i == 0 ? 0 : 2);
		assert_memory_equal(observe.message->observe->name.data, scene.names[i], strlen(scene.names[i]));
		fake_request_free(&observe);
	}
	for (unsigned i = 0; i < 2; i++)
		assert_false(fake_has(scene.nodes[i], 0));
	end(&scene);
}

/* The leadership of group 2 moves to node 1. Requests for group 1 must not be sent again. */
static void test_group__follows_a_leader_of_its_own(void **test) {
	struct lockd_observation *observations[2];
	struct fake_request observe;
	struct scene scene;

	(void)test;
	begin(&scene);
	for (uint32_t i = 0; i < 2; i++) {
		assert_int_equal(lockd_observe(scene.client, scene.names[i], 0, count, NULL, &observations[i]),
				 LOCKD_OK);
		observe = fake_take_kind(scene.nodes[i], CLIENT__REQUEST__BODY_OBSERVE);
		fake_request_free(&observe);
	}
	lead(&scene, 1, 1);
	fake_greet_again(scene.nodes[1], 0);
	observe = fake_take_kind(scene.nodes[0], CLIENT__REQUEST__BODY_OBSERVE);
	assert_int_equal(observe.message->group, 2);
	fake_request_free(&observe);
	assert_false(fake_has(scene.nodes[0], 50));
	end(&scene);
}

static void test_group__without_a_leader_holds_up_no_other(void **test) {
	struct lockd_node_list *nodes;
	struct lockd_lock_list *list = NULL;
	struct fake_result result = {0};
	struct lockd_session *session;
	struct fake_request acquire;
	struct scene scene;
	char text[256] = "";

	(void)test;
	begin(&scene);
	session = fake_session(scene.client, 0);
	/* Wait for both handshakes, because a late one would report the old leader again. */
	assert_int_equal(lockd_nodes(scene.client, FAKE_PATIENCE_MS, &nodes), LOCKD_OK);
	lockd_node_list_free(nodes);
	lead(&scene, 1, 0);
	fake_greet_again(scene.nodes[1], 0);
	while (!strstr(text, "no leader in group 2"))
		lockd_last_error(scene.client, text, sizeof text);
	assert_int_equal(lockd_show(scene.client, scene.names[1], NULL, 100, &list), LOCKD_UNREACHABLE);
	assert_int_equal(lockd_acquire_async(session, scene.names[0], NULL, LOCKD_TRY, fake_done, &result, NULL),
			 LOCKD_OK);
	acquire = fake_take_kind(scene.nodes[0], CLIENT__REQUEST__BODY_ACQUIRE);
	fake_reply_status(scene.nodes[0], &acquire, LOCKD_OK);
	fake_await(&result);
	assert_int_equal(result.status, LOCKD_OK);
	fake_request_free(&acquire);
	end(&scene);
}

/* ---- Sessions --------------------------------------------------------------------------------------------------- */

static void grant(struct fake *fake, const struct fake_request *request, uint64_t token) {
	Client__Reply reply = CLIENT__REPLY__INIT;

	reply.token = token;
	reply.revision = token;
	fake_reply(fake, request, &reply);
}

/* Starts to acquire the group's lock, and returns the request that the node received. */
static struct fake_request acquire(struct scene *scene, struct lockd_session *session, unsigned group,
				   struct fake_result *result, uint64_t *sequence) {
	*result = (struct fake_result){0};
	assert_int_equal(
		lockd_acquire_async(session, scene->names[group], NULL, LOCKD_FOREVER, fake_done, result, sequence),
		LOCKD_OK);
	return fake_take_kind(scene->nodes[group], CLIENT__REQUEST__BODY_ACQUIRE);
}

static void test_group__gets_a_session_of_its_own_when_it_is_needed(void **test) {
	struct lockd_session *session;
	struct fake_request requests[2];
	struct fake_result results[2];
	struct lockd_grant found;
	uint64_t sequences[2];
	struct scene scene;

	(void)test;
	begin(&scene);
	session = fake_session(scene.client, 0);
	assert_int_equal(fake_opens(scene.nodes[1]), 0);
	for (unsigned i = 0; i < 2; i++) {
		requests[i] = acquire(&scene, session, i, &results[i], &sequences[i]);
		assert_int_equal(requests[i].message->session->group, i + 1);
		assert_int_equal(requests[i].message->sequence, 1);
	}
	assert_int_equal(fake_opens(scene.nodes[1]), 1);
	assert_int_not_equal(sequences[0], sequences[1]);
	for (unsigned i = 0; i < 2; i++) {
		grant(scene.nodes[i], &requests[i], 10 + i);
		fake_await(&results[i]);
		assert_int_equal(results[i].grant.token, 10 + i);
		fake_request_free(&requests[i]);
	}
	for (unsigned i = 0; i < 2; i++) {
		assert_int_equal(lockd_resolve(session, sequences[i], 0, &found), LOCKD_OK);
		assert_int_equal(found.token, 10 + i);
	}
	assert_int_equal(lockd_session_get_state(session), LOCKD_SAFE);
	assert_int_equal(lockd_session_close(session, FAKE_PATIENCE_MS), LOCKD_OK);
	end(&scene);
}

/* Closing the session waits for the replies of both groups. */
static void test_group__is_told_of_the_end(void **test) {
	struct fake_manner manner = fake_leader;
	struct lockd_session *session;
	struct fake_request request;
	struct fake_result result;
	struct scene scene;

	(void)test;
	begin(&scene);
	session = fake_session(scene.client, 0);
	request = acquire(&scene, session, 1, &result, NULL);
	grant(scene.nodes[1], &request, 5);
	fake_await(&result);
	fake_request_free(&request);
	manner.node = manner.leaders[0] = manner.groups = 2;
	manner.takes_close = true;
	fake_set(scene.nodes[1], &manner);
	assert_int_equal(lockd_session_close(session, 100), LOCKD_DEADLINE);
	request = fake_take_kind(scene.nodes[1], CLIENT__REQUEST__BODY_CLOSE);
	assert_int_equal(request.message->session->group, 2);
	fake_request_free(&request);
	end(&scene);
}

struct states {
	unsigned n;
	enum lockd_session_state last;
};

static void note_state(void *user, struct lockd_session *session, enum lockd_session_state state) {
	struct states *states = user;

	(void)session;
	states->last = state;
	__atomic_add_fetch(&states->n, 1, __ATOMIC_SEQ_CST);
}

/* Makes group 2 report that its sub-session has expired. */
static void expire_second(struct scene *scene) {
	struct fake_manner manner = fake_leader;
	uint32_t statuses[1] = {LOCKD_SESSION_EXPIRED};
	Client__Reply reply = CLIENT__REPLY__INIT;
	struct fake_request request;

	manner.node = manner.leaders[0] = manner.groups = 2;
	manner.takes_keep_alive = true;
	fake_set(scene->nodes[1], &manner);
	request = fake_take_kind(scene->nodes[1], CLIENT__REQUEST__BODY_KEEP_ALIVE);
	assert_int_equal(request.message->keep_alive->group, 2);
	reply.keep_alives = statuses;
	reply.n_keep_alives = 1;
	fake_reply(scene->nodes[1], &request, &reply);
	fake_request_free(&request);
}

static void begin_states(struct scene *scene, struct states *states, struct lockd_session **session) {
	struct lockd_session_options options = {.ttl_ms = 3000, .on_state = note_state, .user = states};

	begin(scene);
	assert_int_equal(lockd_session_open(scene->client, &options, FAKE_PATIENCE_MS, session), LOCKD_OK);
}

static void test_group__that_loses_a_lock_ends_the_session(void **test) {
	struct states states = {0};
	struct lockd_session *session;
	struct fake_request request;
	struct fake_result result;
	struct lockd_grant found;
	struct scene scene;

	(void)test;
	begin_states(&scene, &states, &session);
	request = acquire(&scene, session, 1, &result, NULL);
	grant(scene.nodes[1], &request, 5);
	fake_await(&result);
	fake_request_free(&request);
	expire_second(&scene);
	for (int i = 0; i < FAKE_PATIENCE_MS && __atomic_load_n(&states.n, __ATOMIC_SEQ_CST) == 0; i++)
		usleep(1000);
	assert_int_equal(states.n, 1);
	assert_int_equal(states.last, LOCKD_EXPIRED);
	assert_int_equal(lockd_session_remaining_ms(session), 0);
	assert_int_equal(lockd_acquire(session, scene.names[0], NULL, LOCKD_TRY, 100, &found), LOCKD_SESSION_EXPIRED);
	end(&scene);
}

static void test_group__that_loses_nothing_is_begun_anew(void **test) {
	struct lockd_node_list *nodes;
	struct states states = {0};
	struct lockd_session *session;
	struct fake_request request;
	struct fake_result result;
	struct scene scene;

	(void)test;
	begin_states(&scene, &states, &session);
	request = acquire(&scene, session, 1, &result, NULL);
	fake_reply_status(scene.nodes[1], &request, LOCKD_HELD);
	fake_await(&result);
	fake_request_free(&request);
	expire_second(&scene);
	lead(&scene, 1, 2);
	/* This round trip ensures that the client has processed the expiry. */
	assert_int_equal(lockd_nodes(scene.client, FAKE_PATIENCE_MS, &nodes), LOCKD_OK);
	lockd_node_list_free(nodes);
	request = acquire(&scene, session, 1, &result, NULL);
	assert_int_equal(request.message->session->opened, 2 << 16);
	fake_request_free(&request);
	assert_int_equal(fake_opens(scene.nodes[1]), 2);
	assert_int_equal(states.n, 0);
	assert_int_equal(lockd_session_get_state(session), LOCKD_SAFE);
	end(&scene);
}

/* ---- Several locks ---------------------------------------------------------------------------------------------- */

struct held {
	struct fake_result result;
	struct lockd_hold *hold, *recalled;
};

static void note_hold(void *user, enum lockd_status status, struct lockd_hold *hold) {
	struct held *held = user;

	held->hold = hold;
	fake_done(&held->result, status, &(struct lockd_grant){0});
}

static void note_recall(void *user, struct lockd_hold *hold, enum lockd_recall recall) {
	struct held *held = user;

	if (recall == LOCKD_WANTED)
		__atomic_store_n(&held->recalled, hold, __ATOMIC_SEQ_CST);
}

/* Grants the lock as already recalled. */
static void grant_for_a_while(struct fake *fake, const struct fake_request *request, uint64_t token) {
	Client__Held held = CLIENT__HELD__INIT, *all = &held;
	Record__Terms terms = RECORD__TERMS__INIT;
	Client__Reply reply = CLIENT__REPLY__INIT;

	held.name = request->message->take->parts[0]->name;
	held.sequence = request->message->sequence;
	held.token = reply.token = token;
	held.terms = &terms;
	terms.recalled = true;
	reply.held = &all;
	reply.n_held = 1;
	fake_reply(fake, request, &reply);
}

static struct lockd_session *take_both(struct scene *scene, struct held *held, struct fake_request *first) {
	const char *names[] = {scene->names[1], scene->names[0]};
	struct lockd_with with = {.size = sizeof with,
				  .names = names,
				  .n_names = 2,
				  .wait_ms = LOCKD_FOREVER,
				  .on_recall = note_recall,
				  .user = held};
	struct lockd_session *session;

	begin(scene);
	session = fake_session(scene->client, 0);
	*held = (struct held){0};
	names[0] = scene->names[1];
	names[1] = scene->names[0];
	assert_int_equal(lockd_acquire_with_async(session, &with, note_hold, held, NULL), LOCKD_OK);
	*first = fake_take(scene->nodes[0]);
	while (first->message->body_case == CLIENT__REQUEST__BODY_ATTEND) {
		fake_request_free(first);
		*first = fake_take(scene->nodes[0]);
	}
	assert_int_equal(first->message->body_case, CLIENT__REQUEST__BODY_TAKE);
	assert_int_equal(first->message->take->n_parts, 1);
	assert_memory_equal(first->message->take->parts[0]->name.data, scene->names[0], strlen(scene->names[0]));
	assert_false(fake_has(scene->nodes[1], 50));
	return session;
}

static struct fake_request take_kind_of_several(struct fake *fake, Client__Request__BodyCase kind) {
	struct fake_request request = fake_take(fake);

	while (request.message->body_case == CLIENT__REQUEST__BODY_ATTEND) {
		fake_request_free(&request);
		request = fake_take(fake);
	}
	assert_int_equal(request.message->body_case, kind);
	return request;
}

static void test_group__by_group_several_locks_are_taken(void **test) {
	struct fake_request requests[2];
	struct lockd_session *session;
	struct scene scene;
	struct held held;

	(void)test;
	session = take_both(&scene, &held, &requests[0]);
	grant_for_a_while(scene.nodes[0], &requests[0], 7);
	requests[1] = take_kind_of_several(scene.nodes[1], CLIENT__REQUEST__BODY_TAKE);
	assert_int_equal(requests[1].message->session->group, 2);
	/* The hold is incomplete, so the program must see neither the hold nor its recall. */
	assert_null(lockd_session_next_hold(session, NULL));
	assert_null(__atomic_load_n(&held.recalled, __ATOMIC_SEQ_CST));
	grant(scene.nodes[1], &requests[1], 8);
	fake_await(&held.result);
	assert_int_equal(held.result.status, LOCKD_OK);
	for (unsigned i = 0; i < 2; i++) {
		assert_int_equal(lockd_hold_token(held.hold, scene.names[i]), 7 + i);
		fake_request_free(&requests[i]);
	}
	/* The names are sorted, regardless of their groups. */
	assert_true(strcmp(lockd_hold_name(held.hold, 0), lockd_hold_name(held.hold, 1)) < 0);
	assert_int_equal(lockd_hold_token(held.hold, NULL), lockd_hold_token(held.hold, lockd_hold_name(held.hold, 0)));
	assert_null(lockd_hold_name(held.hold, 2));
	assert_ptr_equal(lockd_session_next_hold(session, NULL), held.hold);
	assert_null(lockd_session_next_hold(session, held.hold));
	for (int i = 0; i < FAKE_PATIENCE_MS && !__atomic_load_n(&held.recalled, __ATOMIC_SEQ_CST); i++)
		usleep(1000);
	assert_ptr_equal(held.recalled, held.hold);
	assert_int_equal(lockd_hold_recall(held.hold), LOCKD_WANTED);
	assert_int_equal(lockd_hold_release_async(held.hold, 0), LOCKD_OK);
	for (unsigned i = 0; i < 2; i++) {
		requests[i] = take_kind_of_several(scene.nodes[i], CLIENT__REQUEST__BODY_GIVE);
		fake_reply_status(scene.nodes[i], &requests[i], LOCKD_OK);
		fake_request_free(&requests[i]);
	}
	end(&scene);
}

static void test_group__that_refuses_one_of_several_locks_gives_back_the_others(void **test) {
	struct fake_request requests[2];
	struct scene scene;
	struct held held;

	(void)test;
	(void)take_both(&scene, &held, &requests[0]);
	grant(scene.nodes[0], &requests[0], 7);
	requests[1] = take_kind_of_several(scene.nodes[1], CLIENT__REQUEST__BODY_TAKE);
	fake_reply_status(scene.nodes[1], &requests[1], LOCKD_WAIT_EXPIRED);
	fake_await(&held.result);
	assert_int_equal(held.result.status, LOCKD_WAIT_EXPIRED);
	assert_null(held.hold);
	for (unsigned i = 0; i < 2; i++)
		fake_request_free(&requests[i]);
	requests[0] = take_kind_of_several(scene.nodes[0], CLIENT__REQUEST__BODY_GIVE);
	assert_int_equal(requests[0].message->give->target, 1);
	fake_request_free(&requests[0]);
	end(&scene);
}

/* ---- All groups together ---------------------------------------------------------------------------------------- */

/* A blocking call that runs on its own thread. */
struct call {
	struct lockd_client *client;
	enum lockd_status status;
	struct lockd_lock_list *locks;
};

static void *list(void *arg) {
	struct call *call = arg;

	call->status = lockd_list(call->client, "lock-", NULL, FAKE_PATIENCE_MS, &call->locks);
	return NULL;
}

static ProtobufCBinaryData bytes(const char *text) {
	return (ProtobufCBinaryData){.len = strlen(text), .data = (uint8_t *)text};
}

static void test_group__by_group_locks_are_listed_in_one_order(void **test) {
	Client__Reply reply = CLIENT__REPLY__INIT;
	Client__Lock lock = CLIENT__LOCK__INIT, *locks[] = {&lock};
	struct fake_request request;
	struct scene scene;
	struct call call;
	pthread_t thread;

	(void)test;
	begin(&scene);
	call = (struct call){.client = scene.client};
	assert_int_equal(pthread_create(&thread, NULL, list, &call), 0);
	reply.locks = locks;
	reply.n_locks = 1;
	reply.revision = 77;
	for (unsigned i = 0; i < 2; i++) {
		request = fake_take_kind(scene.nodes[i], CLIENT__REQUEST__BODY_LIST);
		assert_int_equal(request.message->group, i == 0 ? 0 : 2);
		lock.name = bytes(scene.names[i]);
		fake_reply(scene.nodes[i], &request, &reply);
		fake_request_free(&request);
	}
	pthread_join(thread, NULL);
	assert_int_equal(call.status, LOCKD_OK);
	assert_int_equal(call.locks->n, 2);
	assert_true(strcmp(call.locks->locks[0].name, call.locks->locks[1].name) < 0);
	assert_int_equal(call.locks->answer.revision, 0);
	lockd_lock_list_free(call.locks);
	end(&scene);
}

struct news {
	unsigned n;
	int kind;
	char resume[64];
};

static void hear(void *user, const struct lockd_news *news) {
	struct news *heard = user;

	heard->kind = news->kind;
	snprintf(heard->resume, sizeof heard->resume, "%s", news->resume);
	__atomic_add_fetch(&heard->n, 1, __ATOMIC_SEQ_CST);
}

static void await_news(struct news *news, unsigned n) {
	for (int i = 0; i < FAKE_PATIENCE_MS && __atomic_load_n(&news->n, __ATOMIC_SEQ_CST) < n; i++)
		usleep(1000);
	assert_int_equal(news->n, n);
}

/* Takes the Watch request of each group and replies with the given revision. For revision 0, sends no reply. */
static void follow(struct scene *scene, uint64_t first, uint64_t second, struct fake_request watches[2]) {
	uint64_t revisions[] = {first, second};
	Client__Reply reply = CLIENT__REPLY__INIT;

	for (unsigned i = 0; i < 2; i++) {
		watches[i] = fake_take_kind(scene->nodes[i], CLIENT__REQUEST__BODY_WATCH);
		assert_int_equal(watches[i].message->group, i == 0 ? 0 : 2);
		reply.revision = revisions[i];
		if (revisions[i] > 0)
			fake_reply(scene->nodes[i], &watches[i], &reply);
	}
}

/* If a group had not replied when the watch stopped, its position is unknown, so the resumed watch reports a gap. */
static void test_group__by_group_a_watch_goes_on(void **test) {
	Client__Event event = CLIENT__EVENT__INIT;
	struct fake_request watches[2];
	struct lockd_watcher *watcher;
	struct news news = {0};
	const struct lockd_watch_options options = {.size = sizeof options, .on_news = hear, .user = &news};
	struct scene scene;

	(void)test;
	begin(&scene);
	assert_int_equal(lockd_watch_with(scene.client, &options, &watcher), LOCKD_OK);
	follow(&scene, 0, 0x20, watches);
	event.kind = CLIENT__EVENT__KIND__GRANTED;
	event.revision = 0x21;
	event.whole = true;
	fake_event(scene.nodes[1], &watches[1], &event);
	await_news(&news, 1);
	assert_string_equal(news.resume, "0-21");
	lockd_watch_stop(watcher);
	for (unsigned i = 0; i < 2; i++)
		fake_request_free(&watches[i]);

	assert_int_equal(lockd_watch(scene.client, "", "0-21", hear, &news, &watcher), LOCKD_OK);
	follow(&scene, 0x10, 0x30, watches);
	assert_int_equal(watches[1].message->watch->after, 0x21);
	await_news(&news, 2);
	assert_int_equal(news.kind, LOCKD_NEWS_GAP);
	assert_string_equal(news.resume, "10-21");
	lockd_watch_stop(watcher);
	for (unsigned i = 0; i < 2; i++)
		fake_request_free(&watches[i]);
	assert_int_equal(lockd_watch(scene.client, "", "10-", hear, &news, &watcher), LOCKD_MISUSE);
	assert_int_equal(lockd_watch(scene.client, "", "0", hear, &news, &watcher), LOCKD_MISUSE);
	end(&scene);
}

static void *switch_over(void *arg) {
	const struct lockd_order order = {
		.size = sizeof order, .kind = LOCKD_ORDER_SWITCHOVER, .name = "lock", .token = 1, .value = "b"};
	struct call *call = arg;

	call->status = lockd_give_order(call->client, &order, FAKE_PATIENCE_MS);
	return NULL;
}

/* For other admin operations, NOT_FOUND after a lost reply means that the first transmission has succeeded. */
static void test_group__resent_switchover_reports_an_absent_target(void **test) {
	struct scene scene;
	struct call call;
	pthread_t thread;

	(void)test;
	begin(&scene);
	call = (struct call){.client = scene.client};
	assert_int_equal(pthread_create(&thread, NULL, switch_over, &call), 0);
	for (int i = 0; i < 2; i++) {
		struct fake *leader = scene.nodes[slot_of_name("lock", 4) % 2];
		struct fake_request request = fake_take_kind(leader, CLIENT__REQUEST__BODY_ORDER);

		assert_int_equal(request.message->order->value.len, 1);
		fake_reply_status(leader, &request, i == 0 ? LOCKD_LEADER_CHANGED : LOCKD_NOT_FOUND);
		fake_request_free(&request);
	}
	pthread_join(thread, NULL);
	assert_int_equal(call.status, LOCKD_NOT_FOUND);
	end(&scene);
}

static void *end_session(void *arg) {
	const struct lockd_order order = {.size = sizeof order, .kind = LOCKD_ORDER_END, .session = "1.2.65536"};
	struct call *call = arg;

	call->status = lockd_give_order(call->client, &order, FAKE_PATIENCE_MS);
	return NULL;
}

/* The admin operation starts before the client has learned which groups exist. */
static void test_group__of_a_session_gets_its_orders(void **test) {
	struct fake_request request;
	struct scene scene;
	struct call call;
	pthread_t thread;

	(void)test;
	begin(&scene);
	call = (struct call){.client = scene.client};
	assert_int_equal(pthread_create(&thread, NULL, end_session, &call), 0);
	request = fake_take_kind(scene.nodes[1], CLIENT__REQUEST__BODY_ORDER);
	assert_int_equal(request.message->group, 2);
	assert_int_equal(request.message->order->session, 65536);
	fake_reply_status(scene.nodes[1], &request, LOCKD_OK);
	pthread_join(thread, NULL);
	assert_int_equal(call.status, LOCKD_OK);
	fake_request_free(&request);
	end(&scene);
}

static void *set_rule(void *arg) {
	const struct lockd_rule rule = {.size = sizeof rule, .principal = "user:ann", .rights = LOCKD_MAY_SEE};
	struct call *call = arg;

	call->status = lockd_set_rule(call->client, &rule, FAKE_PATIENCE_MS);
	return NULL;
}

static void *remove_rule(void *arg) {
	struct call *call = arg;

	call->status = lockd_remove_rule(call->client, "", "user:ann", FAKE_PATIENCE_MS);
	return NULL;
}

/* Below state machine version 9, group 1 does not propagate the change. */
static void test_group__a_rule_change_is_incomplete_unless_it_is_propagated(void **test) {
	static const struct {
		void *(*change)(void *);
		bool resent, propagated;
		enum lockd_status reply, result;
	} rows[] = {
		{set_rule, false, true, LOCKD_OK, LOCKD_OK},
		{set_rule, false, false, LOCKD_OK, LOCKD_INCOMPLETE},
		{set_rule, false, false, LOCKD_DENIED, LOCKD_DENIED},
		{remove_rule, false, true, LOCKD_NOT_FOUND, LOCKD_NOT_FOUND},
		{remove_rule, false, false, LOCKD_NOT_FOUND, LOCKD_INCOMPLETE},
		{remove_rule, true, true, LOCKD_NOT_FOUND, LOCKD_OK},
		{remove_rule, true, false, LOCKD_NOT_FOUND, LOCKD_INCOMPLETE},
	};
	struct scene scene;

	(void)test;
	begin(&scene);
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		Client__Reply reply = CLIENT__REPLY__INIT;
		struct call call = {.client = scene.client};
		struct fake_request request;
		pthread_t thread;
		char error[512];

		assert_int_equal(pthread_create(&thread, NULL, rows[i].change, &call), 0);
		request = fake_take_kind(scene.nodes[0], CLIENT__REQUEST__BODY_SET_RULE);
		if (rows[i].resent) {
			fake_request_free(&request);
			fake_cut(scene.nodes[0]);
			request = fake_take_kind(scene.nodes[0], CLIENT__REQUEST__BODY_SET_RULE);
		}
		assert_int_equal(request.message->group, 0);
		reply.status = rows[i].reply;
		reply.propagated = rows[i].propagated;
		fake_reply(scene.nodes[0], &request, &reply);
		fake_request_free(&request);
		pthread_join(thread, NULL);
		assert_int_equal(call.status, rows[i].result);
		lockd_last_error(scene.client, error, sizeof error);
		assert_true(call.status != LOCKD_INCOMPLETE || strstr(error, "upgrade all nodes"));
	}
	assert_false(fake_has(scene.nodes[1], 0));
	end(&scene);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_group__of_a_name_is_asked_at_its_leader),
		cmocka_unit_test(test_group__follows_a_leader_of_its_own),
		cmocka_unit_test(test_group__without_a_leader_holds_up_no_other),
		cmocka_unit_test(test_group__gets_a_session_of_its_own_when_it_is_needed),
		cmocka_unit_test(test_group__is_told_of_the_end),
		cmocka_unit_test(test_group__that_loses_a_lock_ends_the_session),
		cmocka_unit_test(test_group__that_loses_nothing_is_begun_anew),
		cmocka_unit_test(test_group__by_group_several_locks_are_taken),
		cmocka_unit_test(test_group__that_refuses_one_of_several_locks_gives_back_the_others),
		cmocka_unit_test(test_group__by_group_locks_are_listed_in_one_order),
		cmocka_unit_test(test_group__by_group_a_watch_goes_on),
		cmocka_unit_test(test_group__resent_switchover_reports_an_absent_target),
		cmocka_unit_test(test_group__of_a_session_gets_its_orders),
		cmocka_unit_test(test_group__a_rule_change_is_incomplete_unless_it_is_propagated),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
