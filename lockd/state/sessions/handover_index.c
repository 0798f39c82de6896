/* SPDX-License-Identifier: Apache-2.0 */
#include "handover_index.h"

#include <sha2.h>
#include <xxhash.h>

static int handover_compare(const struct heir *a, const struct heir *b) {
	int order;

	if (a->key != b->key)
		return a->key < b->key ? -1 : 1;
	order = memcmp(a->digest, b->digest, sizeof(a->digest));
	return order ? order : (a->session->id > b->session->id) - (a->session->id < b->session->id);
}

RB_GENERATE_INTERNAL(handover_index, heir, by_key, handover_compare, __attribute__((unused)) static)

static bool is_subsession(const struct session *session) {
	return session->group > 1 || session_is_subsession(session);
}

/* The highest bit distinguishes a hash from a session ID. */
uint64_t handover_client_hash(const struct session *session) {
	uint64_t hash = session->pid;

	if (handover_is_provisional(session))
		return session->heir->client_hash;
	hash = XXH3_64bits_withSeed(session->owner.bytes, session->owner.n, hash);
	hash = XXH3_64bits_withSeed(session->host.bytes, session->host.n, hash);
	return XXH3_64bits_withSeed(session->label.bytes, session->label.n, hash) | UINT64_C(1) << 63;
}

/* A sub-session has no parent if an older library opened it, or if it predates state machine version 9. */
void handover_index_add(struct state *state, struct session *session) {
	struct heir *entry = session->heir;

	if (!entry)
		return;
	entry->session = session;
	if (entry->predecessor > 0)
		entry->key = entry->predecessor;
	else if (is_subsession(session))
		entry->key = session->parent > 0 ? session->parent : handover_client_hash(session);
	else
		entry->key = session->id;
	RB_INSERT(handover_index, &state->handovers, entry);
}

void handover_index_remove(struct state *state, struct session *session) {
	if (session->heir)
		RB_REMOVE(handover_index, &state->handovers, session->heir);
}

static struct session *find_session(struct state *state, const struct heir *start) {
	for (struct heir *entry = RB_NFIND(handover_index, &state->handovers, (struct heir *)start);
	     entry && entry->key == start->key; entry = RB_NEXT(handover_index, NULL, entry))
		if (!is_subsession(entry->session))
			return entry->session;
	return NULL;
}

static struct session *find_subsession(struct state *state, const struct heir *start, const Command__Inherit *inherit) {
	uint32_t inherited = 0;
	struct session *live = NULL;

	for (struct heir *entry = RB_NFIND(handover_index, &state->handovers, (struct heir *)start);
	     entry && entry->key == start->key && memcmp(entry->digest, start->digest, sizeof(entry->digest)) == 0;
	     entry = RB_NEXT(handover_index, NULL, entry)) {
		struct session *session = entry->session;

		/* A move also creates migrated sessions that have only stored results. No client detaches them. */
		if (!is_subsession(session) || (session->guest && session->n_held == 0 && session->n_waiting == 0))
			continue;
		if (session->detached)
			return session;
		/* A delayed duplicate can inherit a sub-session without the client's knowledge. The client must then
		 * wait until that sub-session expires. */
		if (entry->predecessor == 0 || session->parent != inherit->open->parent ||
		    ++inherited > inherit->inherited)
			live = session;
	}
	return live;
}

struct session *handover_index_find(struct state *state, const Command__Inherit *inherit) {
	struct session first = {0}, *found;
	struct heir start = {.key = inherit->from, .session = &first};
	SHA2_CTX context;

	if (inherit->scope != COMMAND__INHERIT__SCOPE__SUBSESSION) {
		found = session_find(state, inherit->from);
		return found ? found : find_session(state, &start);
	}
	SHA256Init(&context);
	SHA256Update(&context, inherit->secret.data, inherit->secret.len);
	SHA256Final(start.digest, &context);
	found = find_subsession(state, &start, inherit);
	start.key = inherit->client_hash;
	return found ? found : find_subsession(state, &start, inherit);
}
