/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/request.h"

#include "lockd/node/serve/access.h"
#include "lockd/node/serve/admission.h"
#include "api/admin_operation.h"
#include "api/frame.h"
#include "api/limits.h"
#include "lockd/node/log/backup.h"
#include "lockd/node/serve/routing.h"
#include "lockd/node/serve/field.h"
#include "lockd/node/boot/groups.h"
#include "lockd/node/serve/hello.h"
#include "lockd/node/serve/named_lease.h"
#include "lockd/node/base/memory.h"
#include "lockd/node/serve/read.h"
#include "lockd/node/replica.h"
#include "lockd/node/serve/watch.h"
#include "lockd/node/members/recovery_request.h"
#include "lockd/node/write/early_claim.h"
#include "lockd/node/write/queue_only.h"

#include <limits.h>
#include <lockd/status.h>

/* A request on its way through this file. */
struct request {
	struct replica *replica;
	struct client *client;
	uint64_t id;
	const Client__Request *body;
	const uint8_t *bytes;
	size_t n;
	bool resumed; /* it was postponed, and is the oldest such command */
};

static void request_reply(const struct request *request, int status, const char *text) {
	if (status == LOCKD_NOT_READY && membership_leader_is_new(request->replica->node->replicas[0]))
		status = LOCKD_BUSY;
	if (status == LOCKD_NOT_LEADER)
		client_redirect(request->replica, request->client->connection, request->id, text);
	else
		client_reply_status(request->replica->node, request->client->connection, request->id, status, text);
}

/* ---- Commands -----------------------------------------------------------------------------------------------------
 */

/* The bodies of both protocols, side by side; what a command points to is borrowed from the request. */
struct request_command {
	Command__Command command;
	Command__SessionId session;
	Command__As as;
	union {
		Command__Open open;
		Command__Close close;
		Command__Acquire acquire;
		Command__Cancel cancel;
		Command__Release release;
	} body;
};

static void request_fill_open(const Client__Open *from, struct request_command *ret) {
	command__open__init(&ret->body.open);
	ret->body.open.nonce = from->nonce;
	ret->body.open.ttl_ms = from->ttl_ms;
	ret->body.open.owner = from->owner;
	ret->body.open.host = from->host;
	ret->body.open.pid = from->pid;
	ret->body.open.label = from->label;
	ret->body.open.guest = from->guest;
	ret->command.body_case = COMMAND__COMMAND__BODY_OPEN;
	ret->command.open = &ret->body.open;
}

static void request_fill_acquire(const Client__Acquire *from, struct request_command *ret) {
	command__acquire__init(&ret->body.acquire);
	ret->body.acquire.name = from->name;
	ret->body.acquire.wait_ms = from->wait_ms;
	ret->body.acquire.value = from->value;
	ret->command.body_case = COMMAND__COMMAND__BODY_ACQUIRE;
	ret->command.acquire = &ret->body.acquire;
}

static void request_fill_cancel(const Client__Cancel *from, struct request_command *ret) {
	command__cancel__init(&ret->body.cancel);
	ret->body.cancel.target = from->target;
	ret->command.body_case = COMMAND__COMMAND__BODY_CANCEL;
	ret->command.cancel = &ret->body.cancel;
}

static void request_fill_release(const Client__Release *from, struct request_command *ret) {
	command__release__init(&ret->body.release);
	ret->body.release.name = from->name;
	ret->body.release.token = from->token;
	ret->command.body_case = COMMAND__COMMAND__BODY_RELEASE;
	ret->command.release = &ret->body.release;
}

/* The rest stands in the log as it comes, each message in the same place of both oneofs' numbers. */
enum { REQUEST_TO_COMMAND = COMMAND__COMMAND__BODY_TAKE - CLIENT__REQUEST__BODY_TAKE };

_Static_assert(CLIENT__REQUEST__BODY_ORDER + REQUEST_TO_COMMAND == COMMAND__COMMAND__BODY_ORDER, "one step for all");
_Static_assert(CLIENT__REQUEST__BODY_LEASE + REQUEST_TO_COMMAND == COMMAND__COMMAND__BODY_LEASE, "one step for all");
_Static_assert(CLIENT__REQUEST__BODY_SET_VALUE + REQUEST_TO_COMMAND == COMMAND__COMMAND__BODY_SET_VALUE,
	       "one step for all");

