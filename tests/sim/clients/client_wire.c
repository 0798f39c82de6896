/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/clients/client_wire.h"

#include "api/admin_operation.h"
#include "api/client.pb-c.h"
#include "api/frame.h"
#include "tests/sim/clients/client_move.h"
#include "tests/sim/clients/client_pending_requests.h"
#include "tests/sim/clients/client_lock_options.h"
#include "tests/sim/util/memory.h"
#include "tests/sim/reference_model/model.h"
#include "tests/sim/sim.h"

#include <assert.h>
#include <inttypes.h>
#include <lockd/status.h>
#include <sha2.h>
#include <stdio.h>
#include <string.h>

/* All that a request may point to while it is packed. */
struct wire {
	Client__Request request;
	Client__SessionId session;
	Client__Open open;
	Command__Guest guest;
	Client__KeepAlive keep_alive;
	Client__Close close;
	Client__Acquire acquire;
	Client__Cancel cancel;
	Client__Release release;
	Client__List list;
	Client__Show show;
	Client__Observe observe;
	Client__Attend attend;
	Command__Take take;
	Command__Part parts[SIM_LOCKS_MAX], *part_pointers[SIM_LOCKS_MAX];
	char part_names[SIM_LOCKS_MAX][16];
	Command__Give give;
	Command__Downgrade downgrade;
	Command__Draw draw;
	Command__Use use;
	Command__Entrust entrust;
	uint8_t digest[SHA256_DIGEST_LENGTH];
	Command__Detach detach;
	Command__Inherit inherit;
	Command__Open heir;
	Command__Order order;
	char name[16], value[LIMIT_VALUE_BYTES_MAX];
	ProtobufCBinaryData name_bytes, value_bytes;
};

static void wire_init(const struct sim *sim, const struct client *client, const struct client_request *request,
		      struct wire *wire) {
	client__request__init(&wire->request);
	client__session_id__init(&wire->session);
	wire->session.epoch = sim->epoch;
	wire->session.group = client->group;
	wire->request.group = client->group == SIM_GROUP ? 0 : client->group;
	wire->request.stay = request->stay;
	wire->session.opened = request->session;
	wire->name_bytes = (ProtobufCBinaryData){model_name_of(request->lock, wire->name, sizeof(wire->name)),
						 (uint8_t *)wire->name};
	bool switchover = client_request_is_switchover(request);
	size_t n = (size_t)snprintf(wire->value, sizeof(wire->value), "c%u-%" PRIu64,
				    switchover ? request->target.program : client->program,
				    switchover ? request->target.sequence : request->sequence);
	if ((request->kind == CLIENT_ACQUIRE || switchover) && n < sim->plan.value_bytes) {
		memset(wire->value + n, '.', sim->plan.value_bytes - n);
		n = sim->plan.value_bytes;
	}
	wire->value_bytes = (ProtobufCBinaryData){n, (uint8_t *)wire->value};
}

static void wire_open(struct client *client, const struct client_request *request, struct wire *wire) {
	client__open__init(&wire->open);
	wire->open.nonce = (ProtobufCBinaryData){LIMIT_NONCE_BYTES, client->nonce};
	wire->open.ttl_ms = client->ttl_ms;
	wire->open.owner = wire->value_bytes;
	wire->request.body_case = CLIENT__REQUEST__BODY_OPEN;
	wire->request.open = &wire->open;
	if (!client_is_guest(client))
		return;
	command__guest__init(&wire->guest);
	wire->guest.slot = client->guest.slot;
	wire->guest.stay = client->guest.stay;
	wire->guest.wish = (Command__Guest__Wish)request->wish;
	wire->open.guest = &wire->guest;
}

static void wire_take(const struct client_request *request, struct wire *wire) {
	const struct client_terms *terms = &request->terms;

	command__take__init(&wire->take);
	wire->take.parts = wire->part_pointers;
	for (uint32_t l = 0; l < SIM_LOCKS_MAX; l++) {
		if (!client_terms_name(terms, request->lock, l))
			continue;
		size_t i = wire->take.n_parts++;
		size_t n = model_name_of(l, wire->part_names[i], sizeof(wire->part_names[i]));
		command__part__init(&wire->parts[i]);
		wire->parts[i].name = (ProtobufCBinaryData){n, (uint8_t *)wire->part_names[i]};
		wire->parts[i].permits = terms->permits;
		wire->parts[i].of = terms->of;
		wire->part_pointers[i] = &wire->parts[i];
	}
	wire->take.wait_ms = request->wait_ms;
	wire->take.value = wire->value_bytes;
	wire->take.delay_ms = terms->delay_ms;
	wire->take.hold_ms = terms->hold_ms;
	wire->take.keep = terms->keep;
	wire->take.decline_rest = terms->decline_rest;
	wire->take.decline_circle = terms->decline_circle;
	wire->request.body_case = CLIENT__REQUEST__BODY_TAKE;
	wire->request.take = &wire->take;
	wire->request.staged = client_terms_are_staged(terms);
}

