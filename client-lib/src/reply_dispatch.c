/* SPDX-License-Identifier: Apache-2.0 */
/* Reply handling: decides whether a request is finished, continues with another step, or is retried. */
#include "client-lib/src/base/clock.h"
#include "client-lib/src/base/text.h"
#include "client-lib/src/client.h"
#include "client-lib/src/session/multi_lock.h"
#include "client-lib/src/session/resumption.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
	RETRY_US_MIN = 10 * 1000,
	RETRY_US_MAX = 1000 * 1000,
	/* Growth of the request window per round trip. */
	WINDOW_GROWTH = 16,
	/* The window is unlimited again after this time without a refusal. */
	WINDOW_US = 1000 * 1000,
	/* A slot move usually completes within one commit. */
	MOVED_US = 1000,
	MOVED_DOUBLINGS_MAX = 6,
	RECALL_POLLS_MAX = 5, /* take about LIMIT_KEEP_ANSWER_MS */
};

static int64_t retry_delay_us(struct lockd_client *client, struct lockd__request *request) {
	unsigned doublings = request->retries < 7 ? request->retries : 7;
	int64_t range_us = (int64_t)RETRY_US_MIN << doublings;

	request->retries++;
	if (range_us > RETRY_US_MAX)
		range_us = RETRY_US_MAX;
	return RETRY_US_MIN + lockd__client_jitter_us(client, range_us);
}

/* The leader is overloaded. Shrink the window to the number of requests it accepted, and grow it by one every few
 * replies (congestion avoidance; Jacobson 1988). Otherwise both sides would spend their time on refusals. The
 * refused request is resent when another one completes. Requests that wait for a stalled disk can fill the window,
 * so the limit also ends with time. */
static void shrink_window(struct lockd_client *client, struct lockd__request *request) {
	struct lockd__group *group = request->home; /* the request may follow its slot to another group */

	lockd__request_send_again(client, request, 0);
	if (group->prompt < group->prompt_max)
		group->prompt_max = group->prompt;
	group->limited_until_us = lockd__clock_us() + WINDOW_US;
	group->answers = 0;
}

static void grow_window(struct lockd__group *group) {
	if (group->prompt_max == UINT_MAX || ++group->answers < group->prompt_max / WINDOW_GROWTH)
		return;
	group->prompt_max++;
	group->answers = 0;
}

void lockd__note_error(struct lockd_client *client, const Client__Reply *reply) {
	const char *status = lockd_status_text((int)reply->status);

	switch (reply->status) {
	case LOCKD_OK:
	case LOCKD_HELD:
	case LOCKD_WAIT_EXPIRED:
	case LOCKD_CANCELLED:
	case LOCKD_NOT_HOLDER:
	case LOCKD_NOT_FOUND:
	case LOCKD_SESSION_EXPIRED: return;
	default: break;
	}
	client->error_order = client->next_order;
	/* BUSY has a text only if its cause is not an overload. */
	if (reply->status == LOCKD_BUSY && reply->text.len > 0)
		status = "";
	(void)snprintf(client->error, sizeof client->error, "%s%s%.*s", status, *status && reply->text.len ? ": " : "",
		       (int)reply->text.len, (const char *)reply->text.data);
	lockd__text_make_printable(client->error);
}

static void finish_with(struct lockd_client *client, struct lockd__request *request, const Client__Reply *reply) {
	lockd__request_finish(client, request, (enum lockd_status)reply->status, reply->token, reply->revision);
}

static void handle_open(struct lockd_client *client, struct lockd__request *request, const Client__Reply *reply) {
	uint32_t drift_ppm = request->connection->node->drift_ppm;
	struct lockd_session *session = request->session;

	if (reply->status != LOCKD_OK) {
		finish_with(client, request, reply);
		return;
	}
	/* Any transmission of a retried OPEN may have opened the session, so the lease counts from the first. */
	if (reply->session && lockd__session_begin(request->session, reply, request->as.open.nonce_us, drift_ppm)) {
		memcpy(session->nonce, request->as.open.nonce, sizeof session->nonce);
		lockd__requests_resume(session);
		lockd__request_finish(client, request, LOCKD_OK, 0, reply->revision);
		return;
	}
	if (request->kind == LOCKD__OPEN) /* only the same nonce finds the inherited locks */
		request->as.open.nonce_us = 0;
	lockd__request_send_again(client, request, 0);
}

