/* SPDX-License-Identifier: Apache-2.0 */
/* What happened to locks lately, for observers that were away, and for whoever asks. A ring in order of revision: what looks for a name's next
 * change starts at its revision by bisection and walks on, comparing hashes. Observers resume from the recent past, so
 * the walk is short; an index by name would cost every grant more than it saves. */
#include "lockd/state/machine.h"
#include "lockd/state/alloc/memory.h"

#include <string.h>
#include <xxhash.h>

enum { HISTORY_PAGE_BYTES = 64 << 10 };

_Static_assert(LIMIT_NAME_BYTES_MAX + LIMIT_VALUE_BYTES_MAX <= HISTORY_PAGE_BYTES, "a text fits on a page");

/* Texts come and go in the same order, so a page is filled once and is free when its last text has gone. */
struct history_page {
	struct history_page *next; /* the one that was filled after it */
	size_t used;
	uint32_t n_texts;
	uint8_t bytes[HISTORY_PAGE_BYTES];
};

static inline uint8_t *history_write(struct history *history, size_t n) {
	struct history_page *page = history->newest;

	if (!page || n > HISTORY_PAGE_BYTES - page->used) {
		page = memory_grow(NULL, sizeof(*page));
		page->next = NULL;
		page->used = page->n_texts = 0;
		if (history->newest)
			history->newest->next = page;
		else
			history->oldest = page;
		history->newest = page;
	}
	page->used += n;
	page->n_texts++;
	return page->bytes + page->used - n;
}

/* The oldest text is needed no more. */
static void history_erase(struct history *history) {
	struct history_page *page = history->oldest;

	if (--page->n_texts > 0)
		return;
	history->oldest = page->next;
	if (!page->next)
		history->newest = NULL;
	free(page);
}

static struct change *history_at(const struct history *history, size_t i) {
	return &history->ring[(history->first + i) % LIMIT_HISTORY_CHANGES_MAX];
}

static void history_drop_first(struct history *history) {
	struct change *change = history_at(history, 0);

	history->complete_from = change->revision;
	history->dropped++;
	history->bytes -= change->name_n + change->value_n;
	history_erase(history);
	history->first = (history->first + 1) % LIMIT_HISTORY_CHANGES_MAX;
	history->n--;
}

void history_begin(struct history *history, state_revision complete_from) {
	while (history->n > 0)
		history_drop_first(history);
	history->complete_from = complete_from;
}

void history_deinit(struct history *history) {
	history_begin(history, 0);
	free(history->ring);
}

/* With nothing but name, value and revision. */
static struct change *history_append(struct state *state, const struct lock *lock, const struct value *value) {
	struct history *history = &state->history;
	uint32_t value_n = value ? value->n : 0;
	size_t bytes = (size_t)lock->name_n + value_n;
	struct change *change;
	uint8_t *text;

	while (history->n == LIMIT_HISTORY_CHANGES_MAX ||
	       (history->n > 0 && history->bytes + bytes > LIMIT_HISTORY_BYTES_MAX))
		history_drop_first(history);

	text = history_write(history, bytes);
	memcpy(text, lock->name, lock->name_n);
	if (value_n > 0)
		memcpy(text + lock->name_n, value->bytes, value_n);
	history->bytes += bytes;

	change = history_at(history, history->n++);
	*change = (struct change){
		.revision = state->revision,
		.applied_us = state_clock_us(state),
		.name_hash = XXH3_64bits(lock->name, lock->name_n),
		.text = text,
		.name_n = lock->name_n,
		.value_n = (uint16_t)value_n,
	};
	return change;
}

const char *state_cause_name(enum state_cause cause) {
	static const char *const names[] = {
		[STATE_CAUSE_NONE] = "",
		[STATE_CAUSE_SESSION_CLOSED] = "session-closed",
		[STATE_CAUSE_DOWNGRADE] = "downgrade",
		[STATE_CAUSE_HANDOVER] = "handover",
		[STATE_CAUSE_RECALLED] = "recalled",
		[STATE_CAUSE_MAX_HOLD] = "max-hold",
		[STATE_CAUSE_REVOKED] = "revoked",
		[STATE_CAUSE_RULE_MAX_HOLD] = "max-hold",
		[STATE_CAUSE_SESSION_ENDED] = "session-ended",
		[STATE_CAUSE_RENEWAL_BLOCKED] = "renewal-blocked",
	};

	return names[cause];
}

