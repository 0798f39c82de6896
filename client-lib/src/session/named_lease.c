/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/session/named_lease.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/base/text.h"
#include "client-lib/src/client.h"
#include "client-lib/src/session/lease_call.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

static int compare_number(const struct lockd__lease_call *a, const struct lockd__lease_call *b) {
	return (a->number > b->number) - (a->number < b->number);
}

static int compare_due(const struct lockd__lease_call *a, const struct lockd__lease_call *b) {
	return a->due_us != b->due_us ? (a->due_us > b->due_us) - (a->due_us < b->due_us) : compare_number(a, b);
}

RB_GENERATE_INTERNAL(lockd__leases_by_due, lockd__lease_call, by_due, compare_due, __attribute__((unused)) static)
RB_GENERATE_INTERNAL(lockd__leases_by_number, lockd__lease_call, by_number, compare_number,
		     __attribute__((unused)) static)

static struct lockd__lease_call *call_of(const struct lockd__request *request) {
	return (struct lockd__lease_call *)request->command.body;
}

/* ---- Starting and ending a call --------------------------------------------------------------------------------- */

/* QUEUED may be reported only while no acquire is in flight, because that acquire could start the lease. */
static bool wait_can_end(const struct lockd__lease_call *call) {
	return call->has_waited && (!call->has_id || call->request->queued);
}

static void schedule(struct lockd__lease_call *call) {
	struct lockd__leases *leases = &call->client->leases;

	call->due_us = call->deadline_us;
	if (wait_can_end(call) && call->wait_end_us < call->due_us)
		call->due_us = call->wait_end_us;
	call->due_us = MIN(call->due_us, call->poll_us);
	RB_INSERT(lockd__leases_by_due, &leases->by_due, call);
	if (call->due_us < leases->tick_us) {
		leases->tick_us = call->due_us;
		lockd__client_kick(call->client);
	}
}

static void reschedule(struct lockd__lease_call *call) {
	RB_REMOVE(lockd__leases_by_due, &call->client->leases.by_due, call);
	schedule(call);
}

static void on_end(struct lockd__request *request, enum lockd_status status) {
	struct lockd__lease_call *call = call_of(request);
	struct lockd__leases *leases = &call->client->leases;

	RB_REMOVE(lockd__leases_by_due, &leases->by_due, call);
	RB_REMOVE(lockd__leases_by_number, &leases->by_number, call);
	if (call->body.action == COMMAND__LEASE__ACTION__DECLARE)
		leases->declaring = false;
	if (call->ret && status == LOCKD_OK)
		*call->ret = call->lease;
}

struct lockd__lease_call *lockd__lease_call_new(struct lockd_client *client, Command__Lease__Action action,
						const char *name, const char *value, const char *label,
						const char *host) {
	size_t label_bytes = strlen(label ? label : "") + 1, host_bytes = host ? strlen(host) + 1 : 0;
	struct lockd__request *request = lockd__request_new(client, NULL, LOCKD__LEASE, name, value);
	struct lockd__lease_call *call = request ? malloc(sizeof *call + label_bytes + host_bytes) : NULL;

	if (!call) {
		free(request);
		return NULL;
	}
	*call = (struct lockd__lease_call){
		.body = COMMAND__LEASE__INIT,
		.client = client,
		.request = request,
		.number = request->order + 1,
		.started_us = lockd__clock_us(),
		.wait_end_us = LOCKD__NEVER,
		.poll_us = LOCKD__NEVER,
	};
	call->body.action = action;
	call->body.name = text_of(request->name);
	call->body.value = text_of(request->value);
	call->body.label = text_of(memcpy(call->texts, label ? label : "", label_bytes));
	if (action == COMMAND__LEASE__ACTION__ACQUIRE)
		call->body.host = text_of(host ? memcpy(call->texts + label_bytes, host, host_bytes) : client->host);
	request->command = (struct lockd__command){CLIENT__REQUEST__BODY_LEASE, &call->body.base};
	request->on_end = on_end;
	return call;
}

