/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/library/lease_checker.h"

#include "tests/sim/library/checker.h"
#include "tests/sim/sim.h"

#include <inttypes.h>
#include <string.h>

enum {
	SAMPLE_US = 50000,
	CALM_DELAY_US = 700000, /* without faults, every request takes effect within this time */
};

static struct library *library_of(const struct lease_call *call) {
	return call->program->library;
}

static struct sim *sim_of(const struct lease_call *call) {
	return call->program->library->sim;
}

static const struct model_grant *grant_of(const struct sim *sim, const struct named_lease *lease) {
	const struct model_lock *lock = checker_model_lock(sim, lease->lock);

	for (size_t i = 0; i < lock->n_grants; i++)
		if (lock->grants[i].session->client_hash == lease->client_hash)
			return &lock->grants[i];
	return NULL;
}

const struct model_session *lease_checker_session(const struct sim *sim, const struct named_lease *lease) {
	const struct model_grant *grant = grant_of(sim, lease);

	return grant ? grant->session : NULL;
}

static bool holds_or_waits(const struct sim *sim, const struct named_lease *lease) {
	const struct model_lock *lock = checker_model_lock(sim, lease->lock);

	for (size_t i = 0; i < lock->n_queue; i++)
		if (lock->queue[i].session->client_hash == lease->client_hash)
			return true;
	return grant_of(sim, lease) != NULL;
}

static bool is_revoked(const struct library *library, const struct named_lease *lease, bool immediate) {
	for (const struct revocation *r = library->revocations; r < library->revocations + library->n_revocations; r++)
		if (r->client_hash == lease->client_hash && (r->immediate || !immediate))
			return true;
	return false;
}

bool lease_checker_is_revoked(const struct library *library, const struct named_lease *lease) {
	return is_revoked(library, lease, false);
}

/* Whether no acquire but the call's own can have taken effect since the call began. */
static bool is_alone(const struct lease_call *call) {
	const struct named_lease *lease = call->lease;

	return sim_of(call)->plan.calm && lease->n_acquiring == 0 &&
	       (lease->doubt_at == 0 || lease->doubt_at + CALM_DELAY_US < call->begun);
}

/* Whether the lease's grant exists. A delayed acquire can get a shared grant with the same token again. */
static bool still_holds(const struct lease_call *call) {
	const struct model_grant *grant = grant_of(sim_of(call), call->lease);

	return grant && grant->token == call->lease->token && (call->lease->of != UINT32_MAX || is_alone(call));
}

/* ---- Beliefs ---------------------------------------------------------------------------------------------------- */

static bool is_believed(const struct library *library, const struct named_lease *lease) {
	return !lease->releasing && lease->valid_until > library->sim->now && !is_revoked(library, lease, true);
}

/* The model grants only compatible requests, so this also excludes a conflicting believer. */
static void check_belief(const struct library *library, const struct named_lease *lease) {
	const struct model_grant *grant = grant_of(library->sim, lease);

	if (!is_believed(library, lease))
		return;
	if (!grant || grant->token != lease->token)
		verdict_fail(VERDICT_SAFETY, "P3 lease-not-held",
			     "lease %s is valid for %.3f s, but does not hold lock-%u", lease->label,
			     (double)(lease->valid_until - library->sim->now) / 1e6, lease->lock);
	if (grant->terms.of != lease->of || grant->terms.permits != lease->permits)
		verdict_fail(VERDICT_SAFETY, "P3 lease-in-other-mode",
			     "lease %s has asked for %u of %u, and holds %u of %u", lease->label, lease->permits,
			     lease->of, grant->terms.permits, grant->terms.of);
	if (grant->session->undelivered)
		verdict_fail(VERDICT_SAFETY, "P4 believed-yet-unclaimed",
			     "lease %s is valid for %.3f s, but its grant is unclaimed", lease->label,
			     (double)(lease->valid_until - library->sim->now) / 1e6);
	grant->session->keep_until = lease->valid_until;
}

static sim_usec end_of(const struct lease_call *call) {
	return call->begun + process_true_us(&call->program->process, call->result.lease_ms * 1000);
}

static void extend(const struct lease_call *call) {
	call->lease->renewed_at = call->begun;
	if (call->lease->valid_until < end_of(call))
		call->lease->valid_until = end_of(call);
	check_belief(library_of(call), call->lease);
}

