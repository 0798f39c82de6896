/* SPDX-License-Identifier: Apache-2.0 */
/* Leases by name (docs/adr/0032-leases-by-name.md). A lease is a session with exactly one request, and it ends when
 * that request neither holds nor waits. It is stored like a migrated session, so it moves with the slot of its lock and
 * leaves nothing behind. Clients address it through the lock, never by its session ID. */
#include "lockd/state/locks/named_lease.h"

#include "lockd/state/alloc/memory.h"
#include "lockd/state/machine.h"

#include <lockd/status.h>

enum { LEASE_SEQUENCE = 1 };

static Command__Guest named_lease_key(const Command__Lease *lease) {
	Command__Guest key = COMMAND__GUEST__INIT;

	key.slot = slot_of_name(lease->name.data, lease->name.len);
	key.stay = NAMED_LEASE_GENERATION;
	return key;
}

static struct session *named_lease_find_nonce(const struct state *state, const Command__Lease *lease,
					      ProtobufCBinaryData nonce) {
	Command__Guest key = named_lease_key(lease);

	return guest_find(state, nonce.data, &key);
}

/* Returns the first grant of a lease with the command's token. For a semaphore, this visits the holders. */
static const struct grant *named_lease_find_token(const struct state *state, const Command__Lease *lease) {
	const struct lock *lock = lock_find(state, text_of(lease->name));
	const struct grant *grant = lock ? lock_leader(lock) : NULL;

	if (grant && grant->token != lease->token && grant_terms(grant).of == STATE_OF_MANY)
		return NULL;
	while (grant && !(grant->token == lease->token && session_is_named_lease(grant->holder)))
		grant = lock_next_grant(lock, grant->holder->id, grant->sequence);
	return grant;
}

/* Finds the lease by its nonce, by its fencing token, or by both. A shared grant needs both. */
struct session *named_lease_find(const struct state *state, const Command__Lease *lease) {
	const struct grant *grant;

	if (lease->nonce.len == LIMIT_NONCE_BYTES)
		return named_lease_find_nonce(state, lease, lease->nonce);
	if (lease->holder.len == LIMIT_NONCE_BYTES) {
		struct session *session = named_lease_find_nonce(state, lease, lease->holder);

		grant = session ? grant_find(session, LEASE_SEQUENCE) : NULL;
		return grant && grant->token == lease->token ? session : NULL;
	}
	grant = named_lease_find_token(state, lease);
	return grant && grant_terms(grant).of != STATE_OF_MANY ? grant->holder : NULL;
}

/* Returns the options of the lease's grant or waiter. They are all zero if the lease has ended. */
struct state_terms named_lease_terms(const struct session *session) {
	const struct grant *grant = session->n_held > 0 ? grant_find(session, LEASE_SEQUENCE) : NULL;
	const struct seat *waiter = session->n_waiting > 0 ? seat_find(session, LEASE_SEQUENCE) : NULL;

	if (grant)
		return grant_terms(grant);
	return waiter && waiter->claim ? waiter->claim->terms : (struct state_terms){0};
}

static bool named_lease_is_shared(const struct session *session) {
	return named_lease_terms(session).of == STATE_OF_MANY;
}

/* A semaphore of size 1 is an exclusive lock. */
static bool named_lease_has_mode(const struct session *session, const Command__Lease *lease) {
	struct state_terms terms = named_lease_terms(session);

	return lease->of <= 1 ? terms.of == 0 : terms.of == lease->of && terms.permits == lease->permits;
}

bool named_lease_is_whole(const struct session *session) {
	return session->n_held + session->n_waiting == 1 && result_find(session, LEASE_SEQUENCE) && !session->heir &&
	       (grant_find(session, LEASE_SEQUENCE) || seat_find(session, LEASE_SEQUENCE));
}

static bool named_lease_is_for(const struct session *session, ProtobufCBinaryData name) {
	const struct grant *grant = grant_find(session, LEASE_SEQUENCE);
	const struct lock *lock = grant ? grant_lock(grant) : seat_find(session, LEASE_SEQUENCE)->lock;

	return text_compare(lock_name(lock), text_of(name)) == 0;
}

