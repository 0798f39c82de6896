/* SPDX-License-Identifier: Apache-2.0 */
/* The keys that one command, script or EXEC works on.
 *
 * A command never waits for the cluster. If it needs a key that has not been read, the transaction becomes incomplete.
 * The caller then reads the key, discards the reply and runs the command again. A complete run leaves at most one
 * change, which the caller makes on the condition that the lock is still as it was read. */
#ifndef GATEWAYS_REDIS_COMMANDS_TRANSACTION_H
#define GATEWAYS_REDIS_COMMANDS_TRANSACTION_H

#include "api/limits.h"
#include "gateways/redis/protocol/limits.h"
#include "gateways/redis/protocol/slice.h"

enum key_state {
	KEY_UNREAD,
	KEY_FREE,
	KEY_LEASE,   /* held by a lease, which the gateway can change */
	KEY_FOREIGN, /* held by a session or by a lease that is not exclusive, or in cooldown */
};

struct key {
	char name[LIMIT_NAME_BYTES_MAX + 1]; /* of the lock */

	/* The lock as it was read. */
	enum key_state state;
	struct buffer value;
	uint64_t token, ttl_version;
	int64_t left_ms; /* 0: unknown */
	int64_t age_ms;  /* since the lease was acquired or extended, by the leader's clock; a lower bound */
	bool revoked;
	bool predicted; /* not read; only `state` is assumed, and for a lease its value, token and version */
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
	bool quick_only; /* a slow script defers the run */

	/* The state of the current run. */
	bool single_key;
	bool incomplete;
	bool deferred;      /* it is incomplete, and must be repeated without `quick_only` */
	int64_t cpu_end_ms; /* of its scripts; see struct sandbox_budget */
	/* A refusal is an error for something that Redis would have executed. It replaces the reply and discards the
	 * change. A script cannot catch it, because the script would continue on a path that it never takes in Redis. */
	const char *refusal; /* the format of `error`, which identifies its kind; NULL: not refused */
	char error[512];
};

void transaction_clear(struct transaction *transaction);
/* Begins a run with the keys as they were read. */
void transaction_rewind(struct transaction *transaction);
/* Ends a run. Returns the change of keys[0], or CHANGE_NONE if the run is incomplete or refused. */
enum key_change transaction_finish(struct transaction *transaction);
/* The first refusal of a run counts. Its code is usually REFUSED, because phpredis reports ERR like a held lock. */
void transaction_refuse(struct transaction *transaction, const char *format, ...) __attribute__((format(printf, 2, 3)));
void transaction_refuse_no_memory(struct transaction *transaction);
void transaction_refuse_no_ttl(struct transaction *transaction);
void transaction_refuse_second_key(struct transaction *transaction);
/* Whether the reply of the current run will be discarded. */
bool transaction_is_void(const struct transaction *transaction);

/* The following functions return NULL or false if the run has become void. */

/* For a command that changes only a free key. */
struct key *transaction_open(struct transaction *transaction, struct slice name);
/* The same, for a command that can also change a held key. */
struct key *transaction_read(struct transaction *transaction, struct slice name);
/* The same, for a command that needs more of the lock than its value. */
struct key *transaction_inspect(struct transaction *transaction, struct slice name);
/* The same, for a command that calls key_left_ms(). */
struct key *transaction_inspect_ttl(struct transaction *transaction, struct slice name);
bool transaction_set(struct transaction *transaction, struct key *key, struct slice value, int64_t ttl_ms);

struct slice key_value(const struct key *key);
/* Returns KEY_NO_TTL for a key that the run has written without a TTL. */
int64_t key_left_ms(const struct key *key);

#endif
