/* SPDX-License-Identifier: Apache-2.0 */
#include "greeting.h"

#include "api/limits.h"
#include "duplicate_node.h"
#include "lockd/io/logging/fatal.h"
#include "common/log/log.h"
#include "lockd/io/metrics.h"
#include "proxy.h"
#include "peer_auth.h"
#include "peer_snapshots.h"
#include "succession.h"

#include <lockd/status.h>
#include <stdio.h>
#include <string.h>

static void send_hello(struct link *link, uint8_t type, const struct hello *hello) {
	uint8_t body[HELLO_BYTES_MAX];
	size_t n = hello_pack(hello, body);

	connection_send(link->connection, type, 0, body, n);
	connection_flush(link->connection);
}

static void relay_addresses(const struct peers *peers, struct hello *hello) {
	const struct peer *peer;

	TAILQ_FOREACH (peer, &peers->table.all, next) {
		const struct address_hint *hint = announced_address_hint(&peer->announced, peer->peer_address);

		if (hint && peer->standing == PEER_MEMBER && peer->outbound && !peer->elsewhere &&
		    hello->n_relayed < LIMIT_NODES_MAX)
			hello->relayed[hello->n_relayed++] = (struct hello_relayed){peer->node, hint->address};
	}
}

/* A node that is connected has announced its address itself. */
static void take_relayed_addresses(struct peers *peers, const struct link *link, const struct hello *hello) {
	for (const struct hello_relayed *relayed = hello->relayed; relayed < hello->relayed + hello->n_relayed; relayed++) {
		struct peer *peer = peer_table_find(&peers->table, relayed->node);

		if (peer && peer->standing == PEER_MEMBER && !peer->outbound && !peer->inbound &&
		    announced_address_on_relay(&peer->announced, peer->peer_address, &relayed->address,
					       connection_remote(link->connection)))
			link_dial_soon(peers, peer);
	}
}

/* Whether this link replaces an outbound one because of a silence, and the peer's own connection is still silent, or
 * has had a reset that the peer may have missed. An uninitialized peer has nothing to send. */
static bool is_unheard(const struct peers *peers, const struct link *link) {
	const struct peer *peer = link->peer;

	return link->purpose == PEER_PURPOSE_RAFT && peer->outbound && !peer->reachable && !peer->hello.blank &&
	       (!peer->inbound ||
		connection_received_at(peer->inbound->connection) + PEERS_SILENCE_MS_MAX * 1000 <= peers->now);
}

void greeting_begin(struct peers *peers, struct link *link) {
	struct hello hello = peers->own;

	hello.to = link->peer->node;
	hello.purpose = link->purpose;
	hello.unheard = is_unheard(peers, link);
	relay_addresses(peers, &hello);
	if (link->passage)
		hello.visitor = link->passage->visitor;
	link->kind = LINK_GREETING;
	/* Whoever waits for the answer to a question has a deadline himself. */
	link->deadline = peers_after_ms(peers, link->purpose == PEER_PURPOSE_LOOK ? PEERS_LOOK_MS_MAX : LIMIT_HELLO_MS);
	send_hello(link, FRAME_HELLO, &hello);
	connection_start(link->connection);
}

/* ---- Judging ------------------------------------------------------------------------------------------------------
 */

static void judge(const struct peers *peers, const struct hello *theirs, struct hello_verdict *ret) {
	struct hello_view view = {.listed = peer_table_find(&peers->table, theirs->node) != NULL};
	struct raft_status status;
	raft_index index;

	if (!peers->own.blank) {
		const struct raft *raft = node_raft(peers->node, NODE_GROUP_MEMBERS);

		view.members = raft_members(raft, &index);
		raft_get_status(raft, &status);
		view.leader = status.leader;
		if (status.role == RAFT_LEADER)
			view.leader = peers->own.node;
		if (status.role == RAFT_LEADER && status.commit >= status.term_start && status.commit >= index)
			view.standing = HELLO_LEADS;
		else
			view.standing = view.leader > 0 ? HELLO_FOLLOWS : HELLO_LOST;
	}
	hello_judge(&peers->own, theirs, &view, ret);
}

bool greeting_would_welcome(const struct peers *peers, const struct peer *peer) {
	struct hello_verdict verdict;

	judge(peers, &peer->hello, &verdict);
	return verdict.status == LOCKD_OK;
}