void lockd__lease_call_start(struct lockd__lease_call *call, int timeout_ms) {
	call->deadline_us = lockd__clock_deadline_us(call->started_us, timeout_ms);
	RB_INSERT(lockd__leases_by_number, &call->client->leases.by_number, call);
	schedule(call);
	lockd__request_submit(call->client, call->request);
}

/* Ends a call that reports no grant, although its acquire may wait or hold. An acquire without an ID is withdrawn. One
 * with an ID is only abandoned, because its caller may be repeating it through another handle. */
static void leave(struct lockd__lease_call *call, enum lockd_status status) {
	struct lockd__lease_call *notice = lockd__lease_call_new(
		call->client, call->has_id ? COMMAND__LEASE__ACTION__ABANDON : COMMAND__LEASE__ACTION__RELEASE,
		call->request->name, NULL, NULL, NULL);

	if (notice) {
		memcpy(notice->nonce, call->nonce, sizeof call->nonce);
		notice->body.nonce = (ProtobufCBinaryData){LIMIT_NONCE_BYTES, notice->nonce};
		notice->request->as.lease.call = call->request->as.lease.call;
	}
	lockd__request_finish(call->client, call->request, status, 0, 0);
	if (notice)
		lockd__lease_call_start(notice, LOCKD__LEASE_BACKGROUND_MS);
}

/* The caller stops waiting for a release. It may still be in a socket whose output is discarded, so a copy remains. */
static void repeat_release(const struct lockd__lease_call *call) {
	struct lockd__lease_call *copy = lockd__lease_call_new(call->client, COMMAND__LEASE__ACTION__RELEASE,
							       call->request->name, NULL, NULL, NULL);

	if (!copy)
		return;
	memcpy(copy->nonce, call->nonce, sizeof call->nonce);
	memcpy(copy->holder, call->holder, sizeof call->holder);
	copy->body.nonce = (ProtobufCBinaryData){call->body.nonce.len, copy->nonce};
	copy->body.token = call->body.token;
	copy->body.rest_ms = call->body.rest_ms;
	copy->request->as.lease.holder = call->request->as.lease.holder ? copy->holder : NULL;
	copy->request->in_doubt = copy->is_copy = true;
	lockd__lease_call_start(copy, LOCKD__LEASE_BACKGROUND_MS);
}

void lockd__lease_call_give_up(struct lockd__lease_call *call, enum lockd_status status) {
	struct lockd__request *request = call->request;
	bool sent = request->state == LOCKD__SENT || request->in_doubt;
	const Command__Lease *first = call->updating ? &call->probe : &call->body;
	/* Other callers may have seen the grant of an acquire with LOCKD_LEASE_ONCE. */
	bool may_undo = first->action == COMMAND__LEASE__ACTION__ACQUIRE && !request->as.lease.once;

	if (sent && (may_undo || call->outcome != LOCKD_OK)) {
		leave(call, status);
		return;
	}
	if (sent && status == LOCKD_DEADLINE && first->action == COMMAND__LEASE__ACTION__RELEASE &&
	    !request->as.lease.once && (request->waiter || call->done))
		repeat_release(call);
	lockd__request_finish(call->client, request,
			      sent || status != LOCKD_DEADLINE ? status : lockd__request_why_unsent(request), 0, 0);
}

/* Ends an acquire with `outcome` once the cluster has confirmed that the request neither waits nor holds. */
static void withdraw(struct lockd__lease_call *call, enum lockd_status outcome) {
	call->outcome = outcome;
	call->body = (Command__Lease)COMMAND__LEASE__INIT;
	call->body.action = COMMAND__LEASE__ACTION__RELEASE;
	call->body.name = text_of(call->request->name);
	call->body.nonce = (ProtobufCBinaryData){LIMIT_NONCE_BYTES, call->nonce};
	call->wait_end_us = call->poll_us = LOCKD__NEVER;
	reschedule(call);
	call->request->in_doubt = true;
	if (call->request->state == LOCKD__SENT)
		lockd__request_send_again(call->client, call->request, 0);
}

