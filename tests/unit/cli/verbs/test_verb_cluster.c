/* SPDX-License-Identifier: Apache-2.0 */
/* cluster …: what is shown of the members, what is asked for, and what a refusal says. */
#include "tests/unit/cli/harness/process.h"

#include "cli/base/report.h"

#include <jansson.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static void expect(const char *line, int status, const char *out, const char *err) {
	struct process process;

	process_run(&process, line);
	assert_string_equal(process.err, err);
	assert_string_equal(process.out, out);
	assert_int_equal(process.status, status);
	process_free(&process);
}

static void test_verb_cluster__refusals_have_their_exit_status(void **state) {
	static const struct {
		const char *status, *err;
		int exit_status;
	} rows[] = {
		{"UNSETTLED", "lockctl: cluster add: the leader says no\n", EXIT_NOT_ACQUIRED},
		{"INVALID", "lockctl: cluster add: the leader says no\n", EXIT_USAGE},
		{"LIMIT", "lockctl: cluster add: the leader says no\n", EXIT_OTHER},
		{"DEADLINE",
		 "lockctl: cluster add: the request timed out before a reply arrived (the leader says no)\n"
		 "lockctl: cluster add: the change may still have been made: see 'lockctl cluster members', or run the "
		 "command again\n",
		 EXIT_UNREACHABLE},
		{"UNREACHABLE", "lockctl: cluster add: no reachable node can serve the request (the leader says no)\n",
		 EXIT_UNREACHABLE},
		{"NO_MEMORY", "lockctl: cluster add: out of memory\n", EXIT_OTHER},
	};

	(void)state;
	setenv("FAKE_ERROR", "the leader says no", 1);
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		setenv("FAKE_CHANGE", rows[i].status, 1);
		expect("cluster add 4", rows[i].exit_status, "", rows[i].err);
	}
	setenv("FAKE_ERROR", "the request is invalid: node 9 is not a member", 1);
	setenv("FAKE_CHANGE", "INVALID", 1);
	expect("cluster address 3", EXIT_USAGE, "",
	       "lockctl: cluster address: no address is given; specify --peer-address, --client-address or both\n");
	expect("cluster prefer 9 1", EXIT_USAGE, "",
	       "lockctl: cluster prefer: node 9 is not a member; see 'lockctl cluster members'\n");
	setenv("FAKE_ERROR", "the leader says no", 1);
	setenv("FAKE_TRANSFER", "NOT_READY", 1);
	expect("cluster transfer 2", EXIT_NOT_ACQUIRED, "", "lockctl: cluster transfer: the leader says no\n");
	unsetenv("FAKE_ERROR");
	expect("cluster transfer 2", EXIT_NOT_ACQUIRED, "",
	       "lockctl: cluster transfer: the members are not ready for this change\n");
}

static void test_verb_cluster__replacing_a_node_by_itself_is_refused(void **state) {
	(void)state;
	expect("cluster replace 3 3", EXIT_USAGE, "",
	       "lockctl: cluster replace: OLD and NEW are both node 3; give the new node a different ID\n");
}

