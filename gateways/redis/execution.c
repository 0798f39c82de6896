/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/redis/execution.h"
#include "gateways/base/clock.h"
#include "gateways/base/ip_address.h"
#include "gateways/base/users.h"
#include "gateways/redis/protocol/percent.h"
#include "gateways/redis/reachability.h"

#include <assert.h>
#include <lockd/lease.h>
#include <lockd/watch.h>
#include <stdlib.h>

enum { CONFLICTS_MAX = 32 };

/* A client that closes only its sending side looks like one that has left. It is served unless it has waited this long. */
enum { PATIENCE_MS = 500 };

struct read {
	struct execution *execution;
	struct key *key;
};

/* ---- Reads ------------------------------------------------------------------------------------------------------ */

static int time_left_ms(const struct execution *execution) {
	int64_t left_ms = execution->started_ms + execution->gateway->options->common.timeout_ms - clock_ms();

	return left_ms > 0 ? (int)left_ms : 1;
}

static void fill_key(struct lockd_client *client, const struct lockd_view *view, struct key *key) {
	const struct lockd_person *holder = view && view->n_holders > 0 ? view->holders[0] : NULL;

	buffer_clear(&key->value);
	key->state = !view ? KEY_FREE : holder && holder->ttl_version > 0 ? KEY_LEASE : KEY_FOREIGN;
	key->cached = holder && view->kept && view->waiting == 0;
	key->left_ms = view ? view->rest_left_ms : 0;
	if (!holder)
		return;
	percent_decode(view->value, &key->value);
	key->token = view->token;
	key->ttl_version = holder->ttl_version;
	key->revoked = holder->barred;
	key->left_ms = lockd_lease_valid_for(client, holder->lease_ms);
	if (key->left_ms < 0)
		key->left_ms = 0;
}

static void on_read(void *arg, enum lockd_status status, const struct lockd_view *view) {
	struct read *read = arg;
	struct execution *execution = read->execution;

	reachability_note(execution->gateway, execution->user, status);
	if (status == LOCKD_OK || status == LOCKD_NOT_FOUND)
		fill_key(execution->user->client, view, read->key);
	else
		execution->failure = status;
	if (read->key->value.failed)
		execution->failure = LOCKD_NO_MEMORY;
	free(read);
	if (--execution->pending == 0)
		execution->resume(execution);
}

