/* SPDX-License-Identifier: Apache-2.0 */
/* Out-of-memory handling. Admission bounds every allocation that a client can cause, so a failure means that the
 * machine is too small for the configured limits. A replica cannot skip part of a command, so the process exits. */
#ifndef LOCKD_STATE_OOM_H
#define LOCKD_STATE_OOM_H

/* The weak default aborts and is used by tests and the simulator. The daemon overrides it in lockd/io/logging/fatal.c to log
 * the reason and exit with the documented status. */
[[noreturn]] void memory_exhausted(void);

#endif
