/* SPDX-License-Identifier: Apache-2.0 */
#include "hello.h"

#include "api/bytes.h"
#include "api/frame.h"
#include "api/limits.h"
#include "api/peer.pb-c.h"
#include "api/text.h"
#include "api/wire.h"
#include "common/log/log.h"

#include <arpa/inet.h>
#include <assert.h>
#include <errno.h>
#include <lockd/status.h>
#include <stdio.h>
#include <string.h>

_Static_assert(LIMIT_DIAL_ADDRESS_BYTES_MAX + 1 == ADDRESS_BYTES_MAX, "an accepted address can be dialled");

static bool is_uuid_or_none(const ProtobufCBinaryData *bytes) {
	return bytes->len == 0 || bytes->len == LIMIT_UUID_BYTES;
}

static bool is_well_formed(const Peer__Hello *hello) {
	for (size_t i = 0; i < hello->n_replaces; i++)
		if (hello->replaces[i].len != LIMIT_UUID_BYTES)
			return false;
	if (hello->n_further % 3 != 0 || hello->n_further / 3 >= LIMIT_GROUPS_MAX)
		return false;
	return hello->n_replaces <= LIMIT_PAST_STORES_MAX && is_uuid_or_none(&hello->past_incarnation) &&
	       hello->store.len == LIMIT_UUID_BYTES && is_uuid_or_none(&hello->incarnation) && hello->node > 0 &&
	       hello->protocol_min <= hello->protocol_max &&
	       (hello->snapshot_digest.len == 0 || hello->snapshot_digest.len == SNAPSHOT_DIGEST_BYTES);
}

static void take_address(const ProtobufCBinaryData *from, char out[ADDRESS_BYTES_MAX]) {
	char text[ADDRESS_BYTES_MAX];

	out[0] = '\0';
	if (from->len == 0 || from->len >= ADDRESS_BYTES_MAX || memchr(from->data, '\0', from->len))
		return;
	memcpy(text, from->data, from->len);
	text[from->len] = '\0';
	if (address_is_dialable(text))
		memcpy(out, text, from->len + 1);
}

/* Leaves `out` empty unless `from` is an IP address. */
static void take_resolved_address(const ProtobufCBinaryData *from, struct lookup_address *out) {
	struct lookup_address address = {0};
	struct in6_addr parsed;

	if (from->len == 0 || from->len >= sizeof address.number)
		return;
	memcpy(address.number, from->data, from->len);
	address.family = strchr(address.number, ':') ? AF_INET6 : AF_INET;
	if (inet_pton(address.family, address.number, &parsed) == 1)
		*out = address;
}

static void take_relayed(const Peer__Hello *from, struct hello *to) {
	for (size_t i = 0; i < from->n_relayed && to->n_relayed < LIMIT_NODES_MAX; i++) {
		struct hello_relayed relayed = {.node = from->relayed[i]->node};

		take_resolved_address(&from->relayed[i]->address, &relayed.address);
		if (relayed.address.number[0])
			to->relayed[to->n_relayed++] = relayed;
	}
}

/* Who belongs to a cluster has no past that concerns others. */
static void take_past(const Peer__Hello *from, struct hello *to) {
	if (!to->blank)
		return;
	to->n_replaces = from->n_replaces;
	for (size_t i = 0; i < from->n_replaces; i++)
		memcpy(to->replaces[i].bytes, from->replaces[i].data, LIMIT_UUID_BYTES);
	if (from->past_incarnation.len > 0)
		memcpy(to->past_incarnation.bytes, from->past_incarnation.data, LIMIT_UUID_BYTES);
}

static void take_memory(const Peer__Hello *from, struct node_memory *to) {
	for (size_t i = 0; i < from->n_further; i += 3)
		to->further[to->n_further++] = (struct node_memory_group){
			.term = from->further[i], .vote = (uint32_t)from->further[i + 1], .last = from->further[i + 2]};
}

