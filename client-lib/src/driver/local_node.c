/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/driver/local_node.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"
#include "client-lib/src/session/lease_call.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

enum {
	PAUSE_US = 1000 * 1000,
	PAUSE_US_MAX = 32 * PAUSE_US, /* for a server that rejects the client, and may log each attempt */
	PATIENCE_US = 2 * 1000 * 1000,
};

void lockd__local_node_start(struct lockd__local_node *node, struct lockd_client *client, const char *file) {
	(void)snprintf(node->file, sizeof node->file, "%.*s", (int)sizeof node->file - 1, file);
	node->path = (struct lockd__path){.kind = LOCKD__PATH_LOCAL, .address = LOCKD__LOCAL_ADDRESS};
	(void)snprintf(node->origin, sizeof node->origin,
		       "; the endpoints are those in %.159s unless LOCKD_ENDPOINTS is set%s", file,
		       client->ignored_settings);
	client->ignored_settings = node->origin;
	node->pause_us = PAUSE_US;
	client->withholds_acquires = true;
}

static void format_id(const uint8_t id[LIMIT_UUID_BYTES], char ret[2 * LIMIT_UUID_BYTES + 1]) {
	for (size_t i = 0; i < LIMIT_UUID_BYTES; i++)
		(void)snprintf(ret + 2 * i, 3, "%02x", id[i]);
}

static void publish_error(const struct lockd__local_node *node, struct lockd_client *client) {
	char configured[2 * LIMIT_UUID_BYTES + 1], local[2 * LIMIT_UUID_BYTES + 1];

	format_id(client->transport.incarnation, configured);
	format_id(client->transport.local_incarnation, local);
	(void)snprintf(
		client->error, sizeof client->error,
		"%s names the cluster %s at %.100s, but a node of the cluster %s answers at " LOCKD__LOCAL_ADDRESS
		"; set LOCKD_ENDPOINTS to the addresses of the intended cluster",
		node->file, configured, client->transport.paths[0].address, local);
	client->error_order = client->next_order;
}

/* Returns false if the request needs no refusal. Otherwise any request may have ended or moved. */
static bool refuse(const struct lockd__local_node *node, struct lockd_client *client, struct lockd__request *request) {
	if (!lockd__request_acquires(request) || lockd__request_cancellation(request))
		return false;
	publish_error(node, client);
	if (request->kind == LOCKD__LEASE) {
		lockd__lease_call_give_up((struct lockd__lease_call *)request->command.body, LOCKD_WRONG_CLUSTER);
	} else {
		request->as.acquire.wrong_cluster = true;
		lockd__request_cancel(client, request);
	}
	return true;
}

/* This includes the waiters, because a standby would otherwise take over in the wrong cluster. */
static void refuse_acquires(const struct lockd__local_node *node, struct lockd_client *client) {
	struct lockd__request key = {0}, *request;

	for (struct lockd__group *group = client->groups; group < client->groups + client->n_groups; group++)
		for (request = RB_MIN(lockd__waiting, &group->waiting); request;)
			request = refuse(node, client, request) ? RB_MIN(lockd__waiting, &group->waiting)
								: RB_NEXT(lockd__waiting, &group->waiting, request);
	while ((request = RB_NFIND(lockd__sent, &client->sent, &key))) {
		key.frame_id = request->frame_id + 1;
		(void)refuse(node, client, request);
	}
}

/* The connection stays open once the node has answered, so its end shows that the node has stopped. */
static int64_t keep_dialling(struct lockd__local_node *node, struct lockd_client *client, int64_t now_us) {
	struct lockd__path *path = &node->path;

	if (node->dial_us == LOCKD__NEVER && !lockd__path_find_connection(&client->transport, path)) {
		const bool has_refused = path->rotation > 0 && !path->is_reached;

		node->pause_us = has_refused ? MIN(2 * node->pause_us, PAUSE_US_MAX) : PAUSE_US;
		node->dial_us = now_us + node->pause_us;
		node->is_foreign = node->is_foreign && path->is_reached;
		path->is_reached = false;
		path->rotation = 0;
	}
	if (node->dial_us <= now_us) {
		lockd__connection_dial(&client->transport, path, 0, NULL);
		lockd__client_kick(client);
		node->dial_us = LOCKD__NEVER;
	}
	return node->dial_us;
}

int64_t lockd__local_node_tick(struct lockd__local_node *node, struct lockd_client *client) {
	struct lockd__transport *transport = &client->transport;
	const struct lockd__path *path = &node->path;
	int64_t now_us, next_us;
	bool was_foreign = node->is_foreign, is_undecided;

	if (!node->file[0] || client->handle.closing)
		return LOCKD__NEVER;
	now_us = lockd__clock_us();
	if (node->patience_end_us == 0)
		node->patience_end_us = now_us + PATIENCE_US;
	if (path->is_reached && transport->settled)
		node->is_foreign = memcmp(transport->local_incarnation, transport->incarnation, LIMIT_UUID_BYTES) != 0;
	if (path->is_reached && transport->settled && !node->is_foreign) {
		struct lockd__connection *connection = lockd__path_find_connection(transport, path);

		node->file[0] = '\0';
		if (connection)
			lockd__connection_fail(connection, "the node is a member of the cluster");
		client->withholds_acquires = false;
		lockd__client_kick(client);
		return LOCKD__NEVER;
	}

	next_us = keep_dialling(node, client, now_us);
	is_undecided = !path->is_tried && now_us < node->patience_end_us;
	if (client->withholds_acquires != (node->is_foreign || path->is_reached || is_undecided)) {
		client->withholds_acquires = !client->withholds_acquires;
		lockd__client_kick(client);
	}
	if (node->is_foreign)
		refuse_acquires(node, client);
	/* A program that already holds its lock would never see the error. */
	if (node->is_foreign && !was_foreign) {
		char text[sizeof client->error];

		publish_error(node, client);
		memcpy(text, client->error, sizeof text);
		lockd__driver_unlock(client);
		lockd__driver_warn("lockd: cannot acquire locks: %s\n", text);
		lockd__driver_lock(client);
	}
	return is_undecided ? MIN(next_us, node->patience_end_us) : next_us;
}
