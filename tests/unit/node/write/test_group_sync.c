/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/node/harness/old_log.h"
#include "tests/unit/node/harness/two_group_cluster.h"

#include "lockd/node/replica.h"

#include <stdio.h>
#include <string.h>

enum { TTL_MS = 3600000 };

static const Record__Rule all = {.rights = STATE_MAY_ALL}, see = {.rights = STATE_MAY_SEE};
static const Record__Rule recursive = {.rights = STATE_MAY_ALL | STATE_RECURSIVE};

static void expect_same_rules(size_t count) {
	for (uint32_t group = 1; group <= 2; group++) {
		struct state_rule rule;
		size_t n = 0;

		for (; state_next_rule(state_of(group), n > 0 ? &rule : NULL, &rule); n++)
			assert_true(state_has_rule(state_of(3 - group), &rule));
		assert_int_equal(n, count);
		state_check(state_of(group));
	}
}

static bool is_logged(const char *text) {
	bool found = false;

	for (uint32_t node = 1; node <= 3; node++)
		found = found || strstr(cluster_node(&cluster, node)->traces, text);
	return found;
}

static void test_group_sync__only_the_first_group_changes_rules(void **unused) {
	(void)unused;
	two_groups_begin();
	assert_int_equal(set_rule(2, "", all), LOCKD_OK);
	expect_same_rules(0);
	assert_int_equal(set_rule(1, "", all), LOCKD_OK);
	assert_true(reply->propagated);
	assert_int_equal(set_rule(1, "pay/", see), LOCKD_OK);
	assert_int_equal(set_rule(2, "pay/", all), LOCKD_OK);
	expect_same_rules(2);
	assert_false(is_logged("rule-reconciled"));
	two_groups_end();
}

static void test_group_sync__the_reply_waits_for_an_election(void **unused) {
	int status;

	(void)unused;
	two_groups_begin();
	assert_int_not_equal(leader_of(1), leader_of(2));
	cluster_node(&cluster, leader_of(2))->cut = true;
	assert_int_equal(set_rule(1, "", all), -1);
	for (int i = 0; (status = poll_reply()) < 0 && i < 500; i++)
		cluster_advance(&cluster, 10 * CLUSTER_MS);
	assert_int_equal(status, LOCKD_OK);
	assert_int_not_equal(cluster_leader_of(&cluster, 2), 0);
	expect_same_rules(1);
	two_groups_end();
}

static void test_group_sync__a_new_group_gets_the_time_for_its_first_election(void **unused) {
	const struct replica *second;

	(void)unused;
	cluster_init(&cluster, 3);
	cluster.groups = 2;
	cluster_advance(&cluster, 60 * SECOND);
	cluster_post_found(&cluster, 1);
	cluster_settle(&cluster);
	second = node_find_replica(cluster_node(&cluster, 1)->node, 2);
	assert_true(group_is_available(second));
	cluster_advance(&cluster, 5 * SECOND);
	assert_false(group_is_available(second));
	two_groups_end();
}

/* The disk of group 2's leader stores the new rule for group 1, but not yet the copy. */
static void test_group_sync__an_outdated_copy_denies_nothing(void **unused) {
	struct test_session session;
	struct cluster_node *node;

	(void)unused;
	two_groups_begin();
	assert_int_equal(set_rule(1, "", (Record__Rule){.rights = STATE_MAY_ADMINISTER}), LOCKD_OK);
	node = cluster_node(&cluster, leader_of(2));
	node->hold_saves = true;
	assert_int_equal(set_rule(1, "", all), -1);
	cluster_post(&cluster, node->id,
		     &(struct node_event){.kind = NODE_SAVED, .group = 1, .seq = node->saves[0].save.seq});
	cluster_write_save(&cluster, node->id);
	cluster_advance(&cluster, 100 * CLUSTER_MS);
	assert_int_equal(open_session(2, TTL_MS, 0, &session), LOCKD_BUSY);

	node->hold_saves = false;
	cluster_advance(&cluster, 100 * CLUSTER_MS);
	assert_int_equal(open_session(2, TTL_MS, 0, &session), LOCKD_OK);
	two_groups_end();
}

static void expect_incomplete(int status) {
	static const char text[] = "not confirmed by group 2";

	for (int i = 0; status < 0 && i < 1000; i++) {
		cluster_advance(&cluster, 10 * CLUSTER_MS);
		status = poll_reply();
	}
	assert_int_equal(status, LOCKD_INCOMPLETE);
	assert_int_equal(reply->text.len, strlen(text));
	assert_memory_equal(reply->text.data, text, strlen(text));
}

