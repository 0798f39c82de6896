/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/redis/execution.h"
#include "common/system/clock.h"
#include "gateways/base/ip_address.h"
#include "gateways/base/request_metrics.h"
#include "gateways/base/users.h"
#include "gateways/redis/allowance.h"
#include "gateways/redis/commands/multi.h"
#include "gateways/redis/error_log.h"
#include "gateways/redis/protocol/percent.h"
#include "gateways/redis/reachability.h"
#include "gateways/redis/slow_queue.h"

#include <assert.h>
#include <lockd/lease.h>
#include <lockd/watch.h>
#include <stdlib.h>
#include <string.h>

enum {
	/* An execution that needs more reads than this pauses before each, because another change is in progress. */
	PROMPT_READS = 2,
	PAUSE_MS = 3,
	REFUSED_ACQUIRES_MAX = 16,
	/* A client that closes only its sending side looks like one that has left. It gets a lock unless it has waited
	 * this long. */
	PATIENCE_MS = 500,
	UNCLAIMED_VERSION = 1,
};

struct read {
	struct execution *execution;
	struct key *key;
};

static int time_left_ms(const struct execution *execution) {
	int64_t left_ms = execution->started_ms + execution->origin->gateway->options->common.timeout_ms - clock_ms();

	return left_ms > 0 ? (int)left_ms : 1;
}

static void end_call(struct execution *execution) {
	if (--execution->pending == 0)
		execution->origin->resume(execution->origin);
}

/* ---- Reads ------------------------------------------------------------------------------------------------------ */

/* Only the holder of an exclusive lease has a version. Readers and holders of permits are foreign, like sessions. */
static void fill_key(const struct execution *execution, const struct lockd_view *view, struct key *key) {
	const struct lockd_person *holder = view && view->n_holders > 0 ? view->holders[0] : NULL;

	buffer_clear(&key->value, REDIS_BYTES_KEPT);
	key->state = !view ? KEY_FREE : holder && holder->ttl_version > 0 ? KEY_LEASE : KEY_FOREIGN;
	key->cached = holder && view->kept && view->waiting == 0;
	key->left_ms = view ? view->rest_left_ms : 0;
	key->token = key->ttl_version = 0;
	if (!holder)
		return;
	percent_decode(view->value, &key->value);
	key->token = view->token;
	key->ttl_version = holder->ttl_version;
	key->revoked = holder->barred;
	key->left_ms = allowance_left_ms(execution->user->client,
					 execution->origin->gateway->options->allowance_percent, holder);
	key->age_ms = holder->lease_ms > 0 ? (int64_t)holder->ttl_ms - holder->lease_ms : 0;
	/* An unclaimed grant can end long before its TTL, so no reply may depend on it. */
	if (holder->ttl_version == UNCLAIMED_VERSION)
		key->state = KEY_UNREAD;
}

static void on_read(void *arg, enum lockd_status status, const struct lockd_view *view) {
	struct read *read = arg;
	struct execution *execution = read->execution;

	reachability_note(execution->origin->gateway, execution->user, status);
	if (status == LOCKD_OK || status == LOCKD_NOT_FOUND)
		fill_key(execution, view, read->key);
	else
		execution->failure = status;
	if (read->key->value.failed)
		execution->failure = LOCKD_NO_MEMORY;
	free(read);
	end_call(execution);
}

static void read_keys(struct execution *execution) {
	execution->change = CHANGE_NONE;
	execution->reads++;
	execution->read_covers = execution->origin->n_requests;
	for (size_t i = 0; i < execution->transaction.n_keys && !execution->failure; i++) {
		struct key *key = execution->transaction.keys[i];
		struct read *read;

		if (key->state != KEY_UNREAD)
			continue;
		read = malloc(sizeof *read);
		if (!read) {
			execution->failure = LOCKD_NO_MEMORY;
			return;
		}
		*read = (struct read){execution, key};
		execution->failure =
			lockd_look_async(execution->user->client, key->name, time_left_ms(execution), on_read, read);
		if (execution->failure)
			free(read);
		else
			execution->pending++;
	}
}

