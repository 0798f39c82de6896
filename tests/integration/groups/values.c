/* SPDX-License-Identifier: Apache-2.0 */
/* Sessions change the values of their locks in a cluster of three groups. */
#include "tests/integration/harness/expect.h"

#include <lockd/groups.h>

#include <stdatomic.h>
#include <string.h>

enum { GROUPS = 3, CHANGES = 100, EVENTS_MAX = 2 * CHANGES };

static struct lockd_client *client;
static struct lockd_session *session;

struct observer {
	struct lockd_observation *observation;
	atomic_int n;
	struct {
		enum lockd_event_kind kind;
		uint64_t revision, token;
		char value[16];
	} events[EVENTS_MAX];
};

static void on_event(void *user, const struct lockd_event *event) {
	struct observer *observer = user;
	int n = observer->n;

	CHECK(n < EVENTS_MAX);
	observer->events[n].kind = event->kind;
	observer->events[n].revision = event->revision;
	observer->events[n].token = event->token;
	(void)snprintf(observer->events[n].value, sizeof observer->events[n].value, "%s", event->value);
	observer->n++;
}

static void observe(struct observer *observer, const char *name, uint64_t after) {
	observer->n = 0;
	OK(lockd_observe(client, name, after, on_event, observer, &observer->observation));
}

static void expect_event(struct observer *observer, int i, uint64_t token, const char *value) {
	AWAIT(observer->n > i);
	CHECK(observer->events[i].kind == LOCKD_EVENT_LEADER);
	CHECK(observer->events[i].token == token);
	CHECK(strcmp(observer->events[i].value, value) == 0);
}

static void expect_value(const char *name, const char *value) {
	struct lockd_lock_list *list;

	OK(lockd_show(client, name, NULL, PATIENCE_MS, &list));
	CHECK(strcmp(list->locks[0].value, value) == 0);
	lockd_lock_list_free(list);
}

static uint32_t group_of(uint32_t slot) {
	struct lockd_layout *layout;
	uint32_t group;

	OK(lockd_get_layout(client, PATIENCE_MS, &layout));
	group = layout->slots[slot]->group;
	lockd_layout_free(layout);
	return group;
}

static void move(const char *name) {
	uint32_t slot = lockd_slot_of(name), group = group_of(slot) % GROUPS + 1;

	OK(lockd_move(client, &slot, 1, group, PATIENCE_MS));
	AWAIT(group_of(slot) == group);
}

static void on_changed(void *user, enum lockd_status status, const struct lockd_grant *grant) {
	(void)user;
	(void)grant;
	OK(status);
}

static void test_observers_receive_each_change_once_and_in_order(void) {
	static struct observer observer;
	struct lockd_grant grant;
	uint64_t revision;
	char value[16];

	OK(lockd_campaign(session, "plain", "0", LOCKD_TRY, PATIENCE_MS, &grant));
	EXPECT(lockd_set_value(session, "plain", grant.token + 1, "x", PATIENCE_MS), LOCKD_NOT_HOLDER);
	EXPECT(lockd_set_value(session, "plain", grant.token, "\n", PATIENCE_MS), LOCKD_MISUSE);
	observe(&observer, "plain", 0);
	expect_event(&observer, 0, grant.token, "0");
	for (int i = 0; i <= CHANGES; i++) { /* the first one changes nothing */
		(void)snprintf(value, sizeof value, "%d", i);
		OK(lockd_set_value_async(session, "plain", grant.token, value, on_changed, NULL));
	}
	for (int i = 1; i <= CHANGES; i++) {
		(void)snprintf(value, sizeof value, "%d", i);
		expect_event(&observer, i, grant.token, value);
	}
	lockd_observe_stop(observer.observation);

	/* The first event has the revision of the last change, so resuming from it repeats no earlier value. */
	observe(&observer, "plain", 0);
	expect_event(&observer, 0, grant.token, value);
	revision = observer.events[0].revision;
	lockd_observe_stop(observer.observation);
	OK(lockd_set_value(session, "plain", grant.token, NULL, PATIENCE_MS));
	observe(&observer, "plain", revision);
	expect_event(&observer, 0, grant.token, "");
	lockd_observe_stop(observer.observation);

	OK(lockd_release(session, "plain", grant.token, PATIENCE_MS));
	EXPECT(lockd_set_value(session, "plain", grant.token, "x", PATIENCE_MS), LOCKD_NOT_HOLDER);
}

