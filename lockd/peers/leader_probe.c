/* SPDX-License-Identifier: Apache-2.0 */
#include "leader_probe.h"

#include "api/arena.h"
#include "api/client.pb-c.h"
#include "api/limits.h"
#include "common/log/log.h"
#include "lockd/io/logging/fatal.h"
#include "lockd/io/network/connection.h"
#include "lockd/io/network/dialler.h"
#include "lockd/io/system/clock.h"

#include <lockd/status.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* One connection to a target. It is open while it has a dialler or a connection. */
struct question {
	LIST_ENTRY(question) next;
	struct leader_probe_target *target;
	uint32_t toward; /* the node to which the target proxies the connection; 0: none */
	struct dialler *dialler;
	struct connection *connection;
	bool refused;
	/* From the last answer. */
	uint32_t named;         /* the leader of group 1, as far as the node knows */
	uint32_t leader, group; /* as in the target */
};

struct probe {
	struct inbox inbox;
	struct security security;
	struct arena arena;
	LIST_HEAD(, question) questions;
	size_t n_questions, n_open;
	bool finished; /* the results no longer change */
};

/* Bounds the work for a node that names ever new leaders. */
enum { QUESTIONS_MAX = 4 * LIMIT_NODES_MAX * LIMIT_NODES_MAX };

static void set_failure(const struct question *question, enum leader_probe_outcome outcome, const char *reason) {
	if (question->toward != 0)
		return;
	question->target->outcome = outcome;
	(void)snprintf(question->target->reason, sizeof question->target->reason, "%s", reason);
}

static void ask(struct probe *probe, struct leader_probe_target *target, uint32_t toward) {
	struct question *question;
	int r;

	LIST_FOREACH (question, &probe->questions, next)
		if (question->target == target && question->toward == toward)
			return;
	if (probe->n_questions == QUESTIONS_MAX)
		return;
	question = fatal_alloc(sizeof *question);
	*question = (struct question){.target = target, .toward = toward};
	LIST_INSERT_HEAD(&probe->questions, question, next);
	probe->n_questions++;

	r = dialler_start(target->address, NULL, &probe->inbox, question, &question->dialler);
	set_failure(question, LEADER_PROBE_SILENT, r == 0 ? "timed out" : error_text(r));
	probe->n_open += r == 0;
}

static void send_hello(const struct question *question) {
	Client__Hello hello = CLIENT__HELLO__INIT;
	uint8_t body[32];

	hello.protocol_min = 1; /* the cluster that is being replaced can run any release */
	hello.protocol_max = PROTOCOL_VERSION_MAX;
	hello.toward = question->toward;
	hello.follows = true;
	connection_send(question->connection, FRAME_HELLO, 0, body, client__hello__pack(&hello, body));
	connection_flush(question->connection);
	connection_start(question->connection);
}

static void on_dialled(struct probe *probe, struct dialler *dialler) {
	struct question *question = dialler->owner;
	const struct connection_config config = {.kind = FRAME_CLIENT,
						 .inbox = &probe->inbox,
						 .owner = question,
						 .frame_bytes_max = LIMIT_FRAME_BYTES_MAX,
						 .output_bytes_high = SIZE_MAX,
						 .inbox_bytes_high = SIZE_MAX,
						 .security = &probe->security,
						 .address = question->target->address};

	if (!probe->finished && dialler->stream) {
		if (connection_new(&config, dialler->stream, &question->connection) < 0)
			fatal_stop("reason=\"not enough memory to connect to a node\"");
		dialler->stream = NULL;
		send_hello(question);
	} else {
		if (!probe->finished)
			set_failure(question, LEADER_PROBE_SILENT, error_text(dialler->error));
		probe->n_open--;
	}
	question->dialler = dialler_free(dialler);
}

/* The first release cannot proxy. A voter stops naming a leader that it does not hear, so its answer is accepted. */
static void take_leader(struct probe *probe, struct question *question, const Client__HelloReply *reply, uint32_t group,
			uint32_t leader) {
	if (leader == 0)
		return;
	if (leader != reply->node && reply->passes) {
		ask(probe, question->target, leader);
	} else if (question->leader == 0 && (leader == reply->node || question->target->voter)) {
		question->leader = leader;
		question->group = group;
	}
}

static void take_answer(struct probe *probe, struct question *question, const Client__HelloReply *reply) {
	struct leader_probe_target *target = question->target;

	if (question->toward == 0) {
		target->outcome = LEADER_PROBE_ANSWERED;
		if (reply->incarnation.len == sizeof target->cluster.bytes)
			memcpy(target->cluster.bytes, reply->incarnation.data, sizeof target->cluster.bytes);
	}
	question->named = reply->leader;
	take_leader(probe, question, reply, NODE_GROUP_MEMBERS, reply->leader);
	for (size_t i = 0; i < reply->n_groups; i++)
		take_leader(probe, question, reply, reply->groups[i]->group, reply->groups[i]->leader);
}

static void on_frame(struct probe *probe, struct question *question, const struct frame *frame) {
	const Client__HelloReply *reply = NULL;
	char text[sizeof question->target->reason] = "the reply is not that of a lockd node";

	question->named = question->leader = 0;
	if (frame->type == FRAME_HELLO_REPLY && arena_reset(&probe->arena, frame->body_bytes) == 0)
		reply = client__hello_reply__unpack(&probe->arena.allocator, frame->body_bytes, frame->body);
	if (reply && reply->status == LOCKD_OK) {
		take_answer(probe, question, reply);
		return;
	}
	if (reply)
		(void)log_clean(reply->text.data, reply->text.len, text, sizeof text);
	set_failure(question, reply && reply->status == LOCKD_PROTOCOL ? LEADER_PROBE_REJECTED : LEADER_PROBE_SILENT,
		    text);
	connection_close(question->connection, "refused");
	question->refused = true;
}

