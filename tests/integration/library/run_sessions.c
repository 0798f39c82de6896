/* SPDX-License-Identifier: Apache-2.0 */
/* run_sessions PID: tests how lockd_run() reuses sessions, against the node with that process ID, which has several Raft
 * groups. A slow call ends the reuse, so the tests repeat calls until they see it. */
#include "tests/integration/library/lock_probe.h"

#include "client-lib/src/client.h"

#include <lockd/admin.h>
#include <lockd/groups.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

enum { NAME_BYTES = 32 };

/* The session of a call, as the cluster shows it. */
struct holder {
	char session[48], label[16];
	uint32_t ttl_ms;
};

static pid_t node;
static struct lockd_client *client, *observer;
static struct lockd_run_options options;
static char names[4][NAME_BYTES]; /* by Raft group */

static int note_holder(void *user, struct lockd_hold *hold) {
	struct holder *holder = user;
	struct lockd_views *views;

	OK(lockd_look(observer, lockd_hold_name(hold, 0), NULL, PATIENCE_MS, &views));
	(void)snprintf(holder->session, sizeof holder->session, "%s", views->views[0]->holders[0]->session);
	(void)snprintf(holder->label, sizeof holder->label, "%s", views->views[0]->holders[0]->label);
	holder->ttl_ms = views->views[0]->holders[0]->ttl_ms;
	lockd_views_free(views);
	return 0;
}

static struct holder run(const char *name, lockd_run_fn *fn) {
	struct holder holder;

	OK(lockd_run(client, name, LOCKD_FOREVER, &options, fn, &holder));
	return holder;
}

static bool is_same(struct holder a, struct holder b) {
	return strcmp(a.session, b.session) == 0;
}

/* Returns a session that has served two calls, and is probably idle. */
static struct holder await_reuse(const char *name) {
	struct holder holder;

	AWAIT((holder = run(name, note_holder), is_same(holder, run(name, note_holder))));
	return holder;
}

static size_t count_sessions(void) {
	struct lockd_session_list *sessions;
	size_t n;

	OK(lockd_sessions(observer, NULL, PATIENCE_MS, &sessions));
	n = sessions->n;
	lockd_session_list_free(sessions);
	return n;
}

static void end_session(enum lockd_order_kind kind, struct holder holder) {
	const struct lockd_order order = {.size = sizeof order, .kind = kind, .session = holder.session};
	enum lockd_status status = lockd_give_order(observer, &order, PATIENCE_MS);

	CHECK(status == LOCKD_OK || status == LOCKD_SESSION_EXPIRED);
}

static void test_the_first_call_closes_its_session(void) {
	struct holder first = run(names[1], note_holder);

	CHECK(!is_same(first, run(names[1], note_holder)));
}

static void test_an_idle_session_is_closed(void) {
	(void)await_reuse(names[2]);
	AWAIT(count_sessions() == 0);
}

static void test_calls_keep_their_options(void) {
	(void)await_reuse(names[1]);
	options.label = "other";
	CHECK(strcmp(run(names[1], note_holder).label, "other") == 0);
	options.ttl_ms = 2 * LONG_TTL_MS;
	CHECK(run(names[1], note_holder).ttl_ms == options.ttl_ms);
	options.ttl_ms = 0;
	CHECK(await_reuse(names[1]).ttl_ms == 10000);
}

static struct lockd_canceller earlier_canceller, canceller;

static int cancel_both(void *user, struct lockd_hold *hold) {
	lockd_run_cancel(&earlier_canceller);
	CHECK(lockd_hold_signal(hold) == LOCKD_SIGNAL_NONE);
	lockd_run_cancel(&canceller);
	CHECK(lockd_hold_signal(hold) == LOCKD_SIGNAL_CANCELLED);
	return note_holder(user, hold);
}

static void test_a_signal_belongs_to_one_call(void) {
	struct holder cancelled;

	options.canceller = &earlier_canceller;
	(void)await_reuse(names[1]);
	options.canceller = &canceller;
	cancelled = run(names[1], cancel_both);
	options.canceller = NULL;
	CHECK(!is_same(cancelled, run(names[1], note_holder)));
}

static int nest(void *user, struct lockd_hold *hold) {
	(void)note_holder(user, hold);
	CHECK(!is_same(*(struct holder *)user, await_reuse(names[2])));
	return 0;
}

static void test_a_session_serves_one_call_at_a_time(void) {
	(void)await_reuse(names[1]);
	(void)run(names[1], nest);
}

/* The test offers the sessions directly: on a busy machine, they would expire before this many calls had ended. */
static void test_idle_sessions_are_bounded(void) {
	for (size_t i = 0; i <= LOCKD__IDLE_SESSIONS_MAX; i++) {
		struct lockd_session *session = open_session(client);

		OK(lockd__client_enter(client));
		session->run.reuse_end_us = client->idle_sessions.busy_until_us = INT64_MAX;
		CHECK(lockd__idle_sessions_keep(session) == (i < LOCKD__IDLE_SESSIONS_MAX));
		lockd__client_leave(client);
		if (i == LOCKD__IDLE_SESSIONS_MAX)
			OK(lockd_session_close(session, PATIENCE_MS));
	}
}

static int leave_unconfirmed(void *user, struct lockd_hold *hold) {
	(void)note_holder(user, hold);
	freeze(node);
	return lockd_hold_set_release_mode(hold, LOCKD_RELEASE_NOWAIT);
}

static void test_an_unconfirmed_release_ends_the_reuse(void) {
	struct holder unconfirmed;

	(void)await_reuse(names[1]);
	unconfirmed = run(names[1], leave_unconfirmed);
	CHECK(kill(node, SIGCONT) == 0);
	AWAIT(count_waiters(client, names[1]) == -1);
	CHECK(!is_same(unconfirmed, run(names[1], note_holder)));
}

