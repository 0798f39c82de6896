/* SPDX-License-Identifier: Apache-2.0 */
#include "two_group_cluster.h"

#include "api/slot.h"
#include "lockd/state/shard/move.h"

#include <fnmatch.h>
#include <sha2.h>
#include <stdio.h>
#include <string.h>

struct cluster cluster;
Client__Reply *reply;
static node_connection connection;

void two_groups_begin(void) {
	two_groups_begin_at(0);
}

void two_groups_begin_at(uint32_t version) {
	cluster_init_with(&cluster, 3, &(struct node_config){.machine_version_max = version});
	cluster.groups = 2;
	cluster_found(&cluster);
	cluster_advance(&cluster, 3 * SECOND);
	cluster.config.machine_version_max = 0;
}

void two_groups_end(void) {
	client__reply__free_unpacked(reply, NULL);
	reply = NULL;
	cluster_deinit(&cluster);
}

void two_groups_restart(void) {
	for (uint32_t node = 1; node <= 3; node++) {
		cluster_restart(&cluster, node);
		cluster_advance(&cluster, 3 * SECOND);
	}
	assert_int_equal(state_get_version(state_of(2)).current, STATE_MACHINE_VERSION_MAX);
}

uint32_t leader_of(uint32_t group) {
	for (int i = 0; i < 1000 && cluster_leader_of(&cluster, group) == 0; i++)
		cluster_advance(&cluster, 10 * CLUSTER_MS);
	assert_int_not_equal(cluster_leader_of(&cluster, group), 0);
	return cluster_leader_of(&cluster, group);
}

const struct state *state_of(uint32_t group) {
	return node_state(cluster_node(&cluster, leader_of(group))->node, group);
}

static uint32_t slot_of(const char *name) {
	return slot_of_name(name, strlen(name));
}

const char *name_in(uint32_t group, int lock) {
	static char names[2][2][32];
	char *name = names[group - 1][lock];

	for (unsigned tag = 0; !*name || 1 + slot_of(name) % 2 != group; tag++)
		(void)snprintf(name, sizeof names[0][0], "{%u}%d", tag, lock);
	return name;
}

uint32_t group_of(const char *name) {
	return cluster_group_of(cluster_node(&cluster, leader_of(1))->node, name);
}

int poll_reply(void) {
	client__reply__free_unpacked(reply, NULL);
	reply = cluster_take_reply(&cluster, connection, 1);
	return reply ? (int)reply->status : -1;
}

int send_request(uint32_t group, Client__Request *request) {
	uint32_t leader = leader_of(group);

	request->base.descriptor = &client__request__descriptor;
	request->group = group;
	cluster_hello(&cluster, leader, ++connection);
	cluster_request(&cluster, leader, connection, 1, request);
	cluster_settle(&cluster);
	return poll_reply();
}

int send_in_session(struct test_session *session, Client__Request *request) {
	Client__SessionId id = CLIENT__SESSION_ID__INIT;
	Client__Request copy = *request;

	id.epoch = cluster.epoch;
	id.group = session->group;
	id.opened = session->id;
	copy.session = &id;
	copy.floor = copy.sequence = ++session->sequence;
	return send_request(session->group, &copy);
}

int open_session(uint32_t group, uint32_t ttl_ms, uint64_t parent, struct test_session *ret) {
	Client__Open open = CLIENT__OPEN__INIT;
	int status;

	*ret = (struct test_session){.group = group};
	slot_mark_nonce(ret->nonce);
	memcpy(ret->nonce + sizeof connection, &connection, sizeof connection);
	open.nonce = (ProtobufCBinaryData){sizeof ret->nonce, ret->nonce};
	open.ttl_ms = ttl_ms;
	status = send_request(
		group, &(Client__Request){.parent = parent, .body_case = CLIENT__REQUEST__BODY_OPEN, .open = &open});
	if (status == LOCKD_OK)
		ret->id = reply->session->opened;
	return status;
}

int acquire(struct test_session *session, const char *first, const char *second, Command__Take options) {
	Command__Part parts[] = {COMMAND__PART__INIT, COMMAND__PART__INIT}, *pointers[] = {&parts[0], &parts[1]};

	options.base.descriptor = &command__take__descriptor;
	options.parts = pointers;
	options.n_parts = second ? 2 : 1;
	parts[0].name = cluster_bytes(first);
	parts[1].name = cluster_bytes(second ? second : "");
	return send_in_session(session, &(Client__Request){.staged = options.staged,
							   .body_case = CLIENT__REQUEST__BODY_TAKE,
							   .take = &options});
}

