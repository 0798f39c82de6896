/* SPDX-License-Identifier: Apache-2.0 */
/* Takes a node out of service whose cluster has been replaced (lockd/peers/succession.h).
 *
 * The process keeps running, and refuses every handshake with the reason. Peers that cannot reach the successor, or
 * that start later, learn of it in this way. */
#ifndef LOCKD_SERVER_SUPERSEDED_H
#define LOCKD_SERVER_SUPERSEDED_H

struct loop;

/* A handshake has revealed the successor. Stops serving, and marks the data directory. Call it before node_step(). */
void superseded_begin(struct loop *loop);

/* Keeps the node out of service if its data directory is marked, and otherwise reads the stops that were undone.
 * Call it after peers_init(), before the loop runs. */
void superseded_resume(struct loop *loop);

/* Stores the undone stops that a peer has passed on, without waiting for the disk. */
void superseded_save_undo(struct loop *loop);

#endif
