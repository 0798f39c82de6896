/* SPDX-License-Identifier: Apache-2.0 */
/* The commands that the drop-in adds to the service's start. Both return 0 only if this host holds the lock. */
#ifndef CLI_SINGLETON_GATE_H
#define CLI_SINGLETON_GATE_H

#include "cli/singleton/runtime_files.h"

enum { GATE_EXIT_FAILED = 255 }; /* Unlike the lower statuses of ExecCondition=, it marks the service as failed. */

/* ExecCondition=: starts the holder if necessary, and waits briefly for the lock. Without the lock, systemd skips the
 * start, and the holder repeats it later. `options` are those of `lockctl singleton`, followed by NULL. */
int gate_admit(struct runtime *runtime, char **options);

/* ExecStartPre=: fails if the lease has run out since the admission, or if another drop-in has reset ExecCondition=. */
int gate_check(const struct runtime *runtime);

#endif
