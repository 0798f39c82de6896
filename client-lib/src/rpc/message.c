/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/rpc/message.h"

#include "client-lib/src/base/text.h"
#include "client-lib/src/client.h"

#include "api/frame.h"

#include <lockd/admin.h>
#include <string.h>

/* Every member of the oneof is a message pointer in the same place. */
static void send_body(const struct lockd__request *request, Client__Request *message,
		      Client__Request__BodyCase body_case, void *body) {
	message->body_case = body_case;
	message->take = body;
	lockd__connection_send(request->connection, FRAME_REQUEST, request->frame_id, &message->base);
}

void lockd__send_prebuilt(const struct lockd__request *request, Client__Request *message) {
	send_body(request, message, request->command.body_case, request->command.body);
}

static Client__Open open_of(const struct lockd__request *request) {
	const struct lockd_session *session = request->session;
	const struct lockd_client *client = session->client;
	const char *host = session->whole->host;
	Client__Open open = CLIENT__OPEN__INIT;

	open.nonce = (ProtobufCBinaryData){.len = LIMIT_NONCE_BYTES, .data = (uint8_t *)request->as.open.nonce};
	open.ttl_ms = session->ttl_ms;
	open.owner = text_of(client->owner);
	open.host = text_of(host ? host : client->host);
	open.pid = host ? 0 : client->handle.pid;
	open.label = text_of(session->label);
	return open;
}

static void fill_parent(const struct lockd_session *session, Client__Request *message) {
	if (session != session->whole)
		message->parent = session->whole->opened;
}

void lockd__send_open(const struct lockd__request *request, Client__Request *message) {
	Client__Open open = open_of(request);
	Command__Guest guest = COMMAND__GUEST__INIT;

	fill_parent(request->session, message);
	if (request->slot != LOCKD__NO_SLOT) {
		guest.slot = request->slot;
		guest.stay = request->session->stay;
		guest.wish = request->session->granted ? COMMAND__GUEST__WISH__FIND : COMMAND__GUEST__WISH__HAVE;
		open.guest = &guest;
	}
	send_body(request, message, CLIENT__REQUEST__BODY_OPEN, &open);
}

void lockd__send_inherit(const struct lockd__request *request, Client__Request *message) {
	Command__Inherit inherit = *(Command__Inherit *)request->command.body;
	Client__Open open = open_of(request);
	Command__Open successor = COMMAND__OPEN__INIT;

	successor.nonce = open.nonce;
	successor.ttl_ms = open.ttl_ms;
	successor.owner = open.owner;
	successor.host = open.host;
	successor.pid = open.pid;
	successor.label = open.label;
	inherit.open = &successor;
	fill_parent(request->session, message);
	if (inherit.scope == COMMAND__INHERIT__SCOPE__SUBSESSION)
		message->stay = lockd__slot_generation(request->home);
	send_body(request, message, CLIENT__REQUEST__BODY_INHERIT, &inherit);
}

/* Identifies the migrated session by nonce, slot and generation, because its ID may have changed or be unknown. */
static void send_to_guest(const struct lockd__request *request, Command__Guest__Wish wish, Client__Request *message) {
	struct lockd__leavings *leavings = request->as.close.leavings;
	Command__Guest guest = COMMAND__GUEST__INIT;
	Client__Open open = CLIENT__OPEN__INIT;

	guest.slot = request->slot;
	guest.stay = leavings->slots[leavings->n].generation;
	guest.wish = wish;
	open.nonce = (ProtobufCBinaryData){.len = sizeof leavings->nonce, .data = leavings->nonce};
	open.ttl_ms = leavings->ttl_ms;
	open.guest = &guest;
	message->group = lockd__group_on_wire(request->home);
	send_body(request, message, CLIENT__REQUEST__BODY_OPEN, &open);
}

/* A step that precedes the close; see session/cooldown_release.h. */
static void send_cooldown_release(const struct lockd__request *request, Client__Request *message) {
	const struct lockd__cooldown_release *release = request->as.close.cooldowns->current;
	Client__SessionId id = request->as.close.cooldowns->migrated;
	Command__Give give = COMMAND__GIVE__INIT;

	if (request->slot == LOCKD__NO_SLOT) {
		id.epoch = request->as.close.epoch;
		id.group = request->group;
		id.opened = request->as.close.opened;
	} else if (id.opened == 0 || id.group != request->home->number) {
		send_to_guest(request, COMMAND__GUEST__WISH__FIND, message);
		return;
	}
	give.target = release->target;
	give.rest_ms = release->cooldown_ms;
	message->session = &id;
	message->sequence = message->floor = release->sequence;
	send_body(request, message, CLIENT__REQUEST__BODY_GIVE, &give);
}