/* A non-member may send Raft messages, because it may be a leader that this node does not know yet. It must not name
 * a client's principal. If this node only lags, the client gets LOCKD_UNREACHABLE from the proxy and tries again. */
static void judge_proxy(const struct peers *peers, const struct hello *theirs, struct hello_verdict *verdict) {
	if (verdict->status != LOCKD_OK || theirs->purpose != PEER_PURPOSE_CLIENT ||
	    proxy_is_member(peers, &(struct proxy){theirs->node, theirs->store}))
		return;
	verdict->status = LOCKD_WRONG_CLUSTER;
	snprintf(verdict->text, sizeof verdict->text,
		 "node %u cannot proxy clients, because node %u does not know it as a member", theirs->node,
		 peers->own.node);
}

/* What the process before has sent and nobody has taken yet: heard behind the judgement it would never be held against
 * the disk. */
static void forget_process(struct peers *peers, const struct hello *theirs, struct events *events) {
	struct peer *peer = peer_table_find(&peers->table, theirs->node);

	if (!peer || peer->hello.memory.boot == theirs->memory.boot)
		return;
	events_drop_frames(events, peer->node);
	if (peer->inbound) {
		peer->inbound->deaf = true;
		connection_close(peer->inbound->connection, "the peer has restarted");
	}
}

/* Before anything else of that process is heard. */
static void judge_memory(const struct peers *peers, const struct hello *theirs, struct hello_verdict *verdict) {
	const char *loss;

	if (verdict->status != LOCKD_OK)
		return;
	loss = node_judge_memory(peers->node, theirs->node, &theirs->store, &theirs->memory);
	if (!loss)
		return;
	verdict->status = LOCKD_WRONG_CLUSTER;
	verdict->forgetful = true;
	metrics_add(METRICS_OLD_COPIES, 1);
	snprintf(verdict->text, sizeof verdict->text, "node %u's data directory was rolled back: %s",
		 theirs->node, loss);
}

/* Nothing speaks against it. */
static void take_process(struct peers *peers, const struct hello *theirs, enum node_meeting meeting,
			 struct events *events) {
	node_meet_process(peers->node, theirs->node, &theirs->store, &theirs->memory, meeting);
	forget_process(peers, theirs, events);
}

static void accept_accusation(struct peers *peers, const struct hello *hello) {
	peers->copied = hello->copied;
	snprintf(peers->accusation, sizeof peers->accusation, "%s", hello->text);
}

static void meet(const struct peers *peers, struct peer *peer, const struct hello *hello) {
	peer->hello = *hello;
	peer->met_at = peers->now;
	peer->met = true;
}

/* Whoever is refused has not been met, and says all the same that there is a cluster. */
static void note_cluster(struct peers *peers, const struct hello *hello) {
	const struct peer *peer = peer_table_find(&peers->table, hello->node);

	if (peers->own.blank && peer && peer->standing == PEER_LISTED &&
	    (!hello->blank || hello_waits_for_its_cluster(hello)))
		peers->cluster_seen = true;
}

/* The leader alone can add a node, and has to have been called by it. */
static void name_leader(const struct peers *peers, struct hello *answer) {
	const struct peer *leader;
	struct raft_status status;

	raft_get_status(node_raft(peers->node, NODE_GROUP_MEMBERS), &status);
	leader = peer_table_find(&peers->table, status.leader);
	if (!leader)
		return;
	answer->leader = leader->node;
	snprintf(answer->leader_address, sizeof answer->leader_address, "%s", peer_table_address(leader));
}

static void answer_hello(struct peers *peers, struct link *link, const struct hello_verdict *verdict) {
	struct hello answer = peers->own;

	if (verdict->candidate || verdict->joining)
		name_leader(peers, &answer);
	if (verdict->status == LOCKD_OK && link->peer)
		relay_addresses(peers, &answer);
	answer.status = (uint32_t)verdict->status;
	answer.forgetful = verdict->forgetful;
	answer.copied = verdict->copied;
	answer.supersedes = verdict->supersedes;
	snprintf(answer.text, sizeof answer.text, "%s", verdict->text);
	if (verdict->status == LOCKD_OK && link->purpose == PEER_PURPOSE_SNAPSHOT && peers->gathering) {
		answer.snapshot = peers->gathering->digest;
		answer.snapshot_offset = peers->gathering->n;
	}
	send_hello(link, FRAME_HELLO_REPLY, &answer);
}

