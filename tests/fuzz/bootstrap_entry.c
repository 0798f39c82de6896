/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the bootstrap entry, a membership configuration that an uninitialised node accepts from any peer. If the node
 * accepts it, the node must keep running through elections in which no peer responds. */
#include "tests/fuzz/target.h"

#include "api/checksum.h"
#include "api/command.pb-c.h"
#include "api/frame.h"
#include "api/peer.pb-c.h"
#include "lockd/node/node.h"
#include "tests/fuzz/random_message.h"

#include <string.h>

enum { STEPS = 8, STEP_US = 1000000 };

static const struct node_uuid store = {.bytes = {1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1}};

void raft_panic(const char *file, int line, const char *what) {
	target_fail(file, line, what);
}

static struct node *begin(void) {
	const struct node_config config = {
		.node = 1,
		.store = store,
		.seed = 1,
		.timing = {.heartbeat = 50000, .election_min = 400000, .election_max = 800000, .check_quorum = 400000},
		.version = "test",
	};
	struct node *node;

	REQUIRE(node_new(&config, &node) == 0);
	return node;
}

/* Steps the node, and completes its saves immediately until none is left. */
static void step(struct node *node, raft_usec now, const struct node_event *event) {
	const struct raft_clocks clocks = {.mono = now, .boot = now};
	struct node_event saved = {.kind = NODE_SAVED};
	struct node_effects effects;

	node_step(node, &clocks, event, event != NULL, &effects);
	while (effects.n_saves > 0) {
		REQUIRE(!effects.fatal);
		saved.group = effects.saves[effects.n_saves - 1].group;
		saved.seq = effects.saves[effects.n_saves - 1].seq;
		node_step(node, &clocks, &saved, 1, &effects);
	}
	REQUIRE(!effects.fatal);
}

static void post(struct node *node, const uint8_t *configuration, size_t n) {
	static uint8_t body[TARGET_BYTES_MAX + 256];
	Peer__Found found = PEER__FOUND__INIT;
	Peer__Entry entry = PEER__ENTRY__INIT;
	struct node_event event = {.kind = NODE_PEER_FRAME, .peer = 2, .type = FRAME_PEER_FOUND, .body = body};

	entry.term = 1;
	entry.type = RAFT_ENTRY_CONFIGURATION;
	entry.data = (ProtobufCBinaryData){.len = n, .data = (uint8_t *)configuration};
	entry.checksum = checksum_entry(NODE_GROUP_MEMBERS, 1, 1, entry.type, configuration, n);
	found.incarnation = found.store = (ProtobufCBinaryData){.len = sizeof store, .data = (uint8_t *)store.bytes};
	found.epoch = 1;
	found.entry = &entry;
	event.body_bytes = peer__found__pack(&found, body);
	step(node, STEP_US, &event);
}

void target_run(const uint8_t *bytes, size_t n) {
	const struct raft_clocks clocks = {.mono = STEP_US, .boot = STEP_US};
	struct node *node = begin();

	if (n > TARGET_BYTES_MAX)
		n = TARGET_BYTES_MAX;
	REQUIRE(node_start(node, &clocks) == 0);
	post(node, bytes, n);
	for (raft_usec i = 1; i <= STEPS; i++)
		step(node, STEP_US + i * STEP_US, NULL);
	node_free(node);
}

static size_t make_members(struct prng *prng, uint8_t *out) {
	static const uint8_t roles[] = {RAFT_ROLE_VOTER,          RAFT_ROLE_VOTER,
					RAFT_ROLE_VOTER,          RAFT_ROLE_LEARNER,
					RAFT_ROLE_VOTER_OUTGOING, RAFT_ROLE_VOTER | RAFT_ROLE_VOTER_OUTGOING};
	Command__Configuration configuration = COMMAND__CONFIGURATION__INIT;
	Command__Member members[5], *list[5];
	uint8_t stores[5][sizeof store];

	configuration.promise_ms = 200;
	configuration.drift_ppm = 100000;
	configuration.n_members = prng_range(prng, 1, 5);
	configuration.members = list;
	for (size_t i = 0; i < configuration.n_members; i++) {
		command__member__init(&members[i]);
		memset(stores[i], (int)i + 1, sizeof stores[i]);
		members[i].node = (uint32_t)i + 1;
		members[i].store = (ProtobufCBinaryData){.len = sizeof stores[i], .data = stores[i]};
		members[i].roles = roles[prng_range(prng, 0, sizeof roles - 1)];
		list[i] = &members[i];
	}
	return command__configuration__pack(&configuration, out);
}

size_t target_make(struct prng *prng, uint8_t *out, size_t room) {
	static const struct random_message_numbers numbers;

	if (room < 1024)
		return 0;
	if (prng_chance(prng, 700000))
		return make_members(prng, out);
	return random_message_make(prng, &command__configuration__descriptor, &numbers, out, room);
}