struct lockd__lease_call *lockd__lease_call_find(struct lockd_client *client, uint64_t number) {
	struct lockd__lease_call key = {.number = number};

	return RB_FIND(lockd__leases_by_number, &client->leases.by_number, &key);
}

int64_t lockd__leases_tick(struct lockd_client *client, int64_t now_us) {
	struct lockd__lease_call *call;

	while ((call = RB_MIN(lockd__leases_by_due, &client->leases.by_due)) && call->due_us <= now_us) {
		bool wait_is_over = wait_can_end(call) && call->wait_end_us <= now_us;

		if (wait_is_over && call->has_id) {
			leave(call, LOCKD_QUEUED);
		} else if (call->deadline_us <= now_us) {
			lockd__lease_call_give_up(call, LOCKD_DEADLINE);
		} else if (wait_is_over) {
			withdraw(call, LOCKD_WAIT_EXPIRED);
		} else {
			call->poll_us = LOCKD__NEVER;
			reschedule(call);
			if (call->request->state == LOCKD__SENT && call->request->queued)
				lockd__request_send_again(client, call->request, 0);
		}
	}
	/* An earlier tick time stays, so that consecutive calls do not each wake the I/O thread. */
	if (client->leases.tick_us <= now_us)
		client->leases.tick_us = LOCKD__NEVER;
	if (call && call->due_us < client->leases.tick_us)
		client->leases.tick_us = call->due_us;
	return client->leases.tick_us;
}

void lockd__leases_close(struct lockd_client *client) {
	uint64_t last = client->next_order;
	struct lockd__lease_call *call, *next;

	RB_FOREACH_SAFE (call, lockd__leases_by_number, &client->leases.by_number, next)
		if (call->number <= last && (call->request->waiter || call->done))
			lockd__lease_call_give_up(call, LOCKD_CLOSED);
}

/* ---- Replies ---------------------------------------------------------------------------------------------------- */

static void handle_queued(struct lockd__lease_call *call, const Client__Reply *reply) {
	call->request->in_doubt = call->request->queued = true;
	call->request->retries = 0;
	/* A reply without a TTL says that another handle has repeated this request. */
	if (reply->ttl_ms > 0)
		call->poll_us = call->request->sent_us + lockd__keepalive_interval_us(reply->ttl_ms);
	call->has_waited = call->has_waited || reply->parking;
	reschedule(call);
}

/* Sends the call's body, which may have changed, as the next step of the call. */
static void send_next(struct lockd__lease_call *call) {
	call->request->in_doubt = true;
	call->has_waited = false;
	reschedule(call);
	lockd__request_send_again(call->client, call->request, 0);
}

static bool needs_update(const struct lockd__lease_call *call, const Client__Reply *reply) {
	ProtobufCBinaryData value = text_of(call->request->value);

	if (call->body.ttl_version > 0)
		return false;
	/* Below state machine version 11, no value is reported. An acquire then keeps the value of the grant, and an update fails. */
	if (reply->ttl_version == 0)
		return call->body.action == COMMAND__LEASE__ACTION__RENEW && (call->new_ttl_ms > 0 || call->sets_value);
	return (call->new_ttl_ms > 0 && call->new_ttl_ms != reply->ttl_ms) ||
	       (call->sets_value && (value.len != reply->value.len ||
				     (value.len > 0 && memcmp(value.data, reply->value.data, value.len) != 0)));
}

void lockd__lease_call_set_update(struct lockd__lease_call *call, uint64_t token, uint64_t ttl_version) {
	call->body = (Command__Lease)COMMAND__LEASE__INIT;
	call->body.action = COMMAND__LEASE__ACTION__RENEW;
	call->body.name = text_of(call->request->name);
	call->body.token = token;
	call->body.ttl_version = ttl_version;
	call->body.ttl_ms = call->new_ttl_ms;
	call->body.set_value = call->sets_value;
	call->body.value = text_of(call->request->value);
}