static void test_verb_cluster__asks_for_what_the_line_says(void **state) {
	static const struct {
		const char *line, *log;
	} rows[] = {
		{"cluster add 4", "change 1 timeout 60000\nvoter 4 peer NULL client NULL\n"},
		{"cluster add 4 --learner --priority 7 --peer-address a:1 --client-address b:2 --timeout 3m",
		 "change 1 timeout 180000\nlearner 4 peer a:1 client b:2\npriority 7\n"},
		{"cluster add 4 --priority 0", "change 1 timeout 60000\nvoter 4 peer NULL client NULL\npriority 0\n"},
		{"cluster remove 1", "change 1 timeout 60000\nabsent 1 peer NULL client NULL\n"},
		{"cluster promote 5", "change 1 timeout 60000\nvoter 5 peer NULL client NULL\n"},
		{"cluster demote 5", "change 1 timeout 60000\nlearner 5 peer NULL client NULL\n"},
		{"cluster replace 2 4",
		 "change 2 timeout 60000\nabsent 2 peer NULL client NULL\nvoter 4 peer NULL client NULL\n"},
		{"cluster replace 1 4",
		 "change 2 timeout 60000\nabsent 1 peer NULL client NULL\nvoter 4 peer NULL client NULL\npriority 9\n"},
		{"cluster spare 5", "change 1 timeout 60000\nspare 5 peer NULL client NULL\n"},
		{"cluster change +4 -1",
		 "change 2 timeout 60000\nvoter 4 peer NULL client NULL\nabsent 1 peer NULL client "
		 "NULL\n"},
		{"cluster address 3 --peer-address a:1", "change 1 timeout 60000\nsame 3 peer a:1 client NULL\n"},
		{"cluster prefer 3 200", "change 1 timeout 60000\nsame 3 peer NULL client NULL\npriority 200\n"},
		{"cluster transfer", "transfer 0 timeout 60000\n"},
		{"cluster transfer 2 --timeout 5s", "transfer 2 timeout 5000\n"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		char *log, want[256];

		expect(rows[i].line, 0,
		       !strstr(rows[i].line, "transfer") ? ""
		       : strchr(rows[i].line, '2')       ? "node 2 is the leader\n"
							 : "node 1 is the leader\n",
		       "");
		log = process_log();
		snprintf(want, sizeof want, "open NULL\n%sclose\n", rows[i].log);
		assert_string_equal(log, want);
		free(log);
		remove(getenv("FAKE_LOG"));
	}
}

static void test_verb_cluster__members_and_candidates_have_a_row(void **state) {
	(void)state;
	expect("cluster members", 0,
	       "NODE ROLE    PRIORITY PEER ADDRESS  CLIENT ADDRESS  LAG     RTT CONTACT ELIGIBLE\n"
	       "   1 leader         9 10.0.0.1:7601 10.0.0.1:7600     0       -       - yes\n"
	       "   2 joining        0 10.0.0.2:7601 10.0.0.2:7600     1  0.85ms    12ms yes\n"
	       "   3 leaving        0 10.0.0.3:7601 10.0.0.3:7600  1000 12.35ms   700ms no\n"
	       "   4 learner        0 10.0.0.4:7601 10.0.0.4:7600     -       -       - -\n"
	       "   6 learner        0 10.0.0.6:7601 10.0.0.6:7600     0  0.90ms    7.0s no\n"
	       "\n"
	       "WAITING TO BE ADDED PEER ADDRESS  CLIENT ADDRESS CONTACT\n"
	       "                  5 10.0.0.5:7601 10.0.0.5:7600    400ms\n",
	       "lockctl: cluster members: a membership change is in progress\n");
}

static void test_verb_cluster__members_show_versions_until_all_are_upgraded(void **state) {
	json_t *document, *members;
	struct process process;

	(void)state;
	setenv("FAKE_UPGRADE", "1", 1);
	process_run(&process, "cluster members");
	assert_int_equal(process.status, 0);
	assert_non_null(strstr(process.out, " CONTACT ELIGIBLE MACHINE KNOWN\n"));
	assert_non_null(strstr(process.out, "       - yes            1     2\n"));
	assert_non_null(strstr(process.out, "    12ms yes            1     1\n"));
	assert_non_null(strstr(process.out, "   700ms no             -     -\n"));
	process_free(&process);
	process_run(&process, "cluster members --json");
	document = json_loads(process.out, 0, NULL);
	members = json_object_get(document, "members");
	assert_int_equal(json_integer_value(json_object_get(json_array_get(members, 0), "machine_version")), 1);
	assert_int_equal(json_integer_value(json_object_get(json_array_get(members, 0), "machine_version_max")), 2);
	assert_true(json_is_null(json_object_get(json_array_get(members, 2), "machine_version_max")));
	json_decref(document);
	process_free(&process);
}

static void test_verb_cluster__members_show_who_is_given_a_new_store(void **state) {
	struct process process;

	(void)state;
	setenv("FAKE_RETURNING", "1", 1);
	process_run(&process, "cluster members");
	assert_int_equal(process.status, 0);
	assert_non_null(strstr(process.out, "\n   6 returning        0 10.0.0.6:7601"));
	process_free(&process);
}

static void test_verb_cluster__without_a_leader_a_follower_is_asked(void **state) {
	(void)state;
	setenv("FAKE_LEADERLESS", "1", 1);
	expect("cluster members", EXIT_UNREACHABLE,
	       "NODE ROLE    PRIORITY PEER ADDRESS  CLIENT ADDRESS LAG RTT CONTACT ELIGIBLE\n"
	       "   1 leader         9 10.0.0.1:7601 10.0.0.1:7600    -   -       - -\n"
	       "   2 voter          0 10.0.0.2:7601 10.0.0.2:7600    -   -       - yes\n"
	       "   3 leaving        0 10.0.0.3:7601 10.0.0.3:7600    -   -       - -\n"
	       "   4 learner        0 10.0.0.4:7601 10.0.0.4:7600    -   -       - -\n"
	       "   6 learner        0 10.0.0.6:7601 10.0.0.6:7600    -   -       - -\n",
	       "lockctl: cluster members: no leader responded; showing the view of node 2, which may be stale\n"
	       "lockctl: cluster members: no connection to the leader: node 1 does not answer this client, but "
	       "node 2 follows it; check that node and the network to it\n");
	setenv("FAKE_NODES", "UNREACHABLE", 1);
	expect("cluster members", EXIT_UNREACHABLE, "",
	       "lockctl: cluster members: no reachable node can serve the request\n");
}

static void test_verb_cluster__names_overload_as_the_cause_of_elections(void **state) {
	struct process process;

	(void)state;
	setenv("FAKE_OVERLOADED", "1", 1);
	process_run(&process, "health");
	unsetenv("FAKE_OVERLOADED");
	assert_non_null(strstr(process.out, "no leader: node 1 is overloaded: an iteration of its event loop took 564 ms "
					    "(work: reads)"));
	assert_non_null(strstr(process.out, "warning: node 1 is overloaded"));
	assert_null(strstr(process.out, "network"));
	process_free(&process);
}

static void test_verb_cluster__health_names_a_member_of_an_old_release(void **state) {
	static const struct {
		const char *variable, *value, *line;
	} cases[] = {
		{"FAKE_VERSION", "0.4.0", "\nnode 2 runs a release that is too old for this cluster; upgrade"},
		{"FAKE_VERSION", "0.5.0", "\nwarning: node 2 runs release 0.5.0, but only 0.9.0 and later"},
		{"FAKE_VERSION", "0.8.1+g0123abc", "\nwarning: node 2 runs release 0.8.1+g0123abc, but"},
		{"FAKE_REASON", "the client is too old", NULL},
		{"FAKE_VERSION", "0.9.0+g0123abc", NULL},
		{"FAKE_VERSION", "0.10.0", NULL},
		{"FAKE_VERSION", "1.0.0", NULL},
	};
	struct process process;

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		setenv(cases[i].variable, cases[i].value, 1);
		process_run(&process, "health");
		unsetenv(cases[i].variable);
		assert_non_null(strstr(process.out, "voters are up"));
		if (cases[i].line ? !strstr(process.out, cases[i].line) : strstr(process.out, "release") != NULL)
			fail_msg("%s=%s: %s", cases[i].variable, cases[i].value, process.out);
		process_free(&process);
	}
}

