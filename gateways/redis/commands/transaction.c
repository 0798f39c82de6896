/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/redis/commands/transaction.h"
#include "gateways/redis/protocol/percent.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void transaction_clear(struct transaction *transaction) {
	while (transaction->n_keys > 0) {
		struct key *key = transaction->keys[--transaction->n_keys];

		buffer_deinit(&key->value);
		buffer_deinit(&key->new_value);
		free(key);
	}
}

void transaction_rewind(struct transaction *transaction) {
	transaction->single_key = transaction->incomplete = transaction->deferred = false;
	transaction->cpu_end_ms = 0;
	transaction->refusal = NULL;
	for (size_t i = 0; i < transaction->n_keys; i++) {
		struct key *key = transaction->keys[i];

		key->exists = key->state != KEY_FREE;
		key->written = false;
		key->new_ttl_ms = 0;
	}
}

void transaction_refuse(struct transaction *transaction, const char *format, ...) {
	va_list arguments;

	if (transaction->refusal)
		return;
	transaction->refusal = format;
	va_start(arguments, format);
	(void)vsnprintf(transaction->error, sizeof transaction->error, format, arguments);
	va_end(arguments);
}

void transaction_refuse_no_memory(struct transaction *transaction) {
	transaction_refuse(transaction, "OOM lockd-redis is out of memory; nothing was changed");
}

void transaction_refuse_no_ttl(struct transaction *transaction) {
	transaction_refuse(transaction,
			   "REFUSED lockd-redis stores only locks, and a lock needs a TTL; set EX or PX, or "
			   "the lock's timeout in the client library");
}

void transaction_refuse_second_key(struct transaction *transaction) {
	transaction_refuse(transaction,
			   "REFUSED lockd-redis allows only one key in a script, a transaction or a write; "
			   "use a separate lock for each key");
}

bool transaction_is_void(const struct transaction *transaction) {
	return transaction->incomplete || transaction->refusal;
}

static struct key *add(struct transaction *transaction, const char *name) {
	struct key *key;

	if (transaction->single_key && transaction->n_keys > 0) {
		transaction_refuse_second_key(transaction);
		return NULL;
	}
	if (transaction->n_keys == REDIS_KEYS_MAX) {
		transaction_refuse(transaction, "REFUSED lockd-redis reads at most 64 keys at once; split the command");
		return NULL;
	}
	key = calloc(1, sizeof *key);
	if (!key) {
		transaction_refuse_no_memory(transaction);
		return NULL;
	}
	memcpy(key->name, name, strlen(name) + 1);
	transaction->keys[transaction->n_keys++] = key;
	return key;
}

struct key *transaction_open(struct transaction *transaction, struct slice name) {
	char lock[LIMIT_NAME_BYTES_MAX + 1];
	size_t n = (size_t)snprintf(lock, sizeof lock, "%s%u/", transaction->prefix, transaction->database);
	struct key *key = NULL;

	if (n >= sizeof lock || !percent_encode(name, lock + n, sizeof lock - n)) {
		transaction_refuse(transaction,
				   "REFUSED the key is too long: a lock name has at most 512 bytes, including "
				   "the prefix and 3 for each binary byte; use a hash of the key");
		return NULL;
	}
	for (size_t i = 0; !key && i < transaction->n_keys; i++)
		if (!strcmp(transaction->keys[i]->name, lock))
			key = transaction->keys[i];
	if (!key)
		key = add(transaction, lock);
	if (key && key->state == KEY_UNREAD)
		transaction->incomplete = true;
	return transaction_is_void(transaction) ? NULL : key;
}

struct key *transaction_read(struct transaction *transaction, struct slice name) {
	struct key *key = transaction_open(transaction, name);

	/* A command that would also change a held key gains nothing from predicting a free one. */
	if (!key || !key->predicted || key->state != KEY_FREE)
		return key;
	transaction->incomplete = true;
	return NULL;
}

struct key *transaction_inspect(struct transaction *transaction, struct slice name) {
	struct key *key = transaction_read(transaction, name);

	if (!key || !key->predicted)
		return key;
	transaction->incomplete = true;
	return NULL;
}

struct key *transaction_inspect_ttl(struct transaction *transaction, struct slice name) {
	struct key *key = transaction_inspect(transaction, name);

	if (!key || !key->exists || key_left_ms(key) != 0)
		return key;
	/* The lease is about to expire, or a node other than the leader has answered. */
	key->state = KEY_UNREAD;
	transaction->incomplete = true;
	return NULL;
}

bool transaction_set(struct transaction *transaction, struct key *key, struct slice value, int64_t ttl_ms) {
	char encoded[LIMIT_VALUE_BYTES_MAX + 1];

	if (!percent_encode(value, encoded, sizeof encoded))
		transaction_refuse(transaction, "REFUSED the value is too long: a lock's value has at most 4096 bytes, "
						"including 3 for each binary byte; keep data in Redis");
	buffer_clear(&key->new_value, REDIS_BYTES_KEPT);
	buffer_append(&key->new_value, value.bytes, value.n);
	if (key->new_value.failed)
		transaction_refuse_no_memory(transaction);
	key->exists = key->written = true;
	key->new_ttl_ms = ttl_ms;
	return !transaction_is_void(transaction);
}

struct slice key_value(const struct key *key) {
	return buffer_slice(key->written ? &key->new_value : &key->value);
}

int64_t key_left_ms(const struct key *key) {
	return key->new_ttl_ms ? key->new_ttl_ms : key->left_ms;
}

static enum key_change change_of(const struct key *key) {
	if (key->state == KEY_FREE)
		return key->exists ? CHANGE_ACQUIRE : CHANGE_NONE;
	if (!key->exists)
		return CHANGE_RELEASE;
	return key->new_ttl_ms ? CHANGE_UPDATE : CHANGE_NONE;
}

enum key_change transaction_finish(struct transaction *transaction) {
	const struct key *key = transaction->n_keys == 1 ? transaction->keys[0] : NULL;
	enum key_change change = key && !transaction_is_void(transaction) ? change_of(key) : CHANGE_NONE;

	if (change == CHANGE_NONE)
		return CHANGE_NONE;
	if (key->state == KEY_FOREIGN)
		transaction_refuse(transaction,
				   "REFUSED the lock is held by a lockd session, is shared or is in cooldown, so "
				   "Redis clients cannot change it; see 'lockctl why'");
	else if (key->exists && key->new_ttl_ms == KEY_NO_TTL)
		transaction_refuse_no_ttl(transaction);
	else if (change == CHANGE_UPDATE && !slice_equals(key_value(key), buffer_slice(&key->value)))
		transaction_refuse(transaction,
				   "REFUSED lockd-redis stores only locks, and cannot change the value of a held "
				   "one; acquire it with SET NX, and keep data in Redis");
	return transaction->refusal ? CHANGE_NONE : change;
}