static void begin_update(struct lockd__lease_call *call, const Client__Reply *reply) {
	if (reply->ttl_version == 0) {
		lockd__request_finish(call->client, call->request, LOCKD_TOO_OLD, 0, 0);
		return;
	}
	call->probe = call->body;
	call->updating = true;
	lockd__lease_call_set_update(call, reply->held[0]->token, reply->ttl_version);
	send_next(call);
}

/* The drift during a long wait has used up most of a relayed lease. A caller with an ID repeats its request and counts
 * from then. Any other caller needs a longer TTL. */
static void compensate(struct lockd__lease_call *call, uint32_t ttl_ms, int64_t lease_us, int64_t drift_us) {
	int64_t needed_ms = ttl_ms + drift_us / 1000 * ttl_ms / (lease_us / 1000 + 1);

	if (call->has_id && call->body.wait) {
		leave(call, LOCKD_QUEUED);
		return;
	}
	call->compensated = true;
	call->body.ttl_ms = needed_ms < LIMIT_TTL_MS_MAX ? (uint32_t)needed_ms : LIMIT_TTL_MS_MAX;
	send_next(call);
}

static void handle_granted(struct lockd__lease_call *call, const Client__Reply *reply) {
	struct lockd__request *request = call->request;
	uint32_t drift_ppm = request->connection->node->drift_ppm;
	int64_t end_us = lockd__clock_lease_us(request->sent_us, reply->ttl_ms, drift_ppm);
	/* A gateway passes the result to a caller whose clock may run at another rate. */
	int64_t drift_us =
		call->relayed ? ((request->sent_us - call->started_us) / 1000 + 1) * 2 * drift_ppm / 1000 : 0;

	/* An unclaimed grant has no TTL, nor has one that is about to be made. Repeating the acquire claims it. */
	if (reply->ttl_ms == 0 || reply->n_held == 0 || end_us <= lockd__clock_us()) {
		send_next(call);
		return;
	}
	if (call->body.action == COMMAND__LEASE__ACTION__ACQUIRE && !call->compensated &&
	    2 * drift_us > end_us - request->sent_us) {
		compensate(call, reply->ttl_ms, end_us - request->sent_us, drift_us);
		return;
	}
	if (needs_update(call, reply)) {
		begin_update(call, reply);
		return;
	}
	call->lease = (struct lockd_lease){
		.token = reply->held[0]->token,
		.revision = reply->held[0]->granted,
		.lease_ms = (end_us - call->started_us - drift_us) / 1000,
		.ttl_ms = reply->ttl_ms,
		.recalled = reply->held[0]->terms && reply->held[0]->terms->recalled,
	};
	call->ttl_version = reply->ttl_version;
	call->client->leases.held_until_us = MAX(call->client->leases.held_until_us, end_us);
	lockd__request_finish(call->client, request, LOCKD_OK, call->lease.token, call->lease.revision);
}

/* An acquire reports no grant that has been recalled, because its caller would start work and stop it halfway. */
static bool is_recalled_grant(const struct lockd__lease_call *call, const Client__Reply *reply) {
	const Command__Lease *first = call->updating ? &call->probe : &call->body;

	return first->action == COMMAND__LEASE__ACTION__ACQUIRE && reply->status == LOCKD_OK && reply->n_held > 0 &&
	       reply->held[0]->terms && reply->held[0]->terms->recalled;
}

/* Ends an acquire whose grant is recalled or revoked. Other callers may rely on the rest of the TTL if the acquire has
 * LOCKD_LEASE_ONCE or an ID. */
static void refuse_grant(struct lockd__lease_call *call, const Client__Reply *reply) {
	if (call->request->as.lease.once)
		lockd__request_finish(call->client, call->request, LOCKD_STALE, 0, reply->revision);
	else if (call->has_id)
		leave(call, LOCKD_RECALLED);
	else
		withdraw(call, LOCKD_RECALLED);
}

