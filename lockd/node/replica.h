/* SPDX-License-Identifier: Apache-2.0 */
/* What a node is made of: replicas, one per group, and what they share. Private to lockd/node. */
#ifndef LOCKD_NODE_REPLICA_H
#define LOCKD_NODE_REPLICA_H

#include "api/arena.h"
#include "api/limits.h"
#include "lockd/node/serve/recall.h"
#include "lockd/node/log/audit.h"
#include "lockd/node/log/backup.h"
#include "lockd/node/members/assessment.h"
#include "lockd/node/members/health.h"
#include "lockd/node/members/standby.h"
#include "lockd/node/members/recovery_source.h"
#include "lockd/node/log/cache.h"
#include "lockd/node/members/candidate.h"
#include "lockd/node/shard/slot_stats.h"
#include "lockd/node/log/checkpoint.h"
#include "lockd/node/base/admin_order.h"
#include "lockd/node/base/client.h"
#include "lockd/node/members/cluster_lease.h"
#include "lockd/node/shard/controller.h"
#include "lockd/node/shard/group_recovery.h"
#include "lockd/node/write/audit_log.h"
#include "lockd/node/members/member_sync.h"
#include "lockd/node/serve/hello.h"
#include "lockd/node/members/leadership.h"
#include "lockd/node/write/lease.h"
#include "lockd/node/node.h"
#include "lockd/state/shard/move.h"
#include "lockd/state/state.h"
#include "lockd/node/base/slot_map.h"
#include "lockd/node/members/members.h"
#include "lockd/node/members/membership.h"
#include "lockd/node/shard/migration.h"
#include "lockd/node/log/outbox.h"
#include "lockd/node/write/pending.h"
#include "lockd/node/serve/query.h"
#include "lockd/node/members/replacement.h"
#include "lockd/node/members/route.h"
#include "lockd/node/write/seat.h"
#include "lockd/node/serve/sighting.h"
#include "lockd/node/serve/tls_status.h"
#include "lockd/node/log/snapshot.h"
#include "lockd/node/write/expiry_log.h"
#include "lockd/node/write/grant_log.h"
#include "lockd/node/write/group_clock.h"
#include "lockd/node/write/group_sync.h"
#include "lockd/node/write/lock_timers.h"
#include "lockd/node/serve/prefix_watch.h"
#include "lockd/node/base/tally.h"
#include "lockd/node/base/recent_leases.h"
#include "lockd/node/members/testimony.h"
#include "lockd/node/base/turn.h"
#include "lockd/node/base/usage.h"
#include "lockd/node/log/upgrade.h"
#include "lockd/node/serve/watch.h"

enum { NODE_ERROR_BYTES_MAX = 256 };

struct boot;
struct spares;

/* One group: consensus core, state machine, log bytes, and whoever waits for any of them. */
struct replica {
	struct node *node;
	uint32_t group;
	struct boot *boot; /* what node_restore_*() gathers; NULL once started */

	struct raft *raft;           /* NULL before node_start() */
	struct raft_limits limits;   /* of it */
	struct raft_effects effects; /* of the latest raft step */
	struct raft_status status;   /* behind it */
	struct state *state;
	struct cache cache;
	struct members members;
	struct node_bytes founding; /* data of entry 1, owned; kept from the first checkpoint on */
	raft_index apply_to;
	uint32_t promise_ms; /* the largest P ever stored or about to be */

	uint64_t last_seq, saved_seq; /* saves handed out, saves durable; equal: the disk is idle */
	raft_index trim_to;           /* rides on the next save; 0: none */
	raft_term trim_term;
	uint64_t founding_seq; /* the save that makes this node no longer blank; 0: none on the way */
	bool founder;          /* campaigns once that is durable */

	bool leading; /* and `leading_term` is the term: requests are admitted */
	raft_term leading_term;
	bool ready;            /* leading, and its own no-op and the minimum version are applied: it serves */
	uint32_t known_leader; /* last one traced, with its term */
	raft_term known_term;
	uint32_t told_leader; /* of a further group: the last one that clients were told */
	/* Boot clock, when the leader was last heard, or by the leader a quorum, or a bystander was up to date; 0: never yet. */
	raft_usec contact;
	raft_usec created;      /* mono, when the running node added this group; 0: it was loaded at the start */
	uint64_t contact_round; /* leader: the round of that */

	struct testimony_words heard[RAFT_MEMBERS_MAX]; /* by position in node.testimonies */
	struct admin_order admin_order;
	struct membership membership;
	struct following following;
	struct bystanders bystanders;
	struct bystander bystander;
	struct mover mover;
	struct group_recovery recovery;
	struct group_survivor survivor;
	struct replacement replacement;
	struct leadership leadership;
	struct assessment assessment;
	struct outbox outbox;
	struct pendings pendings;
	struct queries queries;
	struct leases leases;
	struct seats seats;
	struct watches watches;
	struct lock_timers lock_timers;
	struct group_clock clock;
	struct group_sync sync;
	struct attentions attentions;
	struct checkpoint checkpoint;
	struct snapshot snapshot;
	struct sightings sightings;
	raft_index rules_index; /* the last change of the access rules in the log that the node loaded; 0: none */
	raft_index replayed_to; /* entries up to this one may be older than their sighting: they were replayed or came late */
	raft_usec catch_up_until; /* boot clock; entries that arrive before this time count as late */
	struct upgrade upgrade;
	struct audit audit;
	struct grant_log grant_log;
};