void execution_share_read(const struct execution *finished, struct execution *next) {
	const struct key *read = finished->transaction.keys[0];
	struct key *key = next->transaction.keys[0];

	if (finished->change != CHANGE_NONE || finished->transaction.refusal || finished->user != next->user ||
	    next->number > finished->read_covers)
		return;
	buffer_deinit(&key->value);
	buffer_deinit(&key->new_value);
	*key = *read;
	key->value = key->new_value = (struct buffer){0};
	buffer_append(&key->value, buffer_slice(&read->value).bytes, read->value.n);
	if (key->value.failed)
		next->failure = LOCKD_NO_MEMORY;
	next->read_covers = finished->read_covers;
}

static void read_or_pause(struct execution *execution) {
	struct gateway *gateway = execution->origin->gateway;
	/* A change needs time to be confirmed. A release is worth sending even without that. */
	const int needed_ms = execution->change == CHANGE_RELEASE ? PAUSE_MS : gateway->options->common.timeout_ms / 5;

	if (execution->reads > 0 && time_left_ms(execution) < needed_ms) {
		transaction_refuse(
			&execution->transaction,
			"TRYAGAIN the lock kept changing during the command, which has changed nothing; repeat it");
	} else if (execution->change == CHANGE_ACQUIRE || execution->reads < PROMPT_READS) {
		/* After a refused acquire, only a prompt read is likely to find the holder. */
		read_keys(execution);
	} else {
		execution->pending++;
		execution->paused_until_ms = clock_ms() + PAUSE_MS;
		TAILQ_INSERT_TAIL(&gateway->paused, execution, in_paused);
	}
}

void executions_end_pauses(struct gateway *gateway, int64_t now_ms) {
	struct execution *execution;

	while ((execution = TAILQ_FIRST(&gateway->paused)) && execution->paused_until_ms <= now_ms) {
		TAILQ_REMOVE(&gateway->paused, execution, in_paused);
		read_keys(execution);
		end_call(execution);
	}
}

int64_t executions_next_pause_end(const struct gateway *gateway) {
	return TAILQ_EMPTY(&gateway->paused) ? INT64_MAX : TAILQ_FIRST(&gateway->paused)->paused_until_ms;
}

/* ---- Changes ---------------------------------------------------------------------------------------------------- */

static void on_changed(void *arg, enum lockd_status status, const struct lockd_lease *lease) {
	struct execution *execution = arg;
	struct prediction *prediction = &execution->origin->prediction;
	struct key *key = execution->transaction.keys[0];

	key->predicted = false;
	prediction_forget(prediction, key, clock_ms());
	if (execution->change == CHANGE_ACQUIRE)
		prediction->uncontended = status == LOCKD_OK;
	if (status == LOCKD_OK) {
		execution->committed = true;
		if (execution->change != CHANGE_RELEASE)
			prediction_note_lease(prediction, key, lease->token, lockd_lease_ttl_version(lease), clock_ms(),
					      execution->started_ms + key->new_ttl_ms);
	} else if (status == LOCKD_HELD || status == LOCKD_COOLDOWN || status == LOCKD_NOT_HOLDER ||
		   status == LOCKD_MISMATCH) {
		key->state = KEY_UNREAD;
		execution->refused_acquires += execution->change == CHANGE_ACQUIRE;
	} else if (status == LOCKD_STALE && execution->change == CHANGE_RELEASE) {
		/* Lock libraries do not repeat a release, so the gateway does if the lease still exists. */
		execution->uncertain_token = key->token;
		key->state = KEY_UNREAD;
	} else {
		execution->failure = status;
		if (status == LOCKD_LIMIT)
			lockd_last_error(execution->user->client, execution->limit, sizeof execution->limit);
	}
	end_call(execution);
}

/* The grant is never undone, even if its client is gone: a client that has continued through another gateway may have
 * found its value in the key, and then relies on the TTL. */
static enum lockd_status acquire(struct execution *execution, const struct key *key, uint32_t ttl_ms) {
	const struct origin *origin = execution->origin;
	const char *workload = origin->client.sign_in.refusal ? "" : origin->client.sign_in.workload;
	char value[LIMIT_VALUE_BYTES_MAX + 1], host[LIMIT_HOST_BYTES_MAX];
	const struct lockd_lease_request request = {
		.size = sizeof request,
		.name = key->name,
		.value = value,
		.label = origin->client.name ? origin->client.name : "Redis client",
		.ttl_ms = ttl_ms,
		.wait_ms = LOCKD_TRY,
		.flags = LOCKD_LEASE_ONCE,
		.host = *workload ? ip_address_workload_host(&origin->client.address, workload, host) : origin->host,
	};

