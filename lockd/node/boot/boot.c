/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/boot/boot.h"

#include "lockd/node/base/configuration.h"
#include "lockd/node/boot/groups.h"
#include "lockd/node/members/members.h"
#include "lockd/node/base/memory.h"
#include "lockd/node/replica.h"

#include <assert.h>
#include <errno.h>

enum {
	/* What a log holds as a rule; replica_make_room() has no bound of its own. */
	BOOT_TERM_RUNS = 16,
	BOOT_SAVES = 256,
	BOOT_CONFIGURATIONS = 64,
};

#define BOOT_FAIL(node, ...) (snprintf((node)->error, sizeof(node)->error, __VA_ARGS__), -EBADMSG)

/* It has been read as it was written: not damage. */
#define BOOT_TOO_NEW(node, ...) (snprintf((node)->error, sizeof(node)->error, __VA_ARGS__), -ENOTSUP)

/* The group, or NULL with a sentence in node->error. */
static struct replica *boot_find(struct node *node, uint32_t group) {
	struct replica *replica = node_find_replica(node, group);

	if (!replica)
		(void)BOOT_TOO_NEW(node, "the data directory contains group %u, which this version does not support",
				   group);
	return replica;
}

/* ---- Parts, in the order of the store -----------------------------------------------------------------------------
 */

int node_restore_identity(struct node *node, const struct node_uuid *incarnation, uint32_t epoch) {
	node->identified = true;
	node->incarnation = *incarnation;
	node->epoch = epoch;
	for (size_t i = 0; i < node->n_replicas; i++)
		replica_found_state(node->replicas[i]);
	return 0;
}

/* Comes before all else of its group. */
int node_restore_hard(struct node *node, const struct node_hard *hard) {
	struct replica *replica;

	if (hard->group == 0 || hard->group > LIMIT_GROUPS_MAX)
		return boot_find(node, hard->group) ? 0 : -ENOTSUP;
	replica = groups_make(node, hard->group);
	replica->boot->hard = *hard;
	return 0;
}

int node_restore_header(struct node *node, uint32_t group, const void *header, size_t n) {
	struct replica *replica = boot_find(node, group);
	struct checkpoint_header *found;
	const char *fault;
	int r;

	if (!replica)
		return -ENOTSUP;
	found = &replica->boot->header;
	r = checkpoint_unpack_header(node, header, n, found, &fault);
	if (r == -ENOTSUP)
		return BOOT_TOO_NEW(node, "the checkpoint of group %u was made by a later version: %s", group, fault);
	if (r < 0)
		return BOOT_FAIL(node, "the checkpoint of group %u cannot be used: %s", group, fault);
	if (!node->identified || found->group != group || found->epoch != node->epoch ||
	    memcmp(found->incarnation.bytes, node->incarnation.bytes, sizeof node->incarnation.bytes) != 0)
		return BOOT_FAIL(node, "the checkpoint of group %u has the wrong cluster ID, epoch or group number",
				       group);
	if (!upgrade_check_checkpoint(replica, found->cut.machine_version, node->error, sizeof node->error))
		return -ENOTSUP;
	replica_keep_founding(replica, found->founding);
	members_install(&replica->members, found->cut.index, found->configuration_index, found->configuration_bytes);
	replica->boot->have_header = true;
	return 0;
}

int node_restore_row(struct node *node, uint32_t group, uint64_t id, const void *record, size_t n) {
	struct replica *replica = boot_find(node, group);
	state_row_id ignored;

	if (!replica)
		return -ENOTSUP;
	if (!replica->boot->have_header)
		return BOOT_FAIL(node, "group %u has checkpoint rows without a header", group);
	if (state_restore(replica->state, id, record, n, &ignored) < 0)
		return BOOT_FAIL(node, "row %llu of the checkpoint of group %u is malformed or contradicts the others",
				 (unsigned long long)id, group);
	return 0;
}

/* All rows are in. */
static int boot_end_rows(struct replica *replica) {
	struct boot *boot = replica->boot;

	if (!boot->have_header || boot->restored)
		return 0;
	if (state_restored(replica->state, &boot->header.cut) < 0)
		return BOOT_FAIL(replica->node,
				 "the checkpoint of group %u does not match the row count or hash in its header",
				 replica->group);
	boot->restored = true;
	replica->cache.base = boot->header.cut.index;
	return 0;
}