struct node {
	uint32_t id;
	struct node_config config; /* as it was given, with what it left to the limits filled in; its texts are owned */
	uint64_t process;          /* tells this process from others; never 0 */
	struct node_address *configured; /* by the configuration file; strings owned, like those of `addresses` */
	size_t n_configured;
	bool *preferred;                /* by position in `configured`: clients are told what that says */
	struct node_address *addresses; /* of the latest configuration, and what `configured` adds */
	size_t n_addresses, addresses_max;
	struct candidates candidates;

	bool identified; /* incarnation and epoch are set, if not yet durable */
	struct node_uuid incarnation;
	uint32_t epoch;

	struct replica *replicas[LIMIT_GROUPS_MAX];
	size_t n_replicas;
	bool incomplete; /* some of them are blank although the node is not: the first step founds them */
	bool stirred;    /* this turn has left work for an immediate next one, such as a step of a move */

	struct client *clients; /* hash by connection */
	LIST_HEAD(, client) disconnected; /* those that remain only for their postponed commands */
	struct usages usages;
	struct hello_news news;
	struct backups backups;
	struct read_queue reads;

	struct node_cover cover;
	struct denial_log denials;
	struct recent_leases recent_leases;

	bool blocked; /* a save is being retried: the disk is full */
	bool stalled; /* a save of some group is outstanding, and none has become durable for config.stall */
	raft_usec saved_at; /* mono: when a save of any group last became durable */
	bool stopping;
	bool log_pending; /* as in struct node_effects */

	struct raft_clocks clocks; /* of this turn */
	raft_usec started;
	raft_usec started_boot; /* the same moment on the boot clock */
	raft_usec deadline; /* asked for by the last turn; 0: none yet */
	struct turn turn;
	bool staged_done, members_changed;
	struct arena arena;               /* of the frame or header being read */
	struct arena configuration_arena; /* a configuration is read while a message is */
	const char *fatal;
	char fatal_text[NODE_ERROR_BYTES_MAX];
	char error[NODE_ERROR_BYTES_MAX];
	struct testimonies testimonies;
	struct routes routes;
	struct health health;
	struct spares *spares;   /* owned */
	struct node_tally tally; /* its counters */
	uint8_t *found_body;     /* of node_found_body() */

	struct map map;
	struct controller controller;
	struct cluster_lease cluster_lease;
	struct census census;
	struct expiry_log expiries;
	struct cover_clients cover_clients;
};

/* ---- Node ---------------------------------------------------------------------------------------------------------
 */

/* NULL: the node has no such group. */
struct replica *node_find_replica(const struct node *node, uint32_t group);
/* Neither admits requests nor asks for votes: disk full, or stopping. */
bool node_is_refusing(const struct node *node);
/* The process must stop; the first reason counts. */
void node_fail(struct node *node, const char *reason);
void node_arena_reset(struct arena *arena, size_t body_bytes);
/* NULL when it does not decode. In node->arena. */
const Client__Request *node_unpack_request(struct node *node, const uint8_t *body, size_t n);

/* ---- Replica ------------------------------------------------------------------------------------------------------
 */

struct replica *replica_new(struct node *node, uint32_t group);
struct replica *replica_free(struct replica *replica);

/* Knows no configuration: it takes part in nothing. */
bool replica_is_blank(const struct replica *replica);
/* The store stands in the place of a damaged one, and the others have not caught it up yet. */
bool read_is_restoring(const struct replica *replica);

/* The only caller of raft_step(): carries out its effects and returns its outcome. `incoming`: the bytes of the entries
 * that the event carries, borrowed; index, term and checksum of what is proposed here are filled in by this call. */
int replica_raft(struct replica *replica, const struct raft_event *event, const struct node_entry *incoming);
/* Before any step of a turn: a leadership adds a run of terms to the log, and only a checkpoint takes runs away, so
 * after many short leaderships there may be more of them than anybody has foreseen. They need less memory than the
 * entries that they stand for. The core moves, and with it what raft_members() has returned. */
void replica_make_room(struct replica *replica);

/* An empty state of the group. */
struct state *replica_new_state(const struct replica *replica);

/* A cluster is being founded with the node's epoch: the state begins anew. */
void replica_found_state(struct replica *replica);

/* The founding configuration as entry 1 carries it. The log forgets that entry; checkpoints keep its data, which is
 * copied here once. */
struct node_bytes replica_get_founding(const struct replica *replica);
void replica_keep_founding(struct replica *replica, struct node_bytes data);

/* The disk reports all saves up to `seq`. */
void replica_saved(struct replica *replica, uint64_t seq);
/* Applies what is committed and durable. */
void replica_apply(struct replica *replica);
/* An Open has been applied successfully: starts the lease and replies to the client. */
void replica_session_opened(struct replica *replica, const struct pending *pending, state_session_id session);
/* The same for a lease by name that holds or waits. */
void replica_lease_renewed(struct replica *replica, const struct pending *pending, const struct state_outcome *outcome);
/* What follows from the events of a turn: time, proofs, answers, proposals, appends, checkpoints. */
void replica_flush(struct replica *replica);
/* Pulls *deadline forward to the time by which this replica wants to be called again. */
void replica_get_deadline(const struct replica *replica, raft_usec *deadline);

/* Not below any effect that has been applied, and below every later one. */
state_revision replica_revision(const struct replica *replica);
void replica_pack_hash(struct state_hash hash, uint8_t out[16]);

#endif
