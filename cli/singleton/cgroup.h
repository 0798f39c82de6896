/* SPDX-License-Identifier: Apache-2.0 */
/* The processes of a control group and its subgroups, in the unified, hybrid or legacy hierarchy. */
#ifndef CLI_SINGLETON_CGROUP_H
#define CLI_SINGLETON_CGROUP_H

#include <limits.h>
#include <stdbool.h>

/* Finds the directory of the group that systemd calls `name`, such as "/system.slice/worker.service". */
bool cgroup_find(const char *name, char ret_directory[PATH_MAX]);

/* A group that has been removed is empty. A group that cannot be read is not. */
bool cgroup_is_empty(const char *directory);

/* Sends SIGKILL to every process, and returns when all have exited. */
void cgroup_kill(const char *directory);

#endif