static int remove_rule(const char *prefix) {
	Command__SetRule change = COMMAND__SET_RULE__INIT;
	Record__Rule rule = RECORD__RULE__INIT;

	rule.prefix = cluster_bytes(prefix);
	rule.principal = cluster_bytes("anybody");
	change.rule = &rule;
	change.remove = true;
	return send_request(1, &(Client__Request){.body_case = CLIENT__REQUEST__BODY_SET_RULE, .set_rule = &change});
}

/* The nodes of this harness make no handshakes, so none of them relays, as if the third ran an older release. In the
 * second run, group 1's leader still hears group 2's leader, which never receives the change. */
static void test_group_sync__the_reply_names_a_group_that_lacks_the_change(void **unused) {
	(void)unused;
	for (int both_ways = 1; both_ways >= 0; both_ways--) {
		struct test_session session;
		uint32_t first, second;

		two_groups_begin();
		assert_int_equal(set_rule(1, "", all), LOCKD_OK);
		assert_int_equal(open_session(1, TTL_MS, 0, &session), LOCKD_OK);
		first = leader_of(1);
		second = leader_of(2);
		assert_int_not_equal(first, second);
		cluster_node(&cluster, first)->broken_links = 1U << second;
		cluster_node(&cluster, second)->broken_links = both_ways ? 1U << first : 0;

		expect_incomplete(set_rule(1, "pay/", see));
		expect_incomplete(remove_rule("pay/"));
		expect_incomplete(remove_rule("pay/"));
		expect_incomplete(admin_operation(1, COMMAND__ORDER__KIND__END, "", session.id));
		expect_incomplete(admin_operation(1, COMMAND__ORDER__KIND__END, "", session.id));

		cluster_node(&cluster, first)->broken_links = cluster_node(&cluster, second)->broken_links = 0;
		cluster_advance(&cluster, 3 * SECOND);
		assert_int_equal(remove_rule("pay/"), LOCKD_NOT_FOUND);
		expect_same_rules(1);
		two_groups_end();
	}
}

/* Group 2 stays at version 14, because its leader does not hear the last node that is upgraded. */
static void test_group_sync__a_recursive_rule_waits_for_version_15_in_each_group(void **unused) {
	const uint32_t last = 1;

	(void)unused;
	cluster_init(&cluster, 3);
	cluster.groups = 2;
	cluster_node(&cluster, last)->machine_version_max = STATE_MACHINE_VERSION_CLOSED - 1;
	cluster_restart(&cluster, last);
	cluster_found(&cluster);
	cluster_advance(&cluster, 5 * SECOND);
	assert_int_equal(leader_of(1) + leader_of(2), 2 + 3);
	assert_int_equal(set_rule(1, "", recursive), LOCKD_TOO_OLD);
	expect_same_rules(0);

	cluster_node(&cluster, last)->machine_version_max = STATE_MACHINE_VERSION_CLOSED;
	cluster_node(&cluster, last)->broken_links = 1U << leader_of(2);
	cluster_restart(&cluster, last);
	cluster_advance(&cluster, 3 * SECOND);
	assert_int_equal(state_get_version(state_of(1)).current, STATE_MACHINE_VERSION_CLOSED);
	assert_int_equal(state_get_version(state_of(2)).current, STATE_MACHINE_VERSION_CLOSED - 1);
	assert_int_equal(set_rule(1, "", recursive), LOCKD_OK);
	assert_int_equal(state_get_version(state_of(2)).current, STATE_MACHINE_VERSION_CLOSED);
	expect_same_rules(1);
	two_groups_end();
}

static void test_group_sync__an_added_group_gets_a_recursive_rule_while_a_node_is_down(void **unused) {
	Client__Arrange grow = CLIENT__ARRANGE__INIT;

	(void)unused;
	cluster_init(&cluster, 3);
	cluster_found(&cluster);
	cluster_advance(&cluster, SECOND);
	assert_int_equal(set_rule(1, "", recursive), LOCKD_OK);
	cluster_node(&cluster, leader_of(1) % 3 + 1)->cut = true;
	grow.kind = CLIENT__ARRANGE__KIND__GROW;
	grow.group = 2;
	(void)send_request(1, &(Client__Request){.body_case = CLIENT__REQUEST__BODY_ARRANGE, .arrange = &grow});
	cluster_advance(&cluster, 5 * SECOND);
	assert_int_equal(state_get_version(state_of(2)).current, STATE_MACHINE_VERSION_CLOSED);
	expect_same_rules(1);
	two_groups_end();
}

