/* SPDX-License-Identifier: Apache-2.0 */
/* Executes one request against the cluster: reads its keys, runs the command, and makes its one conditional change. If
 * the lock has changed since the read, the execution starts again. */
#ifndef GATEWAYS_REDIS_EXECUTION_H
#define GATEWAYS_REDIS_EXECUTION_H

#include "gateways/redis/commands/command.h"
#include "gateways/redis/prediction.h"
#include "gateways/redis/stream.h"

#include <lockd/status.h>

/* What the executions of one connection share. */
struct origin {
	struct gateway *gateway;
	struct client client;
	struct stream stream;
	const char *host; /* shown with the client's locks; NULL: this host */
	struct prediction prediction;
	uint64_t n_requests;                   /* received so far */
	void (*resume)(struct origin *origin); /* called when one of the executions can continue */
};

struct execution {
	struct origin *origin;
	struct slice request; /* as it was received; the owner keeps the bytes */
	struct reply reply;
	struct user *user; /* referenced; NULL: the client is not authorized */
	struct transaction transaction;
	bool finished;    /* `reply` is complete */
	unsigned pending; /* calls of the library, a pause, or a wait in the slow queue */

	int64_t started_ms;   /* 0: it has not used the cluster yet */
	uint64_t number;      /* counts the connection's requests from 1 */
	uint64_t read_covers; /* the requests up to this number had arrived when the last read began */
	unsigned reads;
	unsigned refused_acquires;
	enum key_change change;   /* the last one that was sent */
	uint64_t uncertain_token; /* of a lease that this execution may have released; 0: none */
	bool committed;
	enum lockd_status failure;
	char limit[192];                  /* the message for LIMIT; empty if the library has not started the call */
	bool has_slow_turn;               /* see slow_queue.h */
	int64_t received_us;              /* for the metrics */
	TAILQ_ENTRY(execution) in_paused; /* also used by the slow queue */
	int64_t paused_until_ms;
};

/* Runs the request without any key. Unless that finishes it, the transaction then lists the keys that it needs. */
void execution_init(struct execution *execution, struct origin *origin, struct slice request);
/* No call may be pending. */
void execution_deinit(struct execution *execution);
/* Continues until the execution is finished or a call is pending. */
void execution_run(struct execution *execution);
/* Passes the read of a finished execution on to the next one with the same single key, if it is valid for that too. The
 * polls of many tasks that share a connection then need few reads, and do not delay the holder's release. */
void execution_share_read(const struct execution *finished, struct execution *next);

/* A user's first change is sent at once. Those that follow it share one write, which this function makes. Call it before
 * the event loop waits. */
void executions_flush(struct gateway *gateway);
void executions_end_pauses(struct gateway *gateway, int64_t now_ms);
/* Returns INT64_MAX if no execution is paused. */
int64_t executions_next_pause_end(const struct gateway *gateway);

/* Returns a reference to the user for whom the client acts, or NULL if it is not authorized. */
struct user *origin_find_user(struct origin *origin);

#endif
