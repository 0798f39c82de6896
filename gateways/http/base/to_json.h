/* SPDX-License-Identifier: Apache-2.0 */
/* Converts client library results to JSON. Fields match lockctl --json. A field without a value is null, never
 * omitted. */
#ifndef GATEWAYS_HTTP_BASE_TO_JSON_H
#define GATEWAYS_HTTP_BASE_TO_JSON_H

#include "common/views/lock_json.h"

/* Lists at most waiters_max waiters; `waiting` counts all of them. */
json_t *to_json_view(const struct lockd_view *view, size_t waiters_max);
json_t *to_json_session(const struct lockd_session_info *session);
json_t *to_json_answer(const struct lockd_answer *answer);

#endif
