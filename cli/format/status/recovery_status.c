/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/format/status/recovery_status.h"

#include "cli/base/report.h"
#include "common/text/duration.h"
#include "common/views/cluster_summary.h"

#include <stdio.h>

static size_t best_row(const struct lockd_node_list *list) {
	size_t best = 0;

	for (size_t i = 1; i < list->n; i++) {
		const struct lockd_node_info *node = &list->nodes[i], *other = &list->nodes[best];

		if (cluster_node_leads(node) != cluster_node_leads(other) ? cluster_node_leads(node)
									  : node->applied > other->applied)
			best = i;
	}
	return best;
}

bool recovery_status_is_current(const struct lockd_node_list *list) {
	return list->n > 0 && cluster_node_leads(&list->nodes[best_row(list)]);
}

bool recovery_status_find(const struct lockd_node_list *list, uint32_t group, struct lockd_recovery *ret) {
	*ret = (struct lockd_recovery){.size = sizeof *ret};
	return lockd_node_recovery(list, best_row(list), group, ret) == LOCKD_OK;
}

void recovery_status_report(const struct lockd_node_list *list, const char *verb) {
	struct lockd_recovery recovery;

	(void)fflush(stdout); /* Print the table first. A write error stays set on the stream. */
	for (uint32_t group = 1; group <= LOCKD_GROUPS_MAX; group++) {
		if (!recovery_status_find(list, group, &recovery))
			continue;
		if (recovery.blocked_by > 0)
			report("%s: the recovery of group %u is blocked by an unfinished slot move: the other group "
			       "in the move, group %u, also has no quorum; start its nodes or run 'lockctl cluster "
			       "recover %u'",
			       verb, group, recovery.blocked_by, recovery.blocked_by);
		else if (recovery.running)
			report("%s: group %u is being recovered", verb, group);
		else
			report("%s: group %u grants no locks for another %s (waiting period after a recovery); see "
			       "'lockctl cluster resume --help'",
			       verb, group, duration_describe(recovery.wait_ms).text);
	}
}

uint32_t recovery_status_find_wait(struct lockd_client *client, const char *const *names, size_t n, size_t *ret_index) {
	enum { TIMEOUT_MS = 300 };
	struct lockd_recovery recovery;
	struct lockd_node_list *list;
	bool found = false;

	if (lockd_nodes(client, TIMEOUT_MS, &list) != LOCKD_OK)
		return 0;
	for (size_t i = 0; i < n && !found; i++) {
		found = recovery_status_find(list, lockd_group_of(client, names[i]), &recovery) && !recovery.running;
		if (found)
			*ret_index = i;
	}
	lockd_node_list_free(list);
	if (!found)
		return 0;
	return recovery.wait_ms > 0 ? (uint32_t)recovery.wait_ms : 1;
}

void recovery_status_report_wait(const char *verb, const char *name, uint32_t wait_ms) {
	report("%s: %s: the lock cannot be granted for another %s (waiting period after a recovery); see "
	       "'lockctl cluster resume --help'",
	       verb, name, duration_describe(wait_ms).text);
}

bool recovery_status_explain(struct lockd_client *client, const char *verb, const char *const *names, size_t n) {
	size_t index = 0;
	uint32_t wait_ms = recovery_status_find_wait(client, names, n, &index);

	if (wait_ms > 0)
		recovery_status_report_wait(verb, names[index], wait_ms);
	return wait_ms > 0;
}

json_t *recovery_status_add_to(json_t *document, const struct lockd_node_list *list) {
	struct lockd_recovery recovery;
	json_t *array = json_array();

	for (uint32_t group = 1; group <= LOCKD_GROUPS_MAX; group++)
		if (recovery_status_find(list, group, &recovery))
			(void)json_array_append_new(array,
						    json_pack("{s:I, s:s, s:I, s:I}", "group", (json_int_t)group,
							      "state", recovery.running ? "recovering" : "waiting",
							      "wait_ms", (json_int_t)recovery.wait_ms, "blocked_by",
							      (json_int_t)recovery.blocked_by));
	if (json_array_size(array) > 0)
		(void)json_object_set(document, "recoveries", array);
	json_decref(array);
	return document;
}