/* Before this reply, the node has reported every moved slot that the session was using. */
static void handle_close(struct lockd_client *client, struct lockd__request *request, const Client__Reply *reply) {
	struct lockd__leavings *leavings = request->as.close.leavings;
	enum lockd_status status = (enum lockd_status)reply->status;

	if (status == LOCKD_OK && request->as.close.cooldowns)
		status = request->as.close.cooldowns->status;
	if (leavings && leavings->status == LOCKD_OK)
		leavings->status = status;
	if (lockd__leavings_next(client, request))
		lockd__request_send_again(client, request, 0);
	else
		lockd__request_finish(client, request, leavings ? leavings->status : status, 0, reply->revision);
}

/* A session's request migrates with its slot before this reply arrives, and ignores it. So either the slot's import
 * is not complete, or the request spans several slots. The latter refusal is final if it was committed to the log. */
static void handle_moved(struct lockd_client *client, struct lockd__request *request, const Client__Reply *reply) {
	unsigned doublings;

	/* The node has reported a new location. After a long back-off, that location could be outdated as well. */
	if (!request->session && request->map_changes != client->map.changes)
		request->retries = 0;
	doublings = request->retries < MOVED_DOUBLINGS_MAX ? request->retries : MOVED_DOUBLINGS_MAX;
	if (request->kind == LOCKD__ACQUIRE && request->as.acquire.stages && request->slot == LOCKD__NO_SLOT &&
	    !request->as.acquire.cancel && reply->revision > 0) {
		lockd__multi_lock_restart(request);
		return;
	}
	request->retries++;
	lockd__request_send_again(client, request, (int64_t)MOVED_US << doublings);
}

static void handle_cancel(struct lockd_client *client, struct lockd__request *request, const Client__Reply *reply) {
	struct lockd__request *acquire = request->as.cancel.target;

	lockd__keepalive_released(request->session);
	/* A retry would return the same status. Only OK means that the acquire was undone. */
	if (acquire)
		lockd__request_finish(client, acquire,
				      reply->status == LOCKD_OK ? LOCKD_CANCELLED : (enum lockd_status)reply->status, 0,
				      reply->revision);
	lockd__request_finish(client, request, (enum lockd_status)reply->status, 0, reply->revision);
}

/* The wait has been used up, but only an acquire that waits can return WAIT_EXPIRED again. */
static void shorten_wait(struct lockd__request *acquire) {
	acquire->wait_ms = 1;
	if (acquire->command.body)
		((Command__Take *)acquire->command.body)->wait_ms = 1;
}

/* Returns false if the result of a pipelined acquire (rpc/nowait.h) can be reported. Otherwise the acquire continues. */
static bool retry_pipelined(struct lockd_client *client, struct lockd__request *acquire, enum lockd_status status) {
	bool early = lockd__nowait_precedes(acquire);

	if (!early && !lockd__nowait_may_explain(acquire, status))
		return false;
	if (early || acquire->as.acquire.cancel) {
		/* The cluster has stored the result, and repeats it. If there is a cancellation, its reply ends the
		 * acquire instead. */
		acquire->in_doubt = true;
		lockd__request_send_again(client, acquire, retry_delay_us(client, acquire));
		return true;
	}
	if (status == LOCKD_WAIT_EXPIRED && acquire->wait_ms > 0)
		shorten_wait(acquire);
	acquire->as.acquire.recalled = acquire->as.acquire.taken = false;
	lockd__request_renumber(acquire, 0);
	return true;
}

/* The cluster lets a try-lock of one name wait for the recall of a cached lock. One of several names must ask for that.
 * If the quota of waiters is used up, it polls instead. Returns false if the reply is final. */
static bool await_recalls(struct lockd_client *client, struct lockd__request *acquire, const Client__Reply *reply) {
	Command__Take *take = (Command__Take *)acquire->command.body;
	bool polls = reply->status == LOCKD_LIMIT && take->wait_ms > 0 && acquire->retries < RECALL_POLLS_MAX;

	/* A stored result does not say whether locks were recalled, so the try is made again. */
	if (reply->status == LOCKD_HELD && !reply->recalled && acquire->in_doubt && take->n_parts > 1) {
		lockd__request_renumber(acquire, 0);
		return true;
	}
	if (!polls && (reply->status != LOCKD_HELD || !reply->recalled))
		return false;
	take->wait_ms = LIMIT_KEEP_ANSWER_MS;
	take->decline_rest = true;
	lockd__request_renumber(acquire, polls ? retry_delay_us(client, acquire) : 0);
	return true;
}

