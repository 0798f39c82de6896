/* SPDX-License-Identifier: Apache-2.0 */
/* The main process of the companion unit lockd-singleton-UNIT. It acquires the lock, starts the service, and releases
 * the lock when the service's control group is empty. */
#ifndef CLI_SINGLETON_HOLDER_H
#define CLI_SINGLETON_HOLDER_H

#include "cli/singleton/runtime_files.h"

/* Returns 0 if the service has ended by itself or was stopped through systemd; its own Restart= then decides whether
 * this host queues again. With any other status, systemd restarts the holder. */
int holder_run(struct runtime *runtime);

#endif
