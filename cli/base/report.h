/* SPDX-License-Identifier: Apache-2.0 */
/* How lockctl ends and what it says on stderr: always one line that begins with "lockctl: ", so that it can be told
 * from the output of the command that runs under the lock. */
#ifndef CLI_REPORT_H
#define CLI_REPORT_H

#include "common/report.h"

#include <lockd/lockd.h>
#include <stdbool.h>

/* Interval at which a subcommand that waits indefinitely polls lockd_is_rejected() and lockd_is_replaced(). */
enum { REJECTION_CHECK_MS = 500 };

/* Says why `what` came to nothing, with the library's own sentence about the cluster when there is one, and returns the
 * exit status for it. `client` may be NULL. */
int report_status(struct lockd_client *client, const char *what, enum lockd_status status);

/* Returns whether waiting for the cluster is useless, because the nodes reject the client's certificate or the cluster
 * was replaced. report_status() with LOCKD_UNREACHABLE gives the cause. */
bool is_shut_out(struct lockd_client *client);

/* Like report_status(), for a change of the cluster, in the leader's own words where it refused. `see`: the verb
 * that shows how things are. */
int report_refusal(struct lockd_client *client, const char *what, const char *see, enum lockd_status status);

/* Reports a lack of memory, descriptors, threads or processes, with the likely remedy for the errno value `error`.
 * `operation` completes "cannot ...". Returns EXIT_OTHER. */
int report_resource_error(const char *operation, int error);

/* The exit status that stands for a status of the library. */
int exit_status_of(enum lockd_status status);

/* 0 if all that was printed has reached stdout, else EXIT_OTHER and a message: a full disk is not a success. */
int report_stdout(void);

#endif
