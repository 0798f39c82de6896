/* SPDX-License-Identifier: Apache-2.0 */
/* The route table, with one row per API path. */
#ifndef GATEWAYS_HTTP_ROUTE_H
#define GATEWAYS_HTTP_ROUTE_H

#include "gateways/http/protocol/route_schema.h"

/* Returns NULL if no route has this path. */
const struct route *route_find(const char *path);

#endif