/* ---- Whoever dials us ---------------------------------------------------------------------------------------------
 */

static struct refusal *find_refusal(struct peers *peers, uint32_t node) {
	for (size_t i = 0; i < PEERS_REFUSALS_MAX; i++) {
		if (peers->refusals[i].node == node)
			return &peers->refusals[i];
	}
	return NULL;
}

/* A node that keeps calling is reported once, and again when the reason is another one. */
static bool is_news(struct peers *peers, uint32_t node, const char *text) {
	struct refusal *refusal = find_refusal(peers, node);
	bool known = refusal && strcmp(refusal->text, text) == 0;

	if (!refusal)
		refusal = &peers->refusals[peers->next_refusal++ % PEERS_REFUSALS_MAX];
	refusal->node = node;
	snprintf(refusal->text, sizeof refusal->text, "%s", text);
	return !known;
}

static void tell_of_candidate(struct peers *peers, const struct hello *hello, const struct hello_verdict *verdict,
			      struct events *events) {
	struct caller *caller = fatal_alloc(sizeof *caller);

	memcpy(caller->peer_address, hello->peer_address, sizeof caller->peer_address);
	memcpy(caller->client_address, hello->client_address, sizeof caller->client_address);
	caller->met = (struct node_met){.node = hello->node,
					.store = hello->store,
					.peer_address = caller->peer_address,
					.client_address = caller->client_address,
					.replaces = caller->replaces,
					.n_replaces = hello->n_replaces,
					.joining = verdict->joining,
					.too_old = verdict->too_old};
	memcpy(caller->replaces, hello->replaces, sizeof caller->replaces);
	LIST_INSERT_HEAD(&peers->callers, caller, next);
	events_add(events, NODE_PEER_MET)->met = &caller->met;
}

static void refuse(struct peers *peers, struct link *link, const struct hello *hello,
		   struct hello_verdict *verdict) {
	if (verdict->status != LOCKD_BUSY && is_news(peers, hello->node, verdict->text))
		link_complain_of_stranger(peers, link, verdict->text);
	verdict->supersedes = !hello->blank && node_replaces(peers->node, &hello->incarnation);
	answer_hello(peers, link, verdict);
	link->deaf = true;
	connection_finish(link->connection);
}

static void welcome(struct peers *peers, struct link *link, struct peer *peer, const struct hello *hello,
		    const struct hello_verdict *verdict) {
	struct refusal *refusal = find_refusal(peers, peer->node);

	if (refusal)
		*refusal = (struct refusal){0};
	connection_set_frame_bytes_max(link->connection, LIMIT_FRAME_BYTES_MAX);
	peers->n_strangers--;
	link->peer = peer;
	link->store = hello->store;
	link->boot = hello->memory.boot;
	link->purpose = hello->purpose;
	if (hello->purpose == PEER_PURPOSE_SNAPSHOT) {
		peer_snapshots_expect(peers, link);
		answer_hello(peers, link, verdict);
		return;
	}
	answer_hello(peers, link, verdict);
	if (hello->purpose == PEER_PURPOSE_CLIENT) {
		passing_welcome(peers, link, &hello->visitor);
		return;
	}
	meet(peers, peer, hello);
	succession_on_handshake(peers, hello);
	if (peer->inbound)
		link_replace(peers, peer->inbound);
	link->kind = LINK_INBOUND;
	link->deadline = UINT64_MAX;
	peer->inbound = link;
	if (hello->unheard && peer->outbound && !peer->attempt) {
		log_warning("peer receives nothing from this node, reconnecting: peer=%u", peer->node);
		peer->reachable = false;
		peer->moved = true;
	}
	if (announced_address_on_inbound(&peer->announced, hello, connection_remote(link->connection)))
		link_dial_soon(peers, peer);
	take_relayed_addresses(peers, link, hello);
	/* It is up, so there is no reason to wait out a long pause. */
	if (!peer->outbound && !peer->attempt) {
		peer->backoff_ms = PEER_BACKOFF_MS_MIN;
		link_dial_later(peers, peer);
	}
}

