/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/checkers/checker_expiry_log.h"

#include "tests/sim/sim.h"

#include <stdlib.h>
#include <string.h>

static uint64_t number_after(const char *line, const char *key) {
	const char *at = strstr(line, key);

	return at ? strtoull(at + strlen(key), NULL, 10) : 0;
}

static uint64_t session_of(const char *line) {
	const char *at = strstr(line, " session=");

	at = at ? strchr(at, '.') : NULL;
	return at ? number_after(at + 1, ".") : 0;
}

/* Several sub-sessions of one session can expire together. Returns the one with the oldest renewal. */
static const struct model_session *find_expired(const struct model *model, uint64_t id, uint64_t revision) {
	const struct model_session *found = NULL;

	for (size_t i = 0; i < model->n_sessions; i++) {
		const struct model_session *session = model->sessions[i];

		if ((session->parent ? session->parent : session->id) == id && session->expired_by == revision &&
		    (!found || session->renewal_sent < found->renewal_sent))
			found = session;
	}
	return found;
}

static const char *find_fault(struct sim *sim, const struct host *host, const char *line) {
	const struct model_session *session =
		find_expired(&sim->model, session_of(line), number_after(line, " revision="));
	uint64_t age_ms = number_after(line, " renewed_ms_ago=");
	raft_usec renewed = host_clocks(host, sim->now).boot - age_ms * 1000;

	if (!session)
		return "no such session has expired at this revision";
	if (strstr(line, " renewed_ms_ago=unknown"))
		return NULL;
	if (renewed < host->elected_at[sim->group - 1])
		return "the node did not lead at that time";
	if (session->renewal_sent > host->clock_since && renewed < host_clocks(host, session->renewal_sent).boot)
		return "a later renewal was acknowledged";
	/* A lease can change its TTL, and a pause can delay the acceptance of a renewal. */
	if (strstr(line, " kind=session") && !strstr(line, " node_paused_ms=") && age_ms < session->ttl_ms)
		return "the TTL has not passed since then";
	return NULL;
}

void checker_expiry_log_step(struct sim *sim, struct host *host, const struct node_effects *effects) {
	for (size_t i = 0; i < host->n_events; i++)
		if (host->events[i].kind == NODE_CLIENT_GONE)
			host->connection_closed_at = host_clocks(host, sim->now).boot;
	for (size_t i = 0; i < effects->n_client_frames; i++)
		if (effects->client_frames[i].close)
			host->connection_closed_at = host_clocks(host, sim->now).boot;
	for (size_t i = 0; i < effects->n_traces && !sim->unchecked; i++) {
		const struct node_trace *trace = &effects->traces[i];
		const char *fault;

		if (strstr(trace->text, "event=role role=leader"))
			host->elected_at[trace->group - 1] = host_clocks(host, sim->now).boot;
		if (!strstr(trace->text, "event=expired ") || strstr(trace->text, " handover=expired"))
			continue;
		(void)groups_turn_to(sim, trace->group);
		fault = find_fault(sim, host, trace->text);
		if (fault)
			verdict_fail(VERDICT_SAFETY, "P5 expiry-misreported", "n%u logs '%s', but %s", host->id,
				     trace->text, fault);
		(void)groups_turn_to(sim, SIM_GROUP);
	}
}

void checker_expiry_log_read(struct sim *sim, uint32_t node, const Client__Reply *reply) {
	const struct host *host = sim_host(sim, node);
	raft_usec elected_at = UINT64_MAX; /* the earliest, because a reply can have the locks of any group */

	for (size_t i = 0; i < SIM_GROUPS_MAX; i++)
		if (host->elected_at[i] > 0 && host->elected_at[i] < elected_at)
			elected_at = host->elected_at[i];
	for (size_t i = 0; i < reply->n_locks; i++) {
		const Client__Session *holder = reply->locks[i]->holder;

		if (holder && holder->connection_closed &&
		    (holder->ttl_version > 0 || host->connection_closed_at < elected_at))
			verdict_fail(VERDICT_SAFETY, "P5 connection-misreported",
				     "n%u shows a %s with a closed connection", node,
				     holder->ttl_version > 0 ? "lease by name" : "connected or unobserved session");
	}
}