static void on_frames(struct probe *probe, struct connection_batch *batch) {
	struct question *question = connection_owner(batch->connection);

	connection_take_batch(batch);
	for (uint32_t i = 0; i < batch->n && !probe->finished && !question->refused; i++)
		on_frame(probe, question, &batch->frames[i]);
	blocks_give(&probe->inbox.blocks, batch);
}

/* An answer remains valid if its connection ends, because the node may still lead. */
static void on_closed(struct probe *probe, struct connection *connection) {
	struct question *question = connection_owner(connection);
	bool tls_failed = connection_cover(connection) == CONNECTION_TLS && connection_is_malformed(connection);

	if (!probe->finished && !question->refused && question->target->outcome != LEADER_PROBE_ANSWERED)
		set_failure(question, tls_failed ? LEADER_PROBE_REJECTED : LEADER_PROBE_SILENT,
			    connection_reason(connection));
	question->connection = connection_free(connection);
	probe->n_open--;
}

static void turn(struct probe *probe, raft_usec deadline) {
	struct inbox_list taken;
	struct inbox_item *item;
	bool overfull;

	inbox_wait(&probe->inbox, deadline);
	inbox_take(&probe->inbox, &taken, &overfull);
	while ((item = STAILQ_FIRST(&taken))) {
		STAILQ_REMOVE_HEAD(&taken, next);
		if (item->kind == INBOX_DIALLED)
			on_dialled(probe, dialler_of(item));
		else if (item->kind == INBOX_FRAMES)
			on_frames(probe, (struct connection_batch *)item);
		else if (item->kind == INBOX_CLOSED)
			on_closed(probe, connection_of_closed(item));
	}
}

static bool is_in(const struct question *question, const struct node_uuid *cluster) {
	return memcmp(question->target->cluster.bytes, cluster->bytes, sizeof cluster->bytes) == 0;
}

static bool has_confirmed_leader(const struct probe *probe, const struct node_uuid *cluster) {
	const struct question *claim, *question;

	LIST_FOREACH (claim, &probe->questions, next) {
		size_t voters = 0, agreeing = 0;

		if (claim->leader == 0 || !is_in(claim, cluster))
			continue;
		LIST_FOREACH (question, &probe->questions, next) {
			if (question->toward != 0 || !question->target->voter)
				continue;
			voters++;
			agreeing += is_in(question, cluster) && question->named == claim->leader;
		}
		if (claim->group == NODE_GROUP_MEMBERS && 2 * agreeing > voters)
			return true;
	}
	return false;
}

static void finish(struct probe *probe, bool early) {
	struct question *question;

	probe->finished = true;
	LIST_FOREACH (question, &probe->questions, next) {
		struct leader_probe_target *target = question->target;

		if (question->leader != 0 && (target->leader == 0 || question->group < target->group)) {
			target->leader = question->leader;
			target->group = question->group;
		}
		if (early && target->outcome == LEADER_PROBE_SILENT && (question->dialler || question->connection) &&
		    !question->refused)
			set_failure(question, LEADER_PROBE_SILENT, "not awaited, because a leader had answered");
		if (question->dialler)
			dialler_cancel(question->dialler);
		if (question->connection)
			connection_close(question->connection, "the probe is complete");
	}
	while (probe->n_open > 0)
		turn(probe, UINT64_MAX);
	while ((question = LIST_FIRST(&probe->questions))) {
		LIST_REMOVE(question, next);
		free(question);
	}
}

static void load_identity(const struct leader_probe_config *config, struct security *security, char *ret_fault) {
	const struct tls_files *files = &config->files;
	struct tls_identity *identity;

	*ret_fault = '\0';
	if (config->mode < SECURITY_DIAL)
		return;
	if (!files->ca || !files->certificate || !files->key)
		(void)snprintf(ret_fault, TLS_REASON_BYTES_MAX,
			       "tls-ca, tls-cert or tls-key is not set, and this user finds no default file");
	else if (tls_identity_new(TLS_NODE, files, ret_fault, &identity) == 0)
		security_change(security, config->mode, identity);
}

void leader_probe_run(const struct leader_probe_config *config, const struct node_uuid *cluster,
		      struct leader_probe_target *targets, size_t n, char ret_tls_fault[TLS_REASON_BYTES_MAX]) {
	struct probe probe = {0};
	raft_usec deadline;

	inbox_init(&probe.inbox, SIZE_MAX);
	security_init(&probe.security);
	arena_init(&probe.arena);
	load_identity(config, &probe.security, ret_tls_fault);

	deadline = clock_mono() + config->time_limit;
	for (size_t i = 0; i < n; i++)
		ask(&probe, &targets[i], 0);
	while (probe.n_open > 0 && clock_mono() < deadline && !has_confirmed_leader(&probe, cluster))
		turn(&probe, deadline);
	finish(&probe, clock_mono() < deadline);

	nng_fini(); /* Joins nng's threads, which may still use the inbox. */
	security_deinit(&probe.security);
	arena_deinit(&probe.arena);
	inbox_deinit(&probe.inbox);
}