/* Group 1 records the longest TTL, because the waiting period after a recovery must outlast leases that were lost. */
static void named_lease_declare(struct state *state, uint32_t ttl_ms) {
	if (state->config.group == 1 && ttl_ms > state->group.values.longest_lease_ms)
		group_change(state)->longest_lease_ms = ttl_ms;
}

static bool named_lease_is_revoked(const struct session *session) {
	return session->evicted || session->n_seized > 0;
}

/* A slot can bring a lease with a version or a call from a group that was upgraded first. */
static bool named_lease_is_versioned(const struct state *state, const struct session *session) {
	return state->version >= STATE_MACHINE_VERSION_UPDATES || session->ttl_version > 0 || session->call > 0;
}

/* Records which call may abandon the lease: the latest one until the grant is claimed, and then only the claimant. */
static void named_lease_note_call(struct state *state, struct session *session, const Command__Lease *lease) {
	if (!named_lease_is_versioned(state, session) || (lease->deferred && !session->undelivered))
		return;
	row_change(state, &session->row);
	session->call = session->undelivered || session->call == lease->call ? lease->call : 0;
	session->abandoned = false;
}

/* If a shared lease ends, a delayed acquire can create another with the same nonce and the same token. Their versions
 * must differ, or a delayed update of the first could shorten the second. The result is below 2^51, for JSON. */
static uint64_t named_lease_version_offset(const struct session *session) {
	return session->id * UINT64_C(0x9e3779b97f4a7c15) >> 13;
}

/* The caller is about to learn of the grant, so `ttl_ms` and the lock-delay apply from now on. */
static void named_lease_deliver(struct state *state, struct session *session, uint32_t ttl_ms) {
	if (session->n_held == 0 || named_lease_is_revoked(session))
		return;
	row_change(state, &session->row);
	if (session->ttl_version <= 1 && named_lease_is_shared(session))
		session->ttl_version += named_lease_version_offset(session);
	session->undelivered = false;
	session->ttl_ms = ttl_ms;
	session->ttl_version += named_lease_is_versioned(state, session);
	if (state->version >= STATE_MACHINE_VERSION_UPDATES)
		named_lease_declare(state, ttl_ms);
}

/* An acquire never lowers the TTL. It can raise it until the first update, which a delayed acquire must not undo. */
static void named_lease_claim(struct state *state, struct session *session, const Command__Lease *lease) {
	bool raises = lease->ttl_ms > session->ttl_ms && (session->undelivered || !session->updated);

	named_lease_note_call(state, session, lease);
	if (!lease->deferred)
		named_lease_deliver(state, session, raises ? lease->ttl_ms : session->ttl_ms);
}

/* Restarts the TTL as far as the state records it. The leader restarts its timer when it sees the answer. */
static void named_lease_restart(struct state *state, struct session *session) {
	timer_update(state, &session->row); /* stops the timer that a slot import has started */
	if (state->version >= STATE_MACHINE_VERSION_UPDATES && !named_lease_is_revoked(session))
		session_mark(state, session->id, 0);
}

void state_lease_call_key(const Command__Lease *lease, uint8_t *ret_key) {
	uint64_t mixed = lease->call * UINT64_C(0x9e3779b97f4a7c15); /* in case nonces and calls are both counters */

	for (size_t i = 0; i < LIMIT_NONCE_BYTES; i++)
		ret_key[i] = lease->nonce.data[i] ^ (uint8_t)(mixed >> i % 8 * 8);
}

static void named_lease_report_call(struct state *state, enum state_outcome_kind kind, const Command__Lease *lease) {
	uint8_t key[LIMIT_NONCE_BYTES];

	state_lease_call_key(lease, key);
	outcome_nonce(state, kind, (struct state_text){key, sizeof key});
}

static void named_lease_repeat(struct state *state, struct session *session, const Command__Lease *lease) {
	if (!named_lease_has_mode(session, lease)) {
		outcome_answer(state, 0, 0, LOCKD_MISMATCH, state->revision);
		return;
	}
	if (session->abandoned && session->call == lease->call) {
		outcome_answer(state, 0, 0, LOCKD_CANCELLED, state->revision); /* a delayed copy */
		return;
	}
	named_lease_report_call(state, STATE_EXECUTED, lease);
	named_lease_claim(state, session, lease);
	named_lease_restart(state, session);
	outcome_answer_result(state, result_find(session, LEASE_SEQUENCE));
}

