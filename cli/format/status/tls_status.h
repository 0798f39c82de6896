/* SPDX-License-Identifier: Apache-2.0 */
/* TLS information in `lockctl status`. JSON output always includes it. The table omits it if no node uses TLS or
 * accepts connections from other hosts (cover_is_plain()). */
#ifndef CLI_FORMAT_TLS_STATUS_H
#define CLI_FORMAT_TLS_STATUS_H

#include "cli/output/table.h"

#include <lockd/admin.h>

#define COVER_COLUMN {"TLS", "tls", COLUMN_TEXT, 0}

/* Whether no responding node uses TLS or accepts unauthenticated clients from other hosts. */
bool cover_is_plain(const struct lockd_node_list *list);

/* These format the TLS status of node `i` of the list, which must have responded. */
void cover_put(struct table *table, const struct lockd_node_list *list, size_t i);
json_t *cover_document(const struct lockd_node_list *list, size_t i);

#endif
