/* SPDX-License-Identifier: Apache-2.0 */
/* Rows come back in the order of their kinds, so that whatever a row names is there already. A record is the world's:
 * what it says is checked before it is believed, and whatever the hash cannot show (rows that contradict each other,
 * made by somebody who can compute it) must not make an assertion fail later. */
#include "lockd/state/locks/lock_rank.h"
#include "lockd/state/machine.h"
#include "lockd/state/alloc/memory.h"

#include "api/record.pb-c.h"
#include "api/slot.h"

#include <errno.h>
#include <lockd/status.h>

static struct row *restore_counter(struct state *state, const Record__Slot *r) {
	struct counter *counter;

	if (r->slot >= LIMIT_SLOTS || r->counter == 0 || r->counter > INT64_MAX || r->group > LIMIT_GROUPS_MAX ||
	    r->aim > LIMIT_GROUPS_MAX || (r->group > 0) != (r->stay > 0))
		return NULL;
	counter = &state->counters[r->slot];
	if (counter->last)
		return NULL;
	counter->last = r->counter;
	counter->place = (struct state_place){.group = r->group, .stay = r->stay, .aim = r->aim, .hindrance = r->hindrance};
	return &counter->row;
}

static struct row *restore_moves(struct state *state, const Record__Moves *r) {
	if (state->moves.row.id || r->slot > STATE_SLOT_OF_RULES || r->from > LIMIT_GROUPS_MAX || r->to > LIMIT_GROUPS_MAX)
		return NULL;
	state->moves.moves = (struct state_moves){
		.done = r->done, .hindrance = r->hindrance, .number = r->number, .slot = r->slot, .from = r->from, .to = r->to};
	state->moves.moves.prepared = r->prepared;
	for (size_t i = 0; i < r->n_earlier; i++)
		if (!moves_restore_earlier(state, r->earlier[i]))
			return NULL;
	return &state->moves.row;
}

static struct row *restore_parcel(struct state *state, const Record__Parcel *r) {
	struct state_parcel from = parcel_of(r);
	struct parcel *parcel = parcel_insert(state, &from);

	return parcel ? &parcel->row : NULL;
}

static struct row *restore_added(struct state *state, const Record__Added *r) {
	struct added *added = added_insert(state, r->group, text_of(r->founding));

	return added ? &added->row : NULL;
}

static struct row *restore_group(struct state *state, const Record__Group *r) {
	if (state->group.row.id || r->clock_us > INT64_MAX)
		return NULL;
	state->group.values = (struct state_group){r->clock_us,     r->tick,             r->rules_version,
						   r->terminations, r->longest_lease_ms, r->longest_holder_ms,
						   r->grant_records};
	return &state->group.row;
}

static struct row *restore_termination(struct state *state, const Record__Termination *r) {
	struct termination *place = termination_place(state, r->number);

	if (place->row.id)
		return NULL;
	place->values = (struct state_termination){r->number, r->session, r->immediate};
	return &place->row;
}

/* A guest has nothing outside of its slot, and nobody has anything in a slot that has left. */
static bool restore_may_have(const struct state *state, const struct session *session, ProtobufCBinaryData name) {
	uint32_t slot = slot_of_name(name.data, name.len), group = state->counters[slot].place.group;

	return (group == 0 || group == state->config.group) && (!session || !session->guest || session->guest == 1 + slot);
}

static bool restore_session_is_valid(const Record__Session *r) {
	return r->opened > 0 && r->nonce.len == LIMIT_NONCE_BYTES && r->owner.len <= LIMIT_OWNER_BYTES_MAX &&
	       r->host.len <= LIMIT_HOST_BYTES_MAX && r->label.len <= LIMIT_LABEL_BYTES_MAX && r->floor > 0 &&
	       r->late_quarters <= 3 && r->principal.len <= LIMIT_PRINCIPAL_BYTES_MAX && (r->heir.len == HEIR_DIGEST_BYTES || r->heir.len == 0) &&
	       (r->heir.len > 0 || (!r->detached && r->linger_ms == 0)) && r->guest <= LIMIT_SLOTS &&
	       (r->guest > 0 || r->stay == 0) && (r->heir.len > 0 || (r->predecessor == 0 && r->client_hash == 0));
}