static void begin_without_sync(void) {
	two_groups_begin();
	old_log_rewrite(&cluster, STATE_MACHINE_VERSION_SYNC - 1);
}

static void log_rule(uint32_t group, const char *prefix, Record__Rule rule) {
	Command__Command command = COMMAND__COMMAND__INIT;
	Command__SetRule change = COMMAND__SET_RULE__INIT;
	Command__As as = COMMAND__AS__INIT;

	rule.base.descriptor = &record__rule__descriptor;
	rule.prefix = cluster_bytes(prefix);
	rule.principal = cluster_bytes("anybody");
	change.rule = &rule;
	as.body_case = COMMAND__AS__BODY_SET_RULE;
	as.set_rule = &change;
	command.body_case = COMMAND__COMMAND__BODY_AS;
	command.as = &as;
	old_log_append(&cluster, group, &command);
}

static void test_group_sync__the_upgrade_reconciles_and_logs_differences(void **unused) {
	(void)unused;
	begin_without_sync();
	log_rule(1, "", all);
	log_rule(2, "", all);
	log_rule(1, "pay/", see);
	log_rule(2, "pay/", all);
	two_groups_restart();
	expect_same_rules(2);
	assert_true(is_logged("did=removed prefix=\"pay/\" principal=\"anybody\" rights=see,lock,break,admin"));
	assert_true(is_logged("did=added prefix=\"pay/\" principal=\"anybody\" rights=see"));
	assert_false(is_logged("did=added prefix=\"\""));
	two_groups_end();

	begin_without_sync();
	log_rule(2, "", all);
	two_groups_restart();
	expect_same_rules(0);
	two_groups_end();
}

static void test_group_sync__copies_more_rules_than_fit_into_an_entry(void **unused) {
	char prefix[LIMIT_NAME_BYTES_MAX + 1];

	(void)unused;
	begin_without_sync();
	log_rule(1, "", all);
	for (int i = 1; i < LIMIT_RULES_MAX; i++) {
		(void)snprintf(prefix, sizeof prefix, "%0*d", LIMIT_NAME_BYTES_MAX, i);
		log_rule(1, prefix, see);
	}
	two_groups_restart();
	expect_same_rules(LIMIT_RULES_MAX);
	two_groups_end();
}

/* One lock is held by a sub-session that the client opened, the other by one that a move created. */
static void begin_with_subsessions(struct test_session *root, struct test_session *unrelated) {
	struct test_session part;

	two_groups_begin();
	assert_int_equal(open_session(1, TTL_MS, 0, root), LOCKD_OK);
	assert_int_equal(open_session(2, TTL_MS, root->id, &part), LOCKD_OK);
	assert_int_equal(open_session(2, TTL_MS, 0, unrelated), LOCKD_OK);
	assert_int_equal(acquire(root, name_in(1, 0), NULL, (Command__Take){0}), LOCKD_OK);
	assert_int_equal(acquire(&part, name_in(2, 0), NULL, (Command__Take){0}), LOCKD_OK);
	move(name_in(1, 0));
	assert_int_equal(state_get_counts(state_of(2)).locks, 2);
}

static void test_group_sync__a_session_ends_in_every_group(void **unused) {
	struct test_session root, unrelated, late;

	(void)unused;
	begin_with_subsessions(&root, &unrelated);
	assert_int_equal(admin_operation(1, COMMAND__ORDER__KIND__END, "", root.id), LOCKD_OK);
	assert_int_equal(state_get_counts(state_of(2)).locks, 0);
	assert_int_equal(open_session(2, TTL_MS, root.id, &late), LOCKD_OK);
	assert_int_equal(state_get_counts(state_of(2)).sessions, 1);
	cluster_advance(&cluster, SECOND);
	assert_int_equal(admin_operation(1, COMMAND__ORDER__KIND__END, "", root.id), LOCKD_SESSION_EXPIRED);
	two_groups_end();
}

static void test_group_sync__subsessions_that_outlived_their_session_can_be_ended(void **unused) {
	struct test_session root, unrelated;

	(void)unused;
	begin_with_subsessions(&root, &unrelated);
	detach(&root);
	assert_int_equal(admin_operation(1, COMMAND__ORDER__KIND__END, "", root.id), LOCKD_OK);
	assert_true(is_logged(" did=end session="));
	assert_int_equal(state_get_counts(state_of(2)).locks, 0);
	two_groups_end();
}

