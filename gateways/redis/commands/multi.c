/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/redis/commands/multi.h"

static void unwatch_key(struct multi *multi) {
	buffer_deinit(&multi->watch.key);
	multi->watch = (struct watch){0};
}

void multi_deinit(struct multi *multi) {
	unwatch_key(multi);
	buffer_deinit(&multi->queue.buffer);
	*multi = (struct multi){0};
}

void multi_finish(struct multi *multi, const struct request *request, bool failed) {
	if (multi->open && slice_is(request->words[0], "exec"))
		multi_deinit(multi);
	else if (multi->open)
		multi->failed |= failed;
	else if (slice_is(request->words[0], "watch"))
		multi->watch.failed |= failed; /* the client may send EXEC without waiting for this reply */
}

void multi_queue(const struct call *call, const struct command *command) {
	struct multi *multi = &call->client->multi;
	const struct request *request = call->request;

	if (!(command->flags & COMMAND_STATELESS)) {
		transaction_refuse(call->transaction,
				   "REFUSED lockd-redis does not support '%s' in a transaction; send it before MULTI",
				   command->name);
		return;
	}
	if (multi->n_queued == REDIS_QUEUED_MAX || multi->queue.buffer.n + request->bytes > REDIS_REQUEST_BYTES_MAX) {
		transaction_refuse(call->transaction,
				   "REFUSED a transaction can have at most 16 commands and 128 KiB; split it");
		return;
	}
	reply_array(&multi->queue, request->n);
	for (size_t i = 0; i < request->n; i++)
		reply_bytes(&multi->queue, request->words[i]);
	multi->n_queued++;
	if (multi->queue.buffer.failed)
		transaction_refuse_no_memory(call->transaction);
	reply_status(call->reply, "QUEUED");
}

static void begin(const struct call *call) {
	if (call->client->multi.open)
		reply_error(call->reply, "ERR MULTI calls can not be nested");
	else
		reply_status(call->reply, "OK");
	call->client->multi.open = true;
}

static void discard(const struct call *call) {
	if (!call->client->multi.open) {
		reply_error(call->reply, "ERR DISCARD without MULTI");
		return;
	}
	multi_deinit(&call->client->multi);
	reply_status(call->reply, "OK");
}

/* The client may have selected another database since WATCH. */
static const struct key *inspect_watched(const struct call *call) {
	const struct watch *watch = &call->client->multi.watch;
	const struct key *key;

	call->transaction->database = watch->database;
	key = transaction_inspect(call->transaction, buffer_slice(&watch->key));
	call->transaction->database = call->client->database;
	return key;
}

static void watch_key(const struct call *call) {
	struct watch *watch = &call->client->multi.watch;
	const struct key *key = NULL;

	if (call->client->multi.open) {
		reply_error(call->reply, "ERR WATCH inside MULTI is not allowed");
		return;
	}
	/* The transaction refuses any further key. */
	if (watch->state != KEY_UNREAD)
		(void)inspect_watched(call);
	for (size_t i = 1; i < call->request->n; i++)
		key = transaction_inspect(call->transaction, call->request->words[i]);
	reply_status(call->reply, "OK");
	if (!key || watch->state != KEY_UNREAD)
		return;
	buffer_append(&watch->key, call->request->words[1].bytes, call->request->words[1].n);
	if (watch->key.failed)
		transaction_refuse_no_memory(call->transaction);
	watch->database = call->client->database;
	watch->state = key->state;
	watch->token = key->token;
	watch->ttl_version = key->ttl_version;
}

static void unwatch(const struct call *call) {
	unwatch_key(&call->client->multi);
	reply_status(call->reply, "OK");
}

/* Returns false if the commands must not run. */
static bool check_watch(const struct call *call) {
	const struct watch *watch = &call->client->multi.watch;
	const struct key *key = inspect_watched(call);

	if (!key)
		return false;
	if (key->state != watch->state || key->token != watch->token || key->ttl_version != watch->ttl_version) {
		reply_null_array(call->reply);
		return false;
	}
	/* The cluster keeps no record of a free lock, so the key may have been set and deleted in between. */
	if (key->state == KEY_FREE)
		transaction_refuse(call->transaction, "REFUSED lockd-redis can watch only a key that exists; acquire a "
						      "free lock with SET NX or a script");
	return key->state != KEY_FREE;
}

static void exec(const struct call *call) {
	const struct multi *multi = &call->client->multi;
	struct slice queue = buffer_slice(&multi->queue.buffer);
	struct call queued = *call;
	struct request request;

	if (!multi->open) {
		reply_error(call->reply, "ERR EXEC without MULTI");
		return;
	}
	if (multi->failed || multi->watch.failed) {
		reply_error(call->reply, "EXECABORT Transaction discarded because of previous errors.");
		return;
	}
	if (multi->watch.state != KEY_UNREAD && !check_watch(call))
		return;
	reply_array(call->reply, multi->n_queued);
	queued.request = &request;
	queued.caller = CALLER_EXEC;
	for (size_t i = 0; i < multi->n_queued && !transaction_is_void(call->transaction); i++) {
		/* An inline command is at most 4 KiB, so no request has grown beyond a limit in the queue. */
		(void)request_parse(queue, &request);
		command_run(&queued);
		if (call->reply->buffer.n > REDIS_SCRIPT_REPLY_BYTES_MAX)
			transaction_refuse(call->transaction,
					   "REFUSED the transaction's result is larger than 256 KiB; split it");
		queue = (struct slice){queue.bytes + request.bytes, queue.n - request.bytes};
	}
}

const struct command multi_commands[] = {
	{"multi", begin, 1, 1, COMMAND_NOT_QUEUED},
	{"exec", exec, 1, 1, COMMAND_NOT_QUEUED | COMMAND_SINGLE_KEY},
	{"discard", discard, 1, 1, COMMAND_NOT_QUEUED},
	{"watch", watch_key, 2, 0, COMMAND_NOT_QUEUED | COMMAND_SINGLE_KEY},
	{"unwatch", unwatch, 1, 1, 0},
	{0},
};
