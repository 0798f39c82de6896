/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/checkers/checker_promise.h"

#include "api/frame.h"
#include "lockd/state/locks/timer.h"
#include "tests/sim/checkers/node_timers.h"
#include "tests/sim/reference_model/model_lease.h"
#include "tests/sim/reference_model/model_lock.h"
#include "tests/sim/sim.h"
#include "tests/sim/util/memory.h"

#include <inttypes.h>
#include <lockd/status.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

enum {
	QUARTERS = 4,
	ROUNDING_US = 1000, /* The node reports its timers in milliseconds. */
};

/* The real time that a duration takes on the fastest clock. */
static sim_usec shortest(const struct sim *sim, uint64_t us) {
	return us * 1000000 / (1000000 + sim->plan.drift_ppm_real);
}

static void expect_covered(const struct sim *sim, const char *violation, uint32_t node,
			   const struct model_session *session, sim_usec until, uint64_t left_us) {
	sim_usec end = sim->now + shortest(sim, left_us);

	if (end + ROUNDING_US < until)
		verdict_fail(VERDICT_SAFETY, violation,
			     "session %" PRIx64 " of group %u is promised until %.6f, but n%u can end it at %.6f",
			     session->id, sim->group, (double)until / 1e6, node, (double)end / 1e6);
}

/* Until a migrated session is looked up, its timer can be that of the import. */
static bool may_have_import_timer(const struct model_session *session) {
	return session->guest.is && !session->id_is_known;
}

void checker_promise_note(struct sim *sim) {
	for (size_t i = 0; i < sim->model.n_sessions; i++) {
		struct model_session *session = sim->model.sessions[i];

		if (!session->was_barred || !session->live)
			continue;
		if (!model_is_barred(&sim->model, session)) {
			session->barred_since = session->timer_until = 0;
		} else if (session->barred_since == 0) {
			session->barred_since = sim->now;
			if (!may_have_import_timer(session))
				session->timer_until = sim->now + shortest(sim, (uint64_t)session->ttl_ms * 1000);
		}
	}
}

static void check_timer_runs(uint32_t node, const struct model_session *session, bool runs) {
	bool needed = session->barred_since > 0 || (session->awaits_lookup && !session->was_barred);

	if (needed && !runs)
		verdict_fail(VERDICT_SAFETY, "P5 timer-missing", "session %" PRIx64 " is %s, and has no timer on n%u",
			     session->id, session->barred_since > 0 ? "revoked" : "imported", node);
	if (runs && session->barred_since == 0 && !may_have_import_timer(session))
		verdict_fail(VERDICT_SAFETY, "P4 timer-not-stopped",
			     "session %" PRIx64 " can be renewed, but has a timer on n%u", session->id, node);
}

/* A new leader grants what the marks and the replicated timer leave of the TTL. */
static void check_replica(struct sim *sim, uint32_t node, const struct model_session *model) {
	const struct host *host = sim_host(sim, node);
	struct state_session session;

	if (!model->live || model->detached ||
	    !state_get_session(node_state(host->node, sim->group), model->id, &session))
		return;
	check_timer_runs(node, model, state_timer_is_running(session.timer));
	uint64_t left_us = (uint64_t)session.ttl_ms * 1000 / QUARTERS * (QUARTERS - session.quarters);
	if (state_timer_is_running(session.timer)) {
		uint64_t clock_us = node_timers_group_clock(host->node, sim->group, host_clocks(host, sim->now).mono);
		uint64_t timer_us = state_timer_left_us(session.timer, clock_us);

		expect_covered(sim, "P4 timer-ends-early", node, model, model->timer_until, timer_us);
		left_us = timer_us < left_us ? timer_us : left_us;
	}
	expect_covered(sim, "P4 promise-not-replicated", node, model, MAX(model->promised_until, model->keep_until),
		       left_us);
}

void checker_promise_replica(struct sim *sim, uint32_t node) {
	for (size_t i = 0; i < sim->model.n_sessions; i++)
		check_replica(sim, node, sim->model.sessions[i]);
}

