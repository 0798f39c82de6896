/* SPDX-License-Identifier: Apache-2.0 */
/* The sockets of a simulated process, which carry the library's byte streams over the simulated network. */
#ifndef TESTS_SIM_LIBRARY_SOCKET_H
#define TESTS_SIM_LIBRARY_SOCKET_H

#include "lockd/node/node.h"
#include "tests/sim/library/process.h"

struct lockd__socket;

/* The address of a TCP load balancer, which accepts each connection itself and forwards it to a random member. It
 * skips a member that refuses connections, and ejects one that is silent only after some seconds. */
#define SOCKET_BALANCER "balancer:7000"
#define SOCKET_GATEWAY "https://gateway"

/* For the driver, with the client's mutex held. sockets_tick() connects and frees sockets, and returns when to call it
 * again. */
void sockets_write(struct process *process);
void sockets_read(struct process *process);
sim_usec sockets_tick(struct process *process);

/* From the network. */
void socket_received(struct process *process, node_connection id, uint8_t type, uint64_t frame, const uint8_t *body,
		     size_t n);
void socket_closed(struct process *process, node_connection id);

/* Makes about half of the connections lose all input, and some of them all output too. They are reset at `until`. */
void sockets_interrupt(struct process *process, sim_usec until);
/* Stops the data of about half of the connections, while new connections work. If the library closes a stalled
 * connection, its output usually still arrives, up to 30 s later. */
void sockets_stall(struct process *process);
/* Makes one connection lose all input until it is closed. */
void socket_silence(struct lockd__socket *socket);
/* Drops all packets until `until`. Connections survive, and deliver their data with TCP's next retransmission. */
void sockets_go_offline(struct process *process, sim_usec until);
/* Cuts the process off from some nodes. */
void sockets_cut(struct process *process, struct process_cut cut);
/* Applies the network's latest failure to the existing connections. */
void sockets_begin_failure(struct process *process);
/* Makes the existing connections drop all data, without a reset until the faults end. */
void sockets_forget(struct process *process);
/* Ends an outage, a cut and slow name resolution. */
void sockets_heal(struct process *process);
/* Resets the interrupted connections, and those to nodes that the process can no longer reach. */
void sockets_reset(struct process *process);

#endif
