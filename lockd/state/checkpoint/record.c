/* SPDX-License-Identifier: Apache-2.0 */
/* Every row that an entry changes is packed for the state hash, so this is written by hand: field by field in order of
 * number, without what is zero, which are the bytes that protobuf makes of a record.Record. */
#include "record.h"

#include "api/record.pb-c.h"
#include "api/varint.h"

#include <assert.h>
#include <string.h>

/* Rows are found through their first member. */
static_assert(offsetof(struct counter, row) == 0, "a counter begins with its row");
static_assert(offsetof(struct session, row) == 0, "a session begins with its row");
static_assert(offsetof(struct grant, row) == 0, "a grant begins with its row");
static_assert(offsetof(struct rest, row) == 0, "a rest begins with its row");
static_assert(offsetof(struct rule, row) == 0, "a rule begins with its row");
static_assert(offsetof(struct seat, row) == 0, "a seat begins with its row");
static_assert(offsetof(struct result, row) == 0, "a result begins with its row");

/* A row's kind is the number of its field in the oneof. */
static_assert((int)STATE_SLOT == RECORD__RECORD__ROW_SLOT, "slots");
static_assert((int)STATE_SESSION == RECORD__RECORD__ROW_SESSION, "sessions");
static_assert((int)STATE_LOCK == RECORD__RECORD__ROW_LOCK, "locks");
static_assert((int)STATE_SEAT == RECORD__RECORD__ROW_SEAT, "seats");
static_assert((int)STATE_RESULT == RECORD__RECORD__ROW_RESULT, "results");
static_assert((int)STATE_SHARE == RECORD__RECORD__ROW_SHARE, "shares");
static_assert((int)STATE_REST == RECORD__RECORD__ROW_REST, "rests");
static_assert((int)STATE_RULE == RECORD__RECORD__ROW_RULE, "rules");
static_assert((int)STATE_MOVES == RECORD__RECORD__ROW_MOVES, "moves");
static_assert((int)STATE_PARCEL == RECORD__RECORD__ROW_PARCEL, "parcels");
static_assert((int)STATE_ADDED == RECORD__RECORD__ROW_ADDED, "added groups");
static_assert((int)STATE_GROUP == RECORD__RECORD__ROW_GROUP, "the group's values");
static_assert((int)STATE_STAGED_RULE == RECORD__RECORD__ROW_STAGED_RULE, "staged rules");
static_assert((int)STATE_TERMINATION == RECORD__RECORD__ROW_TERMINATION, "terminations");
static_assert((int)STATE_RECOVERY == RECORD__RECORD__ROW_RECOVERY, "recoveries");
static_assert(LIMIT_PARCEL_BYTES + 64 <= RECORD_BYTES_MAX, "a parcel is a row");
/* A result has eight numbers, which take less than 128 bytes. */
static_assert(SIZE_MAX == UINT32_MAX ||
		      (4ULL + RECORD_BYTES_MAX) * (LIMIT_LOCKS_MAX + LIMIT_SEATS_MAX + LIMIT_SESSIONS_MAX +
						   LIMIT_MOVE_ROWS_MAX + LIMIT_RULES_MAX + LIMIT_SLOTS + PARCELS_MAX +
						   LIMIT_GROUPS_MAX + 1) +
				      128ULL * (LIMIT_SESSIONS_MAX * LIMIT_SEQUENCE_WINDOW + LIMIT_PARKED_MAX) <=
			      LIMIT_SNAPSHOT_BYTES_MAX,
	      "the largest state fits into a snapshot");
static_assert(STATE_OPEN_MOVES_MAX * 32 + 128 <= RECORD_BYTES_MAX, "all open moves fit into one row");

static uint8_t *record_text(uint8_t *out, unsigned field, struct state_text text) {
	if (text.n == 0)
		return out;
	out = varint_put(out, field << VARINT_KIND_BITS | VARINT_KIND_SIZED);
	out = varint_put(out, text.n);
	memcpy(out, text.bytes, text.n);
	return out + text.n;
}

