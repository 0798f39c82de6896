/* SPDX-License-Identifier: Apache-2.0 */
#include "events.h"

#include "lockd/io/logging/fatal.h"

#include <stdlib.h>
#include <string.h>

struct events_visitor {
	struct events_visitor *next;
	struct node_visitor visitor;
	char texts[];
};

struct node_event *events_add(struct events *events, enum node_event_kind kind) {
	if (events->n == events->max) {
		events->max = events->max ? 2 * events->max : 64;
		events->all = fatal_realloc(events->all, events->max * sizeof *events->all);
	}
	events->all[events->n] = (struct node_event){.kind = kind};
	return &events->all[events->n++];
}

void events_add_visitor(struct events *events, node_connection connection, const struct node_visitor *visitor) {
	size_t principal_bytes = strlen(visitor->principal) + 1, address_bytes = strlen(visitor->address) + 1;
	struct events_visitor *copy = fatal_alloc(sizeof *copy + principal_bytes + address_bytes);
	struct node_event *event = events_add(events, NODE_CLIENT_MET);

	copy->visitor = *visitor;
	copy->visitor.principal = memcpy(copy->texts, visitor->principal, principal_bytes);
	copy->visitor.address = memcpy(copy->texts + principal_bytes, visitor->address, address_bytes);
	copy->next = events->visitors;
	events->visitors = copy;
	event->connection = connection;
	event->visitor = &copy->visitor;
}

static void forget_visitors(struct events *events) {
	struct events_visitor *visitor;

	while ((visitor = events->visitors)) {
		events->visitors = visitor->next;
		free(visitor);
	}
}

void events_drop_frames(struct events *events, uint32_t peer) {
	size_t n = 0;

	for (size_t i = 0; i < events->n; i++) {
		if (events->all[i].kind != NODE_PEER_FRAME || events->all[i].peer != peer)
			events->all[n++] = events->all[i];
	}
	events->n = n;
}

void events_clear(struct events *events) {
	forget_visitors(events);
	if (events->max > EVENTS_KEPT)
		events_deinit(events);
	events->n = 0;
}

void events_deinit(struct events *events) {
	forget_visitors(events);
	free(events->all);
	*events = (struct events){0};
}