static void handle_acquire(struct lockd_client *client, struct lockd__request *request, const Client__Reply *reply) {
	struct lockd__request *cancel = request->as.acquire.cancel;
	const Command__Take *try_lock = request->wait_ms == 0 ? (Command__Take *)request->command.body : NULL;

	if (request->as.acquire.pipelined && retry_pipelined(client, request, (enum lockd_status)reply->status))
		return;
	if (try_lock && !cancel && await_recalls(client, request, reply))
		return;
	if (reply->status == LOCKD_OK && (reply->barred || request->as.acquire.taken)) {
		lockd__request_reject_grant(client, request);
		cancel = request->as.acquire.cancel;
	}
	if (cancel && reply->status == LOCKD_OK &&
	    (cancel->sequence || request->as.acquire.taken || !(request->done || request->hold_done))) {
		/* The lock was granted, but the cancellation releases it, and its reply ends the acquire. The
		 * sequence stays open until then, because the cluster discards results below the low-water mark. */
		request->in_doubt = true;
		lockd__request_send_again(client, request, 0);
		return;
	}
	if (reply->status == LOCKD_OK && lockd__resumption_defers_grant(request)) {
		request->in_doubt = true;
		lockd__request_send_again(client, request, retry_delay_us(client, request));
		return;
	}
	if (cancel)
		lockd__request_finish(client, cancel, LOCKD_CANCELLED, 0, 0);
	if (request->as.acquire.hold && reply->status == LOCKD_OK) {
		lockd__hold_begin(request->as.acquire.hold, request, reply);
		if (lockd__multi_lock_advance(request, cancel != NULL))
			return;
		if (request->as.acquire.hold && !lockd__hold_has_tokens(request->as.acquire.hold)) {
			lockd__hold_release_in_background(request->as.acquire.hold);
			request->as.acquire.hold = NULL;
			lockd__request_finish(client, request, LOCKD_CANCELLED, 0, reply->revision);
			return;
		}
	}
	if (try_lock && try_lock->wait_ms > 0 && (reply->status == LOCKD_WAIT_EXPIRED || reply->status == LOCKD_LIMIT))
		lockd__request_finish(client, request, LOCKD_HELD, 0, reply->revision);
	else
		finish_with(client, request, reply);
}

static void handle_release(struct lockd_client *client, struct lockd__request *request, const Client__Reply *reply) {
	if (request->session)
		lockd__keepalive_released(request->session);
	if (request->as.release.is_repeat && reply->status == LOCKD_NOT_HOLDER)
		lockd__request_finish(client, request, LOCKD_OK, 0, reply->revision);
	else
		finish_with(client, request, reply);
}

static void handle_read(struct lockd_client *client, struct lockd__request *request, const Client__Reply *reply,
			const uint8_t *body, size_t body_bytes) {
	struct lockd__waiter *waiter = request->waiter;
	enum lockd_status status = (enum lockd_status)reply->status;

	if (waiter) {
		waiter->body = malloc(body_bytes ? body_bytes : 1);
		if (waiter->body) {
			memcpy(waiter->body, body, body_bytes);
			waiter->body_bytes = body_bytes;
		} else {
			status = LOCKD_NO_MEMORY;
		}
	}
	lockd__request_finish(client, request, status, 0, reply->revision);
}

/* Below state machine version 9, group 1 keeps a rule change to itself. NOT_FOUND claims an effect too: the removal. */
static bool is_unpropagated(const struct lockd_client *client, const struct lockd__request *request,
			    const Client__Reply *reply) {
	return request->command.body_case == CLIENT__REQUEST__BODY_SET_RULE && client->n_groups > 1 &&
	       !reply->propagated && (reply->status == LOCKD_OK || reply->status == LOCKD_NOT_FOUND);
}

/* An earlier transmission of the request may have removed the rule. */
static bool is_removed_already(const struct lockd__request *request, const Client__Reply *reply) {
	return request->command.body_case == CLIENT__REQUEST__BODY_SET_RULE && request->in_doubt &&
	       reply->status == LOCKD_NOT_FOUND;
}

/* An earlier transmission of the admin operation may have ended the grant, cooldown or session. A switchover is
 * different: the cluster answers a repeat with OK for as long as the target waits or holds the lock. */