static void request_pass_on(const Client__Request *from, struct request_command *ret) {
	ret->command.body_case = (Command__Command__BodyCase)((int)from->body_case + REQUEST_TO_COMMAND);
	ret->command.take = from->take;
}

static void request_fill_close(struct request_command *ret) {
	command__close__init(&ret->body.close);
	ret->command.body_case = COMMAND__COMMAND__BODY_CLOSE;
	ret->command.close = &ret->body.close;
}

static void request_fill_body(const Client__Request *from, struct request_command *ret) {
	switch (from->body_case) {
	case CLIENT__REQUEST__BODY_OPEN: request_fill_open(from->open, ret); break;
	case CLIENT__REQUEST__BODY_ACQUIRE: request_fill_acquire(from->acquire, ret); break;
	case CLIENT__REQUEST__BODY_CANCEL: request_fill_cancel(from->cancel, ret); break;
	case CLIENT__REQUEST__BODY_RELEASE: request_fill_release(from->release, ret); break;
	case CLIENT__REQUEST__BODY_CLOSE: request_fill_close(ret); break;
	default: request_pass_on(from, ret); break;
	}
}

static void request_fill(const Client__Request *from, struct request_command *ret) {
	command__command__init(&ret->command);
	if (from->session) {
		command__session_id__init(&ret->session);
		ret->session.epoch = from->session->epoch;
		ret->session.group = from->session->group;
		ret->session.opened = from->session->opened;
		ret->command.session = &ret->session;
	}
	ret->command.sequence = from->sequence;
	ret->command.floor = from->floor;
	ret->command.park = from->park;
	ret->command.window_start = from->window_start;
	ret->command.acknowledged = from->acknowledged;
	request_fill_body(from, ret);
}

static bool request_ends_session(const Client__Request *body) {
	return body->body_case == CLIENT__REQUEST__BODY_ORDER && admin_operation_ends_session(body->order->kind);
}

/* A client cannot attach a sub-session to the session of another principal. */
static state_session_id request_parent(const struct request *request) {
	state_session_id parent = request->body->parent;

	if (parent == 0)
		return 0;
	return access_owns(request->replica->node->replicas[0], request->client->connection, parent) ? parent : 0;
}

/* Sets the fields that the leader controls. */
static void request_complete(const struct request *request, Command__Command *command) {
	switch (request->body->body_case) {
	case CLIENT__REQUEST__BODY_OPEN: command->open->parent = request_parent(request); break;
	case CLIENT__REQUEST__BODY_INHERIT: command->inherit->open->parent = request_parent(request); break;
	case CLIENT__REQUEST__BODY_TAKE: command->take->staged = request->body->staged; break;
	case CLIENT__REQUEST__BODY_ORDER:
		/* A lock name would route the operation to the group of that lock. */
		if (request_ends_session(request->body))
			command->order->name.len = 0;
		break;
	case CLIENT__REQUEST__BODY_LEASE: named_lease_complete(request->replica, request->body, command); break;
	default: break;
	}
}

/* What has no session says itself whose it is. From anybody, it comes bare. */
static void request_sign(const struct request *request, struct request_command *ret) {
	struct node_bytes principal = client_principal(request->client);
	Command__Command *command = &ret->command;
	Command__As *as = &ret->as;

	command__as__init(as);
	switch (request->body->body_case) {
	case CLIENT__REQUEST__BODY_OPEN: as->body_case = COMMAND__AS__BODY_OPEN; break;
	case CLIENT__REQUEST__BODY_INHERIT: as->body_case = COMMAND__AS__BODY_INHERIT; break;
	case CLIENT__REQUEST__BODY_ORDER: as->body_case = COMMAND__AS__BODY_ORDER; break;
	case CLIENT__REQUEST__BODY_LEASE: as->body_case = COMMAND__AS__BODY_LEASE; break;
	case CLIENT__REQUEST__BODY_SET_RULE: as->body_case = COMMAND__AS__BODY_SET_RULE; break;
	default: return;
	}
	if (as->body_case != COMMAND__AS__BODY_SET_RULE && principal.n == 0)
		return;
	as->principal = (ProtobufCBinaryData){.len = principal.n, .data = (uint8_t *)principal.bytes};
	as->open = command->open;
	command->body_case = COMMAND__COMMAND__BODY_AS;
	command->as = as;
}

