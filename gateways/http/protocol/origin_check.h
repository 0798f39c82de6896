/* SPDX-License-Identifier: Apache-2.0 */
/* Rejects requests that a browser sends on behalf of other sites. The Host check prevents DNS rebinding, and the Origin
 * check prevents cross-site request forgery. */
#ifndef GATEWAYS_HTTP_PROTOCOL_ORIGIN_CHECK_H
#define GATEWAYS_HTTP_PROTOCOL_ORIGIN_CHECK_H

struct request;

/* Returns false after setting an error response. */
bool origin_check(struct request *request);

#endif