/* The label of an update or release is the nonce of a call that must take effect only once. */
static void named_lease_note_executed(struct state *state, const Command__Lease *lease) {
	if (lease->label.len == LIMIT_NONCE_BYTES)
		outcome_nonce(state, STATE_EXECUTED, text_of(lease->label));
}

/* Every renewal increments the version, so a delayed update cannot shorten a lease that was promised after it was sent.
 * An update that changes nothing needs no current version, which lets a caller repeat an update. */
static void named_lease_renew(struct state *state, struct session *session, const Command__Lease *lease) {
	struct grant *grant = grant_find(session, LEASE_SEQUENCE);
	/* An update with a call is part of an acquire. */
	bool updates = lease->ttl_version > 0 && !named_lease_is_revoked(session) && !(lease->call && session->updated);
	uint32_t ttl_ms = updates && lease->ttl_ms > 0 ? lease->ttl_ms : session->ttl_ms;
	bool new_value =
		updates && lease->set_value && text_compare(value_text(grant->value), text_of(lease->value)) != 0;

	if (new_value && grant_terms(grant).of > 0) {
		outcome_answer(state, 0, 0, LOCKD_INVALID, state->revision); /* as for sessions */
		return;
	}
	if ((ttl_ms != session->ttl_ms || new_value) && lease->ttl_version != session->ttl_version) {
		outcome_answer(state, 0, 0, LOCKD_MISMATCH, state->revision);
		return;
	}
	named_lease_note_executed(state, lease);
	named_lease_note_call(state, session, lease);
	named_lease_deliver(state, session, ttl_ms);
	if (updates && lease->call == 0) {
		row_change(state, &session->row);
		session->updated = true;
	}
	if (new_value)
		grant_set_value(state, grant, text_of(lease->value));
	named_lease_restart(state, session);
	outcome_answer_result(state, result_find(session, LEASE_SEQUENCE));
}

/* No caller relies on a grant that only this call has claimed, so the grant becomes unclaimed again. A waiter keeps its
 * position. In both cases the leader then waits only briefly for a claim. */
static void named_lease_abandon(struct state *state, struct session *session, const Command__Lease *lease) {
	if (session->call != lease->call || session->abandoned || named_lease_is_revoked(session)) {
		outcome_answer(state, 0, 0, LOCKD_NOT_HOLDER, state->revision);
		return;
	}
	row_change(state, &session->row);
	session->ttl_version += !session->undelivered;
	session->undelivered = session->abandoned = true;
	if (session->ttl_ms > lease->queue_ttl_ms)
		session->ttl_ms = lease->queue_ttl_ms;
	named_lease_restart(state, session);
	outcome_answer(state, session->id, 0, LOCKD_OK, state->revision);
}

static void named_lease_open(struct state *state, struct state_text principal, const Command__Lease *lease) {
	Command__Guest key = named_lease_key(lease);
	Command__Open open = COMMAND__OPEN__INIT;
	Command__Part part = COMMAND__PART__INIT, *parts[] = {&part};
	Command__Take take = COMMAND__TAKE__INIT;
	struct session *session;

	open.nonce = lease->nonce;
	open.ttl_ms = lease->queue_ttl_ms;
	open.owner = lease->owner;
	open.host = lease->host;
	open.label = lease->label;
	open.guest = &key;
	session = session_open_new(state, principal, &open);
	if (!session) {
		outcome_nonce(state, STATE_EXECUTED, text_of(lease->nonce));
		outcome_answer(state, 0, 0, GROUP_LIMIT(state, "sessions"), state->revision);
		return;
	}
	row_change(state, &session->row);
	session->undelivered = true;
	session->ttl_version = state->version >= STATE_MACHINE_VERSION_UPDATES;
	outcome_session(state, STATE_OPENED, session);

	part.name = lease->name;
	part.permits = lease->permits;
	part.of = lease->of;
	take.n_parts = 1;
	take.parts = parts;
	take.wait_ms = lease->wait ? STATE_WAIT_FOREVER : 0;
	take.value = lease->value;
	take.delay_ms = lease->delay_ms;
	take.hold_ms = lease->hold_ms;
	take.decline_rest = lease->decline_rest;
	take_run(state, session, LEASE_SEQUENCE, RESULT_DIGEST_ANY, &take);
	named_lease_report_call(state, session->n_held + session->n_waiting > 0 ? STATE_EXECUTED : STATE_REFUSED,
				lease);
	named_lease_claim(state, session, lease);
	named_lease_note_end(state, session);
}