static void wire_give(const struct client_request *request, struct wire *wire) {
	command__give__init(&wire->give);
	wire->give.target = request->argument;
	wire->give.rest_ms = request->wait_ms;
	wire->request.body_case = CLIENT__REQUEST__BODY_GIVE;
	wire->request.give = &wire->give;
}

static void wire_entrust(const struct client_request *request, struct wire *wire) {
	SHA2_CTX context;

	SHA256Init(&context);
	SHA256Update(&context, (const uint8_t *)&request->secret, sizeof(request->secret));
	SHA256Final(wire->digest, &context);
	command__entrust__init(&wire->entrust);
	wire->entrust.digest = (ProtobufCBinaryData){sizeof(wire->digest), wire->digest};
	wire->entrust.linger_ms = request->wait_ms;
	wire->request.body_case = CLIENT__REQUEST__BODY_ENTRUST;
	wire->request.entrust = &wire->entrust;
}

static void wire_inherit(struct client *client, struct client_request *request, struct wire *wire) {
	command__open__init(&wire->heir);
	wire->heir.nonce = (ProtobufCBinaryData){LIMIT_NONCE_BYTES, client->nonce};
	wire->heir.ttl_ms = client->ttl_ms;
	wire->heir.owner = wire->value_bytes;
	command__inherit__init(&wire->inherit);
	wire->inherit.open = &wire->heir;
	wire->inherit.from = request->argument;
	wire->inherit.secret = (ProtobufCBinaryData){sizeof(request->secret), (uint8_t *)&request->secret};
	wire->request.body_case = CLIENT__REQUEST__BODY_INHERIT;
	wire->request.inherit = &wire->inherit;
}

static void wire_order(const struct client_request *request, struct wire *wire) {
	command__order__init(&wire->order);
	wire->order.kind = (Command__Order__Kind)request->wait_ms;
	if (admin_operation_ends_session(wire->order.kind)) {
		wire->order.session = request->argument;
	} else {
		wire->order.name = wire->name_bytes;
		wire->order.token = wire->order.kind == COMMAND__ORDER__KIND__WAKE ? 0 : request->argument;
	}
	if (client_request_is_switchover(request))
		wire->order.value = wire->value_bytes;
	wire->request.body_case = CLIENT__REQUEST__BODY_ORDER;
	wire->request.order = &wire->order;
}

static void wire_session_request(const struct client *client, const struct client_request *request, struct wire *wire) {
	wire->request.session = &wire->session;
	wire->request.sequence = request->sequence;
	wire->request.floor = request == &client->late ? 1 : client_floor(client, request);
	switch (request->kind) {
	case CLIENT_ACQUIRE:
		if (request->terms.take) {
			wire_take(request, wire);
			break;
		}
		client__acquire__init(&wire->acquire);
		wire->acquire.name = wire->name_bytes;
		wire->acquire.value = wire->value_bytes;
		wire->acquire.wait_ms = request->wait_ms;
		wire->request.body_case = CLIENT__REQUEST__BODY_ACQUIRE;
		wire->request.acquire = &wire->acquire;
		break;
	case CLIENT_RELEASE:
		if (request->terms.take) {
			wire_give(request, wire);
			break;
		}
		client__release__init(&wire->release);
		wire->release.name = wire->name_bytes;
		wire->release.token = request->argument;
		wire->request.body_case = CLIENT__REQUEST__BODY_RELEASE;
		wire->request.release = &wire->release;
		break;
	case CLIENT_CANCEL:
		client__cancel__init(&wire->cancel);
		wire->cancel.target = request->argument;
		wire->request.body_case = CLIENT__REQUEST__BODY_CANCEL;
		wire->request.cancel = &wire->cancel;
		break;
	case CLIENT_DOWNGRADE:
		command__downgrade__init(&wire->downgrade);
		wire->downgrade.target = request->argument;
		wire->request.body_case = CLIENT__REQUEST__BODY_DOWNGRADE;
		wire->request.downgrade = &wire->downgrade;
		break;
	case CLIENT_DRAW:
		command__draw__init(&wire->draw);
		wire->draw.target = request->argument;
		wire->request.body_case = CLIENT__REQUEST__BODY_DRAW;
		wire->request.draw = &wire->draw;
		break;
	case CLIENT_USE:
		command__use__init(&wire->use);
		wire->use.target = request->argument;
		wire->request.body_case = CLIENT__REQUEST__BODY_USE;
		wire->request.use = &wire->use;
		break;
	case CLIENT_ENTRUST: wire_entrust(request, wire); break;
	case CLIENT_DETACH:
		command__detach__init(&wire->detach);
		wire->request.body_case = CLIENT__REQUEST__BODY_DETACH;
		wire->request.detach = &wire->detach;
		break;
	default:
		client__close__init(&wire->close);
		wire->request.body_case = CLIENT__REQUEST__BODY_CLOSE;
		wire->request.close = &wire->close;
		break;
	}
}