	(void)percent_encode(key_value(key), value, sizeof value); /* transaction_set() has checked the length */
	predictions_invalidate(key);
	return lockd_lease_acquire_async(execution->user->client, &request, time_left_ms(execution), on_changed,
					 execution, NULL);
}

/* A TTL of 0 releases the lease. */
static enum lockd_status update(struct execution *execution, const struct key *key, uint32_t ttl_ms) {
	const struct lockd_lease_change change = {.size = sizeof change,
						  .name = key->name,
						  .token = key->token,
						  .ttl_version = key->ttl_version,
						  .ttl_ms = ttl_ms,
						  .flags = LOCKD_LEASE_ONCE | (ttl_ms == 0 ? LOCKD_LEASE_RELEASE : 0)};

	return lockd_lease_update_async(execution->user->client, &change, time_left_ms(execution), on_changed,
					execution);
}

/* A client that has closed its connection may have continued through another gateway, so its command must not touch a
 * lease that was acquired or extended since. If the connection closes only after this check, the token and the version
 * make the change fail. */
static bool is_abandoned(const struct execution *execution, const struct key *key, enum key_change change) {
	struct silence silence;

	if (prediction_is_own(&execution->origin->prediction, key) && change != CHANGE_ACQUIRE)
		return false;
	if (!stream_is_closed(&execution->origin->stream, &silence))
		return false;
	if (change == CHANGE_ACQUIRE)
		return silence.received_ms >= PATIENCE_MS && silence.sent_ms >= PATIENCE_MS;
	/* Half of the age is safe with any drift bound. */
	return key->age_ms / 2 <= silence.received_ms;
}

void executions_flush(struct gateway *gateway) {
	if (!gateway->writer)
		return;
	(void)lockd_set_batching(gateway->writer->client, false);
	user_unref(gateway->writer);
	gateway->writer = NULL;
}

static void set_writer(struct gateway *gateway, struct user *user) {
	if (gateway->writer == user) {
		(void)lockd_set_batching(user->client, true);
	} else {
		executions_flush(gateway);
		gateway->writer = user_ref(user);
	}
}

static void commit(struct execution *execution, enum key_change change) {
	const unsigned percent = execution->origin->gateway->options->allowance_percent;
	const struct key *key = execution->transaction.keys[0];
	const int64_t ttl_ms =
		change == CHANGE_RELEASE ? 0 : allowance_add(execution->user->client, percent, key->new_ttl_ms);

	execution->change = change;
	set_writer(execution->origin->gateway, execution->user);
	if (change == CHANGE_ACQUIRE && key->new_ttl_ms < LIMIT_TTL_MS_MIN * 9 / 10)
		error_log_short_ttl(key);
	if (execution->reply.buffer.failed)
		execution->failure = LOCKD_NO_MEMORY;
	else if (ttl_ms < 0)
		execution->failure = LOCKD_UNREACHABLE;
	else if (is_abandoned(execution, key, change))
		execution->failure = LOCKD_CANCELLED;
	else if (change == CHANGE_ACQUIRE)
		execution->failure = acquire(execution, key, (uint32_t)ttl_ms);
	else
		execution->failure = update(execution, key, (uint32_t)ttl_ms);
	execution->pending = !execution->failure;
}

/* ---- Requests --------------------------------------------------------------------------------------------------- */

static void describe_failure(struct execution *execution) {
	const enum lockd_status status = execution->failure;
	const bool may_have_changed =
		execution->uncertain_token ||
		(execution->change != CHANGE_NONE && lockd_status_outcome(status) == LOCKD_OUTCOME_UNKNOWN);
	struct transaction *transaction = &execution->transaction;
	char detail[384];

	lockd_last_error(execution->user->client, detail, sizeof detail);
	if (may_have_changed)
		transaction_refuse(
			transaction,
			"UNCERTAIN the command may or may not have taken effect, so do not rely on the lock: %s",
			status == LOCKD_STALE ? "the cluster's reply was lost; repeat the command"
					      : lockd_status_text(status));
	else if (status_is_unanswered(status))
		transaction_refuse(transaction,
				   "CLUSTERDOWN lockd-redis cannot reach the cluster, and has changed nothing: %s",
				   *detail ? detail : lockd_status_text(status));
	else if (status == LOCKD_DENIED)
		transaction_refuse(transaction, "NOPERM %s; see 'lockctl rule ls'", lockd_status_text(status));
	else if (status == LOCKD_LIMIT)
		transaction_refuse(transaction, "REFUSED nothing was changed: %s",
				   *execution->limit ? execution->limit : "too many requests are pending; retry later");
	else if (status == LOCKD_CANCELLED)
		transaction_refuse(transaction, "REFUSED the command was cancelled because the client closed the "
						"connection; keep it open until the reply arrives");
	else if (status == LOCKD_RECALLED)
		transaction_refuse(transaction,
				   "REFUSED the lock was revoked and cannot be extended; stop using it and release it");
	else
		transaction_refuse(transaction, "REFUSED nothing was changed: %s", lockd_status_text(status));
	/* A client looks for another gateway only when its connection ends. */
	if (status_is_unanswered(status) && execution->origin->gateway->cut_off)
		execution->origin->client.closing = true;
}

