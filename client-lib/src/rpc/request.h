/* SPDX-License-Identifier: Apache-2.0 */
/* A request from its making until its outcome is definite.
 *
 * WAITING (in group->waiting, in order of making, behind them those that back off, in order of time; in
 * session->blocked while the window has no room) → SENT (in client->sent, by the frame id of its last transmission) →
 * finished and freed. A lost connection, a changed leader, BUSY, NOT_LEADER put it back to WAITING; it goes out again
 * with the same session and sequence, which makes the second run harmless. Every transmission has a frame id of its
 * own, so that an answer to an earlier one is not taken for the last one's.
 *
 * A request of a session has two numbers. `number` is what the user gets, in order of making. `sequence` is what goes
 * over the wire, given at the first transmission: a session may have LIMIT_SEQUENCE_WINDOW sequences open, and a
 * cancellation must be able to pass the requests that queue for the window, since it may be the very thing that moves
 * it. */
#ifndef CLIENT_REQUEST_H
#define CLIENT_REQUEST_H

#include "client-lib/src/base/driver.h"
#include "client-lib/src/rpc/command_builder.h"
#include "client-lib/src/rpc/request_kind.h"

#include "api/client.pb-c.h"
#include "api/limits.h"

#include <bsd/sys/queue.h>
#include <bsd/sys/tree.h>
#include <lockd/lockd.h>
#include <stdbool.h>
#include <stdint.h>

struct lockd__connection;
struct lockd__group;
struct lockd__node;

enum {
	/* Requests of a handle that may be under way at once; locks are not asked for beyond it (LIMIT). */
	LOCKD__REQUESTS_MAX = 1 << 16,
};

enum lockd__request_state { LOCKD__WAITING, LOCKD__SENT, LOCKD__FINISHED };

/* A thread that waits for a request, on that thread's stack. */
struct lockd__waiter {
	struct lockd__condition cond;
	struct lockd__condition *together; /* signalled as well: of a thread that waits for several; NULL: none */
	struct lockd_call *call;           /* is passed to `wake` as well, unless it is NULL */
	void (*wake)(struct lockd_call *call);
	int64_t deadline_us;               /* for session/demand.c; 0: not known */
	bool done;
	enum lockd_status status;
	struct lockd_grant grant;
	uint8_t *body; /* of the reply to a read; the waiter frees it */
	size_t body_bytes;
	struct lockd_hold *hold; /* of lockd_acquire_with() */
};

struct lockd__request {
	TAILQ_ENTRY(lockd__request)
	link;                               /* session->blocked, client->sent_anywhere, or client->finished */
	RB_ENTRY(lockd__request) node;      /* home->waiting, or client->sent */
	TAILQ_ENTRY(lockd__request) member; /* session->requests */
	TAILQ_ENTRY(lockd__request) open;   /* session->window, while it has a sequence */
	enum lockd__request_kind kind;
	enum lockd__request_state state;
	uint64_t order; /* of making, in the handle */

	struct lockd__group *home;     /* from submission on: that of its session, or of the lock that it names */
	struct lockd_session *session; /* NULL for CLOSE and DETACH, and for all that concerns no session */
	uint64_t number;               /* 0: the user does not know of it */
	uint64_t sequence;             /* 0: not given yet */
	uint64_t admin_sequence;       /* the last Reply.admin_sequence; 0: none */
	uint64_t frame_id;
	struct lockd__connection *connection; /* SENT: on which one */
	struct lockd__node *pinned;           /* STATUS, and reads of one node: whom to ask */
	int64_t sent_us;                      /* last transmission */
	int64_t retry_us;                     /* WAITING: not before; 0: at any time */
	unsigned retries;
	bool blocked;  /* WAITING: for the window, in session->blocked */
	bool in_doubt; /* a transmission went unanswered: it may have taken effect */
	bool queued;   /* LEASE: the last transmission was answered QUEUED */
	bool park, parked;     /* it asks to be parked if it waits; the cluster has parked it (window.h) */
	uint64_t acknowledges; /* sequence of a parked request whose result has arrived, or 0 */
	uint64_t map_changes;  /* at the last transmission */
	uint32_t wait_ms;      /* how long the cluster may keep it in a lock's queue */

	struct {
		bool registered; /* see nowait.h */
		uint32_t slot;   /* of the released locks, or LOCKD__NO_SLOT */
		TAILQ_ENTRY(lockd__request) in_client, in_session;
	} nowait;