static size_t pack_memory(const struct node_memory *memory, uint64_t out[3 * LIMIT_GROUPS_MAX]) {
	size_t n = 0;

	for (uint32_t i = 0; i < memory->n_further; i++) {
		out[n++] = memory->further[i].term;
		out[n++] = memory->further[i].vote;
		out[n++] = memory->further[i].last;
	}
	return n;
}

/* false: nobody is called that. */
static bool take_visitor(const Peer__Visitor *from, struct hello_visitor *to) {
	if (from->principal.len >= sizeof to->principal || (from->principal.len > 0 && !text_is_valid(from->principal.data, from->principal.len)))
		return false;
	if (from->principal.len > 0)
		memcpy(to->principal, from->principal.data, from->principal.len);
	(void)log_clean(from->address.data, from->address.len, to->address, sizeof to->address);
	to->plain = from->plain;
	return true;
}

enum { UNDONE_ENTRY_BYTES = LIMIT_UUID_BYTES + 4 };

static void take_undone(const ProtobufCBinaryData *entries, struct successors *ret) {
	for (ret->n = 0; ret->n < SUCCESSORS_MAX && ret->n < entries->len / UNDONE_ENTRY_BYTES; ret->n++) {
		const uint8_t *entry = entries->data + ret->n * UNDONE_ENTRY_BYTES;
		struct successor *successor = &ret->all[ret->n];

		*successor = (struct successor){.address = SUCCESSOR_ADDRESS_UNKNOWN,
						.round = bytes_get_u32(entry + LIMIT_UUID_BYTES)};
		memcpy(successor->cluster.bytes, entry, LIMIT_UUID_BYTES);
	}
}

static size_t pack_undone(const struct successors *undone, uint8_t *out) {
	for (size_t i = 0; i < undone->n; i++) {
		memcpy(out + i * UNDONE_ENTRY_BYTES, undone->all[i].cluster.bytes, LIMIT_UUID_BYTES);
		bytes_put_u32(out + i * UNDONE_ENTRY_BYTES + LIMIT_UUID_BYTES, undone->all[i].round);
	}
	return undone->n * UNDONE_ENTRY_BYTES;
}

int hello_unpack(const uint8_t *body, size_t n, struct arena *arena, struct hello *ret) {
	Peer__Hello *hello;

	if (arena_reset(arena, n) < 0)
		return -EBADMSG;
	hello = peer__hello__unpack(&arena->allocator, n, body);
	if (!hello || !is_well_formed(hello))
		return -EBADMSG;

	*ret = (struct hello){
		.protocol_min = hello->protocol_min,
		.protocol_max = hello->protocol_max,
		.blank = hello->incarnation.len == 0,
		.epoch = hello->epoch,
		.node = hello->node,
		.memory = {.boot_count = hello->boot_count,
			   .boot = hello->boot,
			   .term = hello->term,
			   .vote = hello->vote,
			   .last = hello->last},
		.to = hello->to,
		.purpose = hello->purpose,
		.status = hello->status,
		.forgetful = hello->forgetful,
		.copied = hello->copied,
		.leader = hello->leader,
		.supersedes = hello->supersedes,
		.revocations = hello->revocations,
		.unheard = hello->unheard,
		.join_only = hello->join_only,
	};
	memcpy(ret->store.bytes, hello->store.data, LIMIT_UUID_BYTES);
	if (!ret->blank)
		memcpy(ret->incarnation.bytes, hello->incarnation.data, LIMIT_UUID_BYTES);
	take_memory(hello, &ret->memory);
	take_past(hello, ret);
	log_clean(hello->text.data, hello->text.len, ret->text, sizeof ret->text);
	take_address(&hello->peer_address, ret->peer_address);
	take_address(&hello->client_address, ret->client_address);
	take_resolved_address(&hello->resolved_address, &ret->resolved_address);
	take_relayed(hello, ret);
	take_address(&hello->leader_address, ret->leader_address);
	take_address(&hello->superseded_at, ret->superseded_at);
	take_undone(&hello->undone, &ret->undone);
	if (hello->successor.len == LIMIT_UUID_BYTES) {
		memcpy(ret->successor.bytes, hello->successor.data, LIMIT_UUID_BYTES);
		ret->successor_round = hello->successor_round;
	}
	if (hello->snapshot_digest.len > 0) {
		memcpy(ret->snapshot.bytes, hello->snapshot_digest.data, SNAPSHOT_DIGEST_BYTES);
		ret->snapshot_offset = hello->snapshot_offset;
	}
	return hello->visitor && !take_visitor(hello->visitor, &ret->visitor) ? -EBADMSG : 0;
}