/* A member of that number has another store, but this node has no vote yet and hears whoever knows more. */
static bool is_another_machine(const struct peers *peers, const struct hello *hello) {
	struct node_member member;

	return peer_table_find_member(peers->node, hello->node, &member) &&
	       !node_uuid_equals(&member.store, &hello->store);
}

/* The peer that it claims to be; somebody whom the table does not have becomes a guest. NULL: not possible. */
static struct peer *seat(struct peers *peers, const struct hello *hello) {
	struct peer *peer = peer_table_find(&peers->table, hello->node);

	if (peer && peer->standing == PEER_MEMBER && hello->peer_address[0] && is_another_machine(peers, hello))
		peer_table_set_addresses(peer, hello->peer_address, hello->client_address);
	if (peer && peer->standing != PEER_LEAVING && peer->standing != PEER_GUEST)
		return peer;
	if (!hello->peer_address[0])
		return NULL;
	if (!peer) {
		if (peer_table_count(&peers->table, PEER_GUEST) >= PEER_TABLE_GUESTS_MAX)
			return NULL;
		return peer_table_add(&peers->table, hello->node, PEER_GUEST, hello->peer_address,
				      hello->client_address);
	}
	peer->standing = PEER_GUEST;
	peer_table_set_addresses(peer, hello->peer_address, hello->client_address);
	return peer;
}

static void refuse_unseated(const struct hello *hello, struct hello_verdict *verdict) {
	verdict->status = LOCKD_PROTOCOL;
	snprintf(verdict->text, sizeof verdict->text,
		 "node %u cannot be admitted: either too many non-members are connected, or its handshake has no valid "
		 "peer address or connection type",
		 hello->node);
}

static void refuse_beside_another(struct hello_verdict *verdict) {
	verdict->status = LOCKD_BUSY;
	snprintf(verdict->text, sizeof verdict->text, "another snapshot is being received");
}

void greeting_refuse_copy(struct peers *peers, struct link *link, const struct peer *peer, const struct hello *hello) {
	struct hello_verdict verdict = {.status = LOCKD_WRONG_CLUSTER, .copied = true};

	metrics_add(METRICS_OLD_COPIES, 1);
	snprintf(verdict.text, sizeof verdict.text,
		 "node %u already runs at %.80s; this data directory is a copy of that node's", peer->node,
		 peer_table_address(peer));
	refuse(peers, link, hello, &verdict);
}

void greeting_answer(struct peers *peers, struct link *link, const struct hello *hello, struct events *events) {
	struct hello_verdict verdict;
	struct peer *peer = NULL;

	judge(peers, hello, &verdict);
	judge_proxy(peers, hello, &verdict);
	judge_memory(peers, hello, &verdict);
	note_cluster(peers, hello);
	if (verdict.status == LOCKD_OK && doubt_begin(peers, link, hello))
		return;
	if (verdict.status == LOCKD_OK) {
		take_process(peers, hello, NODE_HAS_CALLED, events);
		verdict.joining = hello->blank && !peers->own.blank && hello->peer_address[0];
	}
	if (verdict.candidate || verdict.joining)
		tell_of_candidate(peers, hello, &verdict, events);
	if (verdict.status == LOCKD_OK) {
		if (hello->purpose == PEER_PURPOSE_RAFT || hello->purpose == PEER_PURPOSE_SNAPSHOT ||
		    hello->purpose == PEER_PURPOSE_CLIENT)
			peer = seat(peers, hello);
		if (!peer)
			refuse_unseated(hello, &verdict);
		else if (hello->purpose == PEER_PURPOSE_SNAPSHOT && peer_snapshots_are_busy(peers, peer))
			refuse_beside_another(&verdict);
	}
	if (verdict.status == LOCKD_OK)
		welcome(peers, link, peer, hello, &verdict);
	else
		refuse(peers, link, hello, &verdict);
}

/* Who only looks hears who we are, and is not remembered. */
static void show(struct peers *peers, struct link *link) {
	answer_hello(peers, link, &(struct hello_verdict){.status = LOCKD_OK});
	link->deaf = true;
	connection_finish(link->connection);
}

