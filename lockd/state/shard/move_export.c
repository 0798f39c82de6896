/* SPDX-License-Identifier: Apache-2.0 */
/* Slot export. One command collects the slot's rows, packs them into chunks and removes them. Local row IDs differ
 * between replicas, so the rows are sorted before anything depends on their order. */
#include "lockd/state/alloc/memory.h"
#include "lockd/state/checkpoint/record.h"
#include "lockd/state/machine.h"
#include "lockd/state/sessions/handover_index.h"

#include "api/bytes.h"

#include <lockd/status.h>

struct manifest {
	uint32_t slot;
	struct row **rows;
	size_t n, max;
};

static void manifest_add(struct manifest *manifest, struct row *row) {
	MEMORY_APPEND(manifest->rows, manifest->n, manifest->max) = row;
}

/* Returns the lock for exactly one of its rows and NULL for all others, so that each lock is visited once. */
static struct lock *export_lock_of(const struct row *row) {
	const struct grant *grant = (const struct grant *)row;
	const struct rest *cooldown = (const struct rest *)row;

	switch (row_kind(row->id)) {
	case STATE_LOCK:
	case STATE_SHARE: return lock_leader(grant_lock(grant)) == grant ? grant_lock(grant) : NULL;
	case STATE_REST: return lock_leader(cooldown->lock) ? NULL : cooldown->lock;
	default: return NULL;
	}
}

/* Adds a row of the slot together with its session and the waiters of its lock. */
static void manifest_add_placed(struct manifest *manifest, struct row *row) {
	struct lock *lock = export_lock_of(row);
	struct seat *waiter;

	if (row_kind(row->id) == STATE_RESULT) {
		struct session *session = ((struct result *)row)->session;

		/* Clients without multi-group support retry in this group. Results of migrated sessions are collected
		 * separately, because a result without a lock has slot 0 in any session. */
		if (!slot_nonce_is_marked(session->nonce) || session->guest)
			return;
		manifest_add(manifest, &session->row);
	} else if (row_kind(row->id) != STATE_REST) {
		manifest_add(manifest, &((struct grant *)row)->holder->row);
	}
	manifest_add(manifest, row);
	if (!lock)
		return;
	RB_FOREACH (waiter, seat_queue, &lock->queue) {
		manifest_add(manifest, &waiter->row);
		manifest_add(manifest, &waiter->session->row);
	}
}

/* A sort key that is identical on all replicas. */
struct export_key {
	uint64_t numbers[3];
	struct state_text name;
};

static struct export_key export_key_of(const struct row *row) {
	const struct grant *grant = (const struct grant *)row;
	const struct result *result = (const struct result *)row;
	enum state_row_kind kind = row_kind(row->id);

	switch (kind) {
	case STATE_SESSION: return (struct export_key){.numbers = {kind, ((const struct session *)row)->id}};
	case STATE_SEAT: return (struct export_key){.numbers = {kind, ((const struct seat *)row)->enqueued}};
	case STATE_RESULT: return (struct export_key){.numbers = {kind, result->session->id, result->sequence}};
	case STATE_REST: return (struct export_key){{kind}, lock_name(((const struct rest *)row)->lock)};
	case STATE_LOCK:
	case STATE_SHARE:
		return (struct export_key){{kind, grant->holder->id, grant->sequence}, lock_name(grant_lock(grant))};
	default: return (struct export_key){.numbers = {kind}};
	}
}

static int export_compare(const void *left, const void *right) {
	struct export_key a = export_key_of(*(struct row *const *)left), b = export_key_of(*(struct row *const *)right);

	for (size_t i = 0; i < sizeof(a.numbers) / sizeof(*a.numbers); i++)
		if (a.numbers[i] != b.numbers[i])
			return a.numbers[i] < b.numbers[i] ? -1 : 1;
	return text_compare(a.name, b.name);
}