static ProtobufCBinaryData binary(const void *bytes, size_t n) {
	return (ProtobufCBinaryData){.data = (uint8_t *)bytes, .len = n};
}

bool hello_waits_for_its_cluster(const struct hello *hello) {
	return hello->blank && node_uuid_is_set(&hello->past_incarnation);
}

size_t hello_pack(const struct hello *hello, uint8_t *out) {
	uint8_t undone[SUCCESSORS_MAX * UNDONE_ENTRY_BYTES];
	Peer__Hello packed = PEER__HELLO__INIT;
	ProtobufCBinaryData replaces[LIMIT_PAST_STORES_MAX];
	uint64_t further[3 * LIMIT_GROUPS_MAX];
	Peer__Visitor visitor = PEER__VISITOR__INIT;
	Peer__RelayedAddress relayed[LIMIT_NODES_MAX], *relayed_list[LIMIT_NODES_MAX];

	packed.protocol_min = hello->protocol_min;
	packed.protocol_max = hello->protocol_max;
	packed.incarnation = binary(hello->incarnation.bytes, hello->blank ? 0 : LIMIT_UUID_BYTES);
	packed.epoch = hello->epoch;
	packed.node = hello->node;
	packed.store = binary(hello->store.bytes, LIMIT_UUID_BYTES);
	packed.boot_count = hello->memory.boot_count;
	packed.boot = hello->memory.boot;
	packed.term = hello->memory.term;
	packed.vote = hello->memory.vote;
	packed.last = hello->memory.last;
	packed.n_further = pack_memory(&hello->memory, further);
	packed.further = further;
	packed.to = hello->to;
	packed.purpose = hello->purpose;
	packed.peer_address = wire_text(hello->peer_address);
	packed.client_address = wire_text(hello->client_address);
	packed.resolved_address = wire_text(hello->resolved_address.number);
	packed.n_relayed = hello->n_relayed;
	packed.relayed = relayed_list;
	for (size_t i = 0; i < hello->n_relayed; i++) {
		relayed[i] = (Peer__RelayedAddress)PEER__RELAYED_ADDRESS__INIT;
		relayed[i].node = hello->relayed[i].node;
		relayed[i].address = wire_text(hello->relayed[i].address.number);
		relayed_list[i] = &relayed[i];
	}
	packed.status = hello->status;
	packed.forgetful = hello->forgetful;
	packed.copied = hello->copied;
	packed.text = wire_text(hello->text);
	packed.snapshot_digest = binary(hello->snapshot.bytes, hello->snapshot_offset > 0 ? SNAPSHOT_DIGEST_BYTES : 0);
	packed.snapshot_offset = hello->snapshot_offset;
	packed.leader = hello->leader;
	packed.leader_address = wire_text(hello->leader_address);
	packed.supersedes = hello->supersedes;
	packed.revocations = hello->revocations;
	packed.unheard = hello->unheard;
	packed.join_only = hello->join_only;
	packed.superseded_at = wire_text(hello->superseded_at);
	packed.successor = binary(hello->successor.bytes, hello->successor_round > 0 ? LIMIT_UUID_BYTES : 0);
	packed.successor_round = hello->successor_round;
	packed.undone = binary(undone, pack_undone(&hello->undone, undone));
	packed.n_replaces = hello->blank ? hello->n_replaces : 0;
	packed.replaces = replaces;
	for (size_t i = 0; i < packed.n_replaces; i++)
		replaces[i] = binary(hello->replaces[i].bytes, LIMIT_UUID_BYTES);
	packed.past_incarnation =
		binary(hello->past_incarnation.bytes, hello_waits_for_its_cluster(hello) ? LIMIT_UUID_BYTES : 0);
	if (hello->purpose == PEER_PURPOSE_CLIENT) {
		visitor.principal = wire_text(hello->visitor.principal);
		visitor.address = wire_text(hello->visitor.address);
		visitor.plain = hello->visitor.plain;
		packed.visitor = &visitor;
	}
	assert(peer__hello__get_packed_size(&packed) <= HELLO_BYTES_MAX);
	return peer__hello__pack(&packed, out);
}

