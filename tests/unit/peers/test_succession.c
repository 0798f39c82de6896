/* SPDX-License-Identifier: Apache-2.0 */
/* Which replies stop node 1, which has dialled node 2. */
#include "lockd/peers/succession.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

static struct node_member members[3];
static struct hello own, reply;

/* The reply comes from a successor that was restored at the address of node 2. */
static int set_up(void **state) {
	(void)state;
	members[0] = (struct node_member){.node = 1, .store = {{1}}, .peer_address = "one:1"};
	members[1] = (struct node_member){.node = 2, .store = {{2}}, .peer_address = "two:1"};
	members[2] = (struct node_member){.node = 3, .store = {{3}}, .peer_address = "three:1"};
	own = (struct hello){.node = 1, .store = {{1}}, .incarnation = {{7}}};
	reply = (struct hello){
		.node = 2, .store = {{9}}, .incarnation = {{8}}, .peer_address = "two:1", .supersedes = true};
	return 0;
}

static void set_address(char field[ADDRESS_BYTES_MAX], const char *address) {
	(void)snprintf(field, ADDRESS_BYTES_MAX, "%s", address);
}

static const char *find(const char *dialled_address) {
	return succession_find(&own, members, 3, 2, dialled_address, &reply);
}

static void assert_found(const char *dialled_address, const char *expected) {
	assert_non_null(find(dialled_address));
	assert_string_equal(find(dialled_address), expected);
}

static void test_succession__ignores_a_cluster_that_has_not_replaced_ours(void **state) {
	(void)state;
	reply.supersedes = false;
	assert_null(find("two:1"));
	set_address(reply.superseded_at, "three:1");
	assert_null(find("two:1"));
}

static void test_succession__ignores_a_copy_to_which_an_outdated_name_leads(void **state) {
	(void)state;
	set_address(reply.peer_address, "staging:1");
	assert_null(find("two:1"));
}

static void test_succession__ignores_a_copy_to_which_an_outdated_peer_line_leads(void **state) {
	(void)state;
	assert_null(find("staging:1"));
	set_address(reply.peer_address, "staging:1");
	assert_null(find("staging:1"));
}

static void test_succession__ignores_a_node_that_is_not_a_member(void **state) {
	(void)state;
	members[1].node = 4;
	assert_null(find("two:1"));
}

static void test_succession__ignores_a_configuration_from_before_this_node_joined(void **state) {
	(void)state;
	members[0].store.bytes[0] = 5;
	assert_null(find("two:1"));
	members[0].node = 5;
	assert_null(find("two:1"));
}

static void test_succession__finds_a_restored_node_with_any_id_at_the_address_of_a_member(void **state) {
	(void)state;
	assert_found("two:1", "two:1");
	reply.node = 1;
	assert_found("two:1", "two:1");
}

static void test_succession__finds_a_recovered_member_that_announces_another_address(void **state) {
	(void)state;
	reply.store = members[1].store;
	set_address(reply.peer_address, "behind-nat:1");
	assert_found("two:1", "two:1");
}

static void test_succession__believes_a_peer_only_about_the_address_of_a_member(void **state) {
	(void)state;
	reply = (struct hello){.node = 2, .store = {{2}}, .incarnation = {{7}}, .peer_address = "two:1"};
	assert_null(find("two:1"));
	set_address(reply.superseded_at, "removed:1");
	assert_null(find("two:1"));
	set_address(reply.superseded_at, "three:1");
	assert_found("two:1", "three:1");
}

/* The operator has undone the stop for cluster 8, which was found twice at the address of node 3. */
static const struct successors undone = {{{"three:1", {{8}}, 1}, {"three:1", {{8}}, 2}}, 2};
static struct successor found;

static bool stops_on_report(const char *address, uint8_t cluster, uint32_t round) {
	reply = (struct hello){.incarnation = {{7}}, .successor = {{cluster}}, .successor_round = round};
	return succession_identify(&undone, &reply, address, &found);
}

static void test_succession__ignores_the_report_of_a_stop_that_was_undone(void **state) {
	(void)state;
	assert_false(stops_on_report("three:1", 8, 1));
	assert_false(stops_on_report("three:1", 8, 2));
	assert_false(stops_on_report("two:1", 8, 2));
}

static void test_succession__believes_the_report_of_another_successor_or_a_later_round(void **state) {
	(void)state;
	assert_true(stops_on_report("three:1", 9, 1));
	assert_int_equal(found.cluster.bytes[0], 9);
	assert_true(stops_on_report("three:1", 8, 3));
	assert_int_equal(found.round, 3);
}

static void test_succession__judges_the_report_of_an_earlier_release_by_its_address(void **state) {
	(void)state;
	assert_false(stops_on_report("three:1", 0, 0));
	assert_true(stops_on_report("two:1", 0, 0));
}

static void test_succession__begins_a_round_if_the_successor_itself_answers(void **state) {
	(void)state;
	assert_true(succession_identify(&undone, &reply, "two:1", &found));
	assert_int_equal(found.cluster.bytes[0], 8);
	assert_int_equal(found.round, 3);
	reply.incarnation.bytes[0] = 9;
	assert_true(succession_identify(&undone, &reply, "two:1", &found));
	assert_int_equal(found.round, 1);
}

#define TEST(name) cmocka_unit_test_setup(test_succession__##name, set_up)

int main(void) {
	const struct CMUnitTest tests[] = {
		TEST(ignores_a_cluster_that_has_not_replaced_ours),
		TEST(ignores_a_copy_to_which_an_outdated_name_leads),
		TEST(ignores_a_copy_to_which_an_outdated_peer_line_leads),
		TEST(ignores_a_node_that_is_not_a_member),
		TEST(ignores_a_configuration_from_before_this_node_joined),
		TEST(finds_a_restored_node_with_any_id_at_the_address_of_a_member),
		TEST(finds_a_recovered_member_that_announces_another_address),
		TEST(believes_a_peer_only_about_the_address_of_a_member),
		TEST(ignores_the_report_of_a_stop_that_was_undone),
		TEST(believes_the_report_of_another_successor_or_a_later_round),
		TEST(judges_the_report_of_an_earlier_release_by_its_address),
		TEST(begins_a_round_if_the_successor_itself_answers),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
