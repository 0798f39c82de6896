/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/rpc/message.h"

#include "client-lib/src/client.h"

#include "api/frame.h"

#include <assert.h>
#include <lockd/admin.h>
#include <string.h>

/* NULL becomes the empty string. */
static ProtobufCBinaryData text_of(const char *text) {
	if (!text)
		text = "";
	return (ProtobufCBinaryData){.len = strlen(text), .data = (uint8_t *)text};
}

static void send_open(struct lockd_client *client, const struct lockd__request *request, Client__Request *message) {
	Client__Open open = CLIENT__OPEN__INIT;
	Command__Open heir = COMMAND__OPEN__INIT;
	Command__Guest guest = COMMAND__GUEST__INIT;
	Command__Inherit inherit;

	open.nonce = (ProtobufCBinaryData){.len = sizeof request->nonce, .data = (uint8_t *)request->nonce};
	open.ttl_ms = request->session->ttl_ms;
	open.owner = text_of(client->owner);
	open.host = text_of(client->host);
	open.pid = client->pid;
	open.label = text_of(request->session->label);
	message->group = lockd__group_on_wire(request->home);
	message->body_case = CLIENT__REQUEST__BODY_OPEN;
	message->open = &open;
	if (request->session != request->session->whole)
		message->parent = request->session->whole->opened;
	if (request->slot != LOCKD__NO_SLOT) {
		guest.slot = request->slot;
		guest.stay = request->session->stay;
		guest.wish = request->session->granted ? COMMAND__GUEST__WISH__FIND : COMMAND__GUEST__WISH__HAVE;
		open.guest = &guest;
	}
	if (request->command.body) {
		inherit = *(Command__Inherit *)request->command.body;
		heir.nonce = open.nonce;
		heir.ttl_ms = open.ttl_ms;
		heir.owner = open.owner;
		heir.host = open.host;
		heir.pid = open.pid;
		heir.label = open.label;
		inherit.open = &heir;
		message->body_case = CLIENT__REQUEST__BODY_INHERIT;
		message->inherit = &inherit;
	}
	lockd__connection_send(request->connection, FRAME_REQUEST, request->frame_id, &message->base);
}

/* Every member of the oneof is a message pointer in the same place. */
static void send_command(const struct lockd__request *request, Client__Request *message) {
	message->body_case = request->command.body_case;
	message->take = (Command__Take *)request->command.body;
	message->call = request->call;
	lockd__connection_send(request->connection, FRAME_REQUEST, request->frame_id, &message->base);
}

static void send_close(const struct lockd__request *request, Client__Request *message) {
	Client__SessionId id = CLIENT__SESSION_ID__INIT;
	Client__Close close = CLIENT__CLOSE__INIT;

	id.epoch = request->epoch;
	id.group = request->group;
	id.opened = request->opened;
	message->session = &id;
	message->sequence = message->floor = request->sequence;
	if (request->command.body) {
		send_command(request, message);
		return;
	}
	message->body_case = CLIENT__REQUEST__BODY_CLOSE;
	message->close = &close;
	lockd__connection_send(request->connection, FRAME_REQUEST, request->frame_id, &message->base);
}

/* Identifies the migrated session by nonce, slot and generation, because its ID may have changed or be unknown. */
static void send_to_guest(const struct lockd__request *request, Command__Guest__Wish wish, Client__Request *message) {
	struct lockd__leavings *leavings = request->leavings;
	Command__Guest guest = COMMAND__GUEST__INIT;
	Client__Open open = CLIENT__OPEN__INIT;

	guest.slot = request->slot;
	guest.stay = leavings->slots[leavings->n].generation;
	guest.wish = wish;
	open.nonce = (ProtobufCBinaryData){.len = sizeof leavings->nonce, .data = leavings->nonce};
	open.ttl_ms = leavings->ttl_ms;
	open.guest = &guest;
	message->group = lockd__group_on_wire(request->home);
	message->body_case = CLIENT__REQUEST__BODY_OPEN;
	message->open = &open;
	lockd__connection_send(request->connection, FRAME_REQUEST, request->frame_id, &message->base);
}