/* Collects the slot's rows, sorted by kind and without duplicates. Returns false if there are too many. */
static bool export_gather(struct state *state, struct manifest *manifest) {
	static const enum state_row_kind kinds[] = {STATE_LOCK, STATE_SHARE, STATE_REST, STATE_RESULT};
	/* Before deduplication, a session is listed once for each of its rows. */
	const size_t gathered_max = (size_t)2 * LIMIT_MOVE_ROWS_MAX;
	struct session *migrated = NULL;
	struct result *result;
	size_t n = 0;

	if (state->counters[manifest->slot].last > 0)
		manifest_add(manifest, &state->counters[manifest->slot].row);
	while ((migrated = guest_next(state, manifest->slot, migrated))) {
		/* An empty migrated session is dropped: a late HAVE may have created it in place of one that lost its
		 * locks. */
		if (!RB_EMPTY(&migrated->results))
			manifest_add(manifest, &migrated->row);
		RB_FOREACH (result, result_tree, &migrated->results)
			manifest_add(manifest, &result->row);
	}
	for (size_t i = 0; i < sizeof(kinds) / sizeof(*kinds); i++) {
		const struct row_table *table = &state->tables[kinds[i]];

		for (uint32_t local = 0; local < table->n_cells && manifest->n <= gathered_max; local++)
			if (table->cells[local].slot == manifest->slot && table->cells[local].row)
				manifest_add_placed(manifest, table->cells[local].row);
	}
	if (manifest->n > gathered_max)
		return false;

	if (manifest->n > 0)
		qsort(manifest->rows, manifest->n, sizeof(struct row *), export_compare);
	for (size_t i = 0; i < manifest->n; i++)
		if (n == 0 || manifest->rows[i] != manifest->rows[n - 1])
			manifest->rows[n++] = manifest->rows[i];
	manifest->n = n;
	return n <= LIMIT_MOVE_ROWS_MAX;
}

/* Returns true if the request holds or needs names both inside and outside the slot. */
static bool export_would_split(const struct session *session, uint64_t sequence, uint32_t slot) {
	const struct seat *waiter = seat_find(session, sequence);
	const struct claim *claim = waiter ? waiter->claim : NULL;
	bool met[2] = {false, false};

	for (struct grant *grant = grant_find(session, sequence); grant; grant = grant_next(grant))
		met[lock_slot(grant_lock(grant)) == slot] = true;
	if (waiter) {
		met[lock_slot(waiter->lock) == slot] = true;
		met[result_find(session, sequence)->slot == slot] = true;
	}
	for (uint32_t i = claim ? claim->next : 0; claim && i < claim->n; i++)
		met[slot_of_name(claim->parts[i].name.bytes, claim->parts[i].name.n) == slot] = true;
	return met[false] && met[true];
}

static enum state_hindrance export_find_blocker(struct state *state, const struct manifest *manifest) {
	bool splits = false;
	struct seat *waiter;

	for (size_t i = 0; i < manifest->n && !splits; i++) {
		struct row *row = manifest->rows[i];

		switch (row_kind(row->id)) {
		case STATE_SESSION:
			if (!slot_nonce_is_marked(((struct session *)row)->nonce) &&
			    !session_is_named_lease((struct session *)row))
				return STATE_MOVE_BLOCKED_BY_PROGRAM;
			break;
		case STATE_LOCK:
		case STATE_SHARE:
			/* A successor cannot follow locks that it has not listed yet. */
			if (handover_is_provisional(((struct grant *)row)->holder) &&
			    !((struct grant *)row)->holder->detached)
				return STATE_MOVE_BLOCKED_BY_REQUEST;
			splits = export_would_split(((struct grant *)row)->holder, ((struct grant *)row)->sequence,
						    manifest->slot);
			break;
		case STATE_SEAT:
			splits = export_would_split(((struct seat *)row)->session, ((struct seat *)row)->sequence,
						    manifest->slot);
			break;
		case STATE_RESULT:
			splits = ((struct result *)row)->status == LOCKD_QUEUED &&
				 export_would_split(((struct result *)row)->session, ((struct result *)row)->sequence,
						    manifest->slot);
			break;
		default: break;
		}
	}
	/* A multi-lock request that waits in another slot may need this slot later. */
	if (state->n_ahead > 0)
		RB_FOREACH (waiter, seat_all, &state->seats)
			splits = splits || (!claim_is_done(waiter->claim) &&
					    export_would_split(waiter->session, waiter->sequence, manifest->slot));
	return splits ? STATE_MOVE_BLOCKED_BY_REQUEST : STATE_UNHINDERED;
}

/* Packs a row as the target group needs it: a session becomes a migrated sub-session, and a timer becomes pending. */
static size_t export_record(const struct state *state, uint32_t slot, const struct row *row, uint8_t *out) {
	union {
		struct row row;
		struct session session;
		struct seat waiter;
		struct share share;
		struct rest cooldown;
	} copy;
	struct timer *timer;

	switch (row_kind(row->id)) {
	case STATE_SESSION: copy.session = *(const struct session *)row; break;
	case STATE_SEAT: copy.waiter = *(const struct seat *)row; break;
	case STATE_SHARE: copy.share = *(const struct share *)row; break;
	case STATE_REST: copy.cooldown = *(const struct rest *)row; break;
	default: return record_pack(row, out);
	}
	if (row_kind(row->id) == STATE_SESSION && !copy.session.guest) {
		copy.session.guest = 1 + slot;
		copy.session.stay = state_get_place(state, slot)->stay;
		if (state_is_sync_source(state) && copy.session.parent == 0)
			copy.session.parent = copy.session.id;
	}
	timer = timer_of(&copy.row);
	timer->time = timer_export(state, timer);
	return record_pack(&copy.row, out);
}

