/* SPDX-License-Identifier: Apache-2.0 */
/* The spares of a cluster in the output of lockctl status. */
#ifndef CLI_FORMAT_STATUS_SPARE_STATUS_H
#define CLI_FORMAT_STATUS_SPARE_STATUS_H

#include <jansson.h>
#include <lockd/lockd.h>

/* Returns whether any node reports a spare. */
bool spare_status_has_any(const struct lockd_node_list *list);

/* Returns the text of the column SPARE, or NULL if the node is not a spare. */
const char *spare_status_describe(const struct lockd_node_list *list, uint32_t node);

/* Adds the member "spares" if the cluster has any. Returns `document`. */
json_t *spare_status_add_to(json_t *document, const struct lockd_node_list *list);

#endif