static void promise(struct sim *sim, uint32_t node, struct model_session *session, sim_usec sent, uint32_t ttl_ms) {
	sim_usec until = sent + shortest(sim, (uint64_t)ttl_ms * 1000);
	bool is_given_up =
		session->detached && session->expired_by == 0; /* by a DETACH, before its reservation ended */
	uint64_t left_us;

	sim->totals.promises++;
	/* An operator's immediate end voids earlier promises, but no request that is sent after it may get one. */
	if (session->expired && !is_given_up && session->ended_at < (session->ended_by_order ? sent : until))
		verdict_fail(VERDICT_SAFETY, "P4 kept-yet-expired",
			     "session %" PRIx64 " expired at %.6f, and a request sent at %.6f is acknowledged",
			     session->id, (double)session->ended_at / 1e6, (double)sent / 1e6);
	if (session->detached && session->ended_at < sent)
		verdict_fail(VERDICT_SAFETY, "P4 kept-yet-detached",
			     "session %" PRIx64 " can be inherited, and a later request is acknowledged", session->id);
	if (node_timers_lease_left(sim_host(sim, node)->node, sim->group, session->id, &left_us))
		expect_covered(sim, "P4 promise-without-timer", node, session, until, left_us);
	session->id_is_known = true;
	if (session->promised_until < until)
		session->promised_until = until;
	for (uint32_t other = 1; other <= sim->plan.nodes; other++) {
		const struct host *host = sim_host(sim, other);
		const struct state *state = host->up ? node_state(host->node, sim->group) : NULL;

		if (state && state_applied(state) == sim->model.applied)
			check_replica(sim, other, session);
	}
}

static struct model_session *find_session(const struct sim *sim, uint64_t id) {
	struct model_session *session = model_find(&sim->model, id);

	if (!session)
		verdict_fail(VERDICT_SAFETY, "P9 acknowledged-unknown", "session %" PRIx64 " is in no log", id);
	return session;
}

static void renew(struct sim *sim, uint32_t node, struct model_session *session, sim_usec sent) {
	if (session->barred_since > 0 && session->barred_since < sent)
		verdict_fail(VERDICT_SAFETY, "P5 kept-yet-revoked",
			     "session %" PRIx64 " is revoked, and a later request renews it", session->id);
	promise(sim, node, session, sent, session->ttl_ms);
	if (session->renewal_sent < sent)
		session->renewal_sent = sent;
}

static void check_keep_alive(struct sim *sim, uint32_t node, const struct promise_request *asked,
			     const Client__Reply *reply) {
	const Client__KeepAlive *request = asked->request->keep_alive;
	uint64_t id = 0;

	if (reply->n_keep_alives != request->n_sessions)
		verdict_fail(VERDICT_SAFETY, "P4 keep-alive-count", "%zu sessions asked for, %zu answered",
			     request->n_sessions, reply->n_keep_alives);
	for (size_t i = 0; i < request->n_sessions; i++) {
		id += request->sessions[i];
		if (reply->keep_alives[i] == LOCKD_OK)
			renew(sim, node, find_session(sim, id), asked->sent);
	}
}

/* A later command may have changed or ended the lease already, which voids the promise. */
static void check_lease(struct sim *sim, uint32_t node, const struct promise_request *asked,
			const Client__Reply *reply) {
	const Command__Lease *lease = asked->request->lease;
	const struct model_lock *lock = &sim->model.locks[model_lock_of(lease->name.data, lease->name.len)];
	struct model_session *session = model_lease_holder(
		lock, reply->held[0]->token, lease->nonce.len > 0 ? lease->nonce : asked->request->lease_holder);

	if (!session || session->ttl_version != reply->ttl_version)
		return;
	/* Only the call that acquired an exclusive lease can have revealed its token. A call that has abandoned the
	 * lease since its request does not read the reply. */
	if (session->call > 0 && session->call != asked->request->call && session->abandoned_at < asked->sent &&
	    (lease->nonce.len > 0 || model_grant_of(lock, session, 1)->terms.of == UINT32_MAX))
		verdict_fail(VERDICT_SAFETY, "P4 promised-yet-abandonable",
			     "lease %" PRIx64 " is promised to one call, and another can still abandon it",
			     session->id);
	promise(sim, node, session, asked->sent, reply->ttl_ms);
}

