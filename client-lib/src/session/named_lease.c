/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/session/named_lease.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"

#include "api/text.h"

#include <lockd/lease.h>
#include <sha2.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

enum {
	/* How long the library retries a withdrawal, an ABANDON or a DECLARE, for which no caller waits. */
	BACKGROUND_MS = 60 * 1000,
	REQUEST_ID_BYTES_MAX = 256,
};

/* The request owns this block as its command body. */
struct lockd__lease_call {
	Command__Lease body;
	Command__Lease probe; /* while `updating`: the body that reported the version */
	RB_ENTRY(lockd__lease_call) by_due, by_number;
	struct lockd_client *client;
	struct lockd__request *request;
	uint64_t number;
	int64_t started_us, deadline_us, wait_end_us;
	int64_t poll_us; /* while request->queued: when to repeat the acquire */
	int64_t due_us;
	uint32_t new_ttl_ms; /* that the call sets; 0: none */
	bool sets_value;     /* the grant must end up with the request's value */
	bool updating;       /* `body` is an update with a version that this call has read */
	bool has_id, relayed;
	bool compensated;          /* the TTL was raised to make up for the drift during the wait */
	bool has_waited;           /* the cluster has confirmed a position in the queue */
	enum lockd_status outcome; /* of an acquire that is being withdrawn; otherwise OK */
	struct lockd_lease lease, *ret;
	uint64_t ttl_version;
	lockd_lease_fn *done;
	void *user;
	uint8_t nonce[SHA256_DIGEST_LENGTH];
	char label[];
};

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

