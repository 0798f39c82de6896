/* SPDX-License-Identifier: Apache-2.0 */
/* The condition of this node, and the health reports that all members send to each other a few times per second.
 *
 * Raft's own messages do not show a disk that hangs while nothing is written, or a broken link between two followers.
 * A node therefore probes its disk when it is idle, and reports its condition and the members that it hears. The
 * leaders use the reports to assess their groups (assessment.h). They influence the choice of a leader
 * (disk_speed.h) and the replacement of dead voters (spare.h), but not the safety of Raft. */
#ifndef LOCKD_NODE_MEMBERS_HEALTH_H
#define LOCKD_NODE_MEMBERS_HEALTH_H

#include "api/peer.pb-c.h"
#include "lockd/node/members/avoidance.h"
#include "lockd/node/members/client_load.h"
#include "lockd/node/members/disk_speed.h"
#include "lockd/node/node.h"

enum { HEALTH_REPORT_INTERVAL_US = 250 * 1000 };

/* Times are on this node's monotonic clock unless noted. */
struct health_peer {
	uint32_t node;        /* 0: unused */
	raft_usec down_at;    /* its connection closed; 0: never */
	raft_usec too_old_at; /* its release is too old, and the log last said so then; 0: it is not known to be */
	raft_usec disk_clock; /* the value of `clock` when this node's disk last completed a write */

	raft_usec contact_at;  /* its latest report, even on a closed connection; 0: none since a handshake */
	raft_usec heard_since; /* its reports have arrived without a gap since then; 0: none has */

	/* Its latest report. */
	raft_usec heard_at; /* 0: none */
	raft_usec clock;    /* on the peer's clock */
	raft_usec confirmed_at;
	raft_usec write_time; /* 0: unknown */
	bool slow, avoided;   /* disk_speed.h, avoidance.h */
	bool caught_up;       /* it is a displaced voter (swap.h), and has caught up in every group */
	uint8_t condition;
	struct client_load load;
	uint16_t n_hears;
	uint32_t hears[RAFT_MEMBERS_MAX];
};

struct health {
	raft_usec written_at;    /* a save or probe last completed; 0: none has */
	raft_usec saving_since;  /* saves have been outstanding, and none has completed; 0: none is */
	raft_usec probing_since; /* 0: no probe is outstanding */
	bool probe;              /* the effect of this step */
	raft_usec check_at, report_at;
	uint8_t condition; /* at the last check */
	uint8_t fault;     /* of the latest NODE_DISK_CONDITION; 0: none */
	struct disk_speed speed;
	struct avoidance avoidance;
	struct health_peer peers[RAFT_MEMBERS_MAX];
};

/* How long a write or the replication of an entry may take before the node no longer counts towards a quorum. */
raft_usec health_time_limit(const struct node *node);

/* Returns NULL if nothing is known of the member. */
const struct health_peer *health_find_peer(const struct node *node, uint32_t id);
/* Whether the peer's latest report is recent. `peer` may be NULL. */
bool health_hears(const struct node *node, const struct health_peer *peer);
/* Whether that report lists the member as heard. */
bool health_lists(const struct health_peer *peer, uint32_t id);
/* Whether the reports show that the link to the member is broken in either direction. False if they show nothing. */
bool health_is_cut_off_from(const struct node *node, uint32_t id);

/* Whether the reports show a broken link between two other members that this node hears. */
bool health_shows_broken_link(const struct node *node, uint32_t a, uint32_t b);
/* Whether the reports show a broken link between the member and another voter that this node hears. */
bool health_misses_a_voter(const struct node *node, uint32_t id);

/* `since` is the time from which the group has waited for the save. */
void health_note_saved(struct node *node, raft_usec since);
void health_note_probed(struct node *node);
void health_note_peer_down(struct node *node, uint32_t id);
void health_note_handshake(struct node *node, uint32_t id);
/* Takes the state machine version from a Raft message. Returns false if it is too old: the message must be ignored,
 * and so are the peer's reports, which carry no version. */
bool health_admit_version(struct node *node, uint32_t from, uint32_t version);
/* Takes any message from a peer. Returns true if it was a health report, which belongs to no group. */
bool health_recv(struct node *node, uint32_t from, const Peer__Message *in);

/* Ends a step: assesses the groups, and starts a probe and sends reports when they are due. */
void health_advance(struct node *node);
void health_get_deadline(const struct node *node, raft_usec *deadline);

#endif