static void declare_ttl(struct lockd_client *client, const char *name, uint32_t ttl_ms) {
	struct lockd__lease_call *call =
		client->leases.declaring
			? NULL
			: lockd__lease_call_new(client, COMMAND__LEASE__ACTION__DECLARE, name, NULL, NULL, NULL);

	if (!call)
		return;
	call->body.ttl_ms = ttl_ms;
	call->request->slot = LOCKD__NO_SLOT;
	client->leases.declaring = true;
	lockd__lease_call_start(call, LOCKD__LEASE_BACKGROUND_MS);
}

/* Whether the reply to a release means success. A withdrawal may find nothing. An earlier transmission may have released
 * the lease, but then its cooldown is running, unless the call has taken long enough for the cooldown to end. */
static bool is_released(const struct lockd__lease_call *call, const Client__Reply *reply) {
	int64_t elapsed_ms = (lockd__clock_us() - call->started_us) / 1000;

	if (reply->status != LOCKD_NOT_HOLDER)
		return reply->status == LOCKD_OK;
	if (call->body.nonce.len > 0)
		return true;
	return call->request->in_doubt && (reply->cooldown_ms == 0 || reply->cooldown_ms > call->body.rest_ms ||
					   2 * elapsed_ms >= call->body.rest_ms);
}

bool lockd__lease_answered(struct lockd_client *client, struct lockd__request *request, const Client__Reply *reply) {
	struct lockd__lease_call *call = call_of(request);
	Command__Lease__Action action = call->body.action;

	if (reply->status == LOCKD_BUSY && reply->ttl_ms > 0)
		declare_ttl(client, request->name, reply->ttl_ms);
	/* The command may have been applied just before its slot moved. */
	if (reply->status == LOCKD_MOVED && action != COMMAND__LEASE__ACTION__RELEASE)
		request->in_doubt = true;

	if (request->as.lease.once && (reply->status == LOCKD_NOT_HOLDER || reply->status == LOCKD_MISMATCH ||
				       (reply->status == LOCKD_RECALLED && request->in_doubt))) {
		/* An earlier transmission may be the cause, if it is pending or the leader has no record of it. */
		lockd__request_finish(client, request,
				      request->in_doubt ? LOCKD_STALE : (enum lockd_status)reply->status, 0,
				      reply->revision);
	} else if (action == COMMAND__LEASE__ACTION__RELEASE) {
		if (!is_released(call, reply))
			return false;
		lockd__request_finish(client, request, call->outcome, 0, reply->revision);
	} else if (action == COMMAND__LEASE__ACTION__ABANDON) {
		/* The refusal of an older state machine version must not appear in lockd_last_error(). */
		if (reply->status != LOCKD_TOO_OLD)
			return false;
		lockd__request_finish(client, request, reply->status, 0, 0);
	} else if (call->updating && (reply->status == LOCKD_MISMATCH || reply->status == LOCKD_NOT_HOLDER)) {
		call->updating = false;
		call->body = call->probe;
		send_next(call);
	} else if (is_recalled_grant(call, reply) ||
		   (reply->status == LOCKD_RECALLED && action == COMMAND__LEASE__ACTION__ACQUIRE && !call->has_id)) {
		refuse_grant(call, reply);
	} else if (reply->status == LOCKD_OK && action != COMMAND__LEASE__ACTION__DECLARE) {
		handle_granted(call, reply);
	} else if (reply->status == LOCKD_QUEUED) {
		handle_queued(call, reply);
	} else if (reply->status == LOCKD_SESSION_EXPIRED) {
		/* An operator ended the waiter, or this process was paused for longer than its TTL. */
		lockd__request_finish(client, request, LOCKD_CANCELLED, 0, reply->revision);
	} else if (action == COMMAND__LEASE__ACTION__ACQUIRE && request->in_doubt && !request->as.lease.once &&
		   (reply->status == LOCKD_HELD || reply->status == LOCKD_RESTING)) {
		/* An earlier transmission may still be on its way, and find the lock free. */
		leave(call, (enum lockd_status)reply->status);
	} else {
		return false;
	}
	return true;
}