/* See PENDING_LEASE. */
static struct node_bytes request_lease_note(const struct request *request) {
	const Command__Lease *lease = request->body->lease;
	struct node_bytes name = queue_only_find_name(request->replica, request->body);
	uint8_t *note;

	if (name.n == 0)
		return (struct node_bytes){.bytes = lease->nonce.data,
					   .n = lease->action == COMMAND__LEASE__ACTION__ACQUIRE ? lease->nonce.len : 0};
	note = turn_alloc(&request->replica->node->turn, LIMIT_NONCE_BYTES + name.n);
	memcpy(note, lease->nonce.data, LIMIT_NONCE_BYTES);
	memcpy(note + LIMIT_NONCE_BYTES, name.bytes, name.n);
	return (struct node_bytes){.bytes = note, .n = LIMIT_NONCE_BYTES + name.n};
}

/* Whether its answer is a session. */
static bool request_opens(const Client__Request *body) {
	if (body->body_case != CLIENT__REQUEST__BODY_OPEN)
		return body->body_case == CLIENT__REQUEST__BODY_INHERIT;
	return !body->open->guest || body->open->guest->wish <= COMMAND__GUEST__WISH__HAVE;
}

static void request_propose(const struct request *request) {
	enum pending_kind kind = request_opens(request->body) ? PENDING_OPEN : PENDING_REQUEST;
	struct request_command command;
	uint8_t batch[PENDING_REQUEST_BYTES_MAX];
	const char *limit = NULL;
	state_session_id claimant;
	struct node_bytes note;
	struct asker asker;
	struct deed deed;
	size_t bytes;
	bool reserved = false;
	int status = LOCKD_OK;

	request_fill(request->body, &command);
	request_complete(request, &command.command);
	request_sign(request, &command);
	if (request->replica->leading)
		status = destination_check(request->replica, request->body, &command.command.stay);
	bytes = pending_pack(&command.command, batch);
	if (bytes == 0) {
		request_reply(request, LOCKD_INVALID,
			      "the request is too long for a log entry; omit any fields that this type of request does "
			      "not use");
		return;
	}
	if (status == LOCKD_OK)
		status = admission_check_command(request->replica, request->client, request->body, bytes, &reserved);
	if (status == LOCKD_OK)
		status = access_check_command(request->replica, request->client, &command.command, &limit);
	if (status == LOCKD_DENIED) {
		access_deny(request->replica, request->client->connection, request->id, request->body);
		return;
	}
	if (status != LOCKD_OK) {
		request_reply(request, status, limit);
		return;
	}
	if (!admin_order_admit(request->replica, request->client->connection, request->id, request->body))
		return;
	if (request->body->body_case == CLIENT__REQUEST__BODY_ACQUIRE || request->body->body_case == CLIENT__REQUEST__BODY_TAKE)
		kind = PENDING_ACQUIRE;
	if (request->body->body_case == CLIENT__REQUEST__BODY_LEASE &&
	    !named_lease_admit(request->replica, request->client->connection, request->id, request->body))
		return;
	asker = asker_admit(request->replica->node, request->client, request->id, bytes);
	if (reserved)
		asker_use_reserve(request->replica->node, &asker);
	if (request->body->body_case == CLIENT__REQUEST__BODY_LEASE && request->body->lease_keep_alive &&
	    named_lease_queue_keep_alive(request->replica, &asker, request->body->lease))
		return;
	if (request->body->body_case == CLIENT__REQUEST__BODY_LEASE &&
	    named_lease_restarts_timer(request->replica, request->body, &asker))
		kind = PENDING_LEASE;
	note = kind == PENDING_LEASE ? request_lease_note(request) : queue_only_find_name(request->replica, request->body);
	if (request->body->body_case == CLIENT__REQUEST__BODY_LEASE && kind == PENDING_REQUEST &&
	    request->body->lease->rest_ms > 0) {
		kind = PENDING_COOLDOWN;
		note = (struct node_bytes){.bytes = request->body->lease->name.data, .n = request->body->lease->name.len};
	}
	if (request->body->body_case == CLIENT__REQUEST__BODY_LEASE && kind == PENDING_REQUEST &&
	    (claimant = early_claim_request(request->replica, request->body->lease)) != 0) {
		kind = PENDING_HANDOVER;
		note = (struct node_bytes){.bytes = (const uint8_t *)&claimant, .n = sizeof claimant};
	}
	if (request->body->body_case == CLIENT__REQUEST__BODY_ORDER ||
	    request->body->body_case == CLIENT__REQUEST__BODY_SET_RULE) {
		kind = request->body->body_case == CLIENT__REQUEST__BODY_SET_RULE || request_ends_session(request->body)
			       ? PENDING_SYNC
			       : PENDING_DEED;
		deed_write(request->replica, request->client, request->body, &deed);
		note = (struct node_bytes){.bytes = (const uint8_t *)deed.text, .n = deed.n};
	}
	pending_push_request(request->replica, kind, &asker, (struct node_bytes){.bytes = batch, .n = bytes}, note);
}

