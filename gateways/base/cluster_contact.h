/* SPDX-License-Identifier: Apache-2.0 */
/* Whether the gateway's own polls of the cluster get an answer. Changes are logged. All functions are thread-safe. */
#ifndef GATEWAYS_BASE_CLUSTER_CONTACT_H
#define GATEWAYS_BASE_CLUSTER_CONTACT_H

#include <stdio.h>

/* `failure` is the library's reason, or NULL if the cluster has answered. */
void cluster_contact_note(const char *failure);
/* Returns whether the library's reason shows that the gateway's TLS settings do not match those of the nodes. */
bool cluster_contact_is_tls_mismatch(const char *failure);
void cluster_contact_write_metrics(FILE *out);

#endif