	struct {
		int64_t due_us;  /* see timeout.h; LOCKD__NEVER: none */
		bool is_default; /* the program has not chosen it, so it can be extended */
		RB_ENTRY(lockd__request) node;
	} timeout;

	/* Routing, besides `session` and `pinned`. */
	uint32_t slot;   /* that it is about, and follows; or LOCKD__NO_SLOT */
	uint32_t group;  /* of a request without a session or a slot */
	bool anywhere;   /* a read that any node may answer */
	bool no_standby; /* anywhere: never fall back to a standby replica */
	uint32_t rather; /* anywhere: by this one while it is connected; 0: by none in particular */

	const char *name, *value;      /* of the lock; prefix of a list. In `texts` */
	struct lockd__command command; /* owned; the prebuilt body of the kinds that have one */
	union lockd__arguments as;

	/* Called when the request ends, before its outcome is reported. It can change `status`. May be NULL. */
	void (*on_end)(struct lockd__request *request, enum lockd_status status);
	/* Who wants to know: a waiting thread, or a callback, or nobody (any more). */
	struct lockd__waiter *waiter;
	lockd_grant_fn *done;                /* in a session only */
	lockd_hold_fn *hold_done;            /* in its place, of lockd_acquire_with_async() */
	lockd_session_done_fn *session_done; /* in its place, of an OPEN */
	void *user;
	enum lockd_status status; /* FINISHED: for the callback */
	char *limit;              /* owned; the refusal if that status is LIMIT, or NULL */
	struct lockd_grant grant;
	char texts[];
};

TAILQ_HEAD(lockd__requests, lockd__request);
RB_HEAD(lockd__sent, lockd__request);
RB_HEAD(lockd__waiting, lockd__request);

static inline const struct lockd__request_type *lockd__request_type(const struct lockd__request *request) {
	return &lockd__request_types[request->kind];
}

static inline bool lockd__request_is_entrust(const struct lockd__request *request) {
	return request->command.body_case == CLIENT__REQUEST__BODY_ENTRUST;
}

/* Returns the submitted cancellation of an acquire, and NULL for any other request. */
static inline struct lockd__request *lockd__request_cancellation(const struct lockd__request *request) {
	return request->kind == LOCKD__ACQUIRE ? request->as.acquire.cancel : NULL;
}

/* All with the client's mutex held. */

/* NULL: out of memory. Copies the texts; NULL texts are empty. */
struct lockd__request *lockd__request_new(struct lockd_client *client, struct lockd_session *session,
					  enum lockd__request_kind kind, const char *name, const char *value);
void lockd__request_free(struct lockd__request *request);
/* The same with a number, for a program that may ask for its outcome. */
struct lockd__request *lockd__request_new_numbered(struct lockd_session *session, enum lockd__request_kind kind,
						   const char *name, const char *value);
/* A RELEASE or a COMMAND, according to the body. Frees the body if it fails. */
struct lockd__request *lockd__request_new_command(struct lockd_session *session, uint32_t slot, struct lockd__command command);

/* Hands it to the client: it is sent as soon as the leader, its connection and the window allow. */
void lockd__request_submit(struct lockd_client *client, struct lockd__request *request);

/* A request of the library's own: nobody waits for it. false, out of memory: it is not made, and the cluster asks again. */
bool lockd__request_submit_own(struct lockd_session *session, uint32_t slot, struct lockd__command command);
bool lockd__request_submit_own_with(struct lockd_session *session, uint32_t slot, struct lockd__command command,
				    void (*on_end)(struct lockd__request *request, enum lockd_status status));

/* The acquire was granted and asks for more, in another part of its session: it leaves the one where it is. `name`: the first
 * lock there; lives as long as the request. */
void lockd__request_move(struct lockd__request *request, struct lockd_session *part, const char *name);

/* Those of the guest's slot go on there as they are, and all of its own in its new group. Answers on their way are not heard. */
void lockd__requests_hand_over(struct lockd_session *from, struct lockd_session *guest);
/* Sends all that may be sent. Returns when the next one that is backing off is due. */
int64_t lockd__request_flush(struct lockd_client *client, int64_t now_us);

/* Sends elsewhere what a node keeps waiting that any other can answer as well. Returns when to come again. */
int64_t lockd__request_tick(struct lockd_client *client, int64_t now_us);

/* The answer to the transmission `frame_id`, from that connection. false: no request waits for it. In reply_dispatch.c. */
bool lockd__request_answered(struct lockd_client *client, struct lockd__connection *connection, uint64_t frame_id,
			     const Client__Reply *reply, const uint8_t *body, size_t body_bytes);