/* ---- Reads --------------------------------------------------------------------------------------------------------
 */

static void request_query(const struct request *request) {
	const char *text = NULL;
	int status = admission_check_read(request->replica, request->client, request->body, request->n, &text);
	struct asker asker;

	if (status != LOCKD_OK) {
		request_reply(request, status, text);
		return;
	}
	asker = asker_admit(request->replica->node, request->client, request->id, request->n);
	query_push_read(request->replica, &asker, request->body,
			(struct node_bytes){.bytes = request->bytes, .n = request->n});
}

/* The status may examine every connection. A node that serves no reads always reports it at once. */
static void request_status(const struct request *request) {
	struct node *node = request->replica->node;
	const char *text;

	if (!read_queue_begin_step(node, request->client) &&
	    admission_check_read(request->replica, request->client, request->body, request->n, &text) != LOCKD_NOT_LEADER) {
		request_query(request);
		return;
	}
	read_status(request->replica, request->client->connection, request->id);
	(void)read_queue_end_step(node);
}

/* One that begins waits like a read for the proof that it will hold all that was answered. */
static void request_backup(const struct request *request) {
	struct node *node = request->replica->node;
	struct field_fault fault;

	if (request->body->backup->backup > 0)
		backup_read(node, request->client, request->id, request->body->backup);
	else if (node->blocked)
		request_reply(request, LOCKD_DISK_FULL, NULL);
	else if (recovery_request_check_groups(node, fault.text, sizeof fault.text) != LOCKD_OK &&
		 access_check_read(request->replica, request->client->connection, request->body) == LOCKD_OK)
		request_reply(request, LOCKD_NOT_READY, fault.text);
	else
		request_query(request);
}

/* Ending what does not exist is done already. */
static void request_unobserve(const struct request *request) {
	node_connection connection = request->client->connection;
	uint64_t observation = request->body->unobserve->observation;

	if (!watch_unobserve(request->replica, connection, observation))
		(void)query_cancel(request->replica, connection, observation);
	request_reply(request, LOCKD_OK, NULL);
}

static void request_keep_alive(const struct request *request) {
	struct asker asker = {.connection = request->client->connection, .id = request->id};
	uint32_t sessions = (uint32_t)request->body->keep_alive->n_sessions;

	if (!request->replica->leading) {
		request_reply(request, LOCKD_NOT_LEADER, NULL);
		return;
	}
	query_push_keep_alive(request->replica, &asker, sessions,
			      (struct node_bytes){.bytes = request->bytes, .n = request->n});
}

/* ---- Members and leadership ---------------------------------------------------------------------------------------
 */

static bool request_is_admitted(const struct request *request, bool busy) {
	bool reserved = false;
	int status = admission_check_command(request->replica, request->client, request->body, request->n, &reserved);

	if (status == LOCKD_OK &&
	    access_check_read(request->replica, request->client->connection, request->body) != LOCKD_OK) {
		access_deny(request->replica, request->client->connection, request->id, request->body);
		return false;
	}
	if (status == LOCKD_OK && (busy || !groups_serves(request->replica)))
		status = LOCKD_UNSETTLED;
	if (status != LOCKD_OK)
		request_reply(request, status, NULL);
	return status == LOCKD_OK &&
	       admin_order_admit(request->replica, request->client->connection, request->id, request->body);
}

static bool request_sets_copies(const Client__Request *body) {
	return body->body_case == CLIENT__REQUEST__BODY_ARRANGE && body->arrange->kind == CLIENT__ARRANGE__KIND__COPIES;
}

static void request_change_members(const struct request *request) {
	struct asker asker;
	struct deed deed;

	if (!request_is_admitted(request, membership_is_busy(request->replica)))
		return;
	asker = asker_admit(request->replica->node, request->client, request->id, request->n);
	deed_write(request->replica, request->client, request->body, &deed);
	membership_begin(request->replica, &asker, (struct node_bytes){.bytes = request->bytes, .n = request->n},
			 (struct node_bytes){.bytes = (const uint8_t *)deed.text, .n = deed.n});
}