void greeting_on_hello(struct peers *peers, struct link *link, const struct frame *frame, struct events *events) {
	struct hello_verdict verdict;
	struct hello hello;

	if (frame->type != FRAME_HELLO || hello_unpack(frame->body, frame->body_bytes, &peers->arena, &hello) < 0) {
		link_complain_of_stranger(peers, link, "the first message is not a lockd peer handshake (HELLO)");
		link->deaf = true;
		connection_close(link->connection, "the first message is not a lockd peer handshake (HELLO)");
		return;
	}
	if (link->waits) {
		link_complain_of_stranger(peers, link, "the peer repeated its handshake (HELLO) before the reply");
		link->deaf = true;
		connection_close(link->connection, "the peer repeated its handshake (HELLO) before the reply");
	} else if (!passport_is_good(peers, link, &hello, &verdict)) {
		refuse(peers, link, &hello, &verdict);
	} else if (peers->superseded) {
		verdict = (struct hello_verdict){.status = LOCKD_WRONG_CLUSTER, .text = SUCCESSION_REFUSAL};
		refuse(peers, link, &hello, &verdict);
	} else if (hello.purpose == PEER_PURPOSE_LOOK) {
		show(peers, link);
	} else {
		greeting_answer(peers, link, &hello, events);
	}
}

void greeting_on_accusation(struct peers *peers, struct link *link, const struct frame *frame) {
	struct hello hello;

	if (hello_unpack(frame->body, frame->body_bytes, &peers->arena, &hello) < 0 || !hello.forgetful)
		link_violate(link, "the peer repeated its handshake (HELLO) on an established connection");
	else
		accept_accusation(peers, &hello);
}

/* ---- Whom we have dialled -----------------------------------------------------------------------------------------
 */

/* Clients are told the addresses of our configuration file where those that were agreed on lead nowhere. Of itself a
 * node cannot see that: it takes them to hold once some member answers where it was agreed. */
static void take_address(struct peers *peers, struct peer *peer) {
	node_prefer_configured(peers->node, peer->node, peer->elsewhere);
	if (!peer->elsewhere)
		node_prefer_configured(peers->node, peers->own.node, false);
	else if (!peer->reachable)
		log_warning(
			"peer responds at a new address: peer=%u address=%s agreed=%s; to replace the old (agreed) "
			"address in the member list, run 'lockctl cluster address %u --peer-address %s "
			"--client-address HOST:PORT'",
			peer->node, peer->other_address, peer->peer_address, peer->node, peer->other_address);
	peer_table_reach(peer);
}

static void go_outbound(struct peers *peers, struct link *link, const struct hello *hello) {
	struct peer *peer = link->peer;

	link->store = hello->store;
	link->boot = hello->memory.boot;
	connection_set_frame_bytes_max(link->connection, LIMIT_FRAME_BYTES_MAX);
	if (link->purpose == PEER_PURPOSE_SNAPSHOT) {
		peer_snapshots_begin(peers, link, hello);
		return;
	}
	if (link->purpose == PEER_PURPOSE_CLIENT) {
		passing_arrive(peers, link);
		return;
	}
	memset(peers->refused_with, 0, sizeof peers->refused_with);
	if (peer->outbound)
		link_replace(peers, peer->outbound);
	link->kind = LINK_OUTBOUND;
	link->deadline = UINT64_MAX;
	peer->outbound = link;
	peer->attempt = NULL;
	peer->backoff_ms = PEER_BACKOFF_MS_MIN;
	peer->unanswered_at = 0;
	meet(peers, peer, hello);
	succession_on_handshake(peers, hello);
	announced_address_on_outbound(&peer->announced, hello, connection_remote(link->connection));
	take_relayed_addresses(peers, link, hello);
	take_address(peers, peer);
	if (!peer->reachable)
		log_info("peer reached: peer=%u address=%s", peer->node, peer_table_address(peer));
	peer->reachable = true;
	peer->rejects_us = false;
	peer->complaint[0] = '\0';
}

/* What all peers say alike is reported once: that this node has to be added, or that it was removed. */
static void report_refusal(struct peers *peers, struct peer *peer, const struct hello *hello) {
	for (size_t i = 0; i < 2; i++) {
		if (strcmp(peers->refused_with[i], hello->text) == 0) {
			peer->reachable = false;
			snprintf(peer->complaint, sizeof peer->complaint, "%s", hello->text);
			return;
		}
	}
	snprintf(peers->refused_with[peers->next_refused_with++ % 2], sizeof peers->refused_with[0], "%s", hello->text);
	link_complain(peer, hello->text);
}