static struct row *restore_session(struct state *state, const Record__Session *r) {
	struct session *session;

	if (!restore_session_is_valid(r))
		return NULL;
	session = session_new(r->nonce.data, text_of(r->owner), text_of(r->host), text_of(r->label));
	session->id = r->opened;
	session->epoch = r->epoch;
	session->group = r->group;
	session->ttl_ms = r->ttl_ms;
	session->pid = r->pid;
	session->floor = r->floor;
	session->late_quarters = r->late_quarters;
	session->heir = r->heir.len > 0 ? heir_new(text_of(r->heir), r->linger_ms) : NULL;
	if (session->heir) {
		session->heir->predecessor = r->predecessor;
		session->heir->client_hash = r->client_hash;
	}
	session->detached = r->detached;
	session->evicted = r->evicted;
	session->guest = r->guest;
	session->stay = r->stay;
	session->parent = r->parent;
	session->undelivered = r->undelivered;
	session->ttl_version = r->ttl_version;
	session->call = r->call;
	session->abandoned = r->abandoned;
	session->updated = r->updated;
	if (!session_insert(state, session)) {
		free(session->heir);
		free(session);
		return NULL;
	}
	principal_join(principal_have(state, text_of(r->principal)), session);
	return &session->row;
}

static struct row *restore_rule(struct rules *rules, const Record__Rule *r) {
	struct state_rule from = rule_of(r);
	struct rule *rule = rule_is_valid(r) ? rule_insert(rules, &from) : NULL;

	return rule ? &rule->row : NULL;
}

static bool restore_grant_is_valid(const struct state *state, const Record__Lock *r) {
	return session_find(state, r->holder) && r->sequence > 0 && r->name.len > 0 &&
	       r->name.len <= LIMIT_NAME_BYTES_MAX && r->value.len <= LIMIT_VALUE_BYTES_MAX && r->token > 0 &&
	       r->token <= state->counters[slot_of_name(r->name.data, r->name.len)].last &&
	       restore_may_have(state, session_find(state, r->holder), r->name);
}

static void restore_grant(const struct state *state, const Record__Lock *r, struct grant *grant) {
	grant->holder = session_find(state, r->holder);
	grant->sequence = r->sequence;
	grant->token = r->token;
	grant->granted = r->granted;
	grant->value = value_new_changed(text_of(r->value), r->value_changed);
}

/* What the failed restore leaves behind is freed with the state. */
static struct row *restore_lock(struct state *state, const Record__Lock *r) {
	struct lock *lock;

	if (!restore_grant_is_valid(state, r) || lock_find(state, text_of(r->name)))
		return NULL;
	lock = lock_have(state, text_of(r->name));
	lock->sole = (struct grant){0};
	lock->crowded = false;
	lock_rank_update(lock);
	restore_grant(state, r, &lock->sole);
	if (!grant_join(lock->sole.holder, &lock->sole))
		return NULL;
	return &lock->sole.row;
}

static struct state_terms restore_terms(const Record__Terms *r) {
	return (struct state_terms){
		.permits = r->permits,
		.of = r->of,
		.delay_ms = r->delay_ms,
		.hold_ms = r->hold_ms,
		.keep = r->keep,
		.used = r->used,
		.recalled = r->recalled,
		.seized = r->seized,
		.staged = r->staged,
		.overdue = r->overdue,
	};
}

static bool restore_part_is_valid(uint32_t permits, uint32_t of) {
	return permits <= of && (permits > 0) == (of > 0) && of != 1;
}

static bool restore_terms_are_valid(const Record__Terms *r) {
	return r && r->base.n_unknown_fields == 0 && restore_part_is_valid(r->permits, r->of) && (!r->keep || r->of == 0);
}