static void request_arrange(const struct request *request) {
	Command__Command command = COMMAND__COMMAND__INIT;
	Command__Move move = COMMAND__MOVE__INIT;
	uint8_t batch[PENDING_REQUEST_BYTES_MAX];
	struct field_fault fault;
	struct asker asker;
	struct deed deed;
	int status;

	if (!request_is_admitted(request, false))
		return;
	command.body_case = COMMAND__COMMAND__BODY_MOVE;
	command.move = &move;
	if (request->body->body_case == CLIENT__REQUEST__BODY_RECOVER)
		status = recovery_request_prepare(request->replica, request->body->recover, &command, fault.text,
						  sizeof fault.text);
	else
		status = controller_arrange(request->replica, request->body->arrange, &move, &fault);
	if (status != LOCKD_OK) {
		request_reply(request, status, fault.text);
		return;
	}
	asker = asker_admit(request->replica->node, request->client, request->id, pending_pack(&command, batch));
	deed_write(request->replica, request->client, request->body, &deed);
	pending_push_request(request->replica, PENDING_DEED, &asker, (struct node_bytes){.bytes = batch, .n = asker.bytes},
			     (struct node_bytes){.bytes = (const uint8_t *)deed.text, .n = deed.n});
}

static void request_transfer_leader(const struct request *request) {
	struct asker asker;

	if (!request_is_admitted(request, leadership_is_asked(request->replica)))
		return;
	asker = asker_admit(request->replica->node, request->client, request->id, request->n);
	audit_log_action(request->replica, request->client, "transfer-leader");
	leadership_ask(request->replica, &asker, request->body->transfer_leader->node);
}

/* ---- Frames -------------------------------------------------------------------------------------------------------
 */

/* Whether the request needs a later state machine version than the group has. A body may hold fields that this release
 * does not know, and to leave them out would do something else than was asked for. The switch has no default, so the
 * compiler reports a new request. */
static bool request_is_ahead(const struct request *request) {
	if (request->body->body_case == CLIENT__REQUEST__BODY_SET_RULE &&
	    request->body->set_rule->rule->rights & STATE_RULE_FLAGS &&
	    state_get_version(request->replica->state).current < STATE_MACHINE_VERSION_CLOSED)
		return true;
	switch (request->body->body_case) {
	case CLIENT__REQUEST__BODY__NOT_SET:
	case CLIENT__REQUEST__BODY_OPEN:
	case CLIENT__REQUEST__BODY_KEEP_ALIVE:
	case CLIENT__REQUEST__BODY_CLOSE:
	case CLIENT__REQUEST__BODY_ACQUIRE:
	case CLIENT__REQUEST__BODY_CANCEL:
	case CLIENT__REQUEST__BODY_RELEASE:
	case CLIENT__REQUEST__BODY_LIST:
	case CLIENT__REQUEST__BODY_SHOW:
	case CLIENT__REQUEST__BODY_SESSIONS:
	case CLIENT__REQUEST__BODY_STATUS:
	case CLIENT__REQUEST__BODY_OBSERVE:
	case CLIENT__REQUEST__BODY_UNOBSERVE:
	case CLIENT__REQUEST__BODY_CHANGE_MEMBERS:
	case CLIENT__REQUEST__BODY_TRANSFER_LEADER:
	case CLIENT__REQUEST__BODY_BACKUP: return false;
	case CLIENT__REQUEST__BODY_TAKE:
	case CLIENT__REQUEST__BODY_GIVE:
	case CLIENT__REQUEST__BODY_DOWNGRADE:
	case CLIENT__REQUEST__BODY_DRAW:
	case CLIENT__REQUEST__BODY_USE:
	case CLIENT__REQUEST__BODY_DETACH:
	case CLIENT__REQUEST__BODY_ATTEND:
	case CLIENT__REQUEST__BODY_WATCH:
	case CLIENT__REQUEST__BODY_HISTORY:
	case CLIENT__REQUEST__BODY_ENTRUST:
	case CLIENT__REQUEST__BODY_INHERIT:
	case CLIENT__REQUEST__BODY_ORDER:
	case CLIENT__REQUEST__BODY_SET_RULE:
	case CLIENT__REQUEST__BODY_RULES:
	case CLIENT__REQUEST__BODY_ACCESS:
	case CLIENT__REQUEST__BODY_ARRANGE:
	case CLIENT__REQUEST__BODY_GROUPS:
	case CLIENT__REQUEST__BODY_RECOVER:
	case CLIENT__REQUEST__BODY_LEASE:
	case CLIENT__REQUEST__BODY_SET_VALUE: return field_is_unknown(&request->body->take->base);
	case INT_MAX: break; /* protobuf-c adds this value to every enumeration */
	}
	return true;
}

