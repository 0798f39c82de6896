/* SPDX-License-Identifier: Apache-2.0 */
#include "lock_request_senders.h"

uint64_t lock_request_setup(struct cluster *cluster, size_t nodes) {
	uint32_t leader;

	cluster_init(cluster, nodes);
	cluster_found(cluster);
	leader = cluster_leader(cluster);
	cluster_hello(cluster, leader, 5);
	return cluster_open(cluster, leader, 5, "nonce", 60000);
}

static void send_in_session(struct cluster *cluster, uint32_t node, node_connection connection, uint64_t id,
			    uint64_t opened, Client__Request *request) {
	Client__SessionId session = CLIENT__SESSION_ID__INIT;

	session.epoch = cluster->epoch;
	session.group = CLUSTER_GROUP;
	session.opened = opened;
	request->session = &session;
	request->floor = 1;
	cluster_request(cluster, node, connection, id, request);
}

void lock_request_acquire(struct cluster *cluster, uint32_t node, node_connection connection, uint64_t id,
			  uint64_t opened, uint64_t sequence, const char *name, const Command__Take *take) {
	Client__Request request = CLIENT__REQUEST__INIT;
	Command__Part part = COMMAND__PART__INIT, *parts = &part;
	Command__Take copy = *take;

	part.name = cluster_bytes(name);
	copy.parts = &parts;
	copy.n_parts = 1;
	request.sequence = sequence;
	request.body_case = CLIENT__REQUEST__BODY_TAKE;
	request.take = &copy;
	send_in_session(cluster, node, connection, id, opened, &request);
}

void lock_request_release(struct cluster *cluster, uint32_t node, node_connection connection, uint64_t id,
			  uint64_t opened, uint64_t sequence, uint64_t target, uint32_t cooldown_ms) {
	Client__Request request = CLIENT__REQUEST__INIT;
	Command__Give give = COMMAND__GIVE__INIT;

	give.target = target;
	give.rest_ms = cooldown_ms;
	request.sequence = sequence;
	request.body_case = CLIENT__REQUEST__BODY_GIVE;
	request.give = &give;
	send_in_session(cluster, node, connection, id, opened, &request);
}

void lock_request_subscribe(struct cluster *cluster, uint32_t node, node_connection connection, uint64_t id,
			    uint64_t opened) {
	Client__Request request = CLIENT__REQUEST__INIT;
	Client__Attend attend = CLIENT__ATTEND__INIT;

	request.body_case = CLIENT__REQUEST__BODY_ATTEND;
	request.attend = &attend;
	send_in_session(cluster, node, connection, id, opened, &request);
}

void lock_request_watch(struct cluster *cluster, uint32_t node, node_connection connection, uint64_t id,
			const char *prefix, uint64_t after) {
	Client__Request request = CLIENT__REQUEST__INIT;
	Client__Watch watch = CLIENT__WATCH__INIT;

	watch.prefix = cluster_bytes(prefix);
	watch.after = after;
	request.body_case = CLIENT__REQUEST__BODY_WATCH;
	request.watch = &watch;
	cluster_request(cluster, node, connection, id, &request);
}