static void test_an_ended_session_is_replaced(void) {
	struct holder ended = await_reuse(names[1]);

	end_session(LOCKD_ORDER_END, ended);
	CHECK(!is_same(ended, run(names[1], note_holder)));
}

/* With this TTL, the first keep-alive would come after the test's time limit. */
static void test_a_blocked_session_is_replaced(void) {
	struct holder blocked = await_reuse(names[1]);

	end_session(LOCKD_ORDER_EVICT, blocked);
	AWAIT(!is_same(blocked, run(names[1], note_holder)));
}

static void *wait_until_ended(void *unused) {
	struct holder holder;

	EXPECT(lockd_run(client, names[1], LOCKD_FOREVER, &options, note_holder, &holder), LOCKD_CANCELLED);
	return unused;
}

static int end_waiter(void *thread, struct lockd_hold *hold) {
	struct lockd_views *views;
	struct holder waiter;

	CHECK(pthread_create(thread, NULL, wait_until_ended, NULL) == 0);
	AWAIT(count_waiters(observer, names[1]) == 1);
	OK(lockd_look(observer, lockd_hold_name(hold, 0), NULL, PATIENCE_MS, &views));
	(void)snprintf(waiter.session, sizeof waiter.session, "%s", views->views[0]->waiters[0]->session);
	lockd_views_free(views);
	end_session(LOCKD_ORDER_EVICT, waiter);
	return 0;
}

static void test_an_ended_waiter_does_not_run(void) {
	pthread_t thread;

	OK(lockd_run(client, names[1], LOCKD_FOREVER, &options, end_waiter, &thread));
	CHECK(pthread_join(thread, NULL) == 0);
	CHECK(count_waiters(observer, names[1]) == -1);
}

/* One node cannot lose the quorum of a single group, so this ends the lease of the sub-session directly. */
static int expire_second_group(void *found, struct lockd_hold *hold) {
	struct lockd_session *part;

	OK(lockd__client_enter(client));
	TAILQ_FOREACH (part, &hold->whole->parts, part) {
		if (part->group == 2) {
			lockd__session_give_up(part);
			*(bool *)found = true;
		}
	}
	lockd__client_leave(client);
	return 0;
}

static void test_a_call_does_not_depend_on_earlier_groups(void) {
	for (bool found = false; !found;) {
		(void)await_reuse(names[2]);
		OK(lockd_run(client, names[3], LOCKD_FOREVER, &options, expire_second_group, &found));
	}
}

static void test_a_child_leaves_idle_sessions_alone(void) {
	int status;
	pid_t child;

	(void)await_reuse(names[1]);
	child = fork();
	if (child == 0) {
		EXPECT(lockd_run(client, names[1], LOCKD_TRY, &options, note_holder, NULL), LOCKD_FORKED);
		lockd_close(client);
		_exit(0);
	}
	CHECK(waitpid(child, &status, 0) == child && status == 0);
	(void)run(names[1], note_holder);
}

static void set_rule(const char *prefix, unsigned rights, uint32_t sessions) {
	const struct lockd_rule rule = {.size = sizeof rule,
					.prefix = prefix,
					.principal = "anybody",
					.rights = rights | LOCKD_MAY_SEE | LOCKD_MAY_ADMINISTER,
					.sessions = sessions};

	OK(lockd_set_rule(observer, &rule, PATIENCE_MS));
}

static void test_access_rules(void) {
	set_rule("", LOCKD_MAY_LOCK, 1);
	(void)await_reuse(names[1]);
	options.label = "other";
	(void)await_reuse(names[1]);
	OK(lockd_session_close(open_session(client), PATIENCE_MS));

	(void)await_reuse(names[1]);
	set_rule("", 0, 1);
	EXPECT(lockd_run(client, names[1], LOCKD_FOREVER, &options, note_holder, NULL), LOCKD_DENIED);
}

static void find_names(void) {
	for (int i = 0; !names[1][0] || !names[2][0] || !names[3][0]; i++) {
		char name[NAME_BYTES];

		CHECK(i < 1000);
		(void)snprintf(name, sizeof name, "n%d", i);
		memcpy(names[lockd_group_of(observer, name)], name, sizeof name);
	}
}

int main(int argc, char **argv) {
	static void (*const tests[])(void) = {
		test_the_first_call_closes_its_session,
		test_an_idle_session_is_closed,
		test_calls_keep_their_options,
		test_a_signal_belongs_to_one_call,
		test_a_session_serves_one_call_at_a_time,
		test_idle_sessions_are_bounded,
		test_an_unconfirmed_release_ends_the_reuse,
		test_an_ended_session_is_replaced,
		test_a_blocked_session_is_replaced,
		test_an_ended_waiter_does_not_run,
		test_a_call_does_not_depend_on_earlier_groups,
		test_a_child_leaves_idle_sessions_alone,
		test_access_rules,
	};

	CHECK(argc == 2);
	node = (pid_t)strtol(argv[1], NULL, 10);
	CHECK(node > 1);
	OK(lockd_open(NULL, &observer));
	CHECK(count_sessions() == 0);
	find_names();
	for (size_t i = 0; i < sizeof tests / sizeof *tests; i++) {
		options = (struct lockd_run_options){.size = sizeof options, .ttl_ms = LONG_TTL_MS};
		OK(lockd_open(NULL, &client));
		tests[i]();
		lockd_close(client);
		AWAIT(count_sessions() == 0); /* closing the client closes its idle sessions */
	}
	lockd_close(observer);
	return 0;
}
