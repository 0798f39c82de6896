/* SPDX-License-Identifier: Apache-2.0 */
/* A driver for many instances of the library's core, with simulated time and three scripted nodes.
 *
 * Each node has one processor, which takes a fixed time for a handshake and for a request, in the order of arrival.
 * The costs are ten times those of a real node, so 600 clients behave like 6,000. */
#ifndef TESTS_CLIENT_VIRTUAL_FLEET_H
#define TESTS_CLIENT_VIRTUAL_FLEET_H

#include <lockd/lockd.h>
#include <stdint.h>

enum { FLEET_NODES = 3, FLEET_CLIENTS_MAX = 600, FLEET_HANDSHAKE_US = 25000, FLEET_REQUEST_US = 1000 };

struct fleet_work {
	unsigned dials, handshakes, questions; /* questions: status requests */
};

struct virtual_fleet {
	bool offline;                 /* the clients' packets are lost, and TCP repeats them after doubling pauses */
	bool down[FLEET_NODES + 1];   /* by node ID: its connections are closed, and new ones are refused */
	bool frozen[FLEET_NODES + 1]; /* it accepts connections, but answers nothing */
	struct fleet_work work;       /* of all nodes; a test may reset it */
	unsigned lost;                /* sessions */
	int64_t least_left_us;        /* of any lease so far */
	unsigned n_clients;
	struct lockd_client *clients[FLEET_CLIENTS_MAX]; /* the holders come first */
};

extern struct virtual_fleet fleet;

/* Connects the clients to all nodes, of which node 1 leads. Each holder has a session with the default TTL. Without
 * `reports_spread`, the nodes behave like those of release 0.7.2. */
void fleet_begin(unsigned holders, unsigned idle, bool reports_spread);
void fleet_end(void);

void fleet_run(int ms);

/* The running nodes send news of this leader, which may be 0. */
void fleet_elect(uint32_t node);

/* Drops all further packets of the open connections, like a firewall that has lost its state. */
void fleet_forget(void);

/* Returns how many of the clients from `first` to before `end` are connected to the node. */
unsigned fleet_count_connected(uint32_t node, unsigned first, unsigned end);

#endif
