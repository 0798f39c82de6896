/* SPDX-License-Identifier: Apache-2.0 */
/* Sets of nodes as masks, in which bit i stands for node i. */
#ifndef TESTS_SIM_NODE_SET_H
#define TESTS_SIM_NODE_SET_H

#include "lockd/node/base/configuration.h"
#include "tests/sim/util/prng.h"

static inline uint32_t node_set_of(uint32_t node) {
	return 1u << node;
}

static inline uint32_t node_set_count(uint32_t nodes) {
	return (uint32_t)__builtin_popcount(nodes);
}

/* Returns the lowest node, or 0 if there is none. */
static inline uint32_t node_set_first(uint32_t nodes) {
	return nodes ? (uint32_t)__builtin_ctz(nodes) : 0;
}

/* Returns one of the nodes, or 0 if there is none. */
static inline uint32_t node_set_draw(struct prng *prng, uint32_t nodes) {
	for (uint64_t n = nodes ? prng_range(prng, 0, node_set_count(nodes) - 1) : 0; n > 0; n--)
		nodes &= nodes - 1;
	return node_set_first(nodes);
}

/* The members that have any of the roles. */
static inline uint32_t node_set_with_roles(const struct raft_configuration *members, uint8_t roles) {
	uint32_t nodes = 0;

	for (uint16_t i = 0; i < members->n; i++)
		nodes |= members->members[i].roles & roles ? node_set_of(members->members[i].node) : 0;
	return nodes;
}

static inline uint32_t node_set_with_tag(const struct raft_configuration *members, enum configuration_tag tag) {
	uint32_t nodes = 0;

	for (uint16_t i = 0; i < members->n; i++)
		nodes |= members->members[i].tag == tag ? node_set_of(members->members[i].node) : 0;
	return nodes;
}

#endif