static void read_keys(struct execution *execution) {
	execution->change = CHANGE_NONE;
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

/* ---- Changes ---------------------------------------------------------------------------------------------------- */

static void ignore_result(void *arg, enum lockd_status status, const struct lockd_lease *lease) {
	(void)arg;
	(void)status;
	(void)lease;
}

static void on_changed(void *arg, enum lockd_status status, const struct lockd_lease *lease) {
	struct execution *execution = arg;
	struct key *key = execution->transaction.keys[0];

	key->predicted = false;
	execution->prediction.until_ms = 0;
	execution->prediction.uncontended &= status == LOCKD_OK;
	if (status == LOCKD_OK && execution->change == CHANGE_ACQUIRE && execution->has_left(execution, PATIENCE_MS)) {
		/* If the release fails, the lease expires. */
		(void)lockd_lease_release_async(execution->user->client, key->name, lease->token, 0,
						execution->gateway->options->common.timeout_ms, ignore_result, NULL);
		execution->failure = LOCKD_CANCELLED;
	} else if (status == LOCKD_OK) {
		execution->committed = true;
		if (execution->change == CHANGE_ACQUIRE)
			prediction_note_grant(&execution->prediction, key, lease->token, execution->started_ms);
	} else if (status == LOCKD_HELD || status == LOCKD_RESTING) {
		key->state = KEY_TAKEN;
		execution->conflicts++;
	} else if (status == LOCKD_NOT_HOLDER || status == LOCKD_MISMATCH) {
		key->state = KEY_UNREAD;
		execution->conflicts++;
	} else {
		execution->failure = status;
	}
	execution->pending--;
	execution->resume(execution);
}

/* The request has no ID, so the library withdraws it if its outcome stays unknown. The value cannot serve as an ID,
 * because some clients all write the same one. */
static enum lockd_status acquire(struct execution *execution, const struct key *key, uint32_t ttl_ms) {
	char value[LIMIT_VALUE_BYTES_MAX + 1];
	const struct lockd_lease_request request = {
		.size = sizeof request,
		.name = key->name,
		.value = value,
		.label = execution->client->name ? execution->client->name : "Redis client",
		.ttl_ms = ttl_ms,
		.wait_ms = LOCKD_TRY,
		.host = execution->host,
	};

	(void)percent_encode(key_value(key), value, sizeof value); /* transaction_set() has checked the length */
	return lockd_lease_acquire_async(execution->user->client, &request, time_left_ms(execution), on_changed,
					 execution, NULL);
}

static enum lockd_status update(struct execution *execution, const struct key *key, uint32_t ttl_ms) {
	const struct lockd_lease_change change = {.size = sizeof change,
						  .name = key->name,
						  .token = key->token,
						  .ttl_version = key->ttl_version,
						  .ttl_ms = ttl_ms};

	return lockd_lease_update_async(execution->user->client, &change, time_left_ms(execution), on_changed,
					execution);
}

/* A client that has given up may since have extended the lock through another gateway, so its old command must not
 * shorten the TTL. If it extends the lock only after this check, the TTL version makes the change fail. */
static bool is_outdated(struct execution *execution, const struct key *key, enum key_change change) {
	return change == CHANGE_UPDATE && key->new_ttl_ms < key->left_ms && execution->has_left(execution, 0);
}

/* A Redis client relies on its whole TTL, so the lease's TTL includes the allowance for clock drift. */
static void commit(struct execution *execution, enum key_change change) {
	struct lockd_client *client = execution->user->client;
	const struct key *key = execution->transaction.keys[0];
	const int64_t ttl_ms = change == CHANGE_RELEASE ? 0 : lockd_lease_ttl_for(client, (uint32_t)key->new_ttl_ms);

	execution->change = change;
	if (ttl_ms > LIMIT_TTL_MS_MAX)
		transaction_refuse(&execution->transaction, error_long_ttl);
	else if (execution->reply.buffer.failed)
		execution->failure = LOCKD_NO_MEMORY;
	else if (ttl_ms < 0)
		execution->failure = LOCKD_UNREACHABLE;
	else if (is_outdated(execution, key, change))
		execution->failure = LOCKD_CANCELLED;
	else if (change == CHANGE_ACQUIRE)
		execution->failure = acquire(execution, key, (uint32_t)ttl_ms);
	else if (change == CHANGE_UPDATE)
		execution->failure = update(execution, key, (uint32_t)ttl_ms);
	else
		execution->failure = lockd_lease_release_async(client, key->name, key->token, 0,
							       time_left_ms(execution), on_changed, execution);
	execution->pending = !execution->failure && !execution->transaction.refusal;
}

/* ---- Requests --------------------------------------------------------------------------------------------------- */

static void reply_failure(struct execution *execution) {
	const enum lockd_status status = execution->failure;
	const bool may_have_changed =
		execution->change != CHANGE_NONE && lockd_status_outcome(status) == LOCKD_OUTCOME_UNKNOWN;
	struct reply *reply = &execution->reply;
	char detail[384];

	lockd_last_error(execution->user->client, detail, sizeof detail);
	if (may_have_changed)
		reply_error(reply, "ERR the command may or may not have taken effect, so do not rely on the lock: %s",
			    lockd_status_text(status));
	else if (status_is_unanswered(status))
		reply_error(reply, "CLUSTERDOWN lockd-redis cannot reach the cluster, and has changed nothing: %s",
			    *detail ? detail : lockd_status_text(status));
	else if (status == LOCKD_DENIED)
		reply_error(reply, "NOPERM %s; see 'lockctl rule ls'", lockd_status_text(status));
	else if (status == LOCKD_CANCELLED)
		reply_error(
			reply,
			"ERR the command was cancelled because the client closed the connection; keep it open until the reply arrives");
	else if (status == LOCKD_RECALLED)
		reply_error(reply, "ERR the lock was revoked and cannot be extended; stop using it and release it");
	else
		reply_error(reply, "ERR nothing was changed: %s", lockd_status_text(status));
	/* A client looks for another gateway only when its connection ends. */
	if (status_is_unanswered(status) && execution->gateway->cut_off)
		execution->client->closing = true;
}

static enum key_change run_command(struct execution *execution, const struct request *request) {
	const struct call call = {.gateway = execution->gateway,
				  .client = execution->client,
				  .transaction = &execution->transaction,
				  .request = request,
				  .reply = &execution->reply,
				  .authorized = execution->user != NULL};

	buffer_clear(&execution->reply.buffer);
	transaction_rewind(&execution->transaction);
	command_run(&call);
	return transaction_finish(&execution->transaction);
}

/* Only an acquire makes a session give up a cached lock. A command that would acquire a free lock therefore tries,
 * but only once, because the session may be using the lock. */
static bool would_acquire_cached(struct execution *execution, const struct request *request) {
	struct key *key = execution->transaction.n_keys == 1 ? execution->transaction.keys[0] : NULL;

	if (!key || key->state != KEY_FOREIGN || !key->cached || execution->conflicts > 0)
		return false;
	key->state = KEY_FREE;
	if (run_command(execution, request) == CHANGE_ACQUIRE)
		return true;
	key->state = KEY_FOREIGN;
	return false;
}

/* Follows an incomplete run. Returns the change of a run with the predicted key, or CHANGE_NONE if it must be read. */
static enum key_change try_prediction(struct execution *execution, const struct request *request) {
	struct transaction *transaction = &execution->transaction;
	struct key *key = transaction->keys[0];
	enum key_change change;

	if (transaction->n_keys != 1 || !transaction->single_key || execution->conflicts > 0 ||
	    execution->gateway->cut_off)
		return CHANGE_NONE;
	change = prediction_apply(&execution->prediction, key, clock_ms());
	key->predicted = true;
	if (change != CHANGE_NONE && run_command(execution, request) == change)
		return change;
	key->predicted = false;
	key->state = KEY_UNREAD;
	transaction->incomplete = true;
	transaction->refusal = NULL;
	return CHANGE_NONE;
}

static void step(struct execution *execution, const struct request *request) {
	struct transaction *transaction = &execution->transaction;
	enum key_change change =
		would_acquire_cached(execution, request) ? CHANGE_ACQUIRE : run_command(execution, request);

	if (transaction->incomplete && !transaction->refusal)
		change = try_prediction(execution, request);
	if (transaction->refusal || (change == CHANGE_NONE && !transaction->incomplete))
		return;
	if (execution->conflicts >= CONFLICTS_MAX)
		transaction_refuse(
			transaction,
			"TRYAGAIN the lock kept changing during the command, which has changed nothing; repeat it");
	else if (transaction->incomplete)
		read_keys(execution);
	else
		commit(execution, change);
}

struct user *execution_find_user(const struct execution *execution) {
	const struct options *options = &execution->gateway->options->common;
	const struct client *client = execution->client;
	struct users *users = execution->gateway->users;
	bool revoked = false;
	struct user *user =
		client->token || client->tls ? users_find(users, client->token, client->tls, &revoked) : NULL;

	if (user || client->token || revoked)
		return user;
	if (options->open || (!options->user_file && ip_address_is_loopback(&client->address)))
		return users_ref_anonymous(users);
	return NULL;
}

static void begin(struct execution *execution) {
	const struct redis_options *options = execution->gateway->options;

	execution->active = true;
	execution->user = execution_find_user(execution);
	execution->transaction.prefix = options->prefix;
	execution->transaction.database = execution->client->database;
	execution->reply.resp3 = execution->client->resp3;
	execution->started_ms = clock_ms();
	execution->conflicts = 0;
	execution->change = CHANGE_NONE;
	execution->committed = false;
	execution->failure = LOCKD_OK;
}

static void end(struct execution *execution) {
	transaction_clear(&execution->transaction);
	if (execution->user)
		user_unref(execution->user);
	execution->user = NULL;
	execution->active = false;
}

bool execution_run(struct execution *execution, const struct request *request) {
	assert(execution->pending == 0);
	if (!execution->active)
		begin(execution);
	if (!execution->committed && !execution->failure)
		step(execution, request);
	if (execution->pending > 0)
		return false;
	if (execution->failure || execution->transaction.refusal)
		buffer_clear(&execution->reply.buffer);
	if (execution->failure)
		reply_failure(execution);
	else if (execution->transaction.refusal)
		reply_error(&execution->reply, "%s", execution->transaction.refusal);
	end(execution);
	return true;
}

void execution_deinit(struct execution *execution) {
	assert(execution->pending == 0);
	end(execution);
	buffer_deinit(&execution->reply.buffer);
	prediction_deinit(&execution->prediction);
}