int release(struct test_session *session, uint64_t target, uint32_t cooldown_ms) {
	Command__Give body = COMMAND__GIVE__INIT;

	body.target = target;
	body.rest_ms = cooldown_ms;
	return send_in_session(session, &(Client__Request){.body_case = CLIENT__REQUEST__BODY_GIVE, .give = &body});
}

int admin_operation(uint32_t group, Command__Order__Kind kind, const char *name, uint64_t session) {
	Command__Order body = COMMAND__ORDER__INIT;

	body.kind = kind;
	body.name = cluster_bytes(name);
	body.token = *name ? lock_of(name).token : 0;
	body.session = session;
	return send_request(group, &(Client__Request){.body_case = CLIENT__REQUEST__BODY_ORDER, .order = &body});
}

int set_rule(uint32_t group, const char *prefix, Record__Rule values) {
	Command__SetRule body = COMMAND__SET_RULE__INIT;

	values.base.descriptor = &record__rule__descriptor;
	values.prefix = cluster_bytes(prefix);
	values.principal = cluster_bytes("anybody");
	body.rule = &values;
	return send_request(group, &(Client__Request){.body_case = CLIENT__REQUEST__BODY_SET_RULE, .set_rule = &body});
}

uint32_t renew_session(struct test_session *session) {
	Client__KeepAlive body = CLIENT__KEEP_ALIVE__INIT;
	Client__Request request = {.body_case = CLIENT__REQUEST__BODY_KEEP_ALIVE, .keep_alive = &body};

	body.epoch = cluster.epoch;
	body.group = session->group;
	body.n_sessions = 1;
	body.sessions = &session->id;
	assert_int_equal(send_request(session->group, &request), LOCKD_OK);
	return reply->keep_alives[0];
}

void enable_handover(struct test_session *session, uint32_t linger_ms) {
	Command__Entrust body = COMMAND__ENTRUST__INIT;
	uint8_t digest[SHA256_DIGEST_LENGTH];
	SHA2_CTX context;

	SHA256Init(&context);
	SHA256Update(&context, (const uint8_t *)"s", 1);
	SHA256Final(digest, &context);
	body.digest = (ProtobufCBinaryData){sizeof digest, digest};
	body.linger_ms = linger_ms;
	assert_int_equal(send_in_session(session, &(Client__Request){.body_case = CLIENT__REQUEST__BODY_ENTRUST,
								     .entrust = &body}),
			 LOCKD_OK);
}

void detach(struct test_session *session) {
	Command__Detach body = COMMAND__DETACH__INIT;

	assert_int_equal(send_in_session(session, &(Client__Request){.body_case = CLIENT__REQUEST__BODY_DETACH,
								     .detach = &body}),
			 LOCKD_OK);
}

void move(const char *name) {
	Client__Arrange body = CLIENT__ARRANGE__INIT;
	uint32_t slot = slot_of(name);

	body.group = 3 - group_of(name);
	body.slots = &slot;
	body.n_slots = 1;
	assert_int_equal(
		send_request(1, &(Client__Request){.body_case = CLIENT__REQUEST__BODY_ARRANGE, .arrange = &body}),
		LOCKD_OK);
	cluster_advance(&cluster, 300 * CLUSTER_MS);
	assert_int_equal(state_get_place(state_of(body.group), slot)->group, body.group);
}

struct state_lock lock_of(const char *name) {
	struct state_lock lock;

	return state_get_lock(state_of(group_of(name)), name, strlen(name), &lock) ? lock : (struct state_lock){0};
}

void expect_lines(int expected, const char *pattern) {
	int n = 0;

	for (uint32_t node = 1; node <= cluster.n; node++) {
		char copy[sizeof cluster.nodes[0].traces];

		memcpy(copy, cluster_node(&cluster, node)->traces, sizeof copy);
		for (char *line = copy, *end; (end = strchr(line, '\n')); line = end + 1) {
			*end = '\0';
			n += fnmatch(pattern, line, FNM_NOESCAPE) == 0;
		}
	}
	if (n != expected)
		fail_msg("%d lines match %s:\n%s%s%s", n, pattern, cluster.nodes[0].traces, cluster.nodes[1].traces,
			 cluster.nodes[2].traces);
}