static struct row *restore_share(struct state *state, const Record__Share *r) {
	struct lock *lock;
	struct share *share;

	if (!r->lock || r->lock->base.n_unknown_fields > 0 || !restore_grant_is_valid(state, r->lock) ||
	    !restore_terms_are_valid(r->terms))
		return NULL;
	lock = lock_have(state, text_of(r->lock->name));
	if (!lock_fits(lock, r->terms->permits, r->terms->of))
		return NULL;
	share = memory_new(sizeof(*share));
	share->terms = restore_terms(r->terms);
	restore_grant(state, r->lock, &share->grant);
	if (!crowd_insert(state, lock, share)) {
		free(share->grant.value);
		free(share);
		return NULL;
	}
	return &share->grant.row;
}

static struct row *restore_rest(struct state *state, const Record__Rest *r) {
	struct lock *lock;
	struct rest *rest;

	if (r->name.len == 0 || r->name.len > LIMIT_NAME_BYTES_MAX || r->rest_ms == 0 ||
	    r->sixteenths >= STATE_REST_PARTS || !restore_may_have(state, NULL, r->name))
		return NULL;
	lock = lock_have(state, text_of(r->name));
	if (!lock->crowded || lock->crowd.rest)
		return NULL;
	rest = memory_new(sizeof(*rest));
	rest->began = r->began;
	rest->rest_ms = r->rest_ms;
	rest->sixteenths = r->sixteenths;
	rest_insert(lock, rest);
	return &rest->row;
}

/* NULL with true: a plain seat has none. */
static bool restore_claim(const Record__Seat *r, struct claim **ret) {
	struct part parts[LIMIT_NAMES_MAX];
	size_t bytes = 0;

	*ret = NULL;
	if (!r->terms)
		return r->n_ahead == 0 && !r->decline_rest && !r->decline_circle && !r->tries;
	if (!restore_terms_are_valid(r->terms) || r->n_ahead >= LIMIT_NAMES_MAX)
		return false;
	for (size_t i = 0; i < r->n_ahead; i++) {
		const Record__Part *part = r->ahead[i];
		const struct part *before = i > 0 ? &parts[i - 1] : NULL;

		parts[i] = (struct part){.name = text_of(part->name), .permits = part->permits, .of = part->of};
		bytes += part->name.len;
		if (part->base.n_unknown_fields > 0 || part->name.len == 0 || bytes > LIMIT_NAMES_BYTES_MAX ||
		    !restore_part_is_valid(part->permits, part->of) ||
		    text_compare(before ? before->name : text_of(r->name), parts[i].name) >= 0)
			return false;
	}
	*ret = claim_of_parts(parts, r->n_ahead);
	(*ret)->terms = restore_terms(r->terms);
	(*ret)->decline_rest = r->decline_rest;
	(*ret)->decline_circle = r->decline_circle;
	(*ret)->tries = r->tries;
	return true;
}

static bool restore_may_prefer(const struct seat *seat) {
	const struct seat *first = seat_first(seat->lock);

	return seat_may_be_preferred(seat) && !(first && first->preferred);
}

/* Who waits for a lock that many may hold comes before those who hold it: whether anybody does shows at the end. */
static struct row *restore_seat(struct state *state, const Record__Seat *r) {
	struct session *session = session_find(state, r->session);
	struct claim *claim;
	struct seat *seat;

	if (!session || r->name.len == 0 || r->name.len > LIMIT_NAME_BYTES_MAX ||
	    r->value.len > LIMIT_VALUE_BYTES_MAX || (!r->terms && grant_find(session, r->sequence)) ||
	    !restore_may_have(state, session, r->name) || !restore_claim(r, &claim))
		return NULL;
	seat = memory_new(sizeof(*seat));
	seat->lock = lock_have(state, text_of(r->name));
	seat->session = session;
	seat->sequence = r->sequence;
	seat->enqueued = r->enqueued;
	seat->wait_ms = r->wait_ms;
	seat->value = value_new(text_of(r->value));
	seat->claim = claim;
	seat->preferred = r->preferred;
	if ((seat->preferred && !restore_may_prefer(seat)) || !seat_insert(state, seat)) {
		seat_free(seat);
		return NULL;
	}
	return &seat->row;
}

