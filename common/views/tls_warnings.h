/* SPDX-License-Identifier: Apache-2.0 */
/* Warnings about the TLS files of a cluster's nodes and of their clients. */
#ifndef COMMON_VIEWS_TLS_WARNINGS_H
#define COMMON_VIEWS_TLS_WARNINGS_H

#include "common/views/warnings.h"

#include <lockd/lockd.h>

enum client_naming { CLIENTS_NAMED, CLIENTS_UNNAMED };

/* Replaces the contents of `ret`. */
void tls_warnings_collect(const struct lockd_node_list *list, enum client_naming naming, struct warnings *ret);

#endif
