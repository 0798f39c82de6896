/* SPDX-License-Identifier: Apache-2.0 */
/* The functions of <lockd/lease.h>: they validate their arguments, and start or cancel a call (lease_call.h). */
#include "client-lib/src/base/cancellation.h"
#include "client-lib/src/base/clock.h"
#include "client-lib/src/base/sized_struct.h"
#include "client-lib/src/base/text.h"
#include "client-lib/src/client.h"
#include "client-lib/src/session/lease_call.h"

#include "api/text.h"

#include <stddef.h>
#include <string.h>

enum {
	ACQUIRE_FLAGS =
		LOCKD_SHARED | LOCKD_UNLESS_COOLDOWN | LOCKD_LEASE_RELAYED | LOCKD_LEASE_ONCE | LOCKD_LEASE_SEMAPHORE,
};

/* The arguments of any call. `done` is NULL for a blocking one. */
struct arguments {
	Command__Lease__Action action;
	const struct lockd_lease_request *acquire;
	const char *name;
	const struct lockd_lease_change *change;
	const char *request_id; /* of a withdrawal or an ABANDON */
	uint64_t token;
	bool keep_alive;
	uint32_t rest_ms;
	int timeout_ms;
	struct lockd_lease *ret;
	lockd_lease_fn *done;
	void *user;
	uint64_t *ret_call;
};

static void call_back(void *user, enum lockd_status status, const struct lockd_grant *grant) {
	const struct lockd__lease_call *call = user;

	(void)grant;
	call->done(call->user, status, &call->lease);
}

static uint64_t call_id(struct lockd_client *client, uint64_t number) {
	struct lockd__leases *leases = &client->leases;

	if (leases->salt == 0) {
		lockd__driver_random((uint8_t *)&leases->salt, sizeof leases->salt);
		leases->salt |= UINT64_C(1) << 63;
	}
	return leases->salt ^ number;
}

static bool is_request_id(const char *text) {
	return *text && text_fits(text, LIMIT_REQUEST_ID_BYTES_MAX);
}

static bool is_valid_change(const struct lockd_lease_change *change) {
	const char *request_id = change->request_id;
	bool changes_nothing = change->ttl_ms == 0 && !change->value;

	if (!text_fits(change->value, LIMIT_VALUE_BYTES_MAX) || (request_id && !is_request_id(request_id)) ||
	    (change->cooldown_ms > 0 && change->flags != LOCKD_LEASE_RELEASE))
		return false;
	switch (change->flags) {
	case 0: return true;
	case LOCKD_LEASE_KEEP_ALIVE:
	case LOCKD_LEASE_RELEASE: return changes_nothing && change->ttl_version == 0;
	case LOCKD_LEASE_ONCE: return change->ttl_version > 0;
	case LOCKD_LEASE_ONCE | LOCKD_LEASE_RELEASE: return changes_nothing && change->ttl_version > 0;
	default: return false;
	}
}

static bool is_valid_mode(const struct lockd_lease_request *request) {
	uint32_t permits = request->permits, of = request->of;

	/* In the protocol, the largest size means a shared lock. */
	if (request->flags & LOCKD_LEASE_SEMAPHORE)
		return !(request->flags & LOCKD_SHARED) && permits > 0 && permits <= of && of < UINT32_MAX;
	return permits == 0 && of == 0 && (request->request_id || !(request->flags & LOCKD_SHARED));
}

static bool is_valid(const struct arguments *arguments) {
	const struct lockd_lease_request *acquire = arguments->acquire;

	if (!text_is_lock_name(arguments->name) || arguments->timeout_ms < LOCKD_FOREVER)
		return false;
	if (arguments->request_id)
		return is_request_id(arguments->request_id);
	if (!acquire)
		return arguments->token > 0 && (!arguments->change || is_valid_change(arguments->change));
	if ((acquire->flags & LOCKD_LEASE_ONCE) && (acquire->request_id || acquire->wait_ms != LOCKD_TRY))
		return false;
	return text_fits(acquire->value, LIMIT_VALUE_BYTES_MAX) && text_fits(acquire->label, LIMIT_LABEL_BYTES_MAX) &&
	       text_fits(acquire->host, LIMIT_HOST_BYTES_MAX) &&
	       (!acquire->request_id || is_request_id(acquire->request_id)) && acquire->wait_ms >= LOCKD_FOREVER &&
	       (acquire->flags & ~(unsigned)ACQUIRE_FLAGS) == 0 && is_valid_mode(acquire);
}