/* A number behind it. */
static uint8_t *record_late_number(uint8_t *out, unsigned field, uint64_t number) {
	return number == 0 ? out : varint_put(varint_put(out, field << VARINT_KIND_BITS | VARINT_KIND_NUMBER), number);
}

static uint8_t *record_timer(uint8_t *out, unsigned field, const struct timer *timer) {
	uint8_t *length;

	if (!timer->row)
		return out;
	length = varint_put(out, field << VARINT_KIND_BITS | VARINT_KIND_SIZED);
	out = varint_put_field(length + 1, 1, timer->time.due_us);
	out = varint_put_field(out, 2, timer->time.pending_us);
	return varint_put_length(length, varint_put_field(out, 3, timer->since));
}

static uint8_t *record_of_group(const struct state_group *group, uint8_t *out) {
	out = varint_put_field(out, 1, group->clock_us);
	out = varint_put_field(out, 2, group->tick);
	out = varint_put_field(out, 3, group->rules_version);
	out = varint_put_field(out, 4, group->terminations);
	out = varint_put_field(out, 5, group->longest_lease_ms);
	out = varint_put_field(out, 6, group->longest_holder_ms);
	return varint_put_field(out, 7, group->grant_records);
}

static uint8_t *record_of_termination(const struct state_termination *termination, uint8_t *out) {
	out = varint_put_field(out, 1, termination->number);
	out = varint_put_field(out, 2, termination->session);
	return varint_put_field(out, 3, termination->immediate);
}

static uint8_t *record_of_counter(const struct counter *counter, uint8_t *out) {
	out = varint_put_field(out, 1, counter->slot);
	out = varint_put_field(out, 2, counter->last);
	out = varint_put_field(out, 3, counter->place.group);
	out = varint_put_field(out, 4, counter->place.stay);
	out = varint_put_field(out, 5, counter->place.aim);
	return varint_put_field(out, 6, counter->place.hindrance);
}

static uint8_t *record_of_moves(const struct state_moves *moves, uint8_t *out) {
	out = varint_put_field(out, 1, moves->done);
	out = varint_put_field(out, 2, moves->hindrance);
	out = varint_put_field(out, 3, moves->number);
	out = varint_put_field(out, 4, moves->slot);
	out = varint_put_field(out, 5, moves->from);
	out = varint_put_field(out, 6, moves->to);
	for (uint32_t i = 0; i < moves->n_earlier; i++) {
		uint8_t move[4 * (1 + VARINT_BYTES_MAX)], *end = move;

		end = varint_put_field(end, 1, moves->earlier[i].number);
		end = varint_put_field(end, 2, moves->earlier[i].slot);
		end = varint_put_field(end, 3, moves->earlier[i].from);
		end = varint_put_field(end, 4, moves->earlier[i].to);
		out = record_text(out, 7, (struct state_text){move, (uint32_t)(end - move)});
	}
	return varint_put_field(out, 8, moves->prepared);
}

static uint8_t *record_of_parcel(const struct state_parcel *parcel, uint8_t *out) {
	out = varint_put_field(out, 1, parcel->move);
	out = varint_put_field(out, 2, parcel->slot);
	out = varint_put_field(out, 3, parcel->to);
	out = varint_put_field(out, 4, parcel->number);
	out = varint_put_field(out, 5, parcel->of);
	return record_text(out, 6, parcel->data);
}

static uint8_t *record_of_added(const struct added *added, uint8_t *out) {
	out = varint_put_field(out, 1, added->group);
	return record_text(out, 2, (struct state_text){added->founding, added->n});
}