void lockd__send_close(const struct lockd__request *request, Client__Request *message) {
	const struct lockd__cooldown_releases *cooldowns = request->as.close.cooldowns;
	bool detaches = request->kind == LOCKD__DETACH;
	Client__SessionId id = CLIENT__SESSION_ID__INIT;
	Client__Close close = CLIENT__CLOSE__INIT;
	Command__Detach detach = COMMAND__DETACH__INIT;

	if (cooldowns && cooldowns->current) {
		send_cooldown_release(request, message);
		return;
	}
	if (request->slot != LOCKD__NO_SLOT) {
		send_to_guest(request, detaches ? COMMAND__GUEST__WISH__DETACH : COMMAND__GUEST__WISH__CLOSE, message);
		return;
	}
	id.epoch = request->as.close.epoch;
	id.group = request->group;
	id.opened = request->as.close.opened;
	message->session = &id;
	message->sequence = message->floor = request->sequence;
	if (detaches)
		send_body(request, message, CLIENT__REQUEST__BODY_DETACH, &detach);
	else
		send_body(request, message, CLIENT__REQUEST__BODY_CLOSE, &close);
}

void lockd__send_acquire(const struct lockd__request *request, Client__Request *message) {
	Client__Acquire acquire = CLIENT__ACQUIRE__INIT;

	message->staged = request->as.acquire.staged;
	if (request->command.body) {
		lockd__send_prebuilt(request, message);
		return;
	}
	acquire.name = text_of(request->name);
	acquire.wait_ms = request->wait_ms;
	acquire.value = text_of(request->value);
	send_body(request, message, CLIENT__REQUEST__BODY_ACQUIRE, &acquire);
}

void lockd__send_cancel(const struct lockd__request *request, Client__Request *message) {
	Client__Cancel cancel = CLIENT__CANCEL__INIT;

	cancel.target = request->as.cancel.target_sequence;
	send_body(request, message, CLIENT__REQUEST__BODY_CANCEL, &cancel);
}

void lockd__send_release(const struct lockd__request *request, Client__Request *message) {
	Client__Release release = CLIENT__RELEASE__INIT;

	if (request->command.body) {
		lockd__send_prebuilt(request, message);
		return;
	}
	release.name = text_of(request->name);
	release.token = request->as.release.token;
	send_body(request, message, CLIENT__REQUEST__BODY_RELEASE, &release);
}

void lockd__send_lease(const struct lockd__request *request, Client__Request *message) {
	message->call = request->as.lease.call;
	if (request->as.lease.once)
		message->lease_once = (ProtobufCBinaryData){LIMIT_NONCE_BYTES, request->as.lease.once};
	if (request->as.lease.holder)
		message->lease_holder = (ProtobufCBinaryData){LIMIT_NONCE_BYTES, request->as.lease.holder};
	message->lease_version = request->as.lease.version;
	message->lease_keep_alive = request->as.lease.keep_alive;
	lockd__send_prebuilt(request, message);
}

static_assert((int)LOCKD_MEMBER_VOTER == (int)CLIENT__MEMBER_CHANGE__KIND__VOTER, "kinds are those of the wire");
static_assert((int)LOCKD_MEMBER_LEARNER == (int)CLIENT__MEMBER_CHANGE__KIND__LEARNER, "kinds are those of the wire");
static_assert((int)LOCKD_MEMBER_ABSENT == (int)CLIENT__MEMBER_CHANGE__KIND__ABSENT, "kinds are those of the wire");
static_assert((int)LOCKD_MEMBER_SAME == (int)CLIENT__MEMBER_CHANGE__KIND__SAME, "kinds are those of the wire");
static_assert((int)LOCKD_MEMBER_SPARE == (int)CLIENT__MEMBER_CHANGE__KIND__SPARE, "kinds are those of the wire");