static void derive_nonce(const char *name, const char *request_id, uint8_t ret[SHA256_DIGEST_LENGTH]) {
	SHA2_CTX context;

	SHA256Init(&context);
	SHA256Update(&context, (const uint8_t *)name, strlen(name) + 1);
	SHA256Update(&context, (const uint8_t *)request_id, strlen(request_id));
	SHA256Final(ret, &context);
}

/* Draws a random nonce if there is no ID. */
static void fill_nonce(struct lockd__lease_call *call, const char *request_id) {
	call->has_id = request_id != NULL;
	call->body.nonce = (ProtobufCBinaryData){LIMIT_NONCE_BYTES, call->nonce};
	if (request_id)
		derive_nonce(call->request->name, request_id, call->nonce);
	else
		lockd__driver_random(call->nonce, LIMIT_NONCE_BYTES);
}

static void fill_change(struct lockd__lease_call *call, const struct lockd_lease_change *change) {
	call->new_ttl_ms = change->ttl_ms;
	call->sets_value = change->value != NULL;
	call->body.value = text_of("");
	if (change->request_id) {
		derive_nonce(change->name, change->request_id, call->holder);
		call->request->as.lease.holder = call->holder;
	}
	if (change->ttl_version > 0 && call->body.action == COMMAND__LEASE__ACTION__RENEW)
		lockd__lease_call_set_update(call, change->token, change->ttl_version);
	if (change->flags & LOCKD_LEASE_ONCE) {
		lockd__driver_random(call->nonce, LIMIT_NONCE_BYTES);
		call->request->as.lease.once = call->nonce;
		call->request->as.lease.version = change->ttl_version;
	}
}

static void fill_acquire(struct lockd__lease_call *call, const struct lockd_lease_request *acquire) {
	fill_nonce(call, acquire->request_id);
	call->relayed = (acquire->flags & LOCKD_LEASE_RELAYED) != 0;
	call->request->as.lease.once = acquire->flags & LOCKD_LEASE_ONCE ? call->nonce : NULL;
	/* A semaphore of size 1 is an exclusive lock. */
	if (acquire->flags & LOCKD_SHARED) {
		call->body.permits = 1;
		call->body.of = UINT32_MAX;
	} else if (acquire->of > 1) {
		call->body.permits = acquire->permits;
		call->body.of = acquire->of;
	}
	call->sets_value = call->has_id && acquire->value && call->body.of == 0;
	call->request->as.lease.call = call->request->as.lease.once ? 0 : call_id(call->client, call->number);
	call->wait_end_us = lockd__clock_deadline_us(call->started_us, acquire->wait_ms);
	call->request->wait_ms = (uint32_t)acquire->wait_ms;
	call->body.ttl_ms = acquire->ttl_ms;
	call->body.owner = text_of(call->client->owner);
	call->body.wait = acquire->wait_ms != LOCKD_TRY;
	call->body.delay_ms = acquire->delay_ms;
	call->body.hold_ms = acquire->hold_ms;
	call->body.decline_rest = (acquire->flags & LOCKD_UNLESS_COOLDOWN) != 0;
}

static enum lockd_status start(struct lockd_client *client, const struct arguments *arguments,
			       struct lockd__waiter *waiter) {
	const struct lockd_lease_request *acquire = arguments->acquire;
	const char *new_value = arguments->change ? arguments->change->value : NULL;
	struct lockd__lease_call *call;

	if (acquire && client->requests >= LOCKD__REQUESTS_MAX)
		return lockd__requests_refuse(client);
	call = lockd__lease_call_new(client, arguments->action, arguments->name, acquire ? acquire->value : new_value,
				     acquire ? acquire->label : NULL, acquire ? acquire->host : NULL);
	if (!call)
		return LOCKD_NO_MEMORY;
	call->relayed = true; /* costs a renewal almost nothing */
	if (acquire)
		fill_acquire(call, acquire);
	else if (arguments->change)
		fill_change(call, arguments->change);
	else if (arguments->request_id)
		fill_nonce(call, arguments->request_id);
	call->request->as.lease.keep_alive = arguments->keep_alive;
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
	lockd__lease_call_start(call, arguments->timeout_ms);
	return LOCKD_OK;
}

/* A blocking call, on its thread's stack. */
struct lease_wait {
	struct lockd__waiter waiter;
	struct lockd_client *client;
	struct arguments arguments;
	uint64_t call;
};

