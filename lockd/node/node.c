/* SPDX-License-Identifier: Apache-2.0 */
/* node_step() is the table of contents of this folder. A turn: the events in the order of the inbox, then what follows
 * from them for each group (replica_flush), then the effects.
 *
 *   frames of clients   hello, request → field, admission → pending (commands) or query (reads, keep-alives)
 *   frames of peers     peer → consensus core, relay (around broken links), found (blank nodes)
 *   the disk            replica_saved → outbox (frames that waited), checkpoint, snapshot
 *   time                consensus core, lease (silent sessions), seat (waits), leadership (handing over)
 *   versions, hashes    peer → upgrade (raising the machine version), audit (replicas that differ)
 *   members             request → membership (steps of a change); candidate (who waits to be added) → replacement
 *   slots               controller (which one moves next) → migration (steps of a move) → slot_map (what clients are told)
 *   applied entries     pending, seat, watch → client (replies, events) */
#include "lockd/node/boot/found.h"
#include "lockd/node/base/memory.h"
#include "lockd/node/log/peer.h"
#include "lockd/node/log/relay.h"
#include "lockd/node/members/spare.h"
#include "lockd/node/replica.h"
#include "lockd/node/request.h"

#include "api/checksum.h"
#include "api/frame.h"

#include <assert.h>

/* ---- Client connections ------------------------------------------------------------------------------------------ */

static void client_remove(struct node *node, struct client *client) {
	for (size_t i = 0; i < node->n_replicas; i++) {
		watches_forget_connection(node->replicas[i], client->connection);
		attentions_forget_connection(node->replicas[i], client->connection);
	}
	queries_forget_client(client);
	expiry_log_note_closed(node, client);
	seats_forget_client(client);
	hello_forget_client(node, client);
	client_free(node, client);
}

static void client_gone(struct node *node, node_connection connection) {
	struct client *client = client_find(node, connection);

	/* A closing client does not wait for its last withdrawals, and they need its principal. */
	if (client && client->postponed > 0) {
		client->closing = true;
		LIST_INSERT_HEAD(&node->disconnected, client, disconnected);
		return;
	}
	backups_forget_connection(node, connection);
	if (client)
		client_remove(node, client);
}

static void client_remove_disconnected(struct node *node) {
	struct client *client, *next;

	LIST_FOREACH_SAFE (client, &node->disconnected, disconnected, next) {
		if (client->postponed > 0)
			continue;
		LIST_REMOVE(client, disconnected);
		client_gone(node, client->connection);
	}
}

static void client_stall(struct node *node, node_connection connection, bool stalled) {
	struct client *client = client_find(node, connection);

	if (!client)
		return;
	client->stalled = stalled;
	read_queue_update(node, client);
}

/* ---- Life ---------------------------------------------------------------------------------------------------------
 */

static void node_copy_addresses(struct node *node, const struct node_config *config) {
	node->configured = memory_new(config->n_addresses * sizeof *node->configured);
	node->preferred = memory_new(config->n_addresses * sizeof *node->preferred);
	while (node->n_configured < config->n_addresses) {
		node->preferred[node->n_configured] = config->addresses[node->n_configured].node == config->node;
		node->configured[node->n_configured] = members_copy_address(&config->addresses[node->n_configured]);
		node->n_configured++;
	}
	node->config.addresses = node->configured;
}

static void node_free_addresses(struct node *node) {
	for (size_t i = 0; i < node->n_addresses; i++)
		members_free_address(&node->addresses[i]);
	free(node->addresses);
	for (size_t i = 0; i < node->n_configured; i++)
		members_free_address(&node->configured[i]);
	free(node->configured);
	free(node->preferred);
}

static void node_choose(size_t *configured, size_t limit) {
	if (*configured == 0)
		*configured = limit;
}

