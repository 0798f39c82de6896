/* SPDX-License-Identifier: Apache-2.0 */
/* Holding a lock for as long as a command runs or until interrupted: what `lock` and `campaign` do. */
#ifndef CLI_HOLD_H
#define CLI_HOLD_H

struct arguments;
struct lease;
struct signals;

/* `value` is carried by the lock; NULL: none. Returns the exit status of the process. */
int hold_run(const struct arguments *arguments, const char *value);

/* Works under the lease, and returns the exit status once the work has stopped. `wake_fd` becomes readable when the
 * lease needs checking. The task sets lease->started if the work began. */
typedef int hold_task_fn(void *user, struct lease *lease, struct signals *signals, int wake_fd);

/* Like hold_run(), but calls `task` instead of running the command, whose name serves only for labels and messages. */
int hold_run_task(const struct arguments *arguments, const char *value, hold_task_fn *task, void *user);

#endif
