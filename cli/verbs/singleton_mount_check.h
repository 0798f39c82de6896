/* SPDX-License-Identifier: Apache-2.0 */
/* The "+" prefix frees the gate from a service's sandbox, but not from the file systems that the service mounts. */
#ifndef CLI_VERBS_SINGLETON_MOUNT_CHECK_H
#define CLI_VERBS_SINGLETON_MOUNT_CHECK_H

struct unit_properties;

/* Refuses a service whose mounts hide a path that the program `gate` needs. Returns 0, or reports the reason and
 * returns an exit status. */
int singleton_mount_check(const char *unit, const struct unit_properties *service, const char *gate);

#endif