static uint8_t *record_of_session(const struct session *session, uint8_t *out) {
	out = varint_put_field(out, 1, session->id);
	out = record_text(out, 2, (struct state_text){session->nonce, sizeof(session->nonce)});
	out = varint_put_field(out, 3, session->ttl_ms);
	out = record_text(out, 4, session->owner);
	out = record_text(out, 5, session->host);
	out = varint_put_field(out, 6, session->pid);
	out = record_text(out, 7, session->label);
	out = varint_put_field(out, 8, session->floor);
	out = varint_put_field(out, 9, session->late_quarters);
	out = varint_put_field(out, 10, session->epoch);
	out = varint_put_field(out, 11, session->group);
	if (session->heir) {
		out = record_text(out, 12, (struct state_text){session->heir->digest, sizeof(session->heir->digest)});
		out = varint_put_field(out, 13, session->heir->linger_ms);
	}
	out = varint_put_field(out, 14, session->detached);
	out = varint_put_field(out, 15, session->evicted);
	out = record_text(out, 16, principal_name(session->principal));
	out = record_late_number(out, 17, session->guest);
	out = record_late_number(out, 18, session->stay);
	out = record_late_number(out, 19, session->parent);
	out = record_timer(out, 20, &session->timer);
	if (session->heir) {
		out = record_late_number(out, 21, session->heir->predecessor);
		out = record_late_number(out, 22, session->heir->client_hash);
	}
	out = record_late_number(out, 23, session->undelivered);
	out = record_late_number(out, 24, session->ttl_version);
	out = record_late_number(out, 25, session->call);
	out = record_late_number(out, 26, session->abandoned);
	return record_late_number(out, 27, session->updated);
}

static uint8_t *record_of_rule(const struct state_rule *rule, uint8_t *out) {
	out = record_text(out, 1, rule->prefix);
	out = record_text(out, 2, rule->principal);
	out = varint_put_field(out, 3, rule->rights);
	out = varint_put_field(out, 4, rule->sessions);
	out = varint_put_field(out, 5, rule->locks);
	out = varint_put_field(out, 6, rule->waiters);
	return varint_put_field(out, 7, rule->hold_ms);
}

static uint8_t *record_of_grant(const struct grant *grant, uint8_t *out) {
	assert(grant->holder);
	out = record_text(out, 1, lock_name(grant_lock(grant)));
	out = varint_put_field(out, 2, grant->holder->id);
	out = varint_put_field(out, 3, grant->sequence);
	out = varint_put_field(out, 4, grant->token);
	out = varint_put_field(out, 5, grant->granted);
	out = record_text(out, 6, value_text(grant->value));
	return varint_put_field(out, 7, value_changed_at(grant->value));
}

static uint8_t *record_of_terms(const struct state_terms *terms, uint8_t *out) {
	out = varint_put_field(out, 1, terms->permits);
	out = varint_put_field(out, 2, terms->of);
	out = varint_put_field(out, 3, terms->delay_ms);
	out = varint_put_field(out, 4, terms->hold_ms);
	out = varint_put_field(out, 5, terms->keep);
	out = varint_put_field(out, 6, terms->recalled);
	out = varint_put_field(out, 7, terms->seized);
	out = varint_put_field(out, 8, terms->used);
	out = varint_put_field(out, 9, terms->staged);
	return varint_put_field(out, 10, terms->overdue);
}

static uint8_t *record_begin(uint8_t *out, unsigned field) {
	*out = (uint8_t)(field << VARINT_KIND_BITS | VARINT_KIND_SIZED);
	return out + 1;
}

static uint8_t *record_of_share(const struct share *share, uint8_t *out) {
	uint8_t *length = record_begin(out, 1);

	out = varint_put_length(length, record_of_grant(&share->grant, length + 1));
	length = record_begin(out, 2);
	out = varint_put_length(length, record_of_terms(&share->terms, length + 1));
	return record_timer(out, 3, &share->timer);
}

static uint8_t *record_of_rest(const struct rest *rest, uint8_t *out) {
	out = record_text(out, 1, lock_name(rest->lock));
	out = varint_put_field(out, 2, rest->began);
	out = varint_put_field(out, 3, rest->rest_ms);
	out = varint_put_field(out, 4, rest->sixteenths);
	return record_timer(out, 5, &rest->timer);
}

static uint8_t *record_of_part(const struct part *part, uint8_t *out) {
	out = record_text(out, 1, part->name);
	out = varint_put_field(out, 2, part->permits);
	return varint_put_field(out, 3, part->of);
}