/* Returns false if the rows exceed LIMIT_MOVE_BYTES_MAX. */
static bool export_pack(struct state *state, const struct manifest *manifest, const Command__Move *move) {
	const size_t row_bytes_max = sizeof(uint32_t) + RECORD_BYTES_MAX;
	size_t n = 0, max = 2 * row_bytes_max;
	uint8_t *payload = memory_grow(NULL, max);

	for (size_t i = 0; i < manifest->n && n <= LIMIT_MOVE_BYTES_MAX; i++) {
		size_t bytes;

		if (max - n < row_bytes_max) {
			max *= 2;
			payload = memory_grow(payload, max);
		}
		bytes = export_record(state, manifest->slot, manifest->rows[i], payload + n + sizeof(uint32_t));
		bytes_put_u32(payload + n, (uint32_t)bytes);
		n += sizeof(uint32_t) + bytes;
	}
	if (n <= LIMIT_MOVE_BYTES_MAX)
		parcels_wrap(state, move, (struct state_text){payload, (uint32_t)n});
	free(payload);
	return n <= LIMIT_MOVE_BYTES_MAX;
}

size_t state_measure_export(struct state *state, uint32_t slot) {
	struct manifest manifest = {.slot = slot};
	uint8_t record[RECORD_BYTES_MAX];
	size_t n = 0;

	if (export_gather(state, &manifest) && export_find_blocker(state, &manifest) == STATE_UNHINDERED)
		for (size_t i = 0; i < manifest.n && n <= LIMIT_MOVE_BYTES_MAX; i++)
			if (manifest.rows[i] != &state->counters[slot].row)
				n += sizeof(uint32_t) + export_record(state, slot, manifest.rows[i], record);
	free(manifest.rows);
	return n <= LIMIT_MOVE_BYTES_MAX ? n : 0;
}

/* Final results also remain here until the low-water mark passes them, because some cover other slots too. */
static void export_remove_rows(struct state *state, const struct manifest *manifest) {
	struct lock **locks = memory_new((manifest->n + 1) * sizeof(struct lock *));
	struct session *migrated;
	size_t n_locks = 0;

	for (size_t i = 0; i < manifest->n; i++) {
		struct row *row = manifest->rows[i];

		if (row_kind(row->id) == STATE_SESSION)
			outcome_session(state, STATE_SPLIT, (struct session *)row);
		else if (export_lock_of(row))
			locks[n_locks++] = export_lock_of(row);
	}
	for (size_t i = 0; i < n_locks; i++) {
		struct seat *waiter;

		while ((waiter = seat_first(locks[i]))) {
			struct result *result = result_find(waiter->session, waiter->sequence);

			free(seat_leave(state, waiter));
			result_set(state, result, LOCKD_MOVED, 0);
			outcome_resolve(state, result);
			result_remove(state, result);
		}
		lock_vanish(state, locks[i]);
	}
	while ((migrated = guest_next(state, manifest->slot, NULL)))
		session_end_now(state, migrated);
	free(locks);
}

static enum state_hindrance export_slot(struct state *state, struct manifest *manifest, const Command__Move *move) {
	enum state_hindrance hindrance;
	struct state_place *place;

	if (!export_gather(state, manifest))
		return STATE_MOVE_BLOCKED_BY_SIZE;
	hindrance = export_find_blocker(state, manifest);
	if (hindrance != STATE_UNHINDERED)
		return hindrance;
	if (!export_pack(state, manifest, move))
		return STATE_MOVE_BLOCKED_BY_SIZE;

	export_remove_rows(state, manifest);
	place = counter_change_place(state, move->slot);
	place->group = move->to;
	place->stay = move->number;
	return STATE_UNHINDERED;
}

static_assert(LIMIT_RULES_MAX <= LIMIT_MOVE_BYTES_MAX / (4 + RECORD_BYTES_MAX), "all rules fit into one move");

/* If the move is blocked, returns the reason and changes nothing. */
enum state_hindrance departure_run(struct state *state, const Command__Move *move) {
	enum state_hindrance hindrance = STATE_UNHINDERED;
	struct manifest manifest = {.slot = move->slot};
	struct rule *rule;

	if (move->slot == STATE_SLOT_OF_RULES) {
		RB_FOREACH (rule, rules, &state->rules)
			manifest_add(&manifest, &rule->row);
		(void)export_pack(state, &manifest, move);
	} else {
		hindrance = export_slot(state, &manifest, move);
	}
	free(manifest.rows);
	return hindrance;
}