/* The log and the checkpoint must agree on the entry where they meet. */
static int boot_check_seam(struct replica *replica, raft_index index, raft_term term) {
	const struct boot *boot = replica->boot;

	if (boot->have_header && index == boot->header.cut.index && term != boot->header.cut.term)
		return BOOT_FAIL(replica->node,
				 "entry %llu of group %u has term %llu in the log but a different term, %llu, in the "
				 "checkpoint",
				 (unsigned long long)index, replica->group, (unsigned long long)term,
				 (unsigned long long)boot->header.cut.term);
	return 0;
}

int node_restore_base(struct node *node, uint32_t group, raft_index index, raft_term term) {
	struct replica *replica = boot_find(node, group);
	raft_index checkpoint;
	int r;

	if (!replica)
		return -ENOTSUP;
	r = boot_end_rows(replica);
	if (r < 0)
		return r;

	checkpoint = replica->boot->have_header ? replica->boot->header.cut.index : 0;
	if (index > checkpoint)
		return BOOT_FAIL(node,
				 "the log of group %u begins after entry %llu but its checkpoint ends at %llu: "
				 "the entries in between are missing",
				 group, (unsigned long long)index, (unsigned long long)checkpoint);
	if (term == NODE_TERM_OF_CHECKPOINT)
		term = replica->boot->header.cut.term;
	replica->boot->have_base = true;
	replica->boot->last = index;
	replica->boot->last_term = term;
	return boot_check_seam(replica, index, term);
}

int node_restore_entry(struct node *node, uint32_t group, const struct node_entry *entry) {
	struct replica *replica = boot_find(node, group);
	struct boot *boot;

	if (!replica)
		return -ENOTSUP;
	boot = replica->boot;
	if (!boot->have_base || entry->index != boot->last + 1 || entry->term < boot->last_term || entry->term == 0)
		return BOOT_FAIL(node, "the log of group %u is out of order: entry %llu cannot follow entry %llu",
				 group, (unsigned long long)entry->index, (unsigned long long)boot->last);
	boot->last = entry->index;
	boot->last_term = entry->term;
	if (entry->index > replica->cache.base)
		cache_append(&replica->cache, entry);
	return boot_check_seam(replica, entry->index, entry->term);
}

/* ---- Start --------------------------------------------------------------------------------------------------------
 */

/* What the parts must be together. */
static int boot_check(struct replica *replica) {
	const struct boot *boot = replica->boot;
	struct node *node = replica->node;
	raft_index checkpoint = boot->have_header ? boot->header.cut.index : 0;
	int r = boot_end_rows(replica);

	if (r < 0)
		return r;
	if (!node->identified && (boot->have_header || boot->last > 0))
		return BOOT_FAIL(node, "group %u has a log, but the data directory has no cluster ID", replica->group);
	if (node->identified && !boot->have_header && boot->last == 0 && boot->hard.term > 0)
		return BOOT_FAIL(node, "group %u has reached term %llu but has no log", replica->group,
				 (unsigned long long)boot->hard.term);
	if (boot->last < checkpoint)
		return BOOT_FAIL(node, "the log of group %u ends at entry %llu, before its checkpoint at %llu",
				 replica->group, (unsigned long long)boot->last, (unsigned long long)checkpoint);
	if (boot->last_term > boot->hard.term || (boot->have_header && boot->header.cut.term > boot->hard.term))
		return BOOT_FAIL(node, "the log of group %u contains term %llu, but the group's saved current term is "
				       "only %llu",
				 replica->group, (unsigned long long)boot->last_term,
				 (unsigned long long)boot->hard.term);
	return 0;
}

static void boot_init_raft(struct replica *replica) {
	const struct boot *boot = replica->boot;
	const struct node *node = replica->node;
	struct raft_boot start = {
		.group = replica->group,
		.node = node->id,
		.term = boot->hard.term,
		.vote = boot->hard.vote,
		.promise_ms = boot->hard.promise_ms,
		.leader_lease = node->config.leader_lease,
		.seed = node->config.seed ^ replica->group,
		.timing = node->config.timing,
		.limits = {.term_runs = BOOT_TERM_RUNS,
			   .saves = BOOT_SAVES,
			   .configurations = BOOT_CONFIGURATIONS,
			   .inflight = LIMIT_INFLIGHT_APPENDS,
			   .inflight_bytes = LIMIT_INFLIGHT_BYTES},
	};

	memcpy(start.store.bytes, node->config.store.bytes, sizeof start.store.bytes);
	if (boot->have_header) {
		start.base = boot->header.cut.index;
		start.base_term = boot->header.cut.term;
		start.base_configuration = &boot->header.configuration;
		start.base_configuration_index = boot->header.configuration_index;
		/* An installed snapshot may have brought a larger P than any entry that was stored here. */
		if (start.promise_ms < boot->header.configuration.promise_ms)
			start.promise_ms = boot->header.configuration.promise_ms;
	}
	replica->limits = start.limits;
	replica->raft = raft_init(memory_new(raft_size(&start.limits)), &start);
}