/* A step that precedes the close; see session/cooldown_release.h. */
static void send_cooldown_release(const struct lockd__request *request, Client__Request *message) {
	const struct lockd__cooldown_release *release = request->cooldowns->current;
	Client__SessionId id = request->cooldowns->migrated;
	Command__Give give = COMMAND__GIVE__INIT;

	if (request->slot == LOCKD__NO_SLOT) {
		id.epoch = request->epoch;
		id.group = request->group;
		id.opened = request->opened;
	} else if (id.opened == 0 || id.group != request->home->number) {
		send_to_guest(request, COMMAND__GUEST__WISH__FIND, message);
		return;
	}
	give.target = release->target;
	give.rest_ms = release->cooldown_ms;
	message->session = &id;
	message->sequence = message->floor = release->sequence;
	message->body_case = CLIENT__REQUEST__BODY_GIVE;
	message->give = &give;
	lockd__connection_send(request->connection, FRAME_REQUEST, request->frame_id, &message->base);
}

static void send_in_session(const struct lockd__request *request, Client__Request *message) {
	struct lockd_session *session = request->session;
	Client__SessionId id = CLIENT__SESSION_ID__INIT;
	Client__Acquire acquire = CLIENT__ACQUIRE__INIT;
	Client__Cancel cancel = CLIENT__CANCEL__INIT;
	Client__Release release = CLIENT__RELEASE__INIT;

	id.epoch = session->epoch;
	id.group = session->group;
	id.opened = session->opened;
	message->session = &id;
	lockd__window_fill(&session->window, request, message);
	message->staged = request->staged;
	if (request->command.body) {
		send_command(request, message);
		return;
	}
	switch (request->kind) {
	case LOCKD__ACQUIRE:
		message->body_case = CLIENT__REQUEST__BODY_ACQUIRE;
		message->acquire = &acquire;
		acquire.name = text_of(request->name);
		acquire.wait_ms = request->wait_ms;
		acquire.value = text_of(request->value);
		break;
	case LOCKD__CANCEL:
		message->body_case = CLIENT__REQUEST__BODY_CANCEL;
		message->cancel = &cancel;
		cancel.target = request->target_sequence;
		break;
	default:
		assert(request->kind == LOCKD__RELEASE);
		message->body_case = CLIENT__REQUEST__BODY_RELEASE;
		message->release = &release;
		release.name = text_of(request->name);
		release.token = request->token;
		break;
	}
	lockd__connection_send(request->connection, FRAME_REQUEST, request->frame_id, &message->base);
}

_Static_assert((int)LOCKD_MEMBER_VOTER == (int)CLIENT__MEMBER_CHANGE__KIND__VOTER, "kinds are those of the wire");
_Static_assert((int)LOCKD_MEMBER_LEARNER == (int)CLIENT__MEMBER_CHANGE__KIND__LEARNER, "kinds are those of the wire");
_Static_assert((int)LOCKD_MEMBER_ABSENT == (int)CLIENT__MEMBER_CHANGE__KIND__ABSENT, "kinds are those of the wire");
_Static_assert((int)LOCKD_MEMBER_SAME == (int)CLIENT__MEMBER_CHANGE__KIND__SAME, "kinds are those of the wire");

static void send_changes(const struct lockd__request *request, Client__Request *message) {
	Client__MemberChange changes[LOCKD_MEMBER_CHANGES_MAX], *pointers[LOCKD_MEMBER_CHANGES_MAX];
	Client__ChangeMembers body = CLIENT__CHANGE_MEMBERS__INIT;

	for (size_t i = 0; i < request->n_changes; i++) {
		const struct lockd_member_change *change = &request->changes[i];
		client__member_change__init(&changes[i]);
		changes[i].kind = (Client__MemberChange__Kind)change->kind;
		changes[i].node = change->node;
		changes[i].set_priority = change->set_priority != 0;
		changes[i].priority = change->set_priority ? change->priority : 0;
		changes[i].peer_address = text_of(change->peer_address);
		changes[i].client_address = text_of(change->client_address);
		pointers[i] = &changes[i];
	}
	body.n_changes = request->n_changes;
	body.changes = pointers;
	message->body_case = CLIENT__REQUEST__BODY_CHANGE_MEMBERS;
	message->change_members = &body;
	lockd__connection_send(request->connection, FRAME_REQUEST, request->frame_id, &message->base);
}

