/* SPDX-License-Identifier: Apache-2.0 */
/* The routes for leases by name. Each request is one call of <lockd/lease.h> on the user's client handle, and nothing is
 * kept between requests, so any instance can serve any request.
 *
 * The library counts lease_ms from the start of its call. The HTTP client counts it from when it sent the request,
 * which is earlier, so the client's deadline never passes after the library's. */
#ifndef GATEWAYS_HTTP_HANDLERS_LEASE_H
#define GATEWAYS_HTTP_HANDLERS_LEASE_H

struct request;

void post_lease_acquire(struct request *request);
void post_lease_renew(struct request *request);
void post_lease_release(struct request *request);

#endif
