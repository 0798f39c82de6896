/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/write/grant_reply.h"

#include "api/limits.h"
#include "lockd/node/base/reply_fields.h"
#include "lockd/node/replica.h"

#include <lockd/status.h>

/* A grant message and the options that it points to. */
struct grant_reply_row {
	Client__Held held;
	Record__Terms terms;
};

static void grant_reply_fill_row(const struct state_grant *grant, struct grant_reply_row *ret) {
	client__held__init(&ret->held);
	ret->held.name = read_text(grant->name);
	ret->held.token = grant->token;
	ret->held.granted = grant->granted;
	ret->held.sequence = grant->sequence;
	ret->held.tokens = grant->terms.keep ? LIMIT_TOKENS_PER_KEEP : 0;
	ret->held.terms = read_fill_terms(&grant->terms, &ret->terms);
}

/* Adds at most `max` grants of the requests `first` to `last`. */
static void held_fill(struct replica *replica, state_session_id session, uint64_t first, uint64_t last, size_t max,
		      Client__Reply *reply) {
	struct grant_reply_row *rows = turn_scratch(&replica->node->turn, max * (sizeof *rows + sizeof *reply->held));
	struct state_grant grant = {.sequence = first};
	size_t bytes = 0;

	reply->held = (Client__Held **)(rows + max);
	while (state_next_held(replica->state, session, grant.sequence, grant.name, &grant) && grant.sequence <= last) {
		struct grant_reply_row *row = &rows[reply->n_held];

		if (reply->n_held == max || bytes > READ_PAGE_BYTES_MAX ||
		    (reply->n_held >= replica->node->config.held_rows_per_page &&
		     row[-1].held.sequence != grant.sequence)) {
			/* The grants of one request belong on the same page. */
			while (reply->n_held > 0 && rows[reply->n_held - 1].held.sequence == grant.sequence)
				reply->n_held--;
			reply->more = true;
			return;
		}
		grant_reply_fill_row(&grant, row);
		bytes += client__held__get_packed_size(&row->held);
		reply->held[reply->n_held++] = &row->held;
	}
}

void held_fill_page(struct replica *replica, state_session_id session, uint64_t after, Client__Reply *reply) {
	if (after < UINT64_MAX)
		held_fill(replica, session, after + 1, UINT64_MAX, LIMIT_LIST_ROWS_MAX, reply);
}

void held_fill_one(struct replica *replica, state_session_id session, Client__Reply *reply) {
	held_fill(replica, session, 1, UINT64_MAX, 1, reply);
}

/* Whether the request's grant can end only in the loss of its session. A revocation of another request's lock does not
 * count, because releasing that lock saves the session. */
static bool grant_is_ending(const struct replica *replica, const struct state_outcome *outcome) {
	const struct lease *lease = lease_find(&replica->leases, outcome->session);
	struct state_grant grant = {.sequence = outcome->sequence};
	struct state_session session;

	if (!lease || !lease->barred || !state_get_session(replica->state, outcome->session, &session))
		return false;
	while (state_next_held(replica->state, session.id, grant.sequence, grant.name, &grant) &&
	       grant.sequence == outcome->sequence)
		if (session.evicted || grant.terms.seized)
			return true;
	return false;
}

void held_reply(struct replica *replica, const struct asker *asker, const struct state_outcome *outcome) {
	Client__Reply reply = CLIENT__REPLY__INIT;

	if (outcome->status == LOCKD_DENIED) {
		reply_denied(replica->node, asker->connection, asker->id);
		return;
	}
	reply.barred = outcome->status == LOCKD_OK && grant_is_ending(replica, outcome);
	if (!reply.barred && !outcome->recalled && (outcome->status != LOCKD_OK || !outcome->detailed)) {
		client_reply_outcome(replica->node, asker, outcome);
		return;
	}
	reply.status = (uint32_t)outcome->status;
	reply.recalled = outcome->recalled;
	reply.revision = outcome->revision;
	reply.token = outcome->token;
	held_fill(replica, outcome->session, outcome->sequence, outcome->sequence, LIMIT_NAMES_MAX, &reply);
	client_reply(replica->node, asker->connection, asker->id, &reply);
}