/* A node that was removed, or is not yet a member, speaks for no cluster. Its status is its own. */
static bool request_is_for_us(const struct request *request) {
	return request->body->body_case == CLIENT__REQUEST__BODY_STATUS || members_have_us(request->replica);
}

static bool request_is_read(const Client__Request *body) {
	switch (body->body_case) {
	case CLIENT__REQUEST__BODY_LIST:
	case CLIENT__REQUEST__BODY_SHOW:
	case CLIENT__REQUEST__BODY_SESSIONS:
	case CLIENT__REQUEST__BODY_OBSERVE:
	case CLIENT__REQUEST__BODY_ATTEND:
	case CLIENT__REQUEST__BODY_WATCH:
	case CLIENT__REQUEST__BODY_HISTORY:
	case CLIENT__REQUEST__BODY_GROUPS:
	case CLIENT__REQUEST__BODY_RULES:
	case CLIENT__REQUEST__BODY_ACCESS: return true;
	default: return false;
	}
}

/* Whether the request can change the replicated state, the members or the leader. */
static bool request_is_command(const Client__Request *body) {
	switch (body->body_case) {
	case CLIENT__REQUEST__BODY_KEEP_ALIVE:
	case CLIENT__REQUEST__BODY_UNOBSERVE:
	case CLIENT__REQUEST__BODY_BACKUP:
	case CLIENT__REQUEST__BODY_STATUS: return false;
	default: return !request_is_read(body);
	}
}

static void request_dispatch(const struct request *request) {
	switch (request->body->body_case) {
	case CLIENT__REQUEST__BODY_OPEN:
	case CLIENT__REQUEST__BODY_CLOSE:
	case CLIENT__REQUEST__BODY_ACQUIRE:
	case CLIENT__REQUEST__BODY_CANCEL:
	case CLIENT__REQUEST__BODY_RELEASE: request_propose(request); break;
	case CLIENT__REQUEST__BODY_TAKE:
	case CLIENT__REQUEST__BODY_GIVE:
	case CLIENT__REQUEST__BODY_DOWNGRADE:
	case CLIENT__REQUEST__BODY_DRAW:
	case CLIENT__REQUEST__BODY_USE:
	case CLIENT__REQUEST__BODY_SET_VALUE:
	case CLIENT__REQUEST__BODY_ENTRUST:
	case CLIENT__REQUEST__BODY_DETACH:
	case CLIENT__REQUEST__BODY_INHERIT:
	case CLIENT__REQUEST__BODY_LEASE:
	case CLIENT__REQUEST__BODY_ORDER: request_propose(request); break;
	case CLIENT__REQUEST__BODY_SET_RULE:
		/* The library of 0.9.0 may write the rule to every group, and to group 1 last. That write decides. */
		if (group_sync_follows(request->replica))
			request_reply(request, LOCKD_OK, NULL);
		else
			request_propose(request);
		break;
	case CLIENT__REQUEST__BODY_KEEP_ALIVE: request_keep_alive(request); break;
	case CLIENT__REQUEST__BODY_UNOBSERVE: request_unobserve(request); break;
	case CLIENT__REQUEST__BODY_BACKUP: request_backup(request); break;
	case CLIENT__REQUEST__BODY_STATUS: request_status(request); break;
	case CLIENT__REQUEST__BODY_CHANGE_MEMBERS: request_change_members(request); break;
	case CLIENT__REQUEST__BODY_ARRANGE:
		if (request_sets_copies(request->body))
			request_change_members(request);
		else
			request_arrange(request);
		break;
	case CLIENT__REQUEST__BODY_RECOVER: request_arrange(request); break;
	case CLIENT__REQUEST__BODY_TRANSFER_LEADER: request_transfer_leader(request); break;
	default:
		if (request_is_read(request->body))
			request_query(request);
		else
			request_reply(request, LOCKD_INVALID, "body: the request type is missing or unknown");
		break;
	}
}