static enum state_cause history_session_cause(enum state_event_kind kind, const struct session *holder) {
	if (holder->evicted || holder->terminated)
		return STATE_CAUSE_SESSION_ENDED;
	if (!holder->ending)
		return STATE_CAUSE_NONE;
	if (kind == STATE_RELEASED)
		return STATE_CAUSE_SESSION_CLOSED;
	return holder->was_seized ? STATE_CAUSE_RENEWAL_BLOCKED : STATE_CAUSE_NONE;
}

static enum state_cause history_cause(const struct state *state, enum state_event_kind kind, const struct grant *grant) {
	if (state->downgrading)
		return STATE_CAUSE_DOWNGRADE;
	if (!grant || kind == STATE_GRANTED)
		return STATE_CAUSE_NONE;

	const struct state_terms terms = grant_terms(grant);
	const enum state_cause cause = history_session_cause(kind, grant->holder);

	if (cause == STATE_CAUSE_SESSION_ENDED)
		return cause;
	if (kind == STATE_BROKEN)
		return STATE_CAUSE_REVOKED;
	if (terms.seized && terms.overdue && rule_hold_ms(state, grant->holder, lock_name(grant_lock(grant))) > 0)
		return STATE_CAUSE_RULE_MAX_HOLD;
	if (terms.seized)
		return STATE_CAUSE_REVOKED;
	if (terms.overdue && cause != STATE_CAUSE_RENEWAL_BLOCKED)
		return STATE_CAUSE_MAX_HOLD;
	return terms.recalled && kind == STATE_RELEASED ? STATE_CAUSE_RECALLED : cause;
}

/* The lock has another leader. Of a plain hand-over this is all that is written down: then `ended_token` is that of the
 * grant that ended, and who leads the lock was granted it here. */
void history_lead(struct state *state, const struct lock *lock, uint64_t ended_token, const struct session *ended_holder) {
	const struct grant *leader = lock_leader(lock);
	struct change *change = history_append(state, lock, leader ? leader->value : NULL);

	change->leads = true;
	change->token = leader ? leader->token : 0;
	change->holder = leader ? leader->holder->id : 0;
	if (lock->touched)
		return;
	change->event = leader ? STATE_GRANTED : 0;
	if (ended_holder) {
		change->ended = state->ending;
		change->cause = history_session_cause(state->ending, ended_holder);
		change->ended_token = ended_token;
		change->ended_holder = ended_holder->id;
		grant_record_note(state, change->ended, change->cause, lock, ended_token, ended_holder->id);
	}
	if (leader)
		grant_record_note(state, STATE_GRANTED, STATE_CAUSE_NONE, lock, change->token, change->holder);
}

void history_note(struct state *state, enum state_event_kind kind, const struct lock *lock, const struct grant *grant) {
	struct change *change = history_append(state, lock, kind == STATE_GRANTED ? grant->value : NULL);

	change->event = (uint8_t)kind;
	change->cause = history_cause(state, kind, grant);
	change->token = grant ? grant->token : 0;
	change->holder = grant ? grant->holder->id : 0;
	if (kind < STATE_RECALLED)
		grant_record_note(state, kind, change->cause, lock, change->token, change->holder);
}

void history_move(struct state *state, enum state_event_kind kind, struct state_event_move move) {
	struct history *history = &state->history;

	if (history->n == LIMIT_HISTORY_CHANGES_MAX)
		history_drop_first(history);
	*history_at(history, history->n++) = (struct change){
		.revision = state->revision, .move = move, .text = history_write(history, 0), .event = (uint8_t)kind};
}

