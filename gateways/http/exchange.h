/* SPDX-License-Identifier: Apache-2.0 */
/* One HTTP exchange, from the request's headers to the response. A request passes the origin check, authentication and
 * field validation before the scheduler runs its handler. */
#ifndef GATEWAYS_HTTP_EXCHANGE_H
#define GATEWAYS_HTTP_EXCHANGE_H

#include "gateways/http/protocol/web.h"

#include <microhttpd.h>

/* libmicrohttpd calls this after the headers, for each chunk of the body, at the end of the request, and after each
 * suspension. In both callbacks, `user` is the struct web. */
enum MHD_Result exchange_continue(void *user, struct MHD_Connection *connection, const char *path, const char *method,
				  const char *version, const char *piece, size_t *n, void **state);
/* The callback for MHD_OPTION_NOTIFY_COMPLETED. */
void exchange_end(void *user, struct MHD_Connection *connection, void **state, enum MHD_RequestTerminationCode code);

#endif