static void call_leader(struct peers *peers, const struct hello *hello) {
	struct peer *leader = peer_table_find(&peers->table, hello->leader);

	if (!peers->own.blank || hello->leader == 0 || hello->leader == peers->own.node || !hello->leader_address[0])
		return;
	if (!leader && peer_table_count(&peers->table, PEER_TOLD) < PEER_TABLE_GUESTS_MAX)
		peer_table_add(&peers->table, hello->leader, PEER_TOLD, hello->leader_address, NULL);
	else if (leader && leader->standing == PEER_TOLD)
		peer_table_set_addresses(leader, hello->leader_address, NULL);
}

static void give_up(struct peers *peers, struct link *link) {
	/* What is refused is misconfigured, or has to be allowed first: no use in asking often. */
	link->peer->backoff_ms = PEER_BACKOFF_MS_MAX;
	link_fail(peers, link);
	link->kind = LINK_REPLACED;
	connection_close(link->connection, "refused");
}

/* It learns the same by calling us, unless its folder is so old that it does not know us. */
static void accuse(struct peers *peers, struct link *link, const struct hello_verdict *verdict) {
	struct hello hello = peers->own;

	hello.to = link->peer->node;
	hello.purpose = link->purpose;
	hello.status = (uint32_t)verdict->status;
	hello.forgetful = true;
	snprintf(hello.text, sizeof hello.text, "%s", verdict->text);
	send_hello(link, FRAME_HELLO, &hello);
	link->peer->backoff_ms = PEER_BACKOFF_MS_MAX;
	link_fail(peers, link);
	link_replace(peers, link);
}

void greeting_on_reply(struct peers *peers, struct link *link, const struct frame *frame, struct events *events) {
	struct hello_verdict verdict = {.text = "the peer's reply to HELLO is malformed"};
	struct peer *peer = link->peer;
	struct hello hello;

	if (frame->type != FRAME_HELLO_REPLY ||
	    hello_unpack(frame->body, frame->body_bytes, &peers->arena, &hello) < 0) {
		link_complain(peer, verdict.text);
	} else if (link->purpose == PEER_PURPOSE_LOOK) {
		doubt_answer(peer, hello.node == peer->node ? hello.memory.boot : 0);
		link->kind = LINK_REPLACED;
		connection_close(link->connection, "the probe is complete");
		return;
	} else if (hello.status == LOCKD_BUSY && link->purpose == PEER_PURPOSE_SNAPSHOT) {
		peer_snapshots_put_off(peers, link->send);
		link->kind = LINK_REPLACED;
		connection_close(link->connection, "busy");
		return;
	} else if (hello.status != LOCKD_OK && link->purpose == PEER_PURPOSE_CLIENT) {
		/* The peer may not know this node as a member yet: nothing is wrong with the link. */
		passing_fail(peers, link, hello.text);
		link->kind = LINK_REPLACED;
		connection_close(link->connection, "refused");
		return;
	} else if (hello.forgetful || hello.copied) {
		accept_accusation(peers, &hello);
	} else if (hello.status != LOCKD_OK) {
		peer->rejects_us = hello.status == LOCKD_WRONG_CLUSTER && !hello.blank && hello.node == peer->node;
		note_cluster(peers, &hello);
		report_refusal(peers, peer, &hello);
		call_leader(peers, &hello);
		succession_on_refusal(peers, link, &hello);
	} else if (hello.node != peer->node) {
		snprintf(verdict.text, sizeof verdict.text,
			 "a different node (node %u) answers at this address: check the addresses", hello.node);
		link_complain(peer, verdict.text);
	} else {
		hello.to = 0;
		judge(peers, &hello, &verdict);
		judge_memory(peers, &hello, &verdict);
		if (verdict.status == LOCKD_OK) {
			take_process(peers, &hello, NODE_HAS_ANSWERED, events);
			go_outbound(peers, link, &hello);
			call_leader(peers, &hello);
			return;
		}
		link_complain(peer, verdict.text);
		if (verdict.forgetful && link->purpose == PEER_PURPOSE_RAFT) {
			accuse(peers, link, &verdict);
			return;
		}
	}
	give_up(peers, link);
}