/* Position of the first change with a greater revision. */
static size_t history_after(const struct history *history, state_revision after) {
	size_t low = 0, high = history->n;

	while (low < high) {
		size_t middle = low + (high - low) / 2;
		if (history_at(history, middle)->revision <= after)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

int state_next_change(const struct state *state, const void *name, size_t n, state_revision after,
		      struct state_change *ret, state_revision *ret_complete_from) {
	const struct history *history = &state->history;
	uint64_t hash = XXH3_64bits(name, n);

	if (after < history->complete_from) {
		if (ret_complete_from)
			*ret_complete_from = history->complete_from;
		return 2;
	}
	state_count_work(state, STATE_WORK_SEARCH);
	for (size_t i = history_after(history, after); i < history->n; i++) {
		const struct change *change = history_at(history, i);
		state_count_work(state, STATE_WORK_HASH);
		if (!change->leads || change->name_hash != hash || change->name_n != n ||
		    memcmp(change->text, name, n) != 0)
			continue;
		*ret = (struct state_change){
			.revision = change->revision,
			.name = {change->text, change->name_n},
			.value = {change->text + change->name_n, change->value_n},
			.token = change->token,
			.holder = change->holder,
		};
		return 0;
	}
	return 1;
}

/* ---- Event by event ---- */

/* Each change has two numbers: one for what ended by it, one for what happened then. */
enum { HISTORY_EVENTS_PER_CHANGE = 2 };

state_event_number state_find_event(const struct state *state, state_revision after,
				    state_revision *ret_complete_from) {
	const struct history *history = &state->history;

	*ret_complete_from = history->complete_from;
	return (history->dropped + history_after(history, after)) * HISTORY_EVENTS_PER_CHANGE;
}

state_event_number state_first_event(const struct state *state) {
	return state->history.dropped * HISTORY_EVENTS_PER_CHANGE;
}

state_event_number state_end_event(const struct state *state) {
	return (state->history.dropped + state->history.n) * HISTORY_EVENTS_PER_CHANGE;
}

/* false: that half of the change says nothing. */
static bool history_tell(const struct change *change, bool ended, struct state_event *ret) {
	*ret = (struct state_event){
		.kind = ended ? change->ended : change->event,
		.cause = ended || !change->ended ? change->cause : STATE_CAUSE_NONE,
		.applied_us = change->applied_us,
		.revision = change->revision,
		.name = {change->text, change->name_n},
		.token = ended ? change->ended_token : change->token,
		.session = ended ? change->ended_holder : change->holder,
	};
	if (ret->kind == STATE_GRANTED)
		ret->value = (struct state_text){change->text + change->name_n, change->value_n};
	if (change->name_n == 0)
		ret->move = change->move;
	return ret->kind != 0;
}

bool state_next_event(const struct state *state, state_event_number *at, struct state_event *ret) {
	const struct history *history = &state->history;
	state_event_number first = state_first_event(state), end = state_end_event(state);

	if (*at < first)
		*at = first;
	while (*at < end) {
		uint64_t i = *at / HISTORY_EVENTS_PER_CHANGE - history->dropped;
		bool ended = *at % HISTORY_EVENTS_PER_CHANGE == 0;

		++*at;
		state_count_work(state, STATE_WORK_HASH);
		if (history_tell(history_at(history, (size_t)i), ended, ret))
			return true;
	}
	return false;
}

bool state_previous_event(const struct state *state, struct state_text name, state_event_number *at,
			  struct state_event *ret) {
	const struct history *history = &state->history;
	const uint64_t hash = XXH3_64bits(name.bytes, name.n);

	while (*at > state_first_event(state)) {
		const struct change *change = history_at(history, (size_t)(--*at / HISTORY_EVENTS_PER_CHANGE - history->dropped));

		state_count_work(state, STATE_WORK_HASH);
		if (change->name_n > 0 &&
		    (change->name_hash != hash || change->name_n != name.n || memcmp(change->text, name.bytes, name.n) != 0))
			*at -= *at % HISTORY_EVENTS_PER_CHANGE;
		else if (history_tell(change, *at % HISTORY_EVENTS_PER_CHANGE == 0, ret))
			return true;
	}
	return false;
}
