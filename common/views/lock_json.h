/* SPDX-License-Identifier: Apache-2.0 */
/* The JSON form of locks, holders, waiters and events. lockctl and lockd-web both use it, so that they have the same
 * keys. gateways/http/openapi.json describes them. Each function returns NULL if out of memory. */
#ifndef COMMON_VIEWS_LOCK_JSON_H
#define COMMON_VIEWS_LOCK_JSON_H

#include "common/views/wait_graph.h"

#include <jansson.h>
#include <lockd/lockd.h>

/* An unknown `lease_ms` is 0 in lockctl and null in HTTP. Programs rely on both. */
enum unknown_lease { UNKNOWN_LEASE_ZERO, UNKNOWN_LEASE_NULL };

/* Missing or empty text is null. */
json_t *to_json_text(const char *text);
/* Tokens and revisions are strings, since a double holds 53 bits only; 0 is null. */
json_t *to_json_id(uint64_t id);

/* Describes a holder or waiter. */
json_t *lock_json_participant(const struct lockd_person *participant, enum unknown_lease unknown);

/* Describes a lock with its holders and waiters. The keys that identify the first holder are repeated at the top level,
 * as in `lockctl ls`, and are null if there is no holder. */
json_t *lock_json_view(const struct lockd_view *view, enum unknown_lease unknown);

/* Returns the keys that `lockctl why` adds to a lock. */
json_t *lock_json_waits(const struct wait_graph *graph, enum unknown_lease unknown);

json_t *lock_json_event(const struct lockd_news *event);

#endif