/* The name belongs to another group, and must be ignored. */
static void test_group_sync__an_eviction_blocks_renewal_in_every_group(void **unused) {
	struct test_session root, unrelated;
	struct state_session session = {0};

	(void)unused;
	begin_with_subsessions(&root, &unrelated);
	assert_int_equal(admin_operation(1, COMMAND__ORDER__KIND__EVICT, name_in(2, 0), root.id), LOCKD_OK);
	assert_int_equal(state_get_counts(state_of(2)).locks, 2);
	while (state_next_session(state_of(2), session.id, &session))
		assert_int_equal(session.renewable, session.id == unrelated.id);
	two_groups_end();
}

static void test_group_sync__old_terminations_are_forgotten(void **unused) {
	struct test_session root, unrelated;

	(void)unused;
	begin_with_subsessions(&root, &unrelated);
	for (uint64_t id = 1; id <= LIMIT_TERMINATIONS_KEPT + 1; id++)
		assert_int_equal(admin_operation(1, COMMAND__ORDER__KIND__END, "", id), LOCKD_SESSION_EXPIRED);
	two_groups_restart();
	assert_int_equal(admin_operation(1, COMMAND__ORDER__KIND__END, "", root.id), LOCKD_OK);
	assert_int_equal(state_get_counts(state_of(2)).locks, 0);
	two_groups_end();
}

static void test_group_sync__a_session_counts_once_towards_the_limit(void **unused) {
	struct test_session root, unrelated;

	(void)unused;
	begin_with_subsessions(&root, &unrelated);
	assert_int_equal(set_rule(1, "", (Record__Rule){.rights = STATE_MAY_ALL, .sessions = 2}), LOCKD_OK);
	move(name_in(1, 0));
	move(name_in(2, 0));
	assert_int_equal(open_session(1, TTL_MS, 0, &unrelated), LOCKD_OK);
	assert_int_equal(open_session(1, TTL_MS, 0, &unrelated), LOCKD_LIMIT);
	two_groups_end();
}

static size_t count_sessions(uint32_t group) {
	struct state_session session = {0};
	size_t n = 0;

	while (state_next_session(state_of(group), session.id, &session))
		n++;
	return n;
}

/* A stored result alone creates a migrated session, which no client closes. */
static void test_group_sync__only_a_migrated_session_with_locks_is_reserved(void **unused) {
	struct test_session holder, former_holder;
	const char *name;

	(void)unused;
	two_groups_begin();
	name = name_in(1, 0);
	assert_int_equal(open_session(1, 10000, 0, &former_holder), LOCKD_OK);
	enable_handover(&former_holder, TTL_MS);
	assert_int_equal(acquire(&former_holder, name, NULL, (Command__Take){0}), LOCKD_OK);
	assert_int_equal(release(&former_holder, former_holder.sequence, 0), LOCKD_OK);
	assert_int_equal(open_session(1, 10000, 0, &holder), LOCKD_OK);
	enable_handover(&holder, TTL_MS);
	assert_int_equal(acquire(&holder, name, NULL, (Command__Take){0}), LOCKD_OK);
	move(name);
	assert_int_equal(count_sessions(2), 2);

	cluster_advance(&cluster, 12 * SECOND);
	assert_int_equal(count_sessions(2), 1);
	assert_int_not_equal(lock_of(name).token, 0);
	two_groups_end();
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_group_sync__only_the_first_group_changes_rules),
		cmocka_unit_test(test_group_sync__the_reply_waits_for_an_election),
		cmocka_unit_test(test_group_sync__a_new_group_gets_the_time_for_its_first_election),
		cmocka_unit_test(test_group_sync__an_outdated_copy_denies_nothing),
		cmocka_unit_test(test_group_sync__the_reply_names_a_group_that_lacks_the_change),
		cmocka_unit_test(test_group_sync__a_recursive_rule_waits_for_version_15_in_each_group),
		cmocka_unit_test(test_group_sync__an_added_group_gets_a_recursive_rule_while_a_node_is_down),
		cmocka_unit_test(test_group_sync__the_upgrade_reconciles_and_logs_differences),
		cmocka_unit_test(test_group_sync__copies_more_rules_than_fit_into_an_entry),
		cmocka_unit_test(test_group_sync__a_session_ends_in_every_group),
		cmocka_unit_test(test_group_sync__subsessions_that_outlived_their_session_can_be_ended),
		cmocka_unit_test(test_group_sync__an_eviction_blocks_renewal_in_every_group),
		cmocka_unit_test(test_group_sync__old_terminations_are_forgotten),
		cmocka_unit_test(test_group_sync__a_session_counts_once_towards_the_limit),
		cmocka_unit_test(test_group_sync__only_a_migrated_session_with_locks_is_reserved),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
