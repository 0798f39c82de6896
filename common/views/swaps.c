/* SPDX-License-Identifier: Apache-2.0 */
#include "common/views/swaps.h"
#include "common/views/cluster_summary.h"

#include <inttypes.h>
#include <lockd/groups.h>

static uint32_t find_replaced(const struct lockd_node_list *list, const struct lockd_node_info *view, uint32_t voter) {
	return lockd_node_replaced_voter(list, (size_t)(view - list->nodes), voter);
}

/* Returns the member that votes in place of `replaced`, or 0 if the node does not know it. */
static uint32_t find_substitute(const struct lockd_node_list *list, const struct lockd_node_info *view,
				uint32_t replaced) {
	for (size_t i = 0; i < view->n_peers; i++)
		if (find_replaced(list, view, view->peers[i].node) == replaced)
			return view->peers[i].node;
	return 0;
}

/* ---- The state of the cluster ----------------------------------------------------------------------------------- */

static void write_pair(char *text, uint32_t replaced, uint32_t substitute) {
	warnings_append(text,
			"spare %" PRIu32 " has replaced node %" PRIu32
			" as a voter; the leader swaps them back when node %" PRIu32
			" has been healthy for long enough and all voters are healthy",
			substitute, replaced, replaced);
}

static void write_without_pair(char *text, uint32_t replaced) {
	warnings_append(text,
			"a spare has replaced node %" PRIu32
			" as a voter, and the leader cannot swap them back, because "
			"an older release did not record the pair; run 'lockctl cluster promote %" PRIu32
			"', and if that succeeds, 'cluster demote' and 'cluster spare' for the former spare",
			replaced, replaced);
}

void swaps_warn(const struct lockd_node_list *list, const struct lockd_node_info *view, struct warnings *warnings) {
	for (const struct lockd_peer_info *member = view->peers; member < view->peers + view->n_peers; member++) {
		uint32_t substitute;
		char *text;

		/* A substitute that is being replaced has the same roles as a voter in the middle of its swap. */
		if (!(member->roles & LOCKD_ROLE_REPLACED) || (member->roles & LOCKD_ROLE_OUTGOING))
			continue;
		substitute = find_substitute(list, view, member->node);
		text = warnings_begin(warnings);
		if (substitute)
			write_pair(text, member->node, substitute);
		else
			write_without_pair(text, member->node);
		warnings_append(text, " ('lockctl cluster spare %" PRIu32 "' keeps the present roles)", member->node);
	}
}

/* ---- An operator's change --------------------------------------------------------------------------------------- */

struct request {
	const struct lockd_node_info *view; /* before the changes */
	const struct lockd_member_change *changes;
	size_t n;
};

static enum lockd_member_kind kind_before(const struct request *request, uint32_t node) {
	const struct lockd_peer_info *member = cluster_find_member(request->view, node);

	if (!member)
		return LOCKD_MEMBER_ABSENT;
	if (member->voter)
		return LOCKD_MEMBER_VOTER;
	return member->roles & LOCKD_ROLE_SPARE ? LOCKD_MEMBER_SPARE : LOCKD_MEMBER_LEARNER;
}

/* Returns SAME if the request names no role for the node. */
static enum lockd_member_kind kind_asked(const struct request *request, uint32_t node) {
	for (size_t i = 0; i < request->n; i++)
		if (request->changes[i].node == node)
			return request->changes[i].kind;
	return LOCKD_MEMBER_SAME;
}

static enum lockd_member_kind kind_after(const struct request *request, uint32_t node) {
	return kind_asked(request, node) == LOCKD_MEMBER_SAME ? kind_before(request, node) : kind_asked(request, node);
}

/* The leader applies the same rule in swap_adopt_layout(). */
static bool ends_swaps(const struct lockd_node_list *list, const struct request *request) {
	for (size_t i = 0; i < request->n; i++) {
		uint32_t node = request->changes[i].node;
		const struct lockd_peer_info *member = cluster_find_member(request->view, node);

		if (request->changes[i].kind != LOCKD_MEMBER_SAME &&
		    (kind_after(request, node) != kind_before(request, node) ||
		     (member && (member->roles & LOCKD_ROLE_REPLACED)) || find_replaced(list, request->view, node)))
			return true;
	}
	return false;
}

