/* SPDX-License-Identifier: Apache-2.0 */
/* The client handle. One mutex guards all of it, including its sessions and observations. The core has no threads: it
 * runs in the program's calls and in the calls of the driver (base/driver.h). */
#ifndef CLIENT_CLIENT_H
#define CLIENT_CLIENT_H

#include "client-lib/src/base/handle.h"
#include "client-lib/src/transport/transport.h"
#include "client-lib/src/rpc/group.h"
#include "client-lib/src/rpc/nowait.h"
#include "client-lib/src/rpc/timeout.h"
#include "client-lib/src/session/cooldown_release.h"
#include "client-lib/src/session/detach.h"
#include "client-lib/src/session/idle_sessions.h"
#include "client-lib/src/session/migration.h"
#include "client-lib/src/session/keepalive/keepalive.h"
#include "client-lib/src/session/named_lease.h"
#include "client-lib/src/session/run_async.h"
#include "client-lib/src/read/observe.h"
#include "client-lib/src/session/subsession.h"
#include "client-lib/src/rpc/request.h"
#include "client-lib/src/session/session.h"
#include "client-lib/src/read/wait_diagnosis.h"
#include "client-lib/src/read/watch.h"

#include "api/arena.h"

#include <lockd/lockd.h>
#include <stdbool.h>
#include <stdint.h>

enum { LOCKD__REFUSAL_BYTES_MAX = 512 };

struct lockd_client {
	struct lockd__handle handle;
	struct lockd__driver *driver;
	char *owner, *host;
	const char *ignored_settings; /* the driver's addition to a connection error, or NULL */
	bool credentials_unusable;    /* the driver's latest attempt to load the TLS plug-in and files has failed */
	bool withholds_acquires;      /* none is sent until the driver clears this or ends them (driver/local_node.h) */

	uint64_t frame_id_at_wait;    /* next_frame_id when a thread was last about to wait */
	int64_t close_wait_us;        /* how long lockd_close() waits for the cluster */
	int caller_cancel_state;      /* of `handle.caller`; callbacks run with thread cancellation disabled */
	const void *running;          /* the session, hold, observation or watch whose callback is running */
	bool polled;                  /* callbacks run only in lockd_dispatch() */
	bool batching;                /* see lockd_set_batching() */

	uint64_t next_order;
	struct arena arena;                   /* for the frame being read */
	char error[LOCKD__REFUSAL_BYTES_MAX]; /* what the cluster said when it last refused a request */
	uint64_t error_order;                 /* `next_order` at that time */
	const char *callback_limit;           /* `limit` of the request whose callback is running, or NULL */
	unsigned read_turn;                   /* whom to ask next what any node can answer */

	struct lockd__transport transport;
	int64_t wanted_us; /* when a call last began without a leader */

	struct lockd__group groups[LIMIT_GROUPS_MAX];
	size_t n_groups; /* of them, that the cluster has; 1 until a node has said */
	struct lockd__map map;
	struct lockd__sent sent;
	struct lockd__requests sent_anywhere; /* of them, the reads that any node may answer */
	unsigned requests;               /* waiting, sent and blocked ones */
	unsigned leaderless;             /* of them, that need no leader: for one endpoint, or for any */
	struct lockd__requests finished; /* their callbacks are due */
	struct lockd__nowait_client nowait;

	struct lockd__sessions sessions;
	struct lockd__changed changed; /* their callbacks are due */
	int64_t session_check_us;      /* no session needs a look before */
	struct lockd__rolls rolls;     /* the same sessions */
	struct lockd__parts guests;    /* of all sessions, open or not */
	int64_t guest_check_us;        /* none needs a look before */
	LIST_HEAD(, lockd_session) detaches; /* the sessions whose detach continues in the background */
	struct lockd__keepalives keepalives;
	int64_t keepalive_us; /* no roll is due before */

	struct lockd__leases leases;
	struct lockd__timeouts timeouts;
	struct lockd__signals signals;
	struct lockd__calls calls;
	struct lockd__pauses pauses;
	struct lockd__idle_sessions idle_sessions;
	struct lockd__wait_diagnosis wait_diagnosis;

	struct lockd__observations observations, eventful;
	struct lockd__subscribed subscribed;
	struct lockd__unsubscribed unsubscribed;

	struct lockd__attending attending; /* sessions that want to hear what is asked back */
	struct lockd__holds recalled;      /* their callbacks are due */
	struct lockd__notices notices;     /* the same for locks without a hold */
	struct lockd__watches watches, newsful; /* newsful: their callbacks are due */
	struct lockd__streams streams;          /* the subscribed streams of the watches */
};

static_assert(offsetof(struct lockd_client, handle) == 0, "lockd__handle_of() relies on this");

/* Creates a handle without a driver. Returns MISUSE if `endpoints` is malformed. */
enum lockd_status lockd__client_new(const char *endpoints, const char *owner, const char *host, uint32_t pid,
				    struct lockd_client **ret);
void lockd__client_free(struct lockd_client *client);

/* All below: with the mutex held. */

/* Runs timers and sends pending requests. Returns the time of the next tick, unless it sets `kicked` again. */
int64_t lockd__client_tick(struct lockd_client *client);

/* Appends the current problems of the nodes to the `at` bytes in `text`. */
void lockd__client_describe_nodes(struct lockd_client *client, char *text, size_t n, size_t at);

/* Whether the client's credentials are unusable or rejected, so that waiting for the cluster cannot help. */
bool lockd__client_is_shut_out(struct lockd_client *client);

/* Returns what the requests and sessions need from the transport. */
struct lockd__demand lockd__demand_find(struct lockd_client *client, int64_t now_us);

/* See lockd_is_replaced(). */
bool lockd__client_is_cluster_replaced(struct lockd_client *client);

/* Marks outstanding requests and subscriptions for resending, after the leader of `group` has changed or `connection`
 * has failed. The other argument is NULL. */
void lockd__client_requeue(struct lockd_client *client, const struct lockd__group *group,
			   const struct lockd__connection *connection);

/* Runs a batch of callbacks unless another thread is running one. Sets `callbacks_due` if some may remain. */
void lockd__callbacks_run(struct lockd_client *client);

/* Runs the completion callbacks of `session` (NULL: of all sessions) of a polled client on this thread. */
void lockd__callbacks_complete(struct lockd_client *client, const struct lockd_session *session);

#endif