void lease_checker_shorten(const struct lease_call *call, uint32_t ttl_ms) {
	struct sim *sim = sim_of(call);
	sim_usec until = sim->now + (sim_usec)ttl_ms * 1000 * 1000000 / (1000000 + sim->plan.drift_ppm_real);
	const struct model_grant *grant = grant_of(sim, call->lease);

	if (call->lease->valid_until > until)
		call->lease->valid_until = until;
	if (grant && grant->session->keep_until > until)
		grant->session->keep_until = until;
}

/* ---- Late requests ---------------------------------------------------------------------------------------------- */

/* After a slot move, the leader of the new group may have yet to apply the nonce in the old one. */
static bool nonces_are_kept(const struct sim *sim, const struct named_lease *lease) {
	return !sim->plan.moves && lease->nonce_losses == lease_checker_nonce_losses(sim);
}

/* The nodes recognize only the copies of an acquire that they have applied, and only if the lease was released before it
 * could expire. They cannot tell another acquire, even one that overlaps the release, from a new attempt with the same
 * ID. */
static void note_released(const struct lease_call *call) {
	struct named_lease *lease = call->lease;

	if (call->status == LOCKD_OK && lease->valid_until > sim_of(call)->now && !lease->unanswered &&
	    lease->n_acquiring == 0 && lease->left_at <= call->begun && !is_revoked(library_of(call), lease, false))
		lease->removed = true;
}

static void check_removed(const struct sim *sim, const struct named_lease *lease) {
	if (lease->removed && nonces_are_kept(sim, lease) && holds_or_waits(sim, lease))
		verdict_fail(VERDICT_SAFETY, "P16 removal-undone",
			     "lease %s was released or withdrawn, and holds or waits for lock-%u again", lease->label,
			     lease->lock);
}

static void note_updated(const struct lease_call *call, const struct lockd_lease_change *change) {
	struct named_lease *lease = call->lease;

	lease->update.session = grant_of(sim_of(call), lease)->session->id;
	lease->update.value = change->value ? model_value(change->value, strlen(change->value)) : 0;
	lease->update.ttl_ms = change->ttl_ms;
}

/* An update that finds nothing to change is a plain renewal, after which an acquire can still raise the TTL. */
static void check_update_stays(const struct sim *sim, const struct named_lease *lease) {
	const struct model_grant *grant = grant_of(sim, lease);
	uint32_t ttl_ms = lease->update.ttl_ms;

	if (!grant || grant->session->id != lease->update.session || grant->session->undelivered)
		return;
	if ((lease->update.value != 0 && grant->value != lease->update.value) || grant->session->ttl_ms < ttl_ms ||
	    (ttl_ms > 0 && grant->session->ttl_ms > ttl_ms && grant->session->updated))
		verdict_fail(VERDICT_SAFETY, "P16 update-undone",
			     "lease %s has lost the TTL or value of its last update", lease->label);
}

/* ---- Results ---------------------------------------------------------------------------------------------------- */

/* The statuses of a call on a lease that has ended. Only the owner of an existing lease needs no permission. */
static uint64_t statuses_of_ended(const struct lease_call *call) {
	return STATUS(NOT_HOLDER) |
	       (checker_rule_statuses(call->program, STATE_MAY_LOCK, 1U << call->lease->lock, call->begun) &
		STATUS(DENIED));
}

/* Drift takes a fifth of the TTL, and the wait of a relayed lease at most half of the rest. The callback of an
 * asynchronous call can be late. */
static void check_usable(const struct lease_call *call) {
	const struct sim *sim = sim_of(call);

	if (sim->plan.calm && !call->done && end_of(call) < sim->now + (sim_usec)call->lease->ttl_ms * 1000 / 4)
		verdict_fail(VERDICT_LIVENESS, "P12 lease-unusable", "lease %s of %u ms is granted with %.3f s left",
			     call->lease->label, call->lease->ttl_ms, ((double)end_of(call) - (double)sim->now) / 1e6);
}