static void wire_read(const struct client_request *request, struct wire *wire) {
	switch (request->kind) {
	case CLIENT_SHOW:
		client__show__init(&wire->show);
		wire->show.name = wire->name_bytes;
		wire->request.body_case = CLIENT__REQUEST__BODY_SHOW;
		wire->request.show = &wire->show;
		break;
	case CLIENT_LIST:
		client__list__init(&wire->list);
		wire->request.body_case = CLIENT__REQUEST__BODY_LIST;
		wire->request.list = &wire->list;
		break;
	case CLIENT_OBSERVE:
		client__observe__init(&wire->observe);
		wire->observe.name = wire->name_bytes;
		wire->observe.after = request->argument;
		wire->request.body_case = CLIENT__REQUEST__BODY_OBSERVE;
		wire->request.observe = &wire->observe;
		break;
	case CLIENT_ATTEND:
		client__attend__init(&wire->attend);
		wire->request.session = &wire->session;
		wire->request.body_case = CLIENT__REQUEST__BODY_ATTEND;
		wire->request.attend = &wire->attend;
		break;
	case CLIENT_ORDER: wire_order(request, wire); break;
	default:
		client__keep_alive__init(&wire->keep_alive);
		wire->keep_alive.epoch = wire->session.epoch;
		wire->keep_alive.group = wire->session.group;
		wire->keep_alive.n_sessions = 1;
		wire->keep_alive.sessions = &wire->session.opened;
		wire->request.body_case = CLIENT__REQUEST__BODY_KEEP_ALIVE;
		wire->request.keep_alive = &wire->keep_alive;
		break;
	}
}

const char *client_kind_name(enum client_kind kind) {
	static const char *const names[] = {
		[CLIENT_HELLO] = "hello",     [CLIENT_OPEN] = "open",       [CLIENT_KEEP_ALIVE] = "keep-alive",
		[CLIENT_ACQUIRE] = "acquire", [CLIENT_RELEASE] = "release", [CLIENT_CANCEL] = "cancel",
		[CLIENT_CLOSE] = "close",     [CLIENT_SHOW] = "show",       [CLIENT_LIST] = "list",
		[CLIENT_OBSERVE] = "observe", [CLIENT_DOWNGRADE] = "downgrade", [CLIENT_DRAW] = "draw",
		[CLIENT_USE] = "use",         [CLIENT_ENTRUST] = "entrust", [CLIENT_DETACH] = "detach",
		[CLIENT_INHERIT] = "inherit", [CLIENT_ATTEND] = "attend",   [CLIENT_ORDER] = "order",
	};
	return names[kind] ? names[kind] : "nothing";
}

static uint64_t remember(struct sim *sim, struct client *client, const struct client_request *request) {
	uint64_t id = ++client->next_frame;
	client->frames =
		memory_fit(client->frames, &client->frames_size, id % CLIENT_FRAMES_MAX + 1, sizeof(*client->frames));
	client->frames[id % CLIENT_FRAMES_MAX] = (struct client_frame){
		.id = id, .connection = client->connection, .sent = sim->now, .group = client->group, .request = *request};
	return id;
}

void client_wire_send(struct sim *sim, struct client *client, struct client_request *request) {
	struct wire wire;
	uint8_t packed[512 + LIMIT_VALUE_BYTES_MAX];

	if (request->sends++ == 0)
		request->stay = client_move_stay(client, request);
	request->sent = sim->now;
	request->connection = client->connection;
	sim->totals.requests++;
	sim->totals.retries += request->sends > 1;

	wire_init(sim, client, request, &wire);
	if (request->kind == CLIENT_OPEN)
		wire_open(client, request, &wire);
	else if (request->kind == CLIENT_INHERIT)
		wire_inherit(client, request, &wire);
	else if (request->sequence)
		wire_session_request(client, request, &wire);
	else
		wire_read(request, &wire);
	assert(client__request__get_packed_size(&wire.request) <= sizeof(packed));
	size_t n = client__request__pack(&wire.request, packed);
	uint64_t id = remember(sim, client, request);
	if (request->kind == CLIENT_OBSERVE)
		client->observation.frame = id;
	TRACE("c%u > n%u %s id=%" PRIu64 " session=%" PRIx64 " seq=%" PRIu64 " floor=%" PRIu64 " lock=%u arg=%" PRIu64,
	      client->id, client->node, client_kind_name(request->kind), id, request->session, request->sequence,
	      wire.request.floor, request->lock, request->argument);
	network_client_to_node(sim, client->connection, FRAME_REQUEST, id, packed, n);
}

void client_wire_hello(struct sim *sim, struct client *client, uint32_t toward) {
	Client__Hello hello = CLIENT__HELLO__INIT;
	uint8_t packed[64];

	hello.protocol_min = PROTOCOL_VERSION_MIN;
	hello.protocol_max = PROTOCOL_VERSION_MAX;
	hello.follows = true;
	hello.status_max = LOCKD_MOVED;
	hello.toward = toward;
	size_t n = client__hello__pack(&hello, packed);
	uint64_t id = remember(sim, client, &(struct client_request){.kind = CLIENT_HELLO});
	network_client_to_node(sim, client->connection, FRAME_HELLO, id, packed, n);
}