static bool restore_status_is_stored(uint32_t status) {
	switch (status) {
	case LOCKD_OK:
	case LOCKD_QUEUED:
	case LOCKD_HELD:
	case LOCKD_WAIT_EXPIRED:
	case LOCKD_CANCELLED:
	case LOCKD_NOT_HOLDER:
	case LOCKD_LIMIT:
	case LOCKD_RESTING:
	case LOCKD_DEADLOCK:
	case LOCKD_MOVED:
	case LOCKD_DENIED: return true;
	default: return false;
	}
}

static struct row *restore_result(struct state *state, const Record__Result *r) {
	struct session *session = session_find(state, r->session);
	struct result *result;

	if (!session || !restore_status_is_stored(r->status) || r->slot >= LIMIT_SLOTS || r->sequence == 0)
		return NULL;
	if (r->sequence < session->floor ? !r->parked : r->sequence - session->floor >= LIMIT_SEQUENCE_WINDOW)
		return NULL;
	if (r->parked && session->n_parked == LIMIT_PARKED_PER_SESSION)
		return NULL;
	if ((r->status == LOCKD_QUEUED) != (seat_find(session, r->sequence) != NULL))
		return NULL;

	result = memory_new(sizeof(*result));
	result->session = session;
	result->sequence = r->sequence;
	result->digest = r->digest;
	result->status = (int)r->status;
	result->token = r->token;
	result->revision = r->revision;
	result->slot = (uint16_t)r->slot;
	if (!result_insert(result)) {
		free(result);
		return NULL;
	}
	parking_mark(state, result, r->parked);
	return &result->row;
}

/* Returns the row, which has no ID yet, or NULL if the record is invalid. */
static struct row *restore_row(struct state *state, const Record__Record *record) {
	const ProtobufCMessage *body = (const ProtobufCMessage *)record->slot;

	if (record->row_case == RECORD__RECORD__ROW__NOT_SET)
		return NULL;
	if (record->base.n_unknown_fields > 0 || body->n_unknown_fields > 0)
		return NULL;
	switch (record->row_case) {
	case RECORD__RECORD__ROW_SLOT: return restore_counter(state, record->slot);
	case RECORD__RECORD__ROW_SESSION: return restore_session(state, record->session);
	case RECORD__RECORD__ROW_LOCK: return restore_lock(state, record->lock);
	case RECORD__RECORD__ROW_SEAT: return restore_seat(state, record->seat);
	case RECORD__RECORD__ROW_RESULT: return restore_result(state, record->result);
	case RECORD__RECORD__ROW_SHARE: return restore_share(state, record->share);
	case RECORD__RECORD__ROW_REST: return restore_rest(state, record->rest);
	case RECORD__RECORD__ROW_RULE: return restore_rule(&state->rules, record->rule);
	case RECORD__RECORD__ROW_MOVES: return restore_moves(state, record->moves);
	case RECORD__RECORD__ROW_PARCEL: return restore_parcel(state, record->parcel);
	case RECORD__RECORD__ROW_ADDED: return restore_added(state, record->added);
	case RECORD__RECORD__ROW_RECOVERY: return recovery_restore(state, record->recovery);
	case RECORD__RECORD__ROW_GROUP: return restore_group(state, record->group);
	case RECORD__RECORD__ROW_STAGED_RULE: return restore_rule(&state->staged_rules, record->staged_rule);
	case RECORD__RECORD__ROW_TERMINATION: return restore_termination(state, record->termination);
	default: return NULL;
	}
}