void lease_checker_granted(const struct lease_call *call) {
	struct library *library = library_of(call);
	struct named_lease *lease = call->lease;
	bool known = lease->token == call->result.token;
	/* Concurrent holders can receive their tokens in any order. */
	uint64_t before = lease->of == 0 ? library->tokens[lease->lock] : lease->token_before;
	bool has_company = checker_model_lock(library->sim, lease->lock)->n_grants > 1;

	TRACE("p%u lease %s holds lock-%u token=%" PRIx64, call->program->process.id, lease->label, lease->lock,
	      call->result.token);
	check_usable(call);
	if (call->result.recalled)
		verdict_fail(VERDICT_SAFETY, "P16 recalled-lease-granted",
			     "lease %s is granted although it is recalled", lease->label);
	if (library->longest_lease_ms < call->result.ttl_ms)
		library->longest_lease_ms = call->result.ttl_ms;
	lease->token = call->result.token;
	extend(call);
	if (known || !is_believed(library, lease))
		return;
	library->sim->totals.modes_shared += has_company && lease->of == UINT32_MAX;
	library->sim->totals.modes_permits += has_company && lease->of < UINT32_MAX;
	if (lease->token < before || (lease->token == before && lease->of != UINT32_MAX))
		verdict_fail(VERDICT_SAFETY, "P2 token-not-greater",
			     "lease %s receives token %" PRIx64 " after %" PRIx64, lease->label, lease->token, before);
	if (library->tokens[lease->lock] < lease->token)
		library->tokens[lease->lock] = lease->token;
}

/* Under faults, a delayed copy of the request can still take effect, and a waiter can expire. A relayed acquire with an
 * ID can return QUEUED early, after a wait that is longer than its TTL. */
void lease_checker_refused(const struct lease_call *call) {
	const struct sim *sim = sim_of(call);
	const struct named_lease *lease = call->lease;
	uint64_t allowed = STATUS_NO_REPLY | STATUS(RESTING) | STATUS(HELD);
	bool revoked = is_revoked(library_of(call), lease, false);
	sim_usec waited = sim->now - call->begun;

	if (lease->wait_ms != LOCKD_TRY)
		allowed = STATUS_NO_REPLY | (lease->flags & LOCKD_UNLESS_COOLDOWN ? STATUS(RESTING) : 0);
	if (lease->wait_ms > 0 && waited >= (sim_usec)lease->wait_ms * 800)
		allowed |= lease->has_id ? STATUS(QUEUED) : STATUS(WAIT_EXPIRED);
	if (lease->wait_ms > 0 && lease->has_id && (lease->flags & LOCKD_LEASE_RELAYED) &&
	    waited > (sim_usec)sim->plan.ttl_ms * 1000)
		allowed |= STATUS(QUEUED);
	if (!sim->plan.calm || lease->releasing || !is_alone(call))
		allowed |= STATUS(CANCELLED);
	/* The library does not know of the copies that socket.c sends, so it can take NOT_HOLDER for definite. */
	if (lease->flags & LOCKD_LEASE_ONCE)
		allowed |= STATUS(STALE) | (sim->plan.calm ? 0 : STATUS(NOT_HOLDER));
	allowed |= checker_rule_statuses(call->program, STATE_MAY_LOCK, 1U << lease->lock, call->begun);
	if (lease->hold_ms > 0 || sim->plan.orders || sim->plan.switchovers || sim->plan.rules_every ||
	    (sim->plan.clients && sim->plan.terms)) /* the protocol clients then recall locks */
		allowed |= STATUS(RECALLED);
	call->lease->refused = call->status == LOCKD_HELD || call->status == LOCKD_RESTING;
	checker_status(call->program, "lease_acquire", call->status, allowed | (revoked ? STATUS(RECALLED) : 0));
	if (call->status == LOCKD_WAIT_EXPIRED && !lease->has_id)
		call->lease->removed = true;
	if (!is_alone(call) || revoked || lease->releasing)
		return;
	/* The claim period can pass before a callback runs. A cooldown can remove the waiter as its wait ends. */
	if (call->status == LOCKD_QUEUED && !call->done && !holds_or_waits(sim, lease) &&
	    !((lease->flags & LOCKD_UNLESS_COOLDOWN) && checker_model_lock(sim, lease->lock)->rest_until > call->begun))
		verdict_fail(VERDICT_SAFETY, "P16 lease-not-queued", "lease %s is told QUEUED and is not in the queue",
			     lease->label);
	if ((call->status == LOCKD_WAIT_EXPIRED || call->status == LOCKD_HELD) && holds_or_waits(sim, lease))
		verdict_fail(VERDICT_SAFETY, "P16 lease-refused-yet-there", "lease %s is refused and still has lock-%u",
			     lease->label, lease->lock);
}