/* A script can reply with any error code, so only the gateway's own are reported by name. */
static const char *code_of(const struct reply *reply) {
	static const char *const codes[] = {"REFUSED", "UNCERTAIN", "CLUSTERDOWN", "IDONTKNOW", "TRYAGAIN",
					    "DENIED",  "NOAUTH",    "WRONGPASS",   "NOPERM",    "NOSCRIPT",
					    "OOM",     "EXECABORT", "NOPROTO"};
	const struct slice text = buffer_slice(&reply->buffer);

	if (text.n == 0 || *text.bytes != '-')
		return "OK";
	for (size_t i = 0; i < sizeof codes / sizeof *codes; i++) {
		const size_t n = strlen(codes[i]);

		if (text.n > n + 1 && !memcmp(text.bytes + 1, codes[i], n) && text.bytes[n + 1] == ' ')
			return codes[i];
	}
	return "ERR";
}

static void finish(struct execution *execution, const struct request *request) {
	struct transaction *transaction = &execution->transaction;

	/* Any other reply would claim that the first release has had no effect. */
	if (execution->uncertain_token && !execution->committed && !execution->failure) {
		execution->failure = LOCKD_STALE;
		transaction->refusal = NULL;
	}
	if (execution->failure)
		describe_failure(execution);
	if (transaction->refusal) {
		buffer_clear(&execution->reply.buffer, REDIS_BYTES_KEPT);
		reply_error(&execution->reply, "%s", transaction->error);
	}
	if (transaction->refusal && execution->user)
		error_log_write(&execution->origin->client, transaction);
	/* phpredis takes any reply to EXEC for the start of an array, and would wait for the elements. An array of
	 * errors is no alternative, because StackExchange.Redis would report it as a success. */
	if (transaction->refusal && slice_is(request->words[0], "exec"))
		execution->origin->client.closing = true;
	multi_finish(&execution->origin->client.multi, request, transaction->refusal != NULL);
	request_metrics_add(command_name(request), code_of(&execution->reply), execution->received_us);
	execution->finished = true;
}

static enum key_change run_command(struct execution *execution, const struct request *request) {
	const struct call call = {.gateway = execution->origin->gateway,
				  .client = &execution->origin->client,
				  .transaction = &execution->transaction,
				  .request = request,
				  .reply = &execution->reply,
				  .authorized = execution->user != NULL};

	buffer_clear(&execution->reply.buffer, REDIS_BYTES_KEPT);
	transaction_rewind(&execution->transaction);
	execution->transaction.quick_only = !execution->has_slow_turn;
	command_run(&call);
	return transaction_finish(&execution->transaction);
}

/* Only an acquire makes a session give up a cached lock. A command that would acquire a free lock therefore tries,
 * but only once, because the session may be using the lock. */
static bool would_acquire_cached(struct execution *execution, const struct request *request) {
	struct key *key = execution->transaction.n_keys == 1 ? execution->transaction.keys[0] : NULL;

	if (!key || key->state != KEY_FOREIGN || !key->cached || execution->refused_acquires > 0)
		return false;
	key->state = KEY_FREE;
	if (run_command(execution, request) == CHANGE_ACQUIRE)
		return true;
	key->state = KEY_FOREIGN;
	return false;
}

/* Returns the change of a run with the predicted key, or CHANGE_NONE if the keys must be read. */
static enum key_change try_prediction(struct execution *execution, const struct request *request) {
	const struct prediction *prediction = &execution->origin->prediction;
	struct transaction *transaction = &execution->transaction;
	struct key *key = transaction->keys[0];

