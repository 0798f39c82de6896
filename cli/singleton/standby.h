/* SPDX-License-Identifier: Apache-2.0 */
/* Makes a host leave the queue when systemd would stop the service, although the service is inactive there.
 *
 * The holder is PartOf= the service. But systemd drops an indirect stop job for an inactive unit, and then every job
 * that no remaining job has asked for, including the holder's. The unit lockd-standby-SERVICE prevents that: it and the
 * holder are PartOf= each other, so each of their stop jobs keeps the other in the transaction.
 *
 * Isolating a target stops the standby unit in place of the service. If the target wants the service, systemd starts it
 * afterward, and the host queues again. The standby unit must therefore be inactive while the service starts or runs.
 */
#ifndef CLI_SINGLETON_STANDBY_H
#define CLI_SINGLETON_STANDBY_H

#include "cli/singleton/runtime_files.h"
#include "cli/singleton/systemd.h"

/* Call standby_enter() before the service becomes inactive for lack of the lock. Starting the holder has the same
 * effect. These functions return 0, or a negative errno value with a description in systemd->error. */
int standby_enter(struct systemd *systemd, const struct runtime *runtime);
int standby_leave(struct systemd *systemd, const struct runtime *runtime);

/* systemd also stops a running service because of the state of other units, for example when a unit in BindsTo= exits.
 * It creates no job for an inactive service then. Returns 1 and reports the reason if such a state exists, 0 if the
 * service may be started, or a negative errno value. */
int standby_check_stopped(struct systemd *systemd, const struct runtime *runtime);

#endif
