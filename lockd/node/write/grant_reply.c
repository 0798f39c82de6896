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

void held_fill(struct replica *replica, state_session_id session, uint64_t sequence, Client__Reply *reply) {
	struct turn *turn = &replica->node->turn;
	size_t max = sequence > 0 ? LIMIT_NAMES_MAX : LIMIT_LIST_ROWS_MAX, bytes = 0;
	struct grant_reply_row *rows = turn_scratch(turn, max * (sizeof *rows + sizeof *reply->held));
	struct state_grant grant = {.sequence = sequence};

	reply->held = (Client__Held **)(rows + max);
	while (reply->n_held < max && bytes <= READ_PAGE_BYTES_MAX &&
	       state_next_held(replica->state, session, grant.sequence, grant.name, &grant)) {
		struct grant_reply_row *row = &rows[reply->n_held];

		if (sequence > 0 && grant.sequence != sequence)
			return;
		grant_reply_fill_row(&grant, row);
		bytes += client__held__get_packed_size(&row->held);
		reply->held[reply->n_held++] = &row->held;
	}
}

void held_reply(struct replica *replica, const struct asker *asker, const struct state_outcome *outcome) {
	Client__Reply reply = CLIENT__REPLY__INIT;

	if (outcome->status == LOCKD_DENIED) {
		reply_denied(replica->node, asker->connection, asker->id);
		return;
	}
	if (outcome->status != LOCKD_OK || !outcome->detailed) {
		client_reply_outcome(replica->node, asker, outcome);
		return;
	}
	reply.revision = outcome->revision;
	reply.token = outcome->token;
	held_fill(replica, outcome->session, outcome->sequence, &reply);
	client_reply(replica->node, asker->connection, asker->id, &reply);
}