static void check_renewal(const struct lease_call *call, const char *name, uint64_t others) {
	const struct library *library = library_of(call);

	checker_status(call->program, name, call->status,
		       others | STATUS_NO_REPLY | (is_believed(library, call->lease) ? 0 : statuses_of_ended(call)) |
			       (is_revoked(library, call->lease, false) ? STATUS(RECALLED) : 0));
	if (call->status != LOCKD_OK)
		return;
	if (call->result.token != call->lease->token)
		verdict_fail(VERDICT_SAFETY, "P16 lease-token-changed", "%s of lease %s returns token %" PRIx64, name,
			     call->lease->label, call->result.token);
	extend(call);
}

/* Whether the renewal has reached the leader in time, and now waits for the stalled disks. */
static bool waits_for_disks(const struct lease_call *call) {
	const struct sim *sim = sim_of(call);
	const struct model_grant *grant = grant_of(sim, call->lease);

	return sim->plan.covered && !sim->plan.moves && call->status == LOCKD_DEADLINE &&
	       call->begun > sim->disturbances.stalled_from && sim->now < sim->disturbances.stalled_until &&
	       sim->now > call->begun + CALM_DELAY_US && grant &&
	       call->begun + (sim_usec)grant->session->ttl_ms * 1000 / 3 < call->lease->valid_until;
}

static void check_retained(const struct library *library, const struct named_lease *lease) {
	if (library->sim->now < lease->retained_until && !library->sim->healed && !lease->releasing &&
	    lease->hold_ms == 0 && !is_revoked(library, lease, false) && !grant_of(library->sim, lease))
		verdict_fail(VERDICT_LIVENESS, "P17 lease-lost-in-stall",
			     "lease %s has lost lock-%u, although its renewal was waiting for the disks", lease->label,
			     lease->lock);
}

/* The first keep-alive of a shared lease is an ordinary renewal, after which no call can abandon the lease. */
static bool needs_log_entry(const struct lease_call *call) {
	return !call->keeps_alive ||
	       (call->lease->of == UINT32_MAX && grant_of(sim_of(call), call->lease)->session->call > 0);
}

void lease_checker_renewed(const struct lease_call *call) {
	struct sim *sim = sim_of(call);

	if (waits_for_disks(call) && !needs_log_entry(call) && !is_revoked(library_of(call), call->lease, false) &&
	    call->begun < call->lease->renewed_at + (sim_usec)sim->plan.ttl_ms * 1000 / 5)
		verdict_fail(VERDICT_LIVENESS, "P17 keep-alive-stalled",
			     "the keep-alive of lease %s waits for the disks", call->lease->label);
	if (waits_for_disks(call)) {
		sim->totals.stalled_renewals++;
		call->lease->retained_until = sim->disturbances.stalled_until + (sim_usec)sim->plan.ttl_ms * 1000 / 2;
	}
	check_renewal(call, "lease_renew", 0);
}

/* An acquire that is still running can set its value again, and a delayed copy of one can raise the TTL. */
void lease_checker_updated(const struct lease_call *call, const struct lockd_lease_change *change) {
	const struct named_lease *lease = call->lease;
	const struct model_grant *grant = grant_of(sim_of(call), lease);
	bool overlapped = lease->n_acquiring > 0 || lease->left_at >= call->begun;

	check_renewal(call, "lease_update", change->ttl_version > 0 ? STATUS(MISMATCH) : 0);
	if (call->status != LOCKD_OK || !is_believed(library_of(call), lease) || overlapped)
		return;
	if ((change->value && grant->value != model_value(change->value, strlen(change->value))) ||
	    (change->ttl_ms > 0 &&
	     (grant->session->ttl_ms < change->ttl_ms || (grant->session->ttl_ms > change->ttl_ms && is_alone(call)))))
		verdict_fail(VERDICT_SAFETY, "P16 update-not-in-force",
			     "lease %s is updated to %u ms and '%s', but has %u ms or another value", lease->label,
			     change->ttl_ms, change->value ? change->value : "", grant->session->ttl_ms);
	note_updated(call, change);
}

