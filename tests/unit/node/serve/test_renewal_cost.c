/* SPDX-License-Identifier: Apache-2.0 */
/* The commands that renewals of leases by name add to the logs of a cluster with several groups. */
#include "tests/unit/node/harness/two_group_cluster.h"

#include "api/command.pb-c.h"

enum { TTL_MS = 10000, GROUPS = 2, RENEWALS = 6 };

static uint64_t tokens[GROUPS];

static int send_lease(uint32_t group, Command__Lease *lease, bool keep_alive) {
	lease->name = cluster_bytes(name_in(group, 0));
	return send_request(group, &(Client__Request){.body_case = CLIENT__REQUEST__BODY_LEASE,
						      .lease = lease,
						      .lease_keep_alive = keep_alive});
}

/* The lease in group 1 makes that group record the TTL, which the other group requires. */
static int acquire_in_each_group(void **unused) {
	(void)unused;
	two_groups_begin();
	for (uint32_t group = 1; group <= GROUPS; group++) {
		Command__Lease lease = COMMAND__LEASE__INIT;
		uint8_t nonce[LIMIT_NONCE_BYTES] = {(uint8_t)group};

		lease.nonce = (ProtobufCBinaryData){sizeof nonce, nonce};
		lease.ttl_ms = TTL_MS;
		assert_int_equal(send_lease(group, &lease, false), LOCKD_OK);
		assert_int_equal(reply->n_held, 1);
		tokens[group - 1] = reply->held[0]->token;
		cluster_advance(&cluster, SECOND / 10);
	}
	return 0;
}

static int halt(void **unused) {
	(void)unused;
	two_groups_end();
	return 0;
}

static uint64_t count_commands(void) {
	uint64_t n = 0;

	for (uint32_t node = 1; node <= cluster.n; node++) {
		struct node_tally tally;

		node_get_tally(cluster_node(&cluster, node)->node, &tally);
		n += tally.commands;
	}
	return n;
}

/* Renews both leases at every fifth of the TTL, and returns the number of commands in all groups. */
static uint64_t renew(bool keep_alive) {
	const uint64_t before = count_commands();

	for (int i = 0; i < RENEWALS; i++) {
		cluster_advance(&cluster, TTL_MS / 5 * (raft_usec)CLUSTER_MS);
		for (uint32_t group = 1; group <= GROUPS; group++) {
			Command__Lease lease = COMMAND__LEASE__INIT;

			lease.action = COMMAND__LEASE__ACTION__RENEW;
			lease.token = tokens[group - 1];
			assert_int_equal(send_lease(group, &lease, keep_alive), LOCKD_OK);
			assert_int_equal(reply->ttl_ms, TTL_MS);
		}
	}
	return count_commands() - before;
}

static void test_renewal_cost__renewal_costs_one_command(void **unused) {
	(void)unused;
	assert_int_equal(renew(false), GROUPS * RENEWALS);
}

static void test_renewal_cost__keep_alive_costs_no_command(void **unused) {
	(void)unused;
	assert_int_equal(renew(true), 0);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_renewal_cost__renewal_costs_one_command, acquire_in_each_group,
						halt),
		cmocka_unit_test_setup_teardown(test_renewal_cost__keep_alive_costs_no_command, acquire_in_each_group,
						halt),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
