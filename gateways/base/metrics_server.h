/* SPDX-License-Identifier: Apache-2.0 */
/* Serves GET /metrics (--listen-metrics) on a thread of its own, without authentication, as a node does. */
#ifndef GATEWAYS_BASE_METRICS_SERVER_H
#define GATEWAYS_BASE_METRICS_SERVER_H

struct MHD_Daemon;

/* Returns 0, or an exit status after printing an error. *ret is NULL if `address` is NULL. */
int metrics_server_start(const char *address, struct MHD_Daemon **ret);
/* NULL is ignored. */
void metrics_server_stop(struct MHD_Daemon *daemon);

#endif