static void check_reply(struct sim *sim, uint32_t node, const struct promise_request *asked,
			const Client__Reply *reply) {
	const Client__Request *request = asked->request;
	uint32_t before = sim->group;

	if (request->body_case == CLIENT__REQUEST__BODY_KEEP_ALIVE) {
		(void)groups_turn_to(sim, request->keep_alive->group);
		check_keep_alive(sim, node, asked, reply);
	} else if (request->body_case == CLIENT__REQUEST__BODY_LEASE) {
		(void)groups_turn_to(sim, request->group ? request->group : SIM_GROUP);
		if (reply->n_held > 0)
			check_lease(sim, node, asked, reply);
	} else if (reply->session) {
		(void)groups_turn_to(sim, reply->session->group);
		if (reply->barred)
			promise(sim, node, find_session(sim, reply->session->opened), asked->sent, reply->ttl_ms);
		else
			renew(sim, node, find_session(sim, reply->session->opened), asked->sent);
	}
	(void)groups_turn_to(sim, before);
}

static void forget(struct checker_promise *checker, size_t i) {
	client__request__free_unpacked(checker->requests[i].request, NULL);
	memmove(&checker->requests[i], &checker->requests[i + 1], (--checker->n - i) * sizeof *checker->requests);
}

void checker_promise_request(struct sim *sim, node_connection connection, uint64_t id, const void *body, size_t n) {
	struct checker_promise *checker = &sim->checker_promise;
	Client__Request *request = client__request__unpack(NULL, n, body);
	Client__Request__BodyCase kind = request ? request->body_case : CLIENT__REQUEST__BODY__NOT_SET;

	if (kind != CLIENT__REQUEST__BODY_KEEP_ALIVE && kind != CLIENT__REQUEST__BODY_OPEN &&
	    kind != CLIENT__REQUEST__BODY_INHERIT && kind != CLIENT__REQUEST__BODY_LEASE) {
		client__request__free_unpacked(request, NULL);
		return;
	}
	for (size_t i = checker->n; i > 0; i--)
		if (!network_get(sim, checker->requests[i - 1].connection))
			forget(checker, i - 1);
	checker->requests = memory_fit(checker->requests, &checker->size, checker->n + 1, sizeof *checker->requests);
	checker->requests[checker->n++] = (struct promise_request){connection, id, sim->now, request};
}

void checker_promise_frame(struct sim *sim, uint32_t node, const struct node_client_frame *frame) {
	struct checker_promise *checker = &sim->checker_promise;
	const struct connection *connection = network_get(sim, frame->connection);
	size_t i = 0;

	if (frame->type != FRAME_REPLY || !connection || connection->node != node)
		return;
	while (i < checker->n &&
	       (checker->requests[i].connection != frame->connection || checker->requests[i].id != frame->id))
		i++;
	if (i == checker->n)
		return;
	Client__Reply *reply = client__reply__unpack(NULL, frame->body_bytes, frame->body);
	if (!reply)
		verdict_fail(VERDICT_SAFETY, "P8 no-reply", "node %u sends %zu bytes that are no Reply", node,
			     frame->body_bytes);
	if (reply->status == LOCKD_OK && !sim->unchecked)
		check_reply(sim, node, &checker->requests[i], reply);
	if (reply->status != LOCKD_QUEUED)
		forget(checker, i);
	client__reply__free_unpacked(reply, NULL);
}

void checker_promise_deinit(struct checker_promise *checker) {
	while (checker->n > 0)
		forget(checker, checker->n - 1);
	free(checker->requests);
}