static ProtobufCBinaryData text_of(const char *text) {
	return (ProtobufCBinaryData){.len = strlen(text), .data = (uint8_t *)text};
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
	if (call->poll_us < call->due_us)
		call->due_us = call->poll_us;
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

static void call_back(void *user, enum lockd_status status, const struct lockd_grant *grant) {
	const struct lockd__lease_call *call = user;

	(void)grant;
	call->done(call->user, status, &call->lease);
}

/* Returns NULL if out of memory. */
static struct lockd__lease_call *call_new(struct lockd_client *client, Command__Lease__Action action, const char *name,
					  const char *value, const char *label) {
	size_t label_bytes = strlen(label ? label : "") + 1;
	struct lockd__request *request = lockd__request_new(client, NULL, LOCKD__LEASE, name, value);
	struct lockd__lease_call *call = request ? malloc(sizeof *call + label_bytes) : NULL;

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
	call->body.label = text_of(memcpy(call->label, label ? label : "", label_bytes));
	request->command = (struct lockd__command){CLIENT__REQUEST__BODY_LEASE, &call->body.base};
	request->on_end = on_end;
	return call;
}

static void call_start(struct lockd__lease_call *call, int timeout_ms) {
	call->deadline_us = lockd__clock_deadline_us(call->started_us, timeout_ms);
	RB_INSERT(lockd__leases_by_number, &call->client->leases.by_number, call);
	schedule(call);
	lockd__request_submit(call->client, call->request);
}

static uint64_t call_id(struct lockd_client *client, uint64_t number) {
	struct lockd__leases *leases = &client->leases;

	if (leases->salt == 0) {
		lockd__driver_random((uint8_t *)&leases->salt, sizeof leases->salt);
		leases->salt |= UINT64_C(1) << 63;
	}
	return leases->salt ^ number;
}

/* Ends a call that reports no grant, although its acquire may wait or hold. An acquire without an ID is withdrawn. One
 * with an ID is only abandoned, because its caller may be repeating it through another handle. */
static void leave(struct lockd__lease_call *call, enum lockd_status status) {
	struct lockd__lease_call *notice =
		call_new(call->client, call->has_id ? COMMAND__LEASE__ACTION__ABANDON : COMMAND__LEASE__ACTION__RELEASE,
			 call->request->name, NULL, NULL);

	if (notice) {
		memcpy(notice->nonce, call->nonce, sizeof call->nonce);
		notice->body.nonce = (ProtobufCBinaryData){LIMIT_NONCE_BYTES, notice->nonce};
		notice->request->as.lease.call = call->request->as.lease.call;
	}
	lockd__request_finish(call->client, call->request, status, 0, 0);
	if (notice)
		call_start(notice, BACKGROUND_MS);
}

/* Ends a call whose result has not arrived. */
static void give_up(struct lockd__lease_call *call, enum lockd_status status) {
	struct lockd__request *request = call->request;
	bool sent = request->state == LOCKD__SENT || request->in_doubt;
	const Command__Lease *first = call->updating ? &call->probe : &call->body;

	if (sent && (first->action == COMMAND__LEASE__ACTION__ACQUIRE || call->outcome != LOCKD_OK))
		leave(call, status);
	else
		lockd__request_finish(call->client, request,
				      sent || status != LOCKD_DEADLINE ? status : lockd__request_why_unsent(request), 0,
				      0);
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

int64_t lockd__leases_tick(struct lockd_client *client, int64_t now_us) {
	struct lockd__lease_call *call;

	while ((call = RB_MIN(lockd__leases_by_due, &client->leases.by_due)) && call->due_us <= now_us) {
		bool wait_is_over = wait_can_end(call) && call->wait_end_us <= now_us;

		if (wait_is_over && call->has_id) {
			leave(call, LOCKD_QUEUED);
		} else if (call->deadline_us <= now_us) {
			give_up(call, LOCKD_DEADLINE);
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
			give_up(call, LOCKD_CLOSED);
}

/* ---- Replies ---------------------------------------------------------------------------------------------------- */

static void handle_queued(struct lockd__lease_call *call, const Client__Reply *reply) {
	call->request->in_doubt = call->request->queued = true;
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
	/* An older cluster reports no value. An acquire then keeps the value of the grant, and an update fails. */
	if (reply->ttl_version == 0)
		return call->body.action == COMMAND__LEASE__ACTION__RENEW && (call->new_ttl_ms > 0 || call->sets_value);
	return (call->new_ttl_ms > 0 && call->new_ttl_ms != reply->ttl_ms) ||
	       (call->sets_value && (value.len != reply->value.len ||
				     (value.len > 0 && memcmp(value.data, reply->value.data, value.len) != 0)));
}

static void set_update(struct lockd__lease_call *call, uint64_t token, uint64_t ttl_version) {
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
	set_update(call, reply->held[0]->token, reply->ttl_version);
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
	uint32_t drift_ppm = request->connection->endpoint->drift_ppm;
	int64_t end_us = lockd__clock_lease_us(request->sent_us, reply->ttl_ms, drift_ppm);
	/* A gateway passes the result to a caller whose clock may run at another rate. */
	int64_t drift_us =
		call->relayed ? ((request->sent_us - call->started_us) / 1000 + 1) * 2 * drift_ppm / 1000 : 0;

	/* An unclaimed grant has no TTL. Repeating the acquire claims it. */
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
	lockd__request_finish(call->client, request, LOCKD_OK, call->lease.token, call->lease.revision);
}

static void declare_ttl(struct lockd_client *client, const char *name, uint32_t ttl_ms) {
	struct lockd__lease_call *call =
		client->leases.declaring ? NULL : call_new(client, COMMAND__LEASE__ACTION__DECLARE, name, NULL, NULL);

	if (!call)
		return;
	call->body.ttl_ms = ttl_ms;
	call->request->slot = LOCKD__NO_SLOT;
	client->leases.declaring = true;
	call_start(call, BACKGROUND_MS);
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

	if (action == COMMAND__LEASE__ACTION__RELEASE) {
		if (!is_released(call, reply))
			return false;
		lockd__request_finish(client, request, call->outcome, 0, reply->revision);
	} else if (action == COMMAND__LEASE__ACTION__ABANDON) {
		/* An older cluster refuses this action, which must not appear in lockd_last_error(). */
		if (reply->status != LOCKD_INVALID && reply->status != LOCKD_TOO_OLD)
			return false;
		lockd__request_finish(client, request, reply->status, 0, 0);
	} else if (call->updating && (reply->status == LOCKD_MISMATCH || reply->status == LOCKD_NOT_HOLDER)) {
		call->updating = false;
		call->body = call->probe;
		send_next(call);
	} else if (reply->status == LOCKD_OK && action != COMMAND__LEASE__ACTION__DECLARE) {
		handle_granted(call, reply);
	} else if (reply->status == LOCKD_QUEUED) {
		handle_queued(call, reply);
	} else if (reply->status == LOCKD_SESSION_EXPIRED) {
		/* An operator ended the waiter, or this process was paused for longer than its TTL. */
		lockd__request_finish(client, request, LOCKD_CANCELLED, 0, reply->revision);
	} else if (reply->status == LOCKD_RECALLED && action == COMMAND__LEASE__ACTION__ACQUIRE && !call->has_id) {
		withdraw(call, LOCKD_RECALLED);
	} else {
		return false;
	}
	return true;
}

/* ---- The public calls ------------------------------------------------------------------------------------------- */

/* The arguments of any call. `done` is NULL for a blocking one. */
struct arguments {
	Command__Lease__Action action;
	const struct lockd_lease_request *acquire;
	const char *name;
	const struct lockd_lease_change *change;
	const char *request_id; /* of a withdrawal or an ABANDON */
	uint64_t token;
	uint32_t rest_ms;
	int timeout_ms;
	struct lockd_lease *ret;
	lockd_lease_fn *done;
	void *user;
	uint64_t *ret_call;
};

static bool is_text(const char *text, size_t bytes_max) {
	return !text || (strlen(text) <= bytes_max && text_is_valid(text, strlen(text)));
}

static bool is_request_id(const char *text) {
	return *text && is_text(text, REQUEST_ID_BYTES_MAX);
}

static bool is_valid(const struct arguments *arguments) {
	const struct lockd_lease_request *acquire = arguments->acquire;

	if (!arguments->name || !*arguments->name || !is_text(arguments->name, LIMIT_NAME_BYTES_MAX) ||
	    arguments->timeout_ms < LOCKD_FOREVER)
		return false;
	if (arguments->request_id)
		return is_request_id(arguments->request_id);
	if (!acquire)
		return arguments->token > 0 &&
		       (!arguments->change || is_text(arguments->change->value, LIMIT_VALUE_BYTES_MAX));
	return is_text(acquire->value, LIMIT_VALUE_BYTES_MAX) && is_text(acquire->label, LIMIT_LABEL_BYTES_MAX) &&
	       (!acquire->request_id || is_request_id(acquire->request_id)) && acquire->wait_ms >= LOCKD_FOREVER &&
	       (acquire->flags & ~((unsigned)LOCKD_UNLESS_RESTING | LOCKD_LEASE_RELAYED)) == 0;
}

/* Draws a random nonce if there is no ID. */
static void fill_nonce(struct lockd__lease_call *call, const char *request_id) {
	const char *name = call->request->name;
	SHA2_CTX context;

	call->has_id = request_id != NULL;
	call->body.nonce = (ProtobufCBinaryData){LIMIT_NONCE_BYTES, call->nonce};
	if (!request_id) {
		lockd__driver_random(call->nonce, LIMIT_NONCE_BYTES);
		return;
	}
	SHA256Init(&context);
	SHA256Update(&context, (const uint8_t *)name, strlen(name) + 1);
	SHA256Update(&context, (const uint8_t *)request_id, strlen(request_id));
	SHA256Final(call->nonce, &context);
}

static void fill_change(struct lockd__lease_call *call, const struct lockd_lease_change *change) {
	call->new_ttl_ms = change->ttl_ms;
	call->sets_value = change->value != NULL;
	call->body.value = text_of("");
	if (change->ttl_version > 0)
		set_update(call, change->token, change->ttl_version);
}

static void fill_acquire(struct lockd__lease_call *call, const struct lockd_lease_request *acquire) {
	fill_nonce(call, acquire->request_id);
	call->relayed = (acquire->flags & LOCKD_LEASE_RELAYED) != 0;
	call->sets_value = call->has_id && acquire->value;
	call->request->as.lease.call = call->has_id ? call_id(call->client, call->number) : 0;
	call->wait_end_us = lockd__clock_deadline_us(call->started_us, acquire->wait_ms);
	call->request->wait_ms = (uint32_t)acquire->wait_ms;
	call->body.ttl_ms = acquire->ttl_ms;
	call->body.owner = text_of(call->client->owner);
	call->body.host = text_of(call->client->host);
	call->body.wait = acquire->wait_ms != LOCKD_TRY;
	call->body.delay_ms = acquire->delay_ms;
	call->body.hold_ms = acquire->hold_ms;
	call->body.decline_rest = (acquire->flags & LOCKD_UNLESS_RESTING) != 0;
}

static enum lockd_status start(struct lockd_client *client, const struct arguments *arguments,
			       struct lockd__waiter *waiter) {
	const struct lockd_lease_request *acquire = arguments->acquire;
	const char *new_value = arguments->change ? arguments->change->value : NULL;
	struct lockd__lease_call *call;

	if (acquire && client->requests >= LOCKD__REQUESTS_MAX)
		return LOCKD_LIMIT;
	call = call_new(client, arguments->action, arguments->name, acquire ? acquire->value : new_value,
			acquire ? acquire->label : NULL);
	if (!call)
		return LOCKD_NO_MEMORY;
	call->relayed = true; /* costs a renewal almost nothing */
	if (acquire)
		fill_acquire(call, acquire);
	else if (arguments->change)
		fill_change(call, arguments->change);
	else if (arguments->request_id)
		fill_nonce(call, arguments->request_id);
	call->body.token = arguments->token;
	call->body.rest_ms = arguments->rest_ms;
	call->ret = arguments->ret;
	call->done = arguments->done;
	call->user = arguments->user;
	call->request->waiter = waiter;
	call->request->done = arguments->done ? call_back : NULL;
	call->request->user = call;
	if (arguments->ret_call)
		*arguments->ret_call = call->number;
	call_start(call, arguments->timeout_ms);
	return LOCKD_OK;
}

static enum lockd_status run(struct lockd_client *client, const struct arguments *arguments) {
	enum lockd_status status = client && is_valid(arguments) ? lockd__client_enter_blocking(client) : LOCKD_MISUSE;
	struct lockd__waiter waiter = {0};

	if (status != LOCKD_OK)
		return status;
	status = start(client, arguments, &waiter);
	while (status == LOCKD_OK && !waiter.done)
		lockd__driver_wait(client, &waiter.cond, LOCKD__NEVER);
	lockd__client_leave_blocking(client);
	return status == LOCKD_OK ? waiter.status : status;
}

static enum lockd_status run_async(struct lockd_client *client, const struct arguments *arguments) {
	enum lockd_status status =
		client && arguments->done && is_valid(arguments) ? lockd__client_enter(client) : LOCKD_MISUSE;

	if (status != LOCKD_OK)
		return status;
	status = start(client, arguments, NULL);
	lockd__client_leave(client);
	return status;
}

static const char *name_of(const struct lockd_lease_request *request) {
	return request && request->size >= sizeof *request ? request->name : NULL;
}

enum lockd_status lockd_lease_acquire(struct lockd_client *client, const struct lockd_lease_request *request,
				      int timeout_ms, struct lockd_lease *ret) {
	struct arguments arguments = {COMMAND__LEASE__ACTION__ACQUIRE, request, name_of(request),
				      .timeout_ms = timeout_ms, .ret = ret};

	return ret ? run(client, &arguments) : LOCKD_MISUSE;
}

enum lockd_status lockd_lease_renew(struct lockd_client *client, const char *name, uint64_t token, int timeout_ms,
				    struct lockd_lease *ret) {
	struct arguments arguments = {COMMAND__LEASE__ACTION__RENEW, .name = name, .token = token,
				      .timeout_ms = timeout_ms, .ret = ret};

	return ret ? run(client, &arguments) : LOCKD_MISUSE;
}

enum lockd_status lockd_lease_release(struct lockd_client *client, const char *name, uint64_t token, uint32_t rest_ms,
				      int timeout_ms) {
	struct arguments arguments = {COMMAND__LEASE__ACTION__RELEASE, .name = name, .token = token, .rest_ms = rest_ms,
				      .timeout_ms = timeout_ms};

	return run(client, &arguments);
}

enum lockd_status lockd_lease_acquire_async(struct lockd_client *client, const struct lockd_lease_request *request,
					    int timeout_ms, lockd_lease_fn *done, void *user, uint64_t *ret_call) {
	struct arguments arguments = {COMMAND__LEASE__ACTION__ACQUIRE, request,      name_of(request),
				      .timeout_ms = timeout_ms,        .done = done, .user = user};

	arguments.ret_call = ret_call;
	return run_async(client, &arguments);
}

enum lockd_status lockd_lease_renew_async(struct lockd_client *client, const char *name, uint64_t token, int timeout_ms,
					  lockd_lease_fn *done, void *user) {
	struct arguments arguments = {COMMAND__LEASE__ACTION__RENEW, .name = name, .token = token,
				      .timeout_ms = timeout_ms,      .done = done, .user = user};

	return run_async(client, &arguments);
}

enum lockd_status lockd_lease_release_async(struct lockd_client *client, const char *name, uint64_t token,
					    uint32_t rest_ms, int timeout_ms, lockd_lease_fn *done, void *user) {
	struct arguments arguments = {COMMAND__LEASE__ACTION__RELEASE, .name = name, .token = token, .rest_ms = rest_ms,
				      .timeout_ms = timeout_ms,        .done = done, .user = user};

	return run_async(client, &arguments);
}

static struct arguments arguments_of_change(const struct lockd_lease_change *change, int timeout_ms) {
	if (!change || change->size < sizeof *change)
		return (struct arguments){0};
	return (struct arguments){COMMAND__LEASE__ACTION__RENEW, .name = change->name, .change = change,
				  .token = change->token, .timeout_ms = timeout_ms};
}

enum lockd_status lockd_lease_update(struct lockd_client *client, const struct lockd_lease_change *change,
				     int timeout_ms, struct lockd_lease *ret) {
	struct arguments arguments = arguments_of_change(change, timeout_ms);

	arguments.ret = ret;
	return ret ? run(client, &arguments) : LOCKD_MISUSE;
}

enum lockd_status lockd_lease_update_async(struct lockd_client *client, const struct lockd_lease_change *change,
					   int timeout_ms, lockd_lease_fn *done, void *user) {
	struct arguments arguments = arguments_of_change(change, timeout_ms);

	arguments.done = done;
	arguments.user = user;
	return run_async(client, &arguments);
}

uint64_t lockd_lease_ttl_version(const struct lockd_lease *lease) {
	size_t offset = offsetof(struct lockd__lease_call, lease);

	return lease ? ((const struct lockd__lease_call *)(const void *)((const char *)lease - offset))->ttl_version
		     : 0;
}

enum lockd_status lockd_lease_withdraw(struct lockd_client *client, const char *name, const char *request_id,
				       uint32_t rest_ms, int timeout_ms) {
	struct arguments arguments = {COMMAND__LEASE__ACTION__RELEASE, .name = name, .request_id = request_id,
				      .rest_ms = rest_ms, .timeout_ms = timeout_ms};

	return run(client, &arguments);
}

enum lockd_status lockd_lease_withdraw_async(struct lockd_client *client, const char *name, const char *request_id,
					     uint32_t rest_ms, int timeout_ms, lockd_lease_fn *done, void *user) {
	struct arguments arguments = {COMMAND__LEASE__ACTION__RELEASE,
				      .name = name,
				      .request_id = request_id,
				      .rest_ms = rest_ms,
				      .timeout_ms = timeout_ms,
				      .done = done,
				      .user = user};

	return run_async(client, &arguments);
}

enum lockd_status lockd_lease_abandon(struct lockd_client *client, const char *name, const char *request_id,
				      uint64_t call) {
	struct arguments arguments = {.name = name, .request_id = request_id};
	enum lockd_status status = client && is_valid(&arguments) ? lockd__client_enter(client) : LOCKD_MISUSE;
	struct lockd__lease_call *notice;

	if (status != LOCKD_OK)
		return status;
	notice = call_new(client, COMMAND__LEASE__ACTION__ABANDON, name, NULL, NULL);
	if (notice) {
		fill_nonce(notice, request_id);
		notice->request->as.lease.call = call_id(client, call);
		call_start(notice, BACKGROUND_MS);
	}
	lockd__client_leave(client);
	return notice ? LOCKD_OK : LOCKD_NO_MEMORY;
}

enum lockd_status lockd_lease_cancel(struct lockd_client *client, uint64_t call) {
	enum lockd_status status = client ? lockd__client_enter(client) : LOCKD_MISUSE;
	struct lockd__lease_call key = {.number = call}, *found;

	if (status != LOCKD_OK)
		return status;
	found = RB_FIND(lockd__leases_by_number, &client->leases.by_number, &key);
	if (found && found->done)
		give_up(found, LOCKD_DEADLINE);
	lockd__client_leave(client);
	return LOCKD_OK;
}
