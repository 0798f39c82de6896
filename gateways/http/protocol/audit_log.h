/* SPDX-License-Identifier: Apache-2.0 */
/* The gateway's record of an admin operation. The node's record has the user's principal and the gateway's address.
 * This one adds the workload and its address. */
#ifndef GATEWAYS_HTTP_PROTOCOL_AUDIT_LOG_H
#define GATEWAYS_HTTP_PROTOCOL_AUDIT_LOG_H

#include <stddef.h>
#include <stdint.h>

struct request;

/* `kind` is "lock" or "session", and `target` has `n` bytes. */
void audit_log_write(const struct request *request, const char *kind, const char *target, size_t n, uint64_t token,
		     const char *status);

#endif