static void node_fill_limits(struct node_config *config) {
	node_choose(&config->checkpoint_log_bytes, LIMIT_CHECKPOINT_LOG_BYTES);
	node_choose(&config->checkpoint_log_entries, LIMIT_CHECKPOINT_LOG_ENTRIES);
	node_choose(&config->trailing_log_bytes, LIMIT_TRAILING_LOG_BYTES);
	node_choose(&config->trailing_log_entries, LIMIT_TRAILING_LOG_ENTRIES);
	node_choose(&config->append_entries_max, LIMIT_APPEND_ENTRIES_MAX);
	node_choose(&config->read_work_per_turn, LIMIT_READ_WORK_PER_TURN);
	node_choose(&config->held_rows_per_page, LIMIT_LIST_ROWS_MAX);
	node_choose(&config->checkpoint_rows_per_turn, LIMIT_CHECKPOINT_ROWS_PER_TURN);
	node_choose(&config->pending_requests_max, LIMIT_PENDING_REQUESTS_MAX);
	node_choose(&config->connections_max, LIMIT_CONNECTIONS_DEFAULT);
	node_choose(&config->connections_reserve, share_capacity(config->connections_max) - config->connections_max);
	node_choose(&config->news_per_turn, LIMIT_NEWS_PER_TURN);
	if (config->handshake == 0)
		config->handshake = CLIENT_LOAD_HANDSHAKE_US;
	if (config->machine_version_max == 0)
		config->machine_version_max = STATE_MACHINE_VERSION_MAX;
	if (config->state_hash_interval == 0)
		config->state_hash_interval = LIMIT_STATE_HASH_INTERVAL;
	if (config->stall == 0)
		config->stall = config->timing.election_max;
}

int node_new(const struct node_config *config, struct node **ret) {
	struct node *node = memory_new(sizeof *node);

	node->id = config->node;
	node->config = *config;
	node->config.version = memory_copy_text(config->version);
	node->config.damage = memory_copy_text(config->damage);
	node_fill_limits(&node->config);
	node->map.dealt = 1;
	TAILQ_INIT(&node->reads.principals);
	node->spares = spares_new();
	node->process = checksum_chain(config->seed, 0) | 1;
	node_copy_addresses(node, config);
	arena_init(&node->arena);
	arena_init(&node->configuration_arena);
	node->replicas[node->n_replicas++] = replica_new(node, NODE_GROUP_MEMBERS);
	members_collect_addresses(node);
	*ret = node;
	return 0;
}

struct node *node_free(struct node *node) {
	if (!node)
		return NULL;
	while (node->clients)
		client_remove(node, node->clients);
	for (size_t i = 0; i < node->n_replicas; i++)
		(void)replica_free(node->replicas[i]);
	usages_deinit(node);
	turn_deinit(&node->turn);
	arena_deinit(&node->arena);
	arena_deinit(&node->configuration_arena);
	node_free_addresses(node);
	candidates_deinit(&node->candidates);
	recent_leases_deinit(&node->recent_leases);
	free((char *)node->config.version);
	free((char *)node->config.damage);
	free(node->found_body);
	free(node->spares);
	free(node);
	return NULL;
}

/* ---- Shared by the rest of the folder -----------------------------------------------------------------------------
 */

struct replica *node_find_replica(const struct node *node, uint32_t group) {
	for (size_t i = 0; i < node->n_replicas; i++) {
		if (node->replicas[i]->group == group)
			return node->replicas[i];
	}
	return NULL;
}

bool node_is_refusing(const struct node *node) {
	return node->blocked || node->stopping;
}

void node_fail(struct node *node, const char *reason) {
	if (node->fatal)
		return;
	(void)snprintf(node->fatal_text, sizeof node->fatal_text, "%s", reason);
	node->fatal = node->fatal_text;
}

void node_arena_reset(struct arena *arena, size_t body_bytes) {
	if (arena_reset(arena, body_bytes) < 0)
		memory_exhausted();
}

const Client__Request *node_unpack_request(struct node *node, const uint8_t *body, size_t n) {
	node_arena_reset(&node->arena, n);
	return client__request__unpack(&node->arena.allocator, n, body);
}

/* ---- Step ---------------------------------------------------------------------------------------------------------
 */

static void node_tell_groups(struct node *node, struct raft_event event) {
	for (size_t i = 0; i < node->n_replicas; i++)
		(void)replica_raft(node->replicas[i], &event, NULL);
}

/* At once: what follows in this turn must not make it stand for election. */
static void node_tell_fitness(struct node *node) {
	for (size_t i = 0; i < node->n_replicas; i++)
		leadership_tell_fitness(node->replicas[i]);
}

static void node_peer_down(struct node *node, uint32_t peer) {
	health_note_peer_down(node, peer);
	node_tell_groups(node, (struct raft_event){.kind = RAFT_PEER_DOWN, .peer = peer});
}

