/* SPDX-License-Identifier: Apache-2.0 */
/* Admits the requests that wait for locks. A lock gets another waiter only while it has fewer than twice as many as
 * there are free places. One lock therefore takes at most two thirds of the places, a second one two thirds of the rest,
 * and so on. Beyond that, a lock still admits users who have few waiters. All functions are thread-safe. */
#ifndef GATEWAYS_HTTP_WAITERS_H
#define GATEWAYS_HTTP_WAITERS_H

#include "gateways/http/protocol/request.h"

/* Counts the request for each of its locks. Returns false after setting an error response. */
bool waiters_add(struct request *request);
void waiters_remove(const struct request *request);

#endif