static void send_transfer(const struct lockd__request *request, Client__Request *message) {
	Client__TransferLeader body = CLIENT__TRANSFER_LEADER__INIT;

	body.node = request->target_node;
	message->body_case = CLIENT__REQUEST__BODY_TRANSFER_LEADER;
	message->transfer_leader = &body;
	lockd__connection_send(request->connection, FRAME_REQUEST, request->frame_id, &message->base);
}

_Static_assert((int)LOCKD_READ_LINEARIZABLE == (int)CLIENT__READ_LEVEL__LINEARIZABLE, "levels are those of the wire");
_Static_assert((int)LOCKD_READ_SESSION == (int)CLIENT__READ_LEVEL__SESSION, "levels are those of the wire");
_Static_assert((int)LOCKD_READ_STALE == (int)CLIENT__READ_LEVEL__STALE, "levels are those of the wire");

static void send_read(const struct lockd__request *request, Client__Request *message) {
	Client__List list = CLIENT__LIST__INIT;
	Client__Show show = CLIENT__SHOW__INIT;
	Client__Sessions sessions = CLIENT__SESSIONS__INIT;
	Client__Status status = CLIENT__STATUS__INIT;
	uint64_t seen = request->home->seen;

	message->read_level = (Client__ReadLevel)request->level;
	if (request->level == LOCKD_READ_SESSION)
		message->at_least = request->at_least > seen ? request->at_least : seen;
	if (request->command.body) {
		send_command(request, message);
		return;
	}
	switch (request->kind) {
	case LOCKD__LIST:
		message->body_case = CLIENT__REQUEST__BODY_LIST;
		message->list = &list;
		list.prefix = text_of(request->name);
		list.after = text_of(request->after);
		list.limit = request->limit;
		list.resting = request->resting;
		break;
	case LOCKD__SHOW:
		message->body_case = CLIENT__REQUEST__BODY_SHOW;
		message->show = &show;
		show.name = text_of(request->name);
		show.resting = request->resting;
		break;
	case LOCKD__SESSIONS:
		message->body_case = CLIENT__REQUEST__BODY_SESSIONS;
		message->sessions = &sessions;
		sessions.limit = request->limit;
		sessions.after = request->after_opened;
		break;
	default:
		assert(request->kind == LOCKD__STATUS);
		message->body_case = CLIENT__REQUEST__BODY_STATUS;
		message->status = &status;
		break;
	}
	lockd__connection_send(request->connection, FRAME_REQUEST, request->frame_id, &message->base);
}

static void send_backup(const struct lockd__request *request, Client__Request *message) {
	Client__Backup body = CLIENT__BACKUP__INIT;

	body.backup = request->backup;
	body.offset = request->offset;
	message->body_case = CLIENT__REQUEST__BODY_BACKUP;
	message->backup = &body;
	lockd__connection_send(request->connection, FRAME_REQUEST, request->frame_id, &message->base);
}

static void send_outside_session(const struct lockd__request *request, Client__Request *message) {
	message->group = lockd__group_on_wire(request->home);
	switch (request->kind) {
	case LOCKD__CHANGE_MEMBERS: send_changes(request, message); break;
	case LOCKD__TRANSFER_LEADER: send_transfer(request, message); break;
	case LOCKD__BACKUP: send_backup(request, message); break;
	default: send_read(request, message); break;
	}
}

void lockd__message_send(struct lockd_client *client, const struct lockd__request *request) {
	Client__Request message = CLIENT__REQUEST__INIT;

	if (request->slot != LOCKD__NO_SLOT)
		message.stay = client->map.stays[request->slot];
	else if (request->kind == LOCKD__LIST || request->kind == LOCKD__SESSIONS || request->kind == LOCKD__BACKUP ||
		 lockd__request_inherit_scope(request) == COMMAND__INHERIT__SCOPE__SUBSESSION)
		message.stay = lockd__group_stay(request->home);

	if (request->kind == LOCKD__OPEN)
		send_open(client, request, &message);
	else if (request->cooldowns && request->cooldowns->current)
		send_cooldown_release(request, &message);
	else if (request->kind == LOCKD__CLOSE && request->slot != LOCKD__NO_SLOT)
		send_to_guest(request,
			      request->command.body ? COMMAND__GUEST__WISH__DETACH : COMMAND__GUEST__WISH__CLOSE,
			      &message);
	else if (request->kind == LOCKD__CLOSE)
		send_close(request, &message);
	else if (request->session)
		send_in_session(request, &message);
	else
		send_outside_session(request, &message);
}