static void node_recv_peer(struct node *node, const struct node_event *event) {
	if (event->type == FRAME_PEER_MESSAGE)
		peer_recv(node, event);
	else if (event->type == FRAME_PEER_FOUND)
		found_recv(node, event->peer, event->body, event->body_bytes);
}

/* What the driver reports of a group. */
static void node_handle_report(struct node *node, const struct node_event *event) {
	struct replica *replica = node_find_replica(node, event->group);

	/* A blank node has the first group alone, and the others may be ahead of its founding entry. */
	if (!replica && event->kind == NODE_SNAPSHOT_STAGED) {
		node->staged_done = true;
		return;
	}
	assert(replica);
	switch (event->kind) {
	case NODE_SAVED: 
		replica_saved(replica, event->seq);
		found_saved(replica);
		break;
	case NODE_CHECKPOINTED: checkpoint_written(replica, event->ok); break;
	case NODE_SNAPSHOT_SENT: snapshot_sent(replica, event); break;
	case NODE_SNAPSHOT_STAGED: snapshot_stage(replica, event); break;
	default: assert(!"an event that names no group");
	}
}

static void node_handle(struct node *node, const struct node_event *event) {
	switch (event->kind) {
	case NODE_PEER_FRAME: node_recv_peer(node, event); break;
	case NODE_PEER_DOWN: node_peer_down(node, event->peer); break;
	case NODE_CLIENT_MET: client_meet(node, event->connection, event->visitor); break;
	case NODE_CLIENT_FRAME: request_recv(node, event); break;
	case NODE_CLIENT_GONE: client_gone(node, event->connection); break;
	case NODE_CLIENT_STALLED: client_stall(node, event->connection, true); break;
	case NODE_CLIENT_DRAINED: client_stall(node, event->connection, false); break;
	case NODE_BACKUP_DONE: backup_done(node, event->backup); break;
	case NODE_SAVED:
	case NODE_CHECKPOINTED:
	case NODE_SNAPSHOT_SENT:
	case NODE_SNAPSHOT_STAGED: node_handle_report(node, event); break;
	case NODE_SAVE_BLOCKED:
		node->blocked = true;
		node_tell_fitness(node);
		node_tell_groups(node, (struct raft_event){.kind = RAFT_STEP_DOWN});
		break;
	case NODE_SAVE_UNBLOCKED: node->blocked = false; break;
	case NODE_LOG_WRITTEN: node->log_pending = false; break;
	case NODE_DISK_PROBED: health_note_probed(node); break;
	case NODE_DISK_CONDITION: node->health.fault = event->condition == QUORUM_OK ? 0 : event->condition; break;
	case NODE_PEER_MET: candidate_meet(node, event->met); break;
	case NODE_FOUND: found_begin(node, event); break;
	case NODE_STOP:
		/* A leader hands over before it steps down (leadership_advance). */
		node->stopping = true;
		node_tell_fitness(node);
		break;
	}
}

/* A turn that comes much later than it was asked for: this process did not run. Keep-alives may have waited unread all
 * the while, and another leader may have been elected. The monotonic clock says nothing of the time for which the whole
 * machine slept; the holders of sessions have counted that, too. */
static void node_notice_pause(struct node *node, const struct raft_clocks *before) {
	raft_usec slept = node->clocks.boot - before->boot, awake = node->clocks.mono - before->mono, late = 0;
	raft_usec patience = 2 * node->config.timing.heartbeat;

	if (node->deadline == 0)
		return;
	if (node->clocks.mono > node->deadline && node->clocks.mono - node->deadline > patience)
		late = node->clocks.mono - node->deadline;
	slept = slept > awake + patience ? slept - awake : 0;
	if (late + slept == 0)
		return;
	node->expiries.paused_ms += (uint32_t)((late + slept) / 1000);
	for (size_t i = 0; i < node->n_replicas; i++) {
		if (late > 0)
			leases_pause(&node->replicas[i]->leases, late);
		leases_outlive(node->replicas[i], late + slept);
	}
}

static bool node_is_idle(const struct node *node) {
	for (size_t i = 0; i < node->n_replicas; i++) {
		const struct replica *replica = node->replicas[i];

		if (replica->last_seq > replica->saved_seq || replica->leading ||
		    replica->checkpoint.phase == CHECKPOINT_WRITING || replica->checkpoint.phase == CHECKPOINT_VOID)
			return false;
	}
	return node->usages.used[USAGE_REQUESTS] == 0;
}

