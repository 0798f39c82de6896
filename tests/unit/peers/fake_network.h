/* SPDX-License-Identifier: Apache-2.0 */
/* Replaces connection.c and dialler.c at link time, and connects the `struct peers` of several nodes in virtual time.
 * Node N has the address "N:1". Frames arrive whole and in order, and send buffers never fill. */
#ifndef TESTS_UNIT_PEERS_FAKE_NETWORK_H
#define TESTS_UNIT_PEERS_FAKE_NETWORK_H

#include "lockd/peers/peers.h"

enum { NODES = 3, MS = 1000 };

/* After a reset that only one end sees, all packets are dropped. */
enum fault_kind { FAULT_NONE, FAULT_FORGET, FAULT_STALL, FAULT_RESET, FAULT_RESET_DIALLER, FAULT_RESET_ACCEPTOR };

struct fault {
	enum fault_kind kind;
	uint32_t stall_ms;
};

enum handshake_step { STEP_CONNECT, STEP_HELLO, STEP_REPLY, STEP_FIRST_MESSAGE, STEPS };

/* A fault of a future connection, just before it sends the packet of `step`. */
struct handshake_fault {
	struct fault fault;
	unsigned dial; /* the number of earlier dials */
	enum handshake_step step;
};

struct fake_network {
	raft_usec now, latency;
	struct handshake_fault planned; /* its kind becomes FAULT_NONE when it occurs */
	unsigned dials;
	raft_usec dialled_at[NODES + 1][NODES + 1]; /* the latest dial, by dialler and acceptor */
	unsigned objects;                           /* diallers and connections that have not been freed */
};

extern struct fake_network network;

void fake_network_init(raft_usec now, raft_usec latency);
void fake_network_deinit(void);
/* Applies the fault to the latest connection that `from` has dialled to `to`. */
void fake_network_break(uint32_t from, uint32_t to, struct fault fault);
/* When the node next has something to receive; UINT64_MAX: never. */
raft_usec fake_network_deadline(uint32_t node);
/* Passes on everything that is due for this node, as the event loop does. */
void fake_network_deliver(struct peers *peers, struct events *events);

#endif
