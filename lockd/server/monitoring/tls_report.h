/* SPDX-License-Identifier: Apache-2.0 */
/* Collects the TLS state for the node's status and metrics. Only the event loop uses this module. */
#ifndef LOCKD_SERVER_TLS_REPORT_H
#define LOCKD_SERVER_TLS_REPORT_H

#include "lockd/io/network/security.h"
#include "lockd/node/node.h"
#include "lockd/node/serve/client_expiry.h"
#include "tls/expiry_warning.h"

/* Starts zeroed. */
struct tls_report {
	raft_usec due; /* of the next update; set it to 0 after struct security has changed */
	bool enabled;
	struct node_tls_files files; /* if enabled */
	struct client_expiry clients;
	uint64_t ca_mismatches;               /* the counter at the last update */
	raft_usec mismatch_until;             /* the end of the warning about the last one */
	struct tls_warning expiring, expired; /* the last warnings about clients */
};

/* Call in each iteration. Updates the report once per second while TLS is on, and logs the daily warning about
 * expiring clients. `now` is monotonic. */
void tls_report_tick(struct tls_report *report, struct security *security, const struct node *node, raft_usec now);

#endif