static void test_verb_cluster__warns_of_a_loopback_address_among_remote_ones(void **state) {
	static const struct {
		const char *variable, *address, *remedy;
	} cases[] = {
		{"FAKE_PEER_ADDRESS", "127.0.0.1:7601", "lockctl cluster address 2 --peer-address"},
		{"FAKE_PEER_ADDRESS", "[::1]:7601", "lockctl cluster address 2 --peer-address"},
		{"FAKE_CLIENT_ADDRESS", "127.0.1.1:7600", "lockctl cluster address 2 --client-address"},
		{"FAKE_CLIENT_ADDRESS", "LocalHost:7600", "lockctl cluster address 2 --client-address"},
		{"FAKE_PEER_ADDRESS", "127.rack.example:7601", NULL},
		{"FAKE_PEER_ADDRESS", "localhost.example:7601", NULL},
		{"FAKE_CLIENT_ADDRESSES", "127.0.0.1:7600", NULL},
	};
	struct process process;

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		setenv(cases[i].variable, cases[i].address, 1);
		process_run(&process, "health");
		unsetenv(cases[i].variable);
		assert_non_null(strstr(process.out, "voters are up"));
		if (cases[i].remedy ? !strstr(process.out, cases[i].remedy) : strstr(process.out, "loopback") != NULL)
			fail_msg("%s=%s: %s", cases[i].variable, cases[i].address, process.out);
		process_free(&process);
	}
}

