/* SPDX-License-Identifier: Apache-2.0 */
/* Warnings about the TLS files of a cluster's nodes and of their clients. A warning announces a failure that has not
 * affected the cluster's health yet. */
#ifndef CLI_BASE_TLS_WARNINGS_H
#define CLI_BASE_TLS_WARNINGS_H

#include <jansson.h>
#include <lockd/lockd.h>
#include <stdbool.h>

enum { TLS_WARNINGS_MAX = 40, TLS_WARNING_BYTES_MAX = 768 };

struct tls_warnings {
	size_t n;
	bool omits_names; /* a warning is about clients that it does not name */
	/* The most serious first. Each has a cause and a remedy, and must be escaped for display. */
	char texts[TLS_WARNINGS_MAX][TLS_WARNING_BYTES_MAX];
};

enum client_naming { CLIENTS_NAMED, CLIENTS_UNNAMED };

void tls_warnings_collect(const struct lockd_node_list *list, enum client_naming naming, struct tls_warnings *ret);
/* Returns an array of the texts, or NULL if out of memory. */
json_t *tls_warnings_document(const struct tls_warnings *warnings);

#endif