/* The library does not know of the copies that socket.c sends. If one overtakes the release, NOT_HOLDER is correct. */
void lease_checker_released(const struct lease_call *call, bool repeated) {
	const struct named_lease *lease = call->lease;
	bool may_have_ended = repeated || call->program->process.release_copied_at >= call->begun ||
			      lease->valid_until <= sim_of(call)->now || is_revoked(library_of(call), lease, true);

	checker_status(call->program, "lease_release", call->status,
		       STATUS_NO_REPLY | (may_have_ended ? statuses_of_ended(call) : 0));
	if ((call->status == LOCKD_OK || call->status == LOCKD_NOT_HOLDER) && still_holds(call))
		verdict_fail(VERDICT_SAFETY, "P16 released-yet-held", "lease %s is released and still holds lock-%u",
			     lease->label, lease->lock);
	note_released(call);
}

void lease_checker_withdrawn(const struct lease_call *call) {
	struct named_lease *lease = call->lease;

	checker_status(call->program, "lease_withdraw", call->status,
		       STATUS_NO_REPLY | (still_holds(call) ? 0 : statuses_of_ended(call) & STATUS(DENIED)));
	if (call->status == LOCKD_OK && (still_holds(call) || (is_alone(call) && holds_or_waits(sim_of(call), lease))))
		verdict_fail(VERDICT_SAFETY, "P16 withdrawn-yet-there", "lease %s is withdrawn and still has lock-%u",
			     lease->label, lease->lock);
	lease->removed = lease->removed || call->status == LOCKD_OK;
}

/* ---- Calls that take effect at most once ------------------------------------------------------------------------ */

uint64_t lease_checker_nonce_losses(const struct sim *sim) {
	uint64_t losses = sim->totals.clones + sim->totals.snapshots_installed;

	for (uint32_t i = 0; i < sim->plan.nodes; i++)
		losses += sim->hosts[i].boot;
	return losses;
}

void lease_checker_resolve_doubt(struct lease_call *call) {
	const struct model_grant *grant = grant_of(sim_of(call), call->lease);

	if (call->status != LOCKD_DEADLINE || !grant || grant->session->undelivered)
		return;
	/* The timer started after the call began. Half of the shortest TTL is safe with any drift. */
	call->result = (struct lockd_lease){.token = grant->token, .lease_ms = sim_of(call)->plan.ttl_ms / 2};
	call->ttl_version = grant->session->ttl_version;
	call->status = LOCKD_OK;
	call->done = true;
}

static void check_once(const struct sim *sim, struct named_lease *lease) {
	const struct model_grant *grant = grant_of(sim, lease);

	if (!(lease->flags & LOCKD_LEASE_ONCE) || !grant || grant->session->undelivered)
		return;
	if (lease->refused_value != 0 && grant->value == lease->refused_value)
		verdict_fail(VERDICT_SAFETY, "P16 refused-yet-changed", "a refused update of lease %s is in force",
			     lease->label);
	if (lease->claimed_token == 0)
		lease->claimed_token = lease->token > 0 ? lease->token : grant->token;
	if (nonces_are_kept(sim, lease) && (lease->refused || lease->claimed_token != grant->token))
		verdict_fail(VERDICT_SAFETY, "P16 acquired-twice",
			     "a copy of the acquire of lease %s has taken lock-%u", lease->label, lease->lock);
}

void lease_checker_changed_once(const struct lease_call *call, const struct lockd_lease_change *change,
				bool rival_succeeded) {
	struct named_lease *lease = call->lease;
	const struct model_grant *grant = grant_of(sim_of(call), lease);
	bool releases = change->flags & LOCKD_LEASE_RELEASE;

	if (releases)
		checker_status(call->program, "lease_update", call->status,
			       STATUS_NO_REPLY | STATUS(MISMATCH) | STATUS(STALE) | statuses_of_ended(call));
	else
		check_renewal(call, "lease_update", STATUS(MISMATCH) | STATUS(STALE));
	if (call->status == LOCKD_OK && (rival_succeeded || change->ttl_version <= lease->spent_version))
		verdict_fail(VERDICT_SAFETY, "P16 version-used-twice",
			     "lease %s is changed with version %" PRIu64 ", which another call has used", lease->label,
			     change->ttl_version);
	if (releases && (call->status == LOCKD_OK || call->status == LOCKD_NOT_HOLDER) && grant &&
	    grant->token == lease->token)
		verdict_fail(VERDICT_SAFETY, "P16 released-yet-held", "lease %s is released and still holds lock-%u",
			     lease->label, lease->lock);
	if (change->value && (call->status == LOCKD_MISMATCH || call->status == LOCKD_NOT_HOLDER))
		lease->refused_value = model_value(change->value, strlen(change->value));
	if (!releases && call->status == LOCKD_OK && is_believed(library_of(call), lease))
		note_updated(call, change);
	check_once(sim_of(call), lease);
}

