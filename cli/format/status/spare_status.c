/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/format/status/spare_status.h"
#include "common/views/cluster_summary.h"

#include <lockd/groups.h>

/* Returns the node with the latest configuration, or NULL if no node has responded. */
static const struct lockd_node_info *find_view(const struct lockd_node_list *list) {
	const struct lockd_node_info *view = NULL;

	for (const struct lockd_node_info *node = list->nodes; node < list->nodes + list->n; node++)
		if (node->status == LOCKD_OK && (!view || node->configuration_index > view->configuration_index))
			view = node;
	return view;
}

static bool is_ready(const struct lockd_node_list *list, uint32_t spare) {
	struct lockd_quorum quorum = {.size = sizeof quorum};

	(void)lockd_group_quorum(list, 1, &quorum); /* Without a leader, there are no members. */
	for (size_t i = 0; i < quorum.n_members; i++)
		if (quorum.members[i].node == spare)
			return quorum.members[i].condition == LOCKD_CONDITION_OK;
	return false;
}

bool spare_status_has_any(const struct lockd_node_list *list) {
	const struct lockd_node_info *view = find_view(list);

	for (size_t i = 0; view && i < view->n_peers; i++)
		if (view->peers[i].roles & LOCKD_ROLE_SPARE)
			return true;
	return false;
}

const char *spare_status_describe(const struct lockd_node_list *list, uint32_t node) {
	const struct lockd_peer_info *member = cluster_find_member(find_view(list), node);

	if (!member || !(member->roles & LOCKD_ROLE_SPARE))
		return NULL;
	if (member->roles & LOCKD_ROLE_REPLACED)
		return is_ready(list, node) ? "ready, was a voter" : "not ready, was a voter";
	return is_ready(list, node) ? "ready" : "not ready";
}

json_t *spare_status_add_to(json_t *document, const struct lockd_node_list *list) {
	const struct lockd_node_info *view = find_view(list);
	json_t *spares = json_array();

	for (size_t i = 0; view && i < view->n_peers; i++) {
		const struct lockd_peer_info *member = &view->peers[i];

		if (member->roles & LOCKD_ROLE_SPARE)
			(void)json_array_append_new(spares,
						    json_pack("{s:I, s:b, s:b}", "node", (json_int_t)member->node,
							      "ready", is_ready(list, member->node), "replaced",
							      (member->roles & LOCKD_ROLE_REPLACED) != 0));
	}
	if (json_array_size(spares) > 0)
		(void)json_object_set(document, "spares", spares);
	json_decref(spares);
	return document;
}
