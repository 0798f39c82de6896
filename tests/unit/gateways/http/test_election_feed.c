/* SPDX-License-Identifier: Apache-2.0 */
/* Which subscribers share an observation. The test replaces the library's observations with its own. */
#include "gateways/http/cache/election_feed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { SUBSCRIBERS_MAX = 16 };

struct lockd_client {
	char unused;
};

struct lockd_observation {
	struct lockd_observer observer;
	bool stopped;
};

static struct lockd_client clients[2];
static struct lockd_observation observations[SUBSCRIBERS_MAX];
static struct election_subscriber subscribers[SUBSCRIBERS_MAX];
static unsigned n_events[SUBSCRIBERS_MAX], n_observations, n_subscribers;

enum lockd_status fake_observe_with(struct lockd_client *client, const struct lockd_observer *observer,
				    struct lockd_observation **ret) __asm__("__wrap_lockd_observe_with");
void fake_observe_stop(struct lockd_observation *observation) __asm__("__wrap_lockd_observe_stop");

enum lockd_status fake_observe_with(struct lockd_client *client, const struct lockd_observer *observer,
				    struct lockd_observation **ret) {
	(void)client;
	*ret = &observations[n_observations++];
	**ret = (struct lockd_observation){.observer = *observer};
	return LOCKD_OK;
}

void fake_observe_stop(struct lockd_observation *observation) {
	assert_false(observation->stopped);
	observation->stopped = true;
}

static void count_event(void *arg, struct event_text *text) {
	++*(unsigned *)arg;
	event_text_unref(text);
}

static void ignore_refusal(void *arg, enum lockd_status status) {
	(void)status;
	(void)arg;
}

static void subscribe(struct lockd_client *client, const char *name, uint64_t after) {
	const unsigned i = n_subscribers++;

	n_events[i] = 0;
	subscribers[i] = (struct election_subscriber){
		.on_event = count_event, .on_refused = ignore_refusal, .arg = &n_events[i]};
	assert_int_equal(election_feeds_subscribe(client, name, after, &subscribers[i]), LOCKD_OK);
}

static void report_vacancy(unsigned observation, uint64_t revision) {
	const struct lockd_event event = {
		.kind = LOCKD_EVENT_VACANT, .revision = revision, .value = "", .owner = "", .host = ""};
	const struct lockd_observer *observer = &observations[observation].observer;

	observer->on_event(observer->user, &event);
	election_feeds_sweep();
}

static int begin(void **unused) {
	(void)unused;
	n_observations = n_subscribers = 0;
	return 0;
}

static int end(void **unused) {
	(void)unused;
	for (unsigned i = 0; i < n_subscribers; i++)
		election_feeds_unsubscribe(&subscribers[i]);
	for (unsigned i = 0; i < n_observations; i++)
		assert_true(observations[i].stopped);
	election_feeds_assert_empty();
	return 0;
}

static void test_election_feed__is_shared_only_with_the_same_client_name_and_revision(void **unused) {
	(void)unused;
	for (int round = 0; round < 2; round++) {
		subscribe(&clients[0], "b", 5);
		subscribe(&clients[1], "b", 5);
		subscribe(&clients[0], "a", 5);
		subscribe(&clients[0], "bb", 5);
		subscribe(&clients[0], "b", 6);
		assert_int_equal(n_observations, 5);
	}
	for (unsigned i = 0; i < 5; i++) {
		report_vacancy(i, 10 + i);
		assert_int_equal(n_events[i], 1);
		assert_int_equal(n_events[i + 5], 1);
	}
}

static void test_election_feed__merges_only_with_the_same_client_and_name(void **unused) {
	(void)unused;
	subscribe(&clients[0], "a", 5);
	subscribe(&clients[0], "b", 5);
	subscribe(&clients[1], "a", 5);
	subscribe(&clients[0], "a", 6);
	for (unsigned i = 0; i < 4; i++)
		report_vacancy(i, 7);
	for (unsigned i = 0; i < 4; i++)
		assert_int_equal(observations[i].stopped, i == 3);
	report_vacancy(0, 8);
	assert_memory_equal(n_events, ((unsigned[]){2, 1, 1, 2}), 4 * sizeof *n_events);
}

static void test_election_feed__is_not_joined_after_a_refusal_or_its_end(void **unused) {
	(void)unused;
	subscribe(&clients[0], "a", 5);
	observations[0].observer.on_refused(observations[0].observer.user, LOCKD_DENIED);
	subscribe(&clients[0], "a", 5);
	subscribe(&clients[0], "a", 5);
	assert_int_equal(n_observations, 2);
	election_feeds_unsubscribe(&subscribers[1]);
	election_feeds_unsubscribe(&subscribers[2]);
	subscribe(&clients[0], "a", 5);
	assert_int_equal(n_observations, 3);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(
			test_election_feed__is_shared_only_with_the_same_client_name_and_revision, begin, end),
		cmocka_unit_test_setup_teardown(test_election_feed__merges_only_with_the_same_client_and_name, begin,
						end),
		cmocka_unit_test_setup_teardown(test_election_feed__is_not_joined_after_a_refusal_or_its_end, begin,
						end),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