	if (transaction->n_keys != 1 || !transaction->single_key || execution->origin->gateway->cut_off)
		return CHANGE_NONE;
	key->predicted = true;
	if (prediction_apply_lease(prediction, request, key, clock_ms()) &&
	    run_command(execution, request) == CHANGE_RELEASE)
		return CHANGE_RELEASE;
	key->state = KEY_FREE;
	if (prediction->uncontended && run_command(execution, request) == CHANGE_ACQUIRE)
		return CHANGE_ACQUIRE;
	key->predicted = false;
	key->state = KEY_UNREAD;
	transaction->incomplete = true;
	transaction->refusal = NULL;
	return CHANGE_NONE;
}

static void step(struct execution *execution, const struct request *request) {
	struct transaction *transaction = &execution->transaction;
	const bool is_first = execution->started_ms == 0;
	enum key_change change;

	if (is_first && execution->origin->client.closing) {
		transaction_refuse(transaction, "TRYAGAIN lockd-redis is closing the connection, and has not run the "
						"command; repeat it");
		return;
	}
	if (is_first)
		execution->started_ms = clock_ms();
	if (is_first && !transaction->deferred && transaction->keys[0]->state == KEY_UNREAD)
		change = try_prediction(execution, request);
	else
		change = would_acquire_cached(execution, request) ? CHANGE_ACQUIRE : run_command(execution, request);
	/* A lease with another token can be that of a later holder. */
	if (execution->uncertain_token &&
	    (change != CHANGE_RELEASE || transaction->keys[0]->token != execution->uncertain_token))
		change = CHANGE_NONE;
	if (change == CHANGE_ACQUIRE && execution->refused_acquires == REFUSED_ACQUIRES_MAX)
		transaction_refuse(transaction,
				   "TRYAGAIN the cluster keeps refusing a lock that has no holder, as in the "
				   "waiting period after a recovery; see 'lockctl health'");
	else if (change != CHANGE_NONE)
		commit(execution, change);
	else if (transaction->deferred && !transaction->refusal)
		slow_queue_add(execution);
	else if (transaction->incomplete && !transaction->refusal)
		read_or_pause(execution);
}

struct user *origin_find_user(struct origin *origin) {
	const struct options *options = &origin->gateway->options->common;
	const bool serves_local = options->anonymous_local || !options->user_file; /* users_open() checks the rest */
	struct client *client = &origin->client;
	struct users *users = origin->gateway->users;
	struct user *user =
		client->token || client->tls ? users_find(users, client->token, client->tls, &client->sign_in) : NULL;

	if (user || client->sign_in.is_final)
		return user;
	if (options->open || (serves_local && ip_address_is_loopback(&client->address)))
		return users_ref_anonymous(users);
	return NULL;
}

/* A login is admitted for the user that it names. */
static bool is_login(const struct request *request) {
	return slice_is(request->words[0], "auth") || (slice_is(request->words[0], "hello") && request->n >= 5);
}

void execution_init(struct execution *execution, struct origin *origin, struct slice request) {
	struct request parsed;

	*execution = (struct execution){
		.origin = origin,
		.request = request,
		.received_us = request_metrics_now_us(),
		.number = ++origin->n_requests,
		.reply.resp3 = origin->client.resp3,
		.user = origin_find_user(origin),
		.transaction = {.prefix = origin->gateway->options->prefix, .database = origin->client.database},
	};
	(void)request_parse(request, &parsed);
	if (!execution->user || execution->user == origin->client.user || is_login(&parsed) ||
	    client_admit(&origin->client, execution->user, &execution->reply))
		(void)run_command(execution, &parsed);
	if (!execution->transaction.incomplete || execution->transaction.refusal)
		finish(execution, &parsed);
}

void execution_run(struct execution *execution) {
	const int64_t turn_began_ms = execution->has_slow_turn ? clock_ms() : 0;
	struct request parsed;

	assert(execution->pending == 0);
	(void)request_parse(execution->request, &parsed);
	if (!execution->committed && !execution->failure && !execution->transaction.refusal)
		step(execution, &parsed);
	if (execution->has_slow_turn)
		slow_queue_end_turn(execution->origin->gateway, turn_began_ms);
	execution->has_slow_turn = false;
	if (execution->pending == 0)
		finish(execution, &parsed);
}

void execution_deinit(struct execution *execution) {
	assert(execution->pending == 0);
	transaction_clear(&execution->transaction);
	buffer_deinit(&execution->reply.buffer);
	if (execution->user)
		user_unref(execution->user);
}