static void test_a_change_follows_its_slot(void) {
	static struct observer observer;
	struct lockd_grant grant;
	char value[16];

	OK(lockd_campaign(session, "moving", "0", LOCKD_TRY, PATIENCE_MS, &grant));
	observe(&observer, "moving", 0);
	expect_event(&observer, 0, grant.token, "0");
	for (int i = 1; i <= GROUPS; i++) {
		int n = observer.n;

		(void)snprintf(value, sizeof value, "%d", i);
		move("moving");
		OK(lockd_set_value(session, "moving", grant.token, value, PATIENCE_MS));
		/* If the change precedes the observer's arrival in the new group, it follows a gap. */
		AWAIT(observer.n > n);
		expect_event(&observer, n + (observer.events[n].kind == LOCKD_EVENT_GAP), grant.token, value);
	}
	lockd_observe_stop(observer.observation);
}

static struct lockd_hold *acquire(const char *const *names, size_t n, unsigned flags) {
	const struct lockd_with with = {
		.size = sizeof with, .names = names, .n_names = n, .value = "first", .flags = flags};
	struct lockd_hold *hold;

	OK(lockd_acquire_with(session, &with, PATIENCE_MS, &hold));
	return hold;
}

static void test_each_lock_of_a_hold_has_its_own_value(void) {
	const char *const names[] = {"a", "b"};
	struct lockd_hold *hold = acquire(names, 2, 0);

	OK(lockd_set_value(session, "b", lockd_hold_token(hold, "b"), "second", PATIENCE_MS));
	expect_value("a", "first");
	expect_value("b", "second");
	OK(lockd_hold_release(hold, 0, PATIENCE_MS));
	hold = acquire(names, 1, LOCKD_SHARED);
	EXPECT(lockd_set_value(session, "a", lockd_hold_token(hold, "a"), "second", PATIENCE_MS), LOCKD_NOT_HOLDER);
	OK(lockd_hold_release(hold, 0, PATIENCE_MS));
}

static void test_a_change_ends_with_one_use_of_a_cached_lock(void) {
	const char *const name = "cached";
	struct lockd_hold *hold = acquire(&name, 1, LOCKD_CACHE);
	uint64_t token = lockd_hold_token(hold, NULL);

	OK(lockd_hold_release(hold, 0, PATIENCE_MS));
	EXPECT(lockd_set_value(session, name, token, "late", PATIENCE_MS), LOCKD_NOT_HOLDER);
	hold = acquire(&name, 1, LOCKD_CACHE);
	OK(lockd_set_value(session, name, lockd_hold_token(hold, NULL), "second", PATIENCE_MS));
	expect_value(name, "second");
	OK(lockd_hold_release(hold, 0, PATIENCE_MS));
	hold = acquire(&name, 1, LOCKD_CACHE);
	expect_value(name, "first");
	OK(lockd_hold_release(hold, 0, PATIENCE_MS));
}

static void test_a_successor_inherits_the_value_and_can_change_it(void) {
	const char *const secret = "0123456789abcdef";
	struct lockd_grant grant;
	char id[64];

	OK(lockd_acquire(session, "inherited", "first", LOCKD_TRY, PATIENCE_MS, &grant));
	OK(lockd_set_value(session, "inherited", grant.token, "second", PATIENCE_MS));
	OK(lockd_session_entrust(session, secret, PATIENCE_MS, PATIENCE_MS));
	(void)snprintf(id, sizeof id, "%s", lockd_session_id(session));
	OK(lockd_session_detach(session, PATIENCE_MS));
	OK(lockd_session_inherit(client, NULL, id, secret, PATIENCE_MS, &session));
	expect_value("inherited", "second");
	OK(lockd_set_value(session, "inherited", grant.token, "third", PATIENCE_MS));
	expect_value("inherited", "third");
}

int main(void) {
	const struct lockd_session_options options = {.ttl_ms = 60000};

	OK(lockd_open(NULL, &client));
	OK(lockd_session_open(client, &options, PATIENCE_MS, &session));
	test_observers_receive_each_change_once_and_in_order();
	test_a_change_follows_its_slot();
	test_each_lock_of_a_hold_has_its_own_value();
	test_a_change_ends_with_one_use_of_a_cached_lock();
	test_a_successor_inherits_the_value_and_can_change_it();
	OK(lockd_session_close(session, PATIENCE_MS));
	lockd_close(client);
	return 0;
}