/* Which version the log has come to, a new leader knows once it has applied all of it. */
static int request_status_ahead(struct replica *replica, const Client__Request *body) {
	const struct state *first = replica->node->replicas[0]->state;

	if (!replica->leading)
		return LOCKD_NOT_LEADER;
	/* All members support the version of group 1, so another group is about to reach it. */
	if (first && state_get_version(replica->state).current < state_get_version(first).current)
		return admission_retry_status(body);
	return replica->ready && groups_serves(replica) && !upgrade_is_expected(replica) ? LOCKD_TOO_OLD
											 : admission_retry_status(body);
}

/* Until it has applied its first entry, a leader may lack access rules, the owners of sessions and the results of
 * earlier requests. Its commands wait here, because BUSY would make the clients slow down. */
static void request_postpone(const struct request *request) {
	bool reserved = false;
	int status = admission_check_command(request->replica, request->client, request->body, request->n, &reserved);
	struct asker asker;

	if (status != LOCKD_OK) {
		request_reply(request, status, NULL);
		return;
	}
	asker = asker_admit(request->replica->node, request->client, request->id, request->n);
	if (reserved)
		asker_use_reserve(request->replica->node, &asker);
	query_push_command(request->replica, &asker, (struct node_bytes){.bytes = request->bytes, .n = request->n});
}

static bool request_must_wait(const struct request *request) {
	const struct replica *replica = request->replica;

	return replica->leading && (!replica->ready || !TAILQ_EMPTY(&replica->queries.commands)) && !request->resumed &&
	       request_is_command(request->body);
}

static void request_serve(const struct request *request) {
	if (!request_is_for_us(request))
		request_reply(request, LOCKD_NOT_LEADER, "the node is not a member of the cluster");
	else if (request_must_wait(request))
		request_postpone(request);
	else if (request->replica->leading && access_awaits_rules(request->replica, request->client->connection) &&
		 (request_is_command(request->body) || request->body->body_case == CLIENT__REQUEST__BODY_BACKUP))
		request_reply(request, admission_retry_status(request->body),
			      "first-admin is set, and there is no access rule; 'lockctl health' has the remedy");
	else if (request_is_ahead(request))
		request_reply(request, request_status_ahead(request->replica, request->body), NULL);
	else
		request_dispatch(request);
}

void request_resume(struct replica *replica) {
	struct node *node = replica->node;
	struct query *query;

	while (replica->ready && (query = TAILQ_FIRST(&replica->queries.commands)) && turn_take_command(&node->turn)) {
		const struct request request = {
			.replica = replica,
			.client = client_find(node, query->asker.connection),
			.id = query->asker.id,
			.body = node_unpack_request(node, query->body, query->n),
			.bytes = query->body,
			.n = query->n,
			.resumed = true,
		};

		/* The command must not count twice against the limits of admission. */
		TAILQ_REMOVE(&replica->queries.commands, query, link);
		asker_settle(node, &query->asker);
		request.client->postponed--;
		request_serve(&request);
		free(query);
	}
}

static void request_handle(struct node *node, struct client *client, const struct node_event *event) {
	struct request request = {
		.client = client,
		.id = event->id,
		.bytes = event->body,
		.n = event->body_bytes,
	};
	struct field_fault fault;
	int status = LOCKD_INVALID;

	request.body = node_unpack_request(node, event->body, event->body_bytes);
	if (!request.body) {
		client_refuse(node, client, event->id, "the request cannot be decoded");
		return;
	}
	tally_request(node, client->usage, request.body->body_case);
	if (!field_find_fault(request.body, &node->config.timing, &fault))
		status = destination_find(node, request.body, &request.replica, &fault);
	if (status != LOCKD_OK) {
		client_reply_status(node, client->connection, event->id, status, fault.text);
		return;
	}
	request_serve(&request);
}

void request_recv(struct node *node, const struct node_event *event) {
	struct client *client = client_open(node, event->connection);

	client->received_at = node->clocks.boot;
	if (client->closing)
		return;
	if (!client->greeted)
		hello_recv(node, client, event);
	else if (event->type == FRAME_REQUEST)
		request_handle(node, client, event);
	else
		client_refuse(node, client, event->id, "only request frames are allowed after the handshake");
}
