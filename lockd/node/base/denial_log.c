/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/base/denial_log.h"

#include "api/command.pb-c.h"
#include "api/log_quote.h"
#include "lockd/node/replica.h"

#include <stdio.h>
#include <string.h>

/* Longer texts are truncated, so that the line fits into the log. */
enum { QUOTED_BYTES_MAX = 512 };

/* Returns the number of lines in the current period. */
static uint32_t denial_budget_advance(struct denial_budget *budget, raft_usec now) {
	if (now >= budget->until)
		*budget = (struct denial_budget){.until = now + DENIAL_LOG_PERIOD_MS * 1000ull};
	return budget->lines;
}

void denial_log_write(struct replica *replica, node_connection connection, const char *verb, struct node_bytes name) {
	char line[2 * QUOTED_BYTES_MAX + 320], who[QUOTED_BYTES_MAX], lock[QUOTED_BYTES_MAX];
	struct node *node = replica->node;
	struct client *client = client_find(node, connection);
	struct denial_log *log = &node->denials;

	if (node->clocks.mono >= log->budget.until && node->usages.used[USAGE_DENIALS] > 0)
		usage_clear_events(node, USAGE_DENIALS);
	if (!client || denial_budget_advance(&client->denials, node->clocks.mono) >= DENIAL_LOG_LINES_PER_CONNECTION ||
	    !usage_count_event(node, client_principal(client), USAGE_DENIALS, DENIAL_LOG_LINES_PER_NODE,
			       denial_budget_advance(&log->budget, node->clocks.mono))) {
		log->unreported++;
		return;
	}
	client->denials.lines++;
	log->budget.lines++;
	(void)snprintf(line, sizeof line, "event=denied who=\"%s\" from=%s verb=%s%s%s%s unreported=%llu",
		       client->principal ? log_quote(client->principal, strlen(client->principal), sizeof who, who)
					 : "anybody",
		       client->address ? client->address : "unknown", verb, name.n > 0 ? " lock=\"" : "",
		       log_quote(name.bytes, name.n, sizeof lock, lock), name.n > 0 ? "\"" : "",
		       (unsigned long long)log->unreported);
	log->unreported = 0;
	turn_trace(&node->turn, replica->group, line);
}

/* The verb is the name of the message's body field, as in the metric lockd_requests_total. */
static void denial_log_message(struct replica *replica, node_connection connection, const ProtobufCMessage *message,
			       unsigned body_case, ProtobufCBinaryData name) {
	const ProtobufCFieldDescriptor *body = protobuf_c_message_descriptor_get_field(message->descriptor, body_case);

	denial_log_write(replica, connection, body ? body->name : "unknown",
			 (struct node_bytes){.bytes = name.data, .n = name.len});
}

void denial_log_request(struct replica *replica, node_connection connection, const Client__Request *request) {
	ProtobufCBinaryData name = {0};

	switch (request->body_case) {
	case CLIENT__REQUEST__BODY_SHOW: name = request->show->name; break;
	case CLIENT__REQUEST__BODY_OBSERVE: name = request->observe->name; break;
	case CLIENT__REQUEST__BODY_HISTORY: name = request->history->name; break;
	case CLIENT__REQUEST__BODY_ORDER: name = request->order->name; break;
	case CLIENT__REQUEST__BODY_LEASE: name = request->lease->name; break;
	default: break;
	}
	denial_log_message(replica, connection, &request->base, request->body_case, name);
}

/* Returns the first name of the request that its principal may not lock. */
static ProtobufCBinaryData denial_log_find_name(const struct replica *replica, const struct client *client,
						const Command__Take *take) {
	struct node_bytes who = client_principal(client);

	for (size_t i = 0; i < take->n_parts; i++) {
		ProtobufCBinaryData name = take->parts[i]->name;

		if (!state_may(replica->state, (struct state_text){.bytes = who.bytes, .n = (uint32_t)who.n},
			       STATE_MAY_LOCK, (struct state_text){.bytes = name.data, .n = (uint32_t)name.len}))
			return name;
	}
	return (ProtobufCBinaryData){0};
}

void denial_log_command(struct replica *replica, node_connection connection, struct node_bytes batch) {
	const struct client *client = client_find(replica->node, connection);
	Command__Batch *unpacked = client ? command__batch__unpack(NULL, batch.n, batch.bytes) : NULL;
	const Command__Command *command;
	ProtobufCBinaryData name = {0};

	if (!unpacked) {
		replica->node->denials.unreported++;
		return;
	}
	command = unpacked->commands[0];
	if (command->body_case == COMMAND__COMMAND__BODY_ACQUIRE)
		name = command->acquire->name;
	else if (command->body_case == COMMAND__COMMAND__BODY_TAKE)
		name = denial_log_find_name(replica, client, command->take);
	else if (command->body_case == COMMAND__COMMAND__BODY_AS && command->as->body_case == COMMAND__AS__BODY_LEASE)
		name = command->as->lease->name;
	if (command->body_case == COMMAND__COMMAND__BODY_AS)
		denial_log_message(replica, connection, &command->as->base, command->as->body_case, name);
	else
		denial_log_message(replica, connection, &command->base, command->body_case, name);
	command__batch__free_unpacked(unpacked, NULL);
}
