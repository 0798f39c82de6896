/* SPDX-License-Identifier: Apache-2.0 */
/* Executes one request against the cluster: reads its keys, runs the command, and makes its one conditional change. If
 * the lock has changed since the read, the execution starts again. */
#ifndef GATEWAYS_REDIS_EXECUTION_H
#define GATEWAYS_REDIS_EXECUTION_H

#include "gateways/redis/commands/command.h"
#include "gateways/redis/prediction.h"

#include <lockd/status.h>

struct execution {
	struct gateway *gateway;
	struct client *client;
	const char *host;                            /* shown with the client's locks; NULL: this host */
	void (*resume)(struct execution *execution); /* called when execution_run() can continue */
	/* Whether the client has closed the connection, and at least `silent_ms` have passed without any data. */
	bool (*has_left)(const struct execution *execution, unsigned silent_ms);
	struct reply reply;
	struct prediction prediction;

	/* The current request. */
	bool active;
	struct user *user; /* referenced; NULL: the client is not authorized */
	struct transaction transaction;
	int64_t started_ms;
	unsigned pending; /* calls of the library */
	unsigned conflicts;
	enum key_change change; /* the last one that was sent */
	bool committed;
	enum lockd_status failure;
};

/* Returns true when `reply` is complete. Otherwise, the caller waits for `resume`, and then calls again with the same
 * request. */
bool execution_run(struct execution *execution, const struct request *request);
/* No call may be pending. */
void execution_deinit(struct execution *execution);

/* Returns a reference to the user for whom the client acts, or NULL if it is not authorized. */
struct user *execution_find_user(const struct execution *execution);

#endif