static uint8_t *record_of_claim(const struct claim *claim, uint8_t *out) {
	uint8_t *length = record_begin(out, 7);

	out = varint_put_length(length, record_of_terms(&claim->terms, length + 1));
	for (uint32_t i = claim->next; i < claim->n; i++) {
		length = record_begin(out, 8);
		out = varint_put_length(length, record_of_part(&claim->parts[i], length + 1));
	}
	out = varint_put_field(out, 9, claim->decline_rest);
	out = varint_put_field(out, 10, claim->decline_circle);
	return varint_put_field(out, 11, claim->tries);
}

static uint8_t *record_of_seat(const struct seat *seat, uint8_t *out) {
	out = record_text(out, 1, lock_name(seat->lock));
	out = varint_put_field(out, 2, seat->session->id);
	out = varint_put_field(out, 3, seat->sequence);
	out = varint_put_field(out, 4, seat->enqueued);
	out = varint_put_field(out, 5, seat->wait_ms);
	out = record_text(out, 6, value_text(seat->value));
	out = record_timer(seat->claim ? record_of_claim(seat->claim, out) : out, 12, &seat->timer);
	return varint_put_field(out, 13, seat->preferred);
}

static uint8_t *record_of_result(const struct result *result, uint8_t *out) {
	out = varint_put_field(out, 1, result->session->id);
	out = varint_put_field(out, 2, result->sequence);
	out = varint_put_field(out, 3, result->digest);
	out = varint_put_field(out, 4, (uint32_t)result->status);
	out = varint_put_field(out, 5, result->token);
	out = varint_put_field(out, 6, result->revision);
	out = varint_put_field(out, 7, result->slot);
	return varint_put_field(out, 8, result->parked);
}

static uint8_t *record_of_recovery(const struct state_recovery *recovery, uint8_t *out) {
	out = varint_put_field(out, 1, recovery->group);
	out = varint_put_field(out, 2, recovery->generation);
	out = varint_put_field(out, 3, recovery->phase);
	out = varint_put_field(out, 4, recovery->node);
	if (recovery->node > 0)
		out = record_text(out, 5, (struct state_text){recovery->store, sizeof(recovery->store)});
	out = varint_put_field(out, 6, recovery->token);
	out = varint_put_field(out, 7, recovery->wait_ms);
	return varint_put_field(out, 8, recovery->waived);
}

static uint8_t *record_of_row(const struct row *row, uint8_t *out) {
	switch (row_kind(row->id)) {
	case STATE_SLOT: return record_of_counter((const struct counter *)row, out);
	case STATE_SESSION: return record_of_session((const struct session *)row, out);
	case STATE_LOCK: return record_of_grant((const struct grant *)row, out);
	case STATE_SEAT: return record_of_seat((const struct seat *)row, out);
	case STATE_RESULT: return record_of_result((const struct result *)row, out);
	case STATE_SHARE: return record_of_share((const struct share *)row, out);
	case STATE_REST: return record_of_rest((const struct rest *)row, out);
	case STATE_STAGED_RULE:
	case STATE_RULE: return record_of_rule(&((const struct rule *)row)->rule, out);
	case STATE_MOVES: return record_of_moves(&((const struct moves *)row)->moves, out);
	case STATE_PARCEL: return record_of_parcel(&((const struct parcel *)row)->parcel, out);
	case STATE_ADDED: return record_of_added((const struct added *)row, out);
	case STATE_GROUP: return record_of_group(&((const struct group_row *)row)->values, out);
	case STATE_TERMINATION: return record_of_termination(&((const struct termination *)row)->values, out);
	case STATE_RECOVERY: return record_of_recovery(&((const struct recovery_row *)row)->values, out);
	}
	assert(!"a row of no kind");
	return out;
}

size_t record_pack(const struct row *row, uint8_t *out) {
	uint8_t *length = out + 1, *end;

	*out = (uint8_t)((unsigned)row_kind(row->id) << VARINT_KIND_BITS | VARINT_KIND_SIZED);
	end = varint_put_length(length, record_of_row(row, length + 1));
	assert((size_t)(end - out) <= RECORD_BYTES_MAX);
	return (size_t)(end - out);
}
