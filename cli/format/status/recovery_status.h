/* SPDX-License-Identifier: Apache-2.0 */
/* Recoveries and waiting periods in the output of lockctl. */
#ifndef CLI_FORMAT_RECOVERY_STATUS_H
#define CLI_FORMAT_RECOVERY_STATUS_H

#include <jansson.h>
#include <lockd/groups.h>

/* Whether the leader of group 1 is among the nodes that answered. */
bool recovery_status_is_current(const struct lockd_node_list *list);
/* Gets the view of group 1's leader, or else of the most up-to-date node. Returns false if the group is neither being
 * recovered nor in its waiting period. */
bool recovery_status_find(const struct lockd_node_list *list, uint32_t group, struct lockd_recovery *ret);

/* Prints one line for each such group to stderr. */
void recovery_status_report(const struct lockd_node_list *list, const char *verb);
/* Returns the rest of the waiting period that affects names[*ret_index], in milliseconds. Returns 0 if no lock is
 * affected or the nodes do not respond promptly. */
uint32_t recovery_status_find_wait(struct lockd_client *client, const char *const *names, size_t n, size_t *ret_index);
void recovery_status_report_wait(const char *verb, const char *name, uint32_t wait_ms);
/* Reports the waiting period that affects one of the locks, which explains why a free lock is not granted. Returns
 * false, and prints nothing, if there is none or the nodes do not respond promptly. */
bool recovery_status_explain(struct lockd_client *client, const char *verb, const char *const *names, size_t n);
/* Adds the array "recoveries" to `document` if there is such a group. Returns `document`. */
json_t *recovery_status_add_to(json_t *document, const struct lockd_node_list *list);

#endif