static bool is_ordered_already(const struct lockd__request *request, const Client__Reply *reply) {
	return request->command.body_case == CLIENT__REQUEST__BODY_ORDER && request->in_doubt &&
	       ((const Command__Order *)request->command.body)->kind != COMMAND__ORDER__KIND__SWITCHOVER &&
	       (reply->status == LOCKD_NOT_HOLDER || reply->status == LOCKD_NOT_FOUND ||
		reply->status == LOCKD_SESSION_EXPIRED);
}

/* The session has ended within its lease, so an earlier transmission of the request closed it. */
static bool is_closed_already(const struct lockd__request *request, const Client__Reply *reply) {
	return lockd__request_type(request)->closes && request->in_doubt && reply->status == LOCKD_SESSION_EXPIRED &&
	       lockd__clock_us() < request->as.close.lease_us;
}

/* An earlier transmission may have taken effect before the permission ended. The cluster stores no result for these
 * requests, and it denies a request for a lease that has ended like one for the lease of another principal. */
static bool may_precede_denial(const struct lockd__request *request, const Client__Reply *reply) {
	const Command__Lease *lease = (const Command__Lease *)request->command.body;

	if (reply->status != LOCKD_DENIED || !request->in_doubt)
		return false;
	if (request->kind == LOCKD__LEASE)
		return lease->action == COMMAND__LEASE__ACTION__RELEASE && lease->nonce.len == 0;
	return request->kind == LOCKD__ORDER || request->kind == LOCKD__CHANGE_MEMBERS;
}

/* For the kinds whose final reply does more than end the request. */
static void (*const handlers[LOCKD__REQUEST_KINDS])(struct lockd_client *, struct lockd__request *,
						    const Client__Reply *) = {
	[LOCKD__OPEN] = handle_open,       [LOCKD__INHERIT] = handle_open,    [LOCKD__CLOSE] = handle_close,
	[LOCKD__DETACH] = handle_close,    [LOCKD__ACQUIRE] = handle_acquire, [LOCKD__CANCEL] = handle_cancel,
	[LOCKD__RELEASE] = handle_release,
};

static void handle_result(struct lockd_client *client, struct lockd__request *request, const Client__Reply *reply,
			  const uint8_t *body, size_t body_bytes) {
	const struct lockd__request_type *type = lockd__request_type(request);
	Client__Reply refusal = CLIENT__REPLY__INIT;

	lockd__note_error(client, reply);
	if (request->session)
		request->home->served_us = lockd__clock_us();
	if (type->closes && lockd__cooldown_releases_answered(client, request, reply))
		return;
	if (is_unpropagated(client, request, reply)) {
		static const char cause[] = "a group's state machine version is too old to copy the rule from group 1; "
					    "upgrade all nodes, then repeat the change";

		refusal.status = LOCKD_INCOMPLETE;
		refusal.text = (ProtobufCBinaryData){.len = sizeof cause - 1, .data = (uint8_t *)cause};
		reply = &refusal;
		lockd__note_error(client, reply);
	} else if (may_precede_denial(request, reply)) {
		refusal.status = LOCKD_DEADLINE;
		reply = &refusal;
	} else if (is_removed_already(request, reply) || is_ordered_already(request, reply) ||
		   is_closed_already(request, reply)) {
		reply = &refusal;
	}
	if (handlers[request->kind])
		handlers[request->kind](client, request, reply);
	else if (type->returns_data)
		handle_read(client, request, reply, body, body_bytes);
	else
		finish_with(client, request, reply);
}

/* Whether the refusal may be caused by this request's own effect under an earlier leader, or by a new leader that
 * has not yet contacted the other nodes. */
static bool may_be_own(const struct lockd__request *request, const Client__Reply *reply) {
	if (!request->in_doubt)
		return false;
	return request->kind == LOCKD__CHANGE_MEMBERS || reply->status == LOCKD_UNSETTLED;
}

/* Whether an OPEN can take a new nonce after the session of an earlier transmission has ended. A new sub-session held
 * nothing, and a provisional successor can itself be inherited. */
static bool may_open_again(const struct lockd__request *request) {
	if (request->kind == LOCKD__INHERIT)
		return true;
	return request->kind == LOCKD__OPEN && request->session && request->session != request->session->whole &&
	       request->slot == LOCKD__NO_SLOT;
}