static int boot_restore_entry(struct replica *replica, const struct node_entry *from) {
	struct node *node = replica->node;
	struct raft_configuration configuration;
	struct raft_entry entry = {.term = from->term, .type = from->type};
	int r;

	if (from->type == RAFT_ENTRY_CONFIGURATION) {
		r = configuration_unpack(node, from->data, from->n, &configuration);
		if (r == -ENOTSUP) {
			upgrade_explain_configuration(replica, from->index, node->error, sizeof node->error);
			return r;
		}
		if (r < 0)
			return BOOT_TOO_NEW(node,
					    "entry %llu of group %u is a membership entry that this version of lockd "
					    "cannot read",
					    (unsigned long long)from->index, replica->group);
		entry.configuration = &configuration;
		members_append(&replica->members, from->index, (struct node_bytes){.bytes = from->data, .n = from->n});
		if (replica->promise_ms < configuration.promise_ms)
			replica->promise_ms = configuration.promise_ms;
	}
	raft_get_status(replica->raft, &replica->status);
	replica_make_room(replica);
	if (raft_restore(replica->raft, &entry) != 0)
		return BOOT_FAIL(node, "the log of group %u contains more leader changes or membership changes than "
				       "lockd can load",
				 replica->group);
	return 0;
}

static raft_index boot_find_rule_change(struct replica *replica) {
	for (raft_index index = cache_last(&replica->cache); index > state_applied(replica->state); index--) {
		const struct node_entry *entry = cache_get(&replica->cache, index);

		if (entry->type == RAFT_ENTRY_COMMANDS && state_may_change_rules(replica->state, entry->data, entry->n))
			return index;
		if (index == 1 && configuration_get_first_admin(replica->node, replica_get_founding(replica)).n > 0)
			return index;
	}
	return 0;
}

int boot_start(struct replica *replica) {
	const struct boot *boot = replica->boot;
	raft_index index;
	int r = boot_check(replica);

	if (r < 0)
		return r;
	boot_init_raft(replica);
	replica->promise_ms = boot->hard.promise_ms;
	if (boot->have_header) {
		replica->checkpoint.durable = boot->header.cut.index;
		replica->checkpoint.durable_term = boot->header.cut.term;
		if (replica->promise_ms < boot->header.configuration.promise_ms)
			replica->promise_ms = boot->header.configuration.promise_ms;
	}
	for (index = replica->cache.base + 1; index <= cache_last(&replica->cache); index++) {
		r = boot_restore_entry(replica, cache_get(&replica->cache, index));
		if (r < 0)
			return r;
	}
	raft_start(replica->raft, &replica->node->clocks);
	raft_get_status(replica->raft, &replica->status);
	replica->rules_index = boot_find_rule_change(replica);
	members_refresh(replica);
	group_clock_start(replica);
	free(replica->boot);
	replica->boot = NULL;
	return 0;
}

/* A crash while the founding was being written may leave the identity without its first entry. Nothing was acknowledged
 * then, so the node is blank again. */
static void boot_forget_founding(struct node *node) {
	for (size_t i = 0; i < node->n_replicas; i++) {
		if (node->replicas[i]->boot->have_header || node->replicas[i]->boot->last > 0)
			return;
	}
	node->identified = false;
	groups_forget(node);
}

/* Likewise of one group: what a blank one has is the term of its founding. */
static void boot_forget_term(struct boot *boot) {
	if (!boot->have_header && boot->last == 0 && boot->hard.term == 1 && boot->hard.vote == 0)
		boot->hard.term = 0;
}

int node_start(struct node *node, const struct raft_clocks *clocks) {
	int r;

	node->clocks = *clocks;
	node->started = clocks->mono;
	node->started_boot = clocks->boot;
	boot_forget_founding(node);
	r = node->identified ? groups_check(node) : 0;
	for (size_t i = 0; r == 0 && i < node->n_replicas; i++) {
		boot_forget_term(node->replicas[i]->boot);
		r = boot_start(node->replicas[i]);
		node->incomplete = node->incomplete ||
				   (r == 0 && node->identified && replica_is_blank(node->replicas[i]));
		map_learn(node->replicas[i]);
		/* A checkpoint does not say where the last news stood. */
		bystanders_note_news(node->replicas[i], state_applied(node->replicas[i]->state));
		if (r == 0 && i > 0)
			bystander_advance(node->replicas[i]);
	}
	return r;
}

const char *node_error(const struct node *node) {
	return node->error;
}