/* As after a timeout, a grant remains only if the caller can find it again by its request ID, or if the acquire
 * has LOCKD_LEASE_ONCE. */
static void unwind_acquire(void *arg) {
	struct lease_wait *wait = arg;
	struct lockd_client *client = wait->client;
	bool remains = wait->arguments.acquire->request_id || (wait->arguments.acquire->flags & LOCKD_LEASE_ONCE);

	if (!wait->waiter.done) {
		lockd__lease_call_give_up(lockd__lease_call_find(client, wait->call), LOCKD_DEADLINE);
	} else if (wait->waiter.status == LOCKD_OK && !remains && !client->handle.closing) {
		const struct arguments release = {COMMAND__LEASE__ACTION__RELEASE, .name = wait->arguments.name,
						  .token = wait->waiter.grant.token,
						  .timeout_ms = LOCKD__LEASE_BACKGROUND_MS};

		(void)start(client, &release, NULL); /* or else the lease expires */
	}
	lockd__client_leave_blocking(client);
}

static enum lockd_status run(struct lockd_client *client, const struct arguments *arguments) {
	enum lockd_status status = client && is_valid(arguments) ? lockd__client_enter_blocking(client) : LOCKD_MISUSE;
	struct lease_wait wait = {.client = client, .arguments = *arguments};
	const struct lockd__cancellation cancellation = {.unwind = unwind_acquire, .arg = &wait};

	if (status != LOCKD_OK)
		return status;
	wait.arguments.ret_call = &wait.call;
	status = start(client, &wait.arguments, &wait.waiter);
	while (status == LOCKD_OK && !wait.waiter.done) {
		if (arguments->acquire)
			lockd__driver_wait_cancellable(client, &wait.waiter.cond, LOCKD__NEVER, &cancellation);
		else
			lockd__driver_wait(client, &wait.waiter.cond, LOCKD__NEVER);
	}
	lockd__client_leave_blocking(client);
	return status == LOCKD_OK ? wait.waiter.status : status;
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
	return LOCKD__IS_SUPPORTED(request, sizeof *request) ? request->name : NULL;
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

enum lockd_status lockd_lease_keep_alive(struct lockd_client *client, const char *name, uint64_t token, int timeout_ms,
					 struct lockd_lease *ret) {
	struct arguments arguments = {COMMAND__LEASE__ACTION__RENEW, .name = name, .token = token, .keep_alive = true,
				      .timeout_ms = timeout_ms,      .ret = ret};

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

enum lockd_status lockd_lease_keep_alive_async(struct lockd_client *client, const char *name, uint64_t token,
					       int timeout_ms, lockd_lease_fn *done, void *user) {
	struct arguments arguments = {COMMAND__LEASE__ACTION__RENEW, .name = name, .token = token, .keep_alive = true,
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
	if (!LOCKD__IS_SUPPORTED(change, sizeof *change))
		return (struct arguments){0};
	return (struct arguments){change->flags & LOCKD_LEASE_RELEASE ? COMMAND__LEASE__ACTION__RELEASE
								      : COMMAND__LEASE__ACTION__RENEW,
				  .name = change->name,
				  .change = change,
				  .token = change->token,
				  .keep_alive = change->flags == LOCKD_LEASE_KEEP_ALIVE,
				  .rest_ms = change->cooldown_ms,
				  .timeout_ms = timeout_ms};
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
	notice = lockd__lease_call_new(client, COMMAND__LEASE__ACTION__ABANDON, name, NULL, NULL, NULL);
	if (notice) {
		fill_nonce(notice, request_id);
		notice->request->as.lease.call = call_id(client, call);
		lockd__lease_call_start(notice, LOCKD__LEASE_BACKGROUND_MS);
	}
	lockd__client_leave(client);
	return notice ? LOCKD_OK : LOCKD_NO_MEMORY;
}

enum lockd_status lockd_lease_cancel(struct lockd_client *client, uint64_t call) {
	enum lockd_status status = client ? lockd__client_enter(client) : LOCKD_MISUSE;
	struct lockd__lease_call *found;

	if (status != LOCKD_OK)
		return status;
	found = lockd__lease_call_find(client, call);
	if (found && found->done)
		lockd__lease_call_give_up(found, LOCKD_DEADLINE);
	lockd__client_leave(client);
	return LOCKD_OK;
}
