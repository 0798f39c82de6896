/* SPDX-License-Identifier: Apache-2.0 */
/* Serves GET /metrics (--listen-metrics) on a thread of its own, without authentication, as a node does. */
#ifndef GATEWAYS_BASE_METRICS_SERVER_H
#define GATEWAYS_BASE_METRICS_SERVER_H

#include "common/metrics/page_server.h"

struct users;

/* Returns 0, or an exit status after printing an error. *ret is NULL if `address` is NULL. */
int metrics_server_start(const char *address, struct users *users, struct page_server **ret);

#endif