static void named_lease_release(struct state *state, struct session *session, const Command__Lease *lease) {
	/* A new lease with this nonce could get the same token, and a copy of this release would end it. */
	if (lease->holder.len > 0 && named_lease_is_shared(session))
		outcome_nonce(state, STATE_WITHDRAWN, text_of(lease->holder));
	named_lease_note_executed(state, lease);
	outcome_nonce(state, STATE_RETIRED, (struct state_text){session->nonce, LIMIT_NONCE_BYTES});
	outcome_answer(state, session->id, 0, LOCKD_OK, state->revision);
	lock_let_go_all(state, session, LEASE_SEQUENCE, lease->rest_ms);
	session_end_now(state, session);
}

/* The caller has validated the command and checked the permissions and the slot. */
void named_lease_apply(struct state *state, struct state_text principal, const Command__Lease *lease) {
	struct session *session = named_lease_find(state, lease);

	if (lease->action == COMMAND__LEASE__ACTION__RELEASE && lease->nonce.len > 0)
		outcome_nonce(state, STATE_WITHDRAWN, text_of(lease->nonce));
	if (lease->action == COMMAND__LEASE__ACTION__ABANDON)
		named_lease_report_call(state, STATE_RETIRED, lease);
	/* Version 10 also recorded the TTL of an acquire that was never granted. */
	if (lease->action == COMMAND__LEASE__ACTION__DECLARE ||
	    (lease->action == COMMAND__LEASE__ACTION__ACQUIRE && state->version < STATE_MACHINE_VERSION_UPDATES))
		named_lease_declare(state, lease->ttl_ms);
	if (lease->action == COMMAND__LEASE__ACTION__DECLARE)
		outcome_answer(state, 0, 0, LOCKD_OK, state->revision);
	else if (!session && lease->action == COMMAND__LEASE__ACTION__ACQUIRE)
		named_lease_open(state, principal, lease);
	else if (!session)
		outcome_answer(state, 0, 0, LOCKD_NOT_HOLDER, state->revision);
	else if (!named_lease_is_for(session, lease->name))
		outcome_answer(state, 0, 0, LOCKD_MISMATCH, state->revision);
	else if (lease->action == COMMAND__LEASE__ACTION__RELEASE)
		named_lease_release(state, session, lease);
	else if (lease->action == COMMAND__LEASE__ACTION__ABANDON)
		named_lease_abandon(state, session, lease);
	else if (lease->action == COMMAND__LEASE__ACTION__RENEW)
		named_lease_renew(state, session, lease);
	else
		named_lease_repeat(state, session, lease);
}

state_session_id state_find_lease(const struct state *state, const Command__Lease *lease) {
	const struct session *session = named_lease_find(state, lease);

	return session ? session->id : 0;
}

bool state_lease_token_is_shared(const struct state *state, const Command__Lease *lease) {
	const struct grant *grant = named_lease_find_token(state, lease);

	return grant && grant_terms(grant).of == STATE_OF_MANY;
}

/* Notes that the lease's request may be over. Callers still use the session, so it ends after the command. */
void named_lease_note_end(struct state *state, const struct session *session) {
	MEMORY_APPEND(state->ending_leases, state->n_ending_leases, state->ending_leases_max) = session->id;
}

void named_leases_end(struct state *state) {
	for (size_t i = 0; i < state->n_ending_leases; i++) {
		struct session *session = session_find(state, state->ending_leases[i]);

		if (session && session->n_held == 0 && session->n_waiting == 0)
			session_end_now(state, session);
	}
	state->n_ending_leases = 0;
}

/* After a forced recovery, a lease on record may have had a successor whose grant was lost. It must not be renewed. */
void named_leases_revoke(struct state *state) {
	struct session *session;

	RB_FOREACH (session, session_ids, &state->sessions)
		if (session_is_named_lease(session))
			termination_block_renewal(state, session);
}
