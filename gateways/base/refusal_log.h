/* SPDX-License-Identifier: Apache-2.0 */
/* Logs failed sign-ins and denied requests at a limited rate. */
#ifndef GATEWAYS_BASE_REFUSAL_LOG_H
#define GATEWAYS_BASE_REFUSAL_LOG_H

#include <netinet/in.h>
#include <stdint.h>

/* Counts the event "sign-in-failed", whether or not it was logged. */
extern _Atomic uint64_t refusal_log_failed_sign_ins;

/* Logs each combination once a minute. `event` and `reason` are static; `workload` is that of struct sign_in. Any
 * thread may call it. */
void refusal_log_write(const char *event, struct in6_addr from, const char *workload, const char *reason);

#endif
