/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/format/status/status_groups.h"

#include "cli/output/document.h"

#include <inttypes.h>
#include <stdio.h>

static bool group_of(const struct lockd_node_list *list, size_t row, size_t position, struct lockd_group *ret) {
	*ret = (struct lockd_group){.size = sizeof *ret};
	return lockd_node_group(list, row, position, ret) == LOCKD_OK;
}

bool groups_are_one(const struct lockd_node_list *list) {
	struct lockd_group ignored;

	for (size_t i = 0; i < list->n; i++) {
		if (group_of(list, i, 0, &ignored))
			return false;
	}
	return true;
}

void groups_put(struct table *table, const struct lockd_node_list *list, size_t i) {
	const struct lockd_node_info *node = &list->nodes[i];
	struct lockd_group group;
	char text[512] = "";
	size_t n = 0;

	if (node->leader != 0 && node->leader == node->node)
		n = (size_t)snprintf(text, sizeof text, "%" PRIu32, node->group);
	for (size_t position = 0; group_of(list, i, position, &group); position++) {
		if (group.leader == node->node && n < sizeof text)
			n += (size_t)snprintf(text + n, sizeof text - n, "%s%" PRIu32, n > 0 ? ", " : "", group.group);
	}
	table_put_text(table, text);
}

static json_t *group_document(const struct lockd_group *group) {
	return json_pack("{s:I, s:o, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I}", "group",
			 (json_int_t)group->group, "role", document_text(group->role), "term", (json_int_t)group->term,
			 "leader", (json_int_t)group->leader, "commit", (json_int_t)group->commit, "applied",
			 (json_int_t)group->applied, "log_first", (json_int_t)group->log_first, "log_last",
			 (json_int_t)group->log_last, "log_bytes", (json_int_t)group->log_bytes, "checkpoint",
			 (json_int_t)group->checkpoint, "sessions", (json_int_t)group->sessions, "locks",
			 (json_int_t)group->locks, "seats", (json_int_t)group->seats);
}

void groups_add_to(json_t *document, const struct lockd_node_list *list, size_t i) {
	struct lockd_group group;
	json_t *groups;

	if (!group_of(list, i, 0, &group))
		return;
	groups = json_array();
	for (size_t position = 0; group_of(list, i, position, &group); position++)
		(void)json_array_append_new(groups, group_document(&group));
	(void)json_object_set_new(document, "groups", groups);
}