/* One that is SENT waits again, for so long at least. */
void lockd__request_send_again(struct lockd_client *client, struct lockd__request *request, int64_t delay_us);
/* The request was answered, or with `parked`, it has left the window. Sends the requests that this makes room for. */
void lockd__request_advance_window(struct lockd__request *request, bool parked);
/* Sends a request again under a new sequence. The cluster must not have executed it, or must have refused it. */
void lockd__request_renumber(struct lockd__request *request, int64_t delay_us);
/* The session is open: what has waited for that may go. */
void lockd__requests_resume(struct lockd_session *session);
/* Puts back what is outstanding: on that connection, or in that group on any but its leader's. The other one is NULL. */
void lockd__request_put_back(struct lockd_client *client, const struct lockd__group *group,
			     const struct lockd__connection *connection);

/* Whether any request waits to be sent. */
bool lockd__request_any_waits(const struct lockd_client *client);

/* There are other groups: what waits outside of sessions goes to its own. */
void lockd__requests_place(struct lockd_client *client);

/* Remembers a refusal that says something about the cluster or the program, rather than about a lock. */
void lockd__note_error(struct lockd_client *client, const Client__Reply *reply);
/* Makes lockd_last_error() name LOCKD__REQUESTS_MAX, and returns LIMIT. */
enum lockd_status lockd__requests_refuse(struct lockd_client *client);

/* Ends it: tells whoever wants to know, remembers the outcome, frees it. */
void lockd__request_finish(struct lockd_client *client, struct lockd__request *request, enum lockd_status status,
			   uint64_t token, uint64_t revision);

/* Queues the completion callback, after which the request is freed. */
void lockd__request_call_back(struct lockd_client *client, struct lockd__request *request);

/* Reserves a new request for one node. Waits until that is known, and returns false if no node names it in time. */
bool lockd__request_pin(struct lockd_client *client, struct lockd__request *request, uint32_t node,
			int64_t deadline_us);

bool lockd__request_needs_leader(const struct lockd__request *request);

/* Whether it asks for a lock or a lease by name, and can still be undone. */
bool lockd__request_acquires(const struct lockd__request *request);

/* Whether a leader that is well answers without waiting for anybody else. */
bool lockd__request_is_prompt(const struct lockd__request *request);

/* The status for a request that timed out before it was sent. */
enum lockd_status lockd__request_why_unsent(const struct lockd__request *request);

/* Nobody waits for the answer any more; what gives something back is asked for all the same. Returns what the caller
 * that gave up is to be told. */
enum lockd_status lockd__request_abandon(struct lockd_client *client, struct lockd__request *request);
/* The same for an asynchronous call, whose callback receives that status. Returns false if out of memory. */
bool lockd__request_time_out(struct lockd_client *client, struct lockd__request *request);

/* Whether the request finds a migrated session in its new group. */
bool lockd__request_is_lookup(const struct lockd__request *request);

/* Begins to give up an acquire. One that was never sent is finished, as CANCELLED, at once. */
void lockd__request_cancel(struct lockd_client *client, struct lockd__request *acquire);
/* The same, but the acquire also fails if its grant overtakes the cancellation. */
void lockd__request_reject_grant(struct lockd_client *client, struct lockd__request *acquire);

/* Ends all requests of a session that its program has nothing more to expect of. Those that may have begun to wait or to
 * hold are cancelled, releases continue after a detach or the end of the lease, and the library goes on with that until the cluster
 * has answered or the session is freed. */
void lockd__requests_withdraw(struct lockd_client *client, struct lockd_session *session, enum lockd_status status);
/* Submits a request and waits for it. Acquires use lockd__acquire_run() instead. */
enum lockd_status lockd__request_run(struct lockd_session *session, struct lockd__request *request, int timeout_ms);

/* Waits for the request that was submitted with this waiter, gives it up at the deadline. */
enum lockd_status lockd__waiter_wait(struct lockd_client *client, struct lockd__waiter *waiter,
				     struct lockd__request *request, int64_t deadline_us);

RB_PROTOTYPE(lockd__waiting, lockd__request, node, lockd__request_compare_waiting)
RB_PROTOTYPE(lockd__sent, lockd__request, node, lockd__request_compare)

/* Submits the request and waits like lockd__waiter_wait(). The wait is a cancellation point. */
enum lockd_status lockd__request_run_cancellable(struct lockd_client *client, struct lockd__request *request,
						 struct lockd__waiter *waiter, int64_t deadline_us,
						 const struct lockd__cancellation *cancellation);

#endif