bool lockd__request_answered(struct lockd_client *client, struct lockd__connection *connection, uint64_t frame_id,
			     const Client__Reply *reply, const uint8_t *body, size_t body_bytes) {
	struct lockd__request key = {.frame_id = frame_id};
	struct lockd__request *request = RB_FIND(lockd__sent, &client->sent, &key);
	bool opens;

	if (!request || request->connection != connection)
		return false;
	if (reply->status != LOCKD_BUSY)
		grow_window(request->home);
	opens = lockd__request_type(request)->opens;
	if (request->session && (!opens || request->session->granted)) {
		/* Never return a grant whose lease has expired. Expiry ends all of the session's requests except
		 * cancellations. */
		const struct lockd_session *session = request->session;

		(void)lockd__session_update(request->session, lockd__clock_us());
		if (session->state == LOCKD_EXPIRED && !RB_FIND(lockd__sent, &client->sent, &key))
			return true;
	}
	if (request->sequence && request->session)
		lockd__request_advance_window(request,
					      reply->status == LOCKD_QUEUED && reply->parking && request->park);
	/* The request waited in a migrated session that expired before this client looked it up. */
	if (reply->status == LOCKD_STALE && request->parked && !lockd__request_cancellation(request)) {
		lockd__request_renumber(request, 0);
		return true;
	}
	if (reply->admin_sequence > 0 && lockd__request_type(request)->is_admin) {
		request->admin_sequence = reply->admin_sequence;
		lockd__request_send_again(client, request, 0);
		return true;
	}
	if (request->kind == LOCKD__LEASE && lockd__lease_answered(client, request, reply))
		return true;
	switch (reply->status) {
	case LOCKD_QUEUED: request->retries = 0; break;      /* the grant follows in a second reply */
	case LOCKD_LEADER_CHANGED: request->in_doubt = true; /* fall through */
	case LOCKD_NOT_LEADER:
		/* A follower cannot serve reads without a leader. Retry, possibly on another node. */
		lockd__request_send_again(client, request,
					  lockd__request_needs_leader(request) ? 0 : retry_delay_us(client, request));
		lockd__leader_refused(request->home, connection, reply);
		break;
	case LOCKD_MOVED: handle_moved(client, request, reply); break;
	case LOCKD_UNSETTLED:
	case LOCKD_NOT_READY:
		if (!may_be_own(request, reply)) {
			handle_result(client, request, reply, body, body_bytes);
			break;
		}
		/* fall through */
	case LOCKD_DISK_FULL:
		/* A backup fails immediately instead of waiting. */
		if (request->kind == LOCKD__BACKUP) {
			handle_result(client, request, reply, body, body_bytes);
			break;
		}
		/* fall through */
	case LOCKD_BUSY:
		lockd__note_error(client, reply);
		/* With a TTL, BUSY only asks the client to declare that TTL in group 1. */
		if (reply->status == LOCKD_BUSY && reply->ttl_ms == 0 && lockd__request_is_prompt(request) &&
		    request->home->prompt > 1)
			shrink_window(client, request);
		else
			lockd__request_send_again(client, request, retry_delay_us(client, request));
		break;
	case LOCKD_WINDOW:
		/* A withdrawn waiter holds the cluster's window back until its own cancellation has arrived. */
		if (request->kind == LOCKD__CANCEL ? !request->as.cancel.target
						   : request->kind == LOCKD__RELEASE && !request->number)
			lockd__request_send_again(client, request, retry_delay_us(client, request));
		else
			handle_result(client, request, reply, body, body_bytes);
		break;
	case LOCKD_TOO_OLD:
		/* Group 1 has accepted this command, so the sub-session's group is about to be upgraded. */
		if (request->session && request->session->entrusting == request)
			lockd__request_send_again(client, request, retry_delay_us(client, request));
		else
			handle_result(client, request, reply, body, body_bytes);
		break;
	case LOCKD_HELD:
		/* For an OPEN, this means that the predecessor's lease has not yet expired. The cluster is reachable, so
		 * a timeout must return DEADLINE. */
		request->in_doubt = request->in_doubt || opens;
		if (opens)
			lockd__request_send_again(client, request, retry_delay_us(client, request));
		else
			handle_result(client, request, reply, body, body_bytes);
		break;
	case LOCKD_SESSION_EXPIRED:
		if (request->session && !opens) {
			lockd__session_expire(request->session);
			break;
		}
		if (may_open_again(request)) {
			request->as.open.nonce_us = 0;
			lockd__request_send_again(client, request, retry_delay_us(client, request));
			break;
		}
		/* fall through */
	default: handle_result(client, request, reply, body, body_bytes); break;
	}
	return true;
}