static void node_fill_effects(struct node *node, struct node_effects *effects) {
	const struct turn *turn = &node->turn;

	*effects = (struct node_effects){
		.saves = turn->saves,
		.n_saves = turn->n_saves,
		.peer_frames = turn->peer_frames,
		.n_peer_frames = turn->n_peer_frames,
		.client_frames = turn->client_frames,
		.n_client_frames = turn->n_client_frames,
		.snapshots = turn->snapshots,
		.n_snapshots = turn->n_snapshots,
		.backups = turn->backups,
		.n_backups = turn->n_backups,
		.traces = turn->traces,
		.n_traces = turn->n_traces,
		.read_work = turn->read_work,
		.apply_work = turn->apply_work,
		.paused_ms = node->expiries.paused_ms,
		.probe_disk = node->health.probe,
		.log_pending = node->log_pending,
		.staged_done = node->staged_done,
		.members_changed = node->members_changed,
		.deadline = node->log_pending ? node->clocks.mono + GRANT_LOG_POLL_US : UINT64_MAX,
		.stopped = node->stopping && node_is_idle(node),
		.fatal = node->fatal,
	};
	for (size_t i = 0; i < node->n_replicas; i++) {
		struct replica *replica = node->replicas[i];

		if (replica->checkpoint.fresh)
			effects->checkpoint = &replica->checkpoint.out;
		replica_get_deadline(replica, &effects->deadline);
	}
	backups_get_deadline(node, &effects->deadline);
	routes_get_deadline(node, &effects->deadline);
	health_get_deadline(node, &effects->deadline);
	if (node->stirred)
		effects->deadline = node->clocks.mono;
	node->deadline = effects->deadline;
}

void node_step(struct node *node, const struct raft_clocks *clocks, const struct node_event *events, size_t n,
	       struct node_effects *effects) {
	struct raft_clocks before = node->clocks;

	assert(clocks->mono >= before.mono);

	turn_begin(&node->turn);
	node->turn.commands_left = (node->config.pending_requests_max + 127) / 128; /* by default about 4 ms */
	node->staged_done = node->members_changed = node->stirred = false;
	node->clocks = *clocks;
	node_notice_pause(node, &before);
	for (size_t i = 0; i < node->n_replicas; i++)
		replica_make_room(node->replicas[i]);
	if (node->incomplete)
		found_complete(node);
	node->incomplete = false;
	for (size_t i = 0; i < n; i++)
		node_handle(node, &events[i]);
	leadership_watch_disk(node);
	for (size_t i = 0; i < node->n_replicas; i++)
		replica_flush(node->replicas[i]);
	client_remove_disconnected(node);
	read_queue_run(node);
	relay_advance(node);
	health_advance(node);
	spares_watch(node);
	hello_repeat(node);
	grant_log_advance(node);
	if (node->expiries.period_end > 0)
		expiry_log_advance(node);
	if (node->clocks.mono >= node->census.weigh_at)
		census_weigh(node);
	node_fill_effects(node, effects);
}

/* ---- Queries ------------------------------------------------------------------------------------------------------
 */

void node_set_cover(struct node *node, const struct node_cover *cover) {
	node->cover = *cover;
}

bool node_is_blank(const struct node *node) {
	const struct replica *replica = node_find_replica(node, NODE_GROUP_MEMBERS);

	/* Until the founding is durable a crash would undo it. */
	return !node->identified || replica->founding_seq > 0;
}

void node_get_identity(const struct node *node, struct node_uuid *ret_incarnation, uint32_t *ret_epoch) {
	*ret_incarnation = node->incarnation;
	*ret_epoch = node->epoch;
}

const struct raft *node_raft(const struct node *node, uint32_t group) {
	const struct replica *replica = node_find_replica(node, group);

	return replica ? replica->raft : NULL;
}

const struct state *node_state(const struct node *node, uint32_t group) {
	const struct replica *replica = node_find_replica(node, group);

	return replica ? replica->state : NULL;
}

bool node_get_entry(const struct node *node, uint32_t group, raft_index index, struct node_entry *ret) {
	const struct replica *replica = node_find_replica(node, group);
	const struct node_entry *entry = replica ? cache_get(&replica->cache, index) : NULL;

	if (!entry)
		return false;
	*ret = *entry;
	return true;
}