static const struct raft_member *member_of(const struct raft_configuration *members, uint32_t node) {
	for (uint16_t i = 0; members && i < members->n; i++) {
		if (members->members[i].node == node)
			return &members->members[i];
	}
	return NULL;
}

/* The cluster that it belongs to, or will only belong to; NULL: any. */
static const struct node_uuid *cluster_of(const struct hello *hello) {
	if (!hello->blank)
		return &hello->incarnation;
	return hello_waits_for_its_cluster(hello) ? &hello->past_incarnation : NULL;
}

/* One of them waits for its cluster, and the other one is not of that. */
static bool stays_apart(const struct hello *own, const struct hello *theirs) {
	const struct node_uuid *ours = cluster_of(own), *other = cluster_of(theirs);

	if (!hello_waits_for_its_cluster(own) && !hello_waits_for_its_cluster(theirs))
		return false;
	return !ours || !other || memcmp(ours, other, sizeof *ours) != 0;
}

/* 0, or what is wrong before anybody's membership counts. */
static int judge_basics(const struct hello *own, const struct hello *theirs, char text[160]) {
	if (theirs->protocol_min > PROTOCOL_VERSION_MAX) {
		snprintf(text, 160,
			 "node %u supports protocol versions %u to %u, but node %u supports %u to %u: upgrade node %u",
			 theirs->node, theirs->protocol_min, theirs->protocol_max, own->node, PROTOCOL_VERSION_MIN,
			 PROTOCOL_VERSION_MAX, own->node);
		return LOCKD_PROTOCOL;
	}
	if (theirs->node == own->node)
		snprintf(text, 160, "both ends are configured as node %u: check the node IDs and peer addresses",
			 own->node);
	else if (theirs->to != 0 && theirs->to != own->node)
		snprintf(text, 160, "node %u answers at the address of node %u: check the peer addresses", own->node,
			 theirs->to);
	else if (!own->blank && !theirs->blank && !node_uuid_equals(&own->incarnation, &theirs->incarnation))
		snprintf(text, 160,
			 "node %u and node %u belong to different clusters: one of the data directories is wrong or "
			 "predates a forced recovery",
			 own->node, theirs->node);
	else if (stays_apart(own, theirs))
		snprintf(
			text, 160,
			"node %u is being repaired and can only rejoin its original cluster, but node %u is not in "
			"that cluster",
			hello_waits_for_its_cluster(theirs) ? theirs->node : own->node,
			hello_waits_for_its_cluster(theirs) ? own->node : theirs->node);
	else
		return LOCKD_OK;
	return LOCKD_WRONG_CLUSTER;
}

/* Our configuration may be the outdated one: whoever belongs to the cluster may lead it, unless we know who does. */
static bool may_lead(const struct hello *theirs, const struct hello_view *view) {
	if (theirs->blank || view->standing == HELLO_LEADS)
		return false;
	return view->standing != HELLO_FOLLOWS || view->leader == theirs->node;
}

/* Somebody whom our configuration does not name. */
static void judge_outsider(const struct hello *theirs, const struct hello_view *view, struct hello_verdict *ret) {
	if (may_lead(theirs, view))
		return;
	ret->status = LOCKD_WRONG_CLUSTER;
	if (theirs->blank) {
		ret->candidate = theirs->peer_address[0] != '\0';
		snprintf(ret->text, sizeof ret->text, "node %u is not a member yet: run lockctl cluster add %u",
			 theirs->node, theirs->node);
	} else if (view->standing == HELLO_LEADS) {
		snprintf(ret->text, sizeof ret->text,
			 "node %u is not a member of the cluster any more: stop it, and run lockd reset on it",
			 theirs->node);
	} else {
		/* In the same words everywhere: the caller reports it once. */
		snprintf(ret->text, sizeof ret->text, "node %u is not a member, as far as this node knows",
			 theirs->node);
	}
}