static bool adds_voters(const struct request *request) {
	int added = 0;

	for (size_t i = 0; i < request->n; i++)
		added += (kind_after(request, request->changes[i].node) == LOCKD_MEMBER_VOTER) -
			 (kind_before(request, request->changes[i].node) == LOCKD_MEMBER_VOTER);
	return added > 0;
}

/* Returns the new node if the request replaces `node`, and otherwise `node` itself. */
static uint32_t find_successor(const struct request *request, uint32_t node) {
	for (size_t i = 0; request->n == 2 && i < 2; i++)
		if (request->changes[i].node == node && request->changes[i].kind == LOCKD_MEMBER_ABSENT &&
		    request->changes[1 - i].kind != LOCKD_MEMBER_ABSENT)
			return request->changes[1 - i].node;
	return node;
}

static void append_voters(char *text, const struct request *request) {
	uint32_t voters[2 * LOCKD_QUORUM_MEMBERS_MAX];
	size_t n = 0;

	for (size_t i = 0; i < request->view->n_peers + request->n && n < sizeof voters / sizeof *voters; i++) {
		bool is_member = i < request->view->n_peers;
		uint32_t node =
			is_member ? request->view->peers[i].node : request->changes[i - request->view->n_peers].node;

		if (kind_after(request, node) == LOCKD_MEMBER_VOTER &&
		    (is_member || !cluster_find_member(request->view, node)))
			voters[n++] = node;
	}
	warnings_append(text, n == 1 ? "the only voter is now " : "the voters are now ");
	for (size_t i = 0; i < n; i++)
		warnings_append(text, "%s%" PRIu32, warnings_separator(i, n), voters[i]);
}

/* `substitute` is 0 if it is not known. */
static void warn_of_pair(const struct request *request, uint32_t replaced, uint32_t substitute,
			 struct warnings *warnings) {
	uint32_t voter = find_successor(request, replaced), spare = find_successor(request, substitute);
	bool absent = kind_after(request, voter) == LOCKD_MEMBER_ABSENT;
	bool promote = absent ? !adds_voters(request) : kind_after(request, voter) != LOCKD_MEMBER_VOTER;
	bool demote = spare != voter && (substitute == 0 || kind_after(request, spare) == LOCKD_MEMBER_VOTER);
	char *text;

	/* If both nodes vote and the number of voters has not grown, the operator has chosen a new layout. */
	if (!promote && !(demote && adds_voters(request)))
		return;
	text = warnings_begin(warnings);
	if (substitute)
		warnings_append(text, "spare %" PRIu32, substitute);
	else
		warnings_append(text, "a spare");
	warnings_append(text, " had replaced node %" PRIu32 " as a voter, and the leader will not undo that; ",
			replaced);
	append_voters(text, request);
	warnings_append(text, "; to undo it, ");
	if (promote)
		warnings_append(text, "start node %" PRIu32 "%s and run 'lockctl cluster %s %" PRIu32 "'%s", voter,
				absent ? " or a successor" : "", absent ? "add" : "promote", voter,
				demote ? "; if that succeeds, " : "");
	if (demote)
		warnings_append(text, "run ");
	if (demote && substitute)
		warnings_append(text, "'lockctl cluster demote %" PRIu32 "' and 'lockctl cluster spare %" PRIu32 "'",
				spare, spare);
	else if (demote)
		warnings_append(text, "'lockctl cluster demote' and 'lockctl cluster spare' for the former spare");
}

void swaps_warn_of_change(const struct lockd_node_list *list, const struct lockd_node_info *view,
			  const struct lockd_member_change *changes, size_t n, struct warnings *warnings) {
	const struct request request = {view, changes, n};

	if (!ends_swaps(list, &request))
		return;
	for (const struct lockd_peer_info *member = view->peers; member < view->peers + view->n_peers; member++) {
		uint32_t replaced = find_replaced(list, view, member->node);
		const struct lockd_peer_info *present = cluster_find_member(view, replaced);

		/* Marking the old voter as a spare is the way to accept a swap. */
		if ((member->roles & LOCKD_ROLE_REPLACED) && kind_asked(&request, member->node) != LOCKD_MEMBER_SPARE)
			warn_of_pair(&request, member->node, find_substitute(list, view, member->node), warnings);
		/* The previous change has removed the old voter, so this one probably refills its place. */
		if (replaced && !(present && (present->roles & LOCKD_ROLE_REPLACED)) && adds_voters(&request))
			warn_of_pair(&request, replaced, member->node, warnings);
	}
}