void lockd__send_changes(const struct lockd__request *request, Client__Request *message) {
	Client__MemberChange changes[LOCKD_MEMBER_CHANGES_MAX], *pointers[LOCKD_MEMBER_CHANGES_MAX];
	Client__ChangeMembers body = CLIENT__CHANGE_MEMBERS__INIT;

	for (size_t i = 0; i < request->as.members.n_changes; i++) {
		const struct lockd_member_change *change = &request->as.members.changes[i];
		client__member_change__init(&changes[i]);
		changes[i].kind = (Client__MemberChange__Kind)change->kind;
		changes[i].node = change->node;
		changes[i].set_priority = change->set_priority != 0;
		changes[i].priority = change->set_priority ? change->priority : 0;
		changes[i].peer_address = text_of(change->peer_address);
		changes[i].client_address = text_of(change->client_address);
		pointers[i] = &changes[i];
	}
	body.n_changes = request->as.members.n_changes;
	body.changes = pointers;
	send_body(request, message, CLIENT__REQUEST__BODY_CHANGE_MEMBERS, &body);
}

void lockd__send_transfer(const struct lockd__request *request, Client__Request *message) {
	Client__TransferLeader body = CLIENT__TRANSFER_LEADER__INIT;

	body.node = request->as.transfer.target_node;
	send_body(request, message, CLIENT__REQUEST__BODY_TRANSFER_LEADER, &body);
}

static_assert((int)LOCKD_READ_LINEARIZABLE == (int)CLIENT__READ_LEVEL__LINEARIZABLE, "levels are those of the wire");
static_assert((int)LOCKD_READ_SESSION == (int)CLIENT__READ_LEVEL__SESSION, "levels are those of the wire");
static_assert((int)LOCKD_READ_STALE == (int)CLIENT__READ_LEVEL__STALE, "levels are those of the wire");

static void fill_read_level(const struct lockd__request *request, Client__Request *message) {
	uint64_t seen = request->home->seen;

	message->read_level = (Client__ReadLevel)request->as.read.level;
	if (request->as.read.level == LOCKD_READ_SESSION)
		message->at_least = request->as.read.at_least > seen ? request->as.read.at_least : seen;
}

void lockd__send_list(const struct lockd__request *request, Client__Request *message) {
	Client__List list = CLIENT__LIST__INIT;

	list.prefix = text_of(request->name);
	list.after = text_of(request->as.read.after);
	list.limit = request->as.read.limit;
	list.resting = request->as.read.resting;
	list.waits = request->as.read.waits;
	fill_read_level(request, message);
	send_body(request, message, CLIENT__REQUEST__BODY_LIST, &list);
}

void lockd__send_show(const struct lockd__request *request, Client__Request *message) {
	Client__Show show = CLIENT__SHOW__INIT;

	show.name = text_of(request->name);
	show.resting = request->as.read.resting;
	fill_read_level(request, message);
	send_body(request, message, CLIENT__REQUEST__BODY_SHOW, &show);
}

void lockd__send_sessions(const struct lockd__request *request, Client__Request *message) {
	Client__Sessions sessions = CLIENT__SESSIONS__INIT;

	sessions.limit = request->as.read.limit;
	sessions.after = request->as.read.after_opened;
	fill_read_level(request, message);
	send_body(request, message, CLIENT__REQUEST__BODY_SESSIONS, &sessions);
}

void lockd__send_status(const struct lockd__request *request, Client__Request *message) {
	Client__Status status = CLIENT__STATUS__INIT;

	send_body(request, message, CLIENT__REQUEST__BODY_STATUS, &status);
}

void lockd__send_backup(const struct lockd__request *request, Client__Request *message) {
	Client__Backup body = CLIENT__BACKUP__INIT;

	body.backup = request->as.backup.number;
	body.offset = request->as.backup.offset;
	send_body(request, message, CLIENT__REQUEST__BODY_BACKUP, &body);
}

void lockd__message_send(struct lockd_client *client, const struct lockd__request *request) {
	const struct lockd__request_type *type = lockd__request_type(request);
	struct lockd_session *session = request->session;
	Client__SessionId id = CLIENT__SESSION_ID__INIT;
	Client__Request message = CLIENT__REQUEST__INIT;

	if (request->slot != LOCKD__NO_SLOT)
		message.stay = client->map.stays[request->slot];
	else if (type->spans_group)
		message.stay = lockd__slot_generation(request->home);

	if (session && !type->opens) {
		id.epoch = session->epoch;
		id.group = session->group;
		id.opened = session->opened;
		message.session = &id;
		lockd__window_fill(&session->window, request, &message);
	} else if (!type->closes) {
		message.group = lockd__group_on_wire(request->home);
	}
	if (type->is_admin)
		message.admin_sequence = request->admin_sequence > 0 ? request->admin_sequence : 1;
	type->send(request, &message);
}
