/* SPDX-License-Identifier: Apache-2.0 */
/* The processes of a control group and its subgroups, in the unified, hybrid or legacy hierarchy. */
#ifndef CLI_SINGLETON_CGROUP_H
#define CLI_SINGLETON_CGROUP_H

#include <limits.h>
#include <sys/types.h>

/* Finds the directory of the group that systemd calls `name`, such as "/system.slice/worker.service". */
bool cgroup_find(const char *name, char ret_directory[PATH_MAX]);

/* A group that has been removed is empty. A group that cannot be read is not. */
bool cgroup_is_empty(const char *directory);

/* Calls `visit` for each process. Returns false if some processes may have been missed. */
typedef void cgroup_visit_fn(void *user, pid_t pid);
bool cgroup_visit(const char *directory, cgroup_visit_fn *visit, void *user);

/* Sends SIGKILL to every process that exists now, and does not wait. */
void cgroup_send_kill(const char *directory);

/* Sends SIGKILL to every process, and returns when all have exited. */
void cgroup_kill(const char *directory);

#endif
