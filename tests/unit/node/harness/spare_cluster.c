/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/node/harness/spare_cluster.h"

#include <stdio.h>

enum { CONNECTION = 9 };

int await_reply(struct fixture *f, node_connection connection) {
	Client__Reply *reply = NULL;
	int status;

	for (int i = 0; i < 100 && !(reply = cluster_take_reply(&f->cluster, connection, f->id)); i++)
		cluster_advance(&f->cluster, 100 * CLUSTER_MS);
	assert_non_null(reply);
	status = (int)reply->status;
	snprintf(f->text, sizeof f->text, "%.*s", (int)reply->text.len,
		 reply->text.len ? (const char *)reply->text.data : "");
	client__reply__free_unpacked(reply, NULL);
	return status;
}

node_connection connect_to_leader(struct fixture *f) {
	node_connection connection = CONNECTION + ++f->id;

	cluster_hello(&f->cluster, cluster_leader(&f->cluster), connection);
	return connection;
}

int change(struct fixture *f, Client__MemberChange__Kind kind, uint32_t node, int priority) {
	node_connection connection = connect_to_leader(f);

	cluster_send_change(&f->cluster, cluster_leader(&f->cluster), connection, f->id,
			    &(struct cluster_change){kind, node, priority}, 1);
	return await_reply(f, connection);
}

int mark(struct fixture *f, uint32_t node) {
	return change(f, CLIENT__MEMBER_CHANGE__KIND__SPARE, node, -1);
}

int set_copies(struct fixture *f, uint32_t copies) {
	node_connection connection = connect_to_leader(f);
	Client__Request request = CLIENT__REQUEST__INIT;
	Client__Arrange arrange = CLIENT__ARRANGE__INIT;

	arrange.kind = CLIENT__ARRANGE__KIND__COPIES;
	arrange.group = copies;
	request.body_case = CLIENT__REQUEST__BODY_ARRANGE;
	request.arrange = &arrange;
	cluster_request(&f->cluster, cluster_leader(&f->cluster), connection, f->id, &request);
	return await_reply(f, connection);
}

void transfer(struct fixture *f, uint32_t node) {
	node_connection connection = connect_to_leader(f);

	cluster_send_transfer(&f->cluster, cluster_leader(&f->cluster), connection, f->id, node);
	assert_int_equal(await_reply(f, connection), LOCKD_OK);
}

void begin_groups(struct fixture *f, uint32_t voters, uint32_t n, uint32_t groups) {
	struct node_config config = {
		.health_reports = true, .spare_after = DELAY, .checkpoint_log_entries = 4, .trailing_log_entries = 2};

	*f = (struct fixture){0};
	cluster_init_spare(&f->cluster, voters, n, &config);
	f->cluster.groups = groups;
	cluster_found(&f->cluster);
	transfer(f, 1);
	for (uint32_t node = voters + 1; node <= n; node++)
		cluster_node(&f->cluster, node)->calling = true;
	cluster_advance(&f->cluster, SECOND);
	for (uint32_t node = voters + 1; node <= n; node++)
		assert_int_equal(change(f, CLIENT__MEMBER_CHANGE__KIND__LEARNER, node, -1), LOCKD_OK);
	cluster_advance(&f->cluster, 2 * SECOND);
}

void begin(struct fixture *f, uint32_t voters, uint32_t n) {
	begin_groups(f, voters, n, 1);
	assert_int_equal(cluster_leader(&f->cluster), 1);
}

void assert_roles(struct fixture *f, const char *expected) {
	node_connection connection = connect_to_leader(f);
	Client__Reply *reply = cluster_status(&f->cluster, cluster_leader(&f->cluster), connection);
	char roles[RAFT_MEMBERS_MAX + 1] = "";

	for (size_t i = 0; i < reply->node->n_peers; i++)
		switch (reply->node->peers[i]->roles) {
		case 1: roles[i] = 'v'; break;
		case 4: roles[i] = 'l'; break;
		case 4 | 16: roles[i] = 's'; break;
		case 4 | 16 | 32: roles[i] = 'r'; break;
		default: roles[i] = '?';
		}
	client__reply__free_unpacked(reply, NULL);
	assert_string_equal(roles, expected);
}

uint64_t count_on(struct fixture *f, uint32_t node) {
	struct node_tally tally;

	node_get_tally(cluster_node(&f->cluster, node)->node, &tally);
	return tally.voters_replaced;
}

void break_link(struct fixture *f, uint32_t a, uint32_t b) {
	cluster_node(&f->cluster, a)->broken_links |= 1u << b;
	cluster_node(&f->cluster, b)->broken_links |= 1u << a;
}
