/* SPDX-License-Identifier: Apache-2.0 */
/* The keys that one command or script works on.
 *
 * A command never waits for the cluster. If it needs a key that has not been read, the transaction becomes incomplete.
 * The caller then reads the key, discards the reply and runs the command again. A complete run leaves at most one
 * change, which the caller makes on the condition that the lock is still as it was read. */
#ifndef GATEWAYS_REDIS_COMMANDS_TRANSACTION_H
#define GATEWAYS_REDIS_COMMANDS_TRANSACTION_H

#include "api/limits.h"
#include "gateways/redis/protocol/buffer.h"
#include "gateways/redis/protocol/limits.h"

enum key_state {
	KEY_UNREAD,
	KEY_FREE,
	KEY_LEASE,   /* held by a lease, which the gateway can change */
	KEY_FOREIGN, /* held by a session, or in cooldown */
	KEY_TAKEN,   /* an acquire was refused; nothing else is known */
};

struct key {
	char name[LIMIT_NAME_BYTES_MAX + 1]; /* of the lock */

	/* The lock as it was read. */
	enum key_state state;
	struct buffer value;
	uint64_t token, ttl_version;
	int64_t left_ms;
	bool revoked;
	bool predicted; /* not read; only `state` is assumed, and for a lease its value and token */
	bool cached;    /* its session may only be caching it, and then gives it up for an acquire */

	/* The key as the current run has left it. */
	bool exists, written;
	struct buffer new_value; /* if `written` */
	int64_t new_ttl_ms;      /* 0: unchanged; KEY_NO_TTL */
};

enum { KEY_NO_TTL = -1 };

enum key_change { CHANGE_NONE, CHANGE_ACQUIRE, CHANGE_UPDATE, CHANGE_RELEASE };

/* A zeroed struct with a prefix is an empty transaction. */
struct transaction {
	const char *prefix;
	unsigned database;
	struct key *keys[REDIS_KEYS_MAX];
	size_t n_keys;

	/* The state of the current run. */
	bool single_key;
	bool incomplete;
	/* An error that replaces the reply. A script cannot catch it, because it might then report a lock that it does not
	 * have. */
	const char *refusal;
};

void transaction_clear(struct transaction *transaction);
/* Begins a run with the keys as they were read. */
void transaction_rewind(struct transaction *transaction);
/* Ends a run. Returns the change of keys[0], or CHANGE_NONE if the run is incomplete or refused. */
enum key_change transaction_finish(struct transaction *transaction);
void transaction_refuse(struct transaction *transaction, const char *error);
/* Whether the reply of the current run will be discarded. */
bool transaction_is_void(const struct transaction *transaction);

/* The following functions return NULL or false if the run has become void. */

/* Only `exists` is valid in the result. */
struct key *transaction_open(struct transaction *transaction, struct slice name);
/* The same, for a command that also needs the value. */
struct key *transaction_read(struct transaction *transaction, struct slice name);
/* The same, for a command that needs the TTL or the token. */
struct key *transaction_inspect(struct transaction *transaction, struct slice name);
bool transaction_set(struct transaction *transaction, struct key *key, struct slice value, int64_t ttl_ms);

struct slice key_value(const struct key *key);
/* Returns KEY_NO_TTL for a key that a script has written without a TTL. */
int64_t key_left_ms(const struct key *key);

extern const char error_no_ttl[], error_long_ttl[], error_no_memory[];

#endif