static bool stands_in_place_of(const struct hello *hello, const struct raft_member *member) {
	for (size_t i = 0; i < hello->n_replaces; i++)
		if (memcmp(hello->replaces[i].bytes, member->store.bytes, LIMIT_UUID_BYTES) == 0)
			return true;
	return false;
}

/* A member under another store: installed anew, maybe also added anew, or a folder in the wrong place. */
static void judge_double(const struct hello *theirs, const struct raft_member *member, const struct hello_view *view,
			 struct hello_verdict *ret) {
	if (may_lead(theirs, view))
		return;
	/* A member that lost its folder calls like one that is to be added, and can be once it is removed. */
	ret->status = LOCKD_WRONG_CLUSTER;
	ret->candidate = theirs->blank && theirs->peer_address[0] != '\0';
	if (stands_in_place_of(theirs, member))
		snprintf(ret->text, sizeof ret->text,
			 "node %u is replacing its corrupt data directory: the node rejoins automatically when the "
			 "leader has registered the new directory",
			 theirs->node);
	else
		snprintf(ret->text, sizeof ret->text,
			 "node %u has a different data directory than when it joined the cluster", theirs->node);
}

/* As far as it knows. Who has no vote counts nobody's, so it may hear whoever knows more: what a node that has just
 * joined knows is the founding, and whoever leads by now may have another data folder than the founder of that number.
 */
static bool has_vote(const struct hello *own, const struct raft_configuration *members) {
	const struct raft_member *self = member_of(members, own->node);

	return self && memcmp(self->store.bytes, own->store.bytes, LIMIT_UUID_BYTES) == 0 &&
	       (self->roles & (RAFT_ROLE_VOTER | RAFT_ROLE_VOTER_OUTGOING)) != 0;
}

/* Protocol 1 covers many releases. `revocations` came with state machine version 14, which every member must support. */
static bool is_too_old(const struct hello *theirs) {
	return theirs->protocol_max < PROTOCOL_VERSION_MIN || (theirs->protocol_max == 1 && !theirs->revocations);
}

/* The leader still learns of the node, so that it can name the cause when an operator adds or promotes it. */
static void refuse_too_old(const struct hello *own, const struct hello *theirs, struct hello_verdict *ret) {
	ret->joining = ret->status == LOCKD_OK && !own->blank;
	ret->too_old = true;
	ret->status = LOCKD_PROTOCOL;
	snprintf(ret->text, sizeof ret->text,
		 "node %u runs a release that is too old for this cluster: upgrade lockd on it, and restart it",
		 theirs->node);
}

void hello_judge(const struct hello *own, const struct hello *theirs, const struct hello_view *view,
		 struct hello_verdict *ret) {
	const struct raft_member *member = member_of(view->members, theirs->node);

	*ret = (struct hello_verdict){0};
	ret->status = judge_basics(own, theirs, ret->text);
	if (ret->status != LOCKD_OK)
		return;
	if (own->blank) {
		/* Whoever belongs to a cluster may let us in. */
		if (!view->listed && theirs->blank) {
			ret->status = LOCKD_WRONG_CLUSTER;
			snprintf(ret->text, sizeof ret->text,
				 "node %u belongs to no cluster yet and has no peer line for node %u", own->node,
				 theirs->node);
		}
	} else if (theirs->blank || has_vote(own, view->members)) {
		if (!member)
			judge_outsider(theirs, view, ret);
		else if (memcmp(member->store.bytes, theirs->store.bytes, LIMIT_UUID_BYTES) != 0)
			judge_double(theirs, member, view, ret);
	}
	if (is_too_old(theirs))
		refuse_too_old(own, theirs, ret);
}
