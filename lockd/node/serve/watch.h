/* SPDX-License-Identifier: Apache-2.0 */
/* Observers of locks. An observation begins with the state of affairs or with the changes behind a revision that the
 * client has seen, from the history; afterwards every change of the lock is pushed in order. What the history has lost
 * shows as one explicit gap.
 *
 * An observer that is up to date receives a change when it is applied. If the read budget does not allow that, the
 * observer catches up from the history, through the read queue. This module also starts and ends prefix watches. */
#ifndef LOCKD_NODE_WATCH_H
#define LOCKD_NODE_WATCH_H

#include "lockd/node/base/client.h"
#include "lockd/state/state.h"

#include <bsd/sys/tree.h>

struct replica;

struct watch {
	struct read_task task;
	RB_ENTRY(watch) by_name, by_id;
	LIST_ENTRY(watch) in_prefixes;
	bool is_prefix;
	bool current;         /* an observer that is in by_name */
	state_revision after; /* an observer has received all changes up to this one */
	node_connection connection;
	uint64_t id; /* frame id of the Observe */
	size_t n;
	uint8_t *name; /* stands behind the struct; a key of a search borrows it */
};

RB_HEAD(watches_by_name, watch);
RB_HEAD(watches_by_id, watch);

struct watches {
	struct watches_by_name by_name;
	struct watches_by_id by_id;
	LIST_HEAD(, watch) prefixes;
	state_event_number seen; /* the end of the history when the prefix watches were last queued */
};

/* Replies to the request. Returns a zeroed object of `size` bytes that begins with the watch, or NULL after a refusal.
 * The caller sets task.step. */
struct watch *watch_start(struct replica *replica, const struct asker *asker, ProtobufCBinaryData name, bool is_prefix,
			  size_t size);
void watch_send(struct replica *replica, node_connection connection, uint64_t id, const Client__Event *event);
/* Its proof has come: answers it and begins to push. */
void watch_observe(struct replica *replica, const struct asker *asker, const Client__Observe *observe);
/* The lock has another holder. */
void watches_push(struct replica *replica, const struct state_outcome *outcome);
/* Ends an observation; false: there is none. */
bool watch_unobserve(struct replica *replica, node_connection connection, uint64_t id);
void watches_forget_connection(struct replica *replica, node_connection connection);
/* Other rules hold: who may not see the lock any more hears DENIED. */
void watches_judge(struct replica *replica);
/* The slot has left: its observers hear MOVED. */
void watches_depart(struct replica *replica, uint32_t slot);
/* Leadership has ended: every observer hears NOT_LEADER and resumes at the next leader. */
void watches_resign(struct replica *replica);
void watches_clear(struct watches *watches);

#endif