/* ---- Progress --------------------------------------------------------------------------------------------------- */

static sim_usec later(sim_usec a, sim_usec b) {
	return a > b ? a : b;
}

/* By the slowest clock. */
static sim_usec claim_period(const struct plan *plan) {
	sim_usec period = later(2 * (plan->timing.election_max + plan->timing.heartbeat), LIMIT_LEASE_CLAIM_MS * 1000);

	return period * 1000000 / (1000000 - plan->drift_ppm_real);
}

/* Grants continue while callers wait, because a grant is either claimed at once or ends after the claim period. That
 * period counts from the end of the last call, so all callers that have left block a queue for one period in total. A
 * new leader can restart it. */
static void check_progress(struct library *library, struct named_lease *lease, const struct model_grant *grant) {
	const struct sim *sim = library->sim;
	const struct model_session *session = grant->session;
	const struct lease_sample *sample = &library->lease_samples[lease->lock];
	sim_usec since;

	if (lease->sampled_token != grant->token) {
		lease->sampled_token = grant->token;
		lease->granted_at = sim->now;
		lease->declared_ms = library->longest_lease_ms;
	}
	since = later(lease->granted_at, lease->left_at);
	if (lease->token == grant->token || lease->ignored_token == grant->token || is_revoked(library, lease, false) ||
	    sim->now < since + CALM_DELAY_US)
		return;
	if (lease->n_acquiring > 0) {
		/* The first claim with a longer TTL also waits for group 1. A call that has abandoned its request has ended,
		 * even if its callback has yet to run. */
		if (session->undelivered && !session->abandoned && sim->now > sample->leadership_at + CALM_DELAY_US &&
		    !lease->releasing && lease->n_acquires == 1 && lease->ttl_ms <= lease->declared_ms)
			verdict_fail(VERDICT_LIVENESS, "P12 grant-not-claimed",
				     "lease %s has held lock-%u for %.3f s, and its caller still waits", lease->label,
				     lease->lock, (double)(sim->now - lease->granted_at) / 1e6);
		return;
	}
	/* No call can abandon a grant that two calls have found, and none may undo one with LOCKD_LEASE_ONCE. */
	if (!session->undelivered && !session->found_twice && !(lease->flags & LOCKD_LEASE_ONCE))
		verdict_fail(VERDICT_LIVENESS, "P12 lease-without-caller",
			     "the caller of lease %s left %.3f s ago, and lock-%u is held for %u ms", lease->label,
			     (double)(sim->now - lease->left_at) / 1e6, lease->lock, session->ttl_ms);
	since = later(session->abandoned ? lease->left_at : since, sample->leadership_at);
	if (session->undelivered && sim->now > since + claim_period(&sim->plan) + CALM_DELAY_US)
		verdict_fail(VERDICT_LIVENESS, "P12 queue-blocked",
			     "the caller of lease %s left %.3f s ago, and its unclaimed grant still blocks lock-%u",
			     lease->label, (double)(sim->now - lease->left_at) / 1e6, lease->lock);
}

static void look(struct sim *sim, void *item) {
	struct library *library = sim->library;
	struct named_lease *lease;

	for (uint32_t lock = 0; lock < SIM_LOCKS_MAX; lock++) {
		struct lease_sample *sample = &library->lease_samples[lock];
		uint64_t leadership = sim->totals.elections << 32 | sim->moves.places[lock].stay;

		if (sample->leadership != leadership)
			sample->leadership_at = sim->now;
		sample->leadership = leadership;
	}
	LIST_FOREACH (lease, &library->leases, link) {
		const struct model_grant *grant = grant_of(sim, lease);

		check_belief(library, lease);
		check_retained(library, lease);
		check_once(sim, lease);
		check_removed(sim, lease);
		check_update_stays(sim, lease);
		if (!grant)
			lease->sampled_token = 0;
		if (grant && sim->plan.calm && library->phase < PHASE_CLOSING)
			check_progress(library, lease, grant);
	}
	queue_push(&sim->queue, sim->now + SAMPLE_US, look, item);
}

void lease_checker_start(struct sim *sim) {
	look(sim, NULL);
}
