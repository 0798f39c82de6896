/* SPDX-License-Identifier: Apache-2.0 */
/* The route for many lease requests in one exchange. Each line of the body becomes a request of its own, with the
 * validation, limits, handler and metrics of its single route. The answers are streamed as the requests end. */
#ifndef GATEWAYS_HTTP_BATCH_H
#define GATEWAYS_HTTP_BATCH_H

#include "gateways/http/protocol/request.h"

/* `find_action` returns the route for the action of a line, or NULL. Its handler must not rely on the timeout of
 * request_suspend(). */
void batch_start(struct request *request, const struct route *(*find_action)(const char *action));

#endif
