/* SPDX-License-Identifier: Apache-2.0 */
/* A list of keep-alives in one request. The response is one JSON document, so any proxy can pass it on. */
#ifndef GATEWAYS_HTTP_HANDLERS_LEASE_LIST_H
#define GATEWAYS_HTTP_HANDLERS_LEASE_LIST_H

struct request;

/* Handles a renewal that has the field `leases`. */
void lease_list_renew(struct request *request);

#endif