static const Record__Timer *restore_find_timer(const Record__Record *record) {
	switch (record->row_case) {
	case RECORD__RECORD__ROW_SESSION: return record->session->timer;
	case RECORD__RECORD__ROW_SEAT: return record->seat->timer;
	case RECORD__RECORD__ROW_SHARE: return record->share->timer;
	case RECORD__RECORD__ROW_REST: return record->rest->timer;
	default: return NULL;
	}
}

int restore_record(struct state *state, state_row_id id, const Record__Record *record, struct row **ret_row) {
	const enum state_row_kind kind = (enum state_row_kind)record->row_case;
	const Record__Timer *timer = restore_find_timer(record);
	struct row *row = restore_row(state, record);

	if (!row || row_restore(state, kind, id, row) < 0 || (timer && !timer_restore(state, row, timer)))
		return -EBADMSG;
	if (kind == STATE_LOCK || kind == STATE_SHARE)
		row_place(state, row, lock_slot(grant_lock((struct grant *)row)));
	else if (kind == STATE_REST)
		row_place(state, row, lock_slot(((struct rest *)row)->lock));
	else if (kind == STATE_RESULT)
		row_place(state, row, ((struct result *)row)->slot);
	*ret_row = row;
	return 0;
}

int state_restore(struct state *state, state_row_id id, const void *record, size_t n, state_row_id *ret_id) {
	Record__Record *decoded;
	struct row *row;
	int r;

	assert(state->index == 0);
	r = arena_reset(&state->arena, n);
	if (r < 0)
		memory_exhausted();
	decoded = record__record__unpack(&state->arena.allocator, n, record);
	if (!decoded)
		return -EBADMSG;
	r = restore_record(state, id, decoded, &row);
	if (r < 0)
		return r;
	*ret_id = row->id;
	return 0;
}

/* A request takes its locks in the order of their names: all that it holds stands before the one that it waits for. */
static bool restore_is_ahead(const struct seat *seat) {
	struct grant *grant = grant_find(seat->session, seat->sequence);

	if (!seat->claim)
		return !grant;
	while (grant && text_compare(lock_name(grant_lock(grant)), lock_name(seat->lock)) < 0)
		grant = grant_next(grant);
	return !grant;
}

/* Its rows contradict each other where nobody holds a lock that somebody waits for, where a request for a lock has a
 * seat and the lock, and where nobody may change the rules. */
bool restore_is_whole(const struct state *state) {
	struct session *session;
	struct seat *seat;
	struct lock *lock;

	RB_FOREACH (session, session_ids, (struct session_ids *)&state->sessions)
		if (session_is_named_lease(session) && !named_lease_is_whole(session))
			return false;
	RB_FOREACH (seat, seat_all, (struct seat_all *)&state->seats) {
		if (!result_find(seat->session, seat->sequence) || !restore_is_ahead(seat))
			return false;
	}
	RB_FOREACH (lock, lock_names, (struct lock_names *)&state->locks)
		if (lock->crowded && lock->crowd.n == 0 && !lock->crowd.rest && !state->grants_suspended)
			return false;
	return rules_have_administrator(&state->rules) && parcels_are_whole(state);
}

int state_restored(struct state *state, const struct state_cut *cut) {
	struct state_hash hash;
	uint64_t rows = 0;

	assert(state->index == 0);
	assert(cut->machine_version >= 1);
	assert(cut->machine_version <= state->config.machine_version_max);
	if (!restore_is_whole(state))
		return -EBADMSG;
	for (int kind = STATE_SLOT; kind < STATE_ROW_KINDS; kind++)
		rows += state->tables[kind].n_rows;
	hash = state_get_hash(state);
	if (rows != cut->rows || hash.low != cut->hash.low || hash.high != cut->hash.high)
		return -EBADMSG;

	row_restored(state);
	lock_find_unsettled(state);
	grant_records_find_prefixes(state);
	state->index = cut->index;
	state->term = cut->term;
	state->version = cut->machine_version;
	history_begin(&state->history, cut->index << 16 | 0xffff);
	return 0;
}