static void test_verb_cluster__members_json_has_all_that_is_known(void **state) {
	json_t *document, *members, *candidates;
	struct process process;
	json_error_t error;

	(void)state;
	process_run(&process, "cluster members --json");
	assert_int_equal(process.status, 0);
	assert_string_equal(process.err, "");
	document = json_loads(process.out, 0, &error);
	if (!document)
		fail_msg("not JSON: %s", error.text);
	assert_int_equal(json_integer_value(json_object_get(document, "leader")), 1);
	assert_int_equal(json_integer_value(json_object_get(document, "term")), 7);
	assert_int_equal(json_integer_value(json_object_get(document, "configuration_index")), 1100);
	assert_true(json_is_true(json_object_get(document, "joint")));
	members = json_object_get(document, "members");
	assert_int_equal(json_array_size(members), 5);
	assert_int_equal(json_integer_value(json_object_get(json_array_get(members, 1), "rtt_us")), 850);
	assert_int_equal(json_integer_value(json_object_get(json_array_get(members, 1), "machine_version")), 2);
	assert_int_equal(json_integer_value(json_object_get(json_array_get(members, 1), "machine_version_max")), 2);
	assert_true(json_is_true(json_object_get(json_array_get(members, 1), "fit")));
	assert_true(json_is_true(json_object_get(json_array_get(members, 1), "caught_up")));
	assert_true(json_is_false(json_object_get(json_array_get(members, 2), "fit")));
	assert_int_equal(json_integer_value(json_object_get(json_array_get(members, 2), "lag")), 1000);
	assert_string_equal(json_string_value(json_object_get(json_array_get(members, 3), "role")), "learner");
	assert_string_equal(json_string_value(json_object_get(json_array_get(members, 3), "store")), "dd");
	assert_true(json_is_true(json_object_get(json_array_get(members, 3), "snapshot")));
	assert_true(json_is_null(json_object_get(json_array_get(members, 3), "fit")));
	assert_true(json_is_false(json_object_get(json_array_get(members, 4), "fit")));
	candidates = json_object_get(document, "candidates");
	assert_int_equal(json_array_size(candidates), 1);
	assert_int_equal(json_integer_value(json_object_get(json_array_get(candidates, 0), "node")), 5);
	assert_string_equal(json_string_value(json_object_get(json_array_get(candidates, 0), "store")), "ee");
	json_decref(document);
	process_free(&process);
}

#define TEST(name) cmocka_unit_test_setup_teardown(test_verb_cluster__##name, process_setup, process_teardown)

int main(void) {
	const struct CMUnitTest tests[] = {
		TEST(refusals_have_their_exit_status),
		TEST(replacing_a_node_by_itself_is_refused),
		TEST(asks_for_what_the_line_says),
		TEST(members_and_candidates_have_a_row),
		TEST(members_show_versions_until_all_are_upgraded),
		TEST(members_show_who_is_given_a_new_store),
		TEST(without_a_leader_a_follower_is_asked),
		TEST(names_overload_as_the_cause_of_elections),
		TEST(health_names_a_member_of_an_old_release),
		TEST(warns_of_a_loopback_address_among_remote_ones),
		TEST(members_json_has_all_that_is_known),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
