/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/environment/single_node.h"

#include "api/client.pb-c.h"
#include "api/frame.h"
#include "lockd/state/shard/move.h"
#include "tests/sim/reports/verdict.h"

#include <lockd/status.h>
#include <stdlib.h>

enum { CONNECTION = 1, STEPS_MAX = 1000, NO_REPLY = -1 };

void single_node_start(struct single_node *single, const struct node_config *config, const struct disk *disk) {
	*single = (struct single_node){.clocks = {.mono = 1, .boot = 1}};
	if (node_new(config, &single->node) < 0)
		abort();
	disk_restore(disk, single->node);
	if (node_start(single->node, &single->clocks) < 0)
		verdict_fail(VERDICT_SAFETY, "S8 start-refused", "single node: %s", node_error(single->node));
}

/* Delivers the completed saves and `event`, which may be NULL. If there are none, skips to the node's deadline. */
static void step(struct single_node *single, const struct node_event *event) {
	struct node_event events[SIM_GROUPS_MAX + 2];
	struct node_effects effects = {0};
	size_t n = 0;

	for (uint32_t i = 0; i < SIM_GROUPS_MAX; i++) {
		if (single->saved[i] > 0)
			events[n++] = (struct node_event){.kind = NODE_SAVED, .group = i + 1, .seq = single->saved[i]};
		single->saved[i] = 0;
	}
	if (single->log_pending)
		events[n++] = (struct node_event){.kind = NODE_LOG_WRITTEN};
	if (event)
		events[n++] = *event;
	if (n == 0 && single->deadline > single->clocks.mono)
		single->clocks.mono = single->clocks.boot = single->deadline;
	node_step(single->node, &single->clocks, events, n, &effects);
	if (effects.fatal)
		verdict_fail(VERDICT_SAFETY, "P13 fatal", "single node: %s", effects.fatal);
	single->deadline = effects.deadline;
	single->log_pending = effects.log_pending;
	for (size_t i = 0; i < effects.n_saves; i++)
		single->saved[effects.saves[i].group - 1] = effects.saves[i].seq;
	for (size_t i = 0; i < effects.n_client_frames; i++) {
		const struct node_client_frame *frame = &effects.client_frames[i];
		Client__Reply *reply;

		if (frame->type != FRAME_REPLY)
			continue;
		reply = client__reply__unpack(NULL, frame->body_bytes, frame->body);
		single->status = (int)reply->status;
		client__reply__free_unpacked(reply, NULL);
	}
}

static void send_frame(struct single_node *single, uint8_t type, const ProtobufCMessage *message) {
	uint8_t body[64];
	struct node_event event = {
		.kind = NODE_CLIENT_FRAME, .connection = CONNECTION, .type = type, .id = 1, .body = body};

	event.body_bytes = protobuf_c_message_pack(message, body);
	single->status = NO_REPLY;
	step(single, &event);
}

static void end_waiting_period(struct single_node *single) {
	Client__Request request = CLIENT__REQUEST__INIT;
	Client__Recover recover = CLIENT__RECOVER__INIT;

	recover.resume = true;
	request.body_case = CLIENT__REQUEST__BODY_RECOVER;
	request.recover = &recover;
	send_frame(single, FRAME_REQUEST, &request.base);
	for (int i = 0; i < STEPS_MAX && single->status == NO_REPLY; i++)
		step(single, NULL);
}

int single_node_move(struct single_node *single, const char *principal, uint32_t slot, uint32_t to) {
	const struct node_visitor user = {.principal = principal, .address = "local"};
	Client__Request request = CLIENT__REQUEST__INIT;
	Client__Arrange arrange = CLIENT__ARRANGE__INIT;
	Client__Hello hello = CLIENT__HELLO__INIT;

	hello.protocol_min = PROTOCOL_VERSION_MIN;
	hello.protocol_max = PROTOCOL_VERSION_MAX;
	hello.follows = true;
	hello.status_max = LOCKD_MOVED;
	arrange.group = to;
	arrange.slots = &slot;
	arrange.n_slots = 1;
	request.body_case = CLIENT__REQUEST__BODY_ARRANGE;
	request.arrange = &arrange;
	step(single, &(struct node_event){.kind = NODE_CLIENT_MET, .connection = CONNECTION, .visitor = &user});
	send_frame(single, FRAME_HELLO, &hello.base);
	send_frame(single, FRAME_REQUEST, &request.base);
	for (int i = 0; i < STEPS_MAX; i++) {
		step(single, NULL);
		switch (single->status) {
		case NO_REPLY: break;
		case LOCKD_NOT_READY: end_waiting_period(single); /* fall through */
		case LOCKD_NOT_LEADER:
		case LOCKD_BUSY: send_frame(single, FRAME_REQUEST, &request.base); break;
		case LOCKD_OK:
			if (state_get_place(node_state(single->node, SIM_GROUP), slot)->aim == 0)
				return LOCKD_OK;
			break;
		default: return single->status;
		}
	}
	return LOCKD_DEADLINE;
}
