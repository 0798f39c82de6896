/* SPDX-License-Identifier: Apache-2.0 */
/* The conditions of P17 in covered runs, and the check that no holder of a session is told to stop.
 *
 * A holder's spare time is what remains of its lease at the start of a disturbance, less its margin. The spare time of
 * a call is its timeout. */
#ifndef TESTS_SIM_LIBRARY_RETENTION_H
#define TESTS_SIM_LIBRARY_RETENTION_H

#include "tests/sim/library/program.h"

enum {
	RETENTION_SPARE_MS = 4500,
	/* At least this part of the TTL remains before a renewal. */
	RETENTION_SESSION_PERCENT = 65,
	RETENTION_LEASE_PERCENT = 61,
};

/* Whether P17 applies to this spare time during and after the latest disturbance. `writes` means that the request that
 * is awaited needs a log entry. */
bool retention_applies(const struct program *program, int64_t spare_ms, bool writes);

/* Returns a margin, most often the largest one that leaves RETENTION_SPARE_MS. */
uint32_t retention_draw_margin_ms(struct program *program, uint32_t ttl_ms, uint32_t percent);

/* Call when a session has been opened. Most sessions declare a margin. */
void retention_begin(struct program_session *session);

/* Call with the client's mutex held, before the library reads its input. Only input extends a lease, so the check sees
 * the least time that was left. It does not call the public functions, which would influence the library's waits. */
void retention_check(const struct process *process);

#endif
