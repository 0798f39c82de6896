/* SPDX-License-Identifier: Apache-2.0 */
/* The commands that read and change locks. Scripts can call them too. */
#include "gateways/redis/commands/command.h"

enum { MS = 1, SECONDS = 1000 };

enum condition { ALWAYS, IF_FREE, IF_HELD };

/* Reads a TTL in the given unit. Returns false after replying with an error. */
static bool get_ttl(const struct call *call, size_t index, int64_t unit_ms, bool must_be_positive, int64_t *ret_ms) {
	int64_t number;

	if (!command_get_integer(call, index, &number))
		return false;
	if ((number <= 0 && must_be_positive) || number < INT64_MIN / unit_ms) {
		reply_error(call->reply, "ERR invalid expire time: the TTL must be positive");
		return false;
	}
	if (number > LIMIT_TTL_MS_MAX / unit_ms) {
		transaction_refuse(call->transaction, error_long_ttl);
		return false;
	}
	*ret_ms = number * unit_ms;
	return true;
}

/* Returns whether the key was set. A script may add the TTL with a later command. */
static bool set_key(const struct call *call, struct slice value, int64_t ttl_ms, enum condition condition) {
	struct transaction *transaction = call->transaction;
	struct key *key;

	if (ttl_ms == KEY_NO_TTL && !call->in_script) {
		transaction_refuse(transaction, error_no_ttl);
		return false;
	}
	key = condition == IF_FREE ? transaction_open(transaction, call->request->words[1])
				   : transaction_read(transaction, call->request->words[1]);
	if (!key || (condition != ALWAYS && key->exists != (condition == IF_HELD)))
		return false;
	return transaction_set(transaction, key, value, ttl_ms);
}

static void set(const struct call *call) {
	const struct request *request = call->request;
	enum condition condition = ALWAYS;
	int64_t unit_ms = 0, ttl_ms = KEY_NO_TTL;
	size_t ttl_index = 0;

	for (size_t i = 3; i < request->n; i++) {
		const struct slice word = request->words[i];
		const enum condition wanted = slice_is(word, "nx") ? IF_FREE : slice_is(word, "xx") ? IF_HELD : ALWAYS;
		const int64_t unit = slice_is(word, "ex") ? SECONDS : slice_is(word, "px") ? MS : 0;

		if (wanted == ALWAYS && !unit) {
			command_refuse_word(call, i, "NX, XX, EX and PX");
			return;
		}
		if (unit ? (unit_ms && unit != unit_ms) || i + 1 == request->n
			 : condition != ALWAYS && condition != wanted) {
			reply_error(call->reply, "ERR syntax error: expected NX or XX, and EX or PX with a number");
			return;
		}
		if (unit) {
			unit_ms = unit;
			ttl_index = ++i;
		} else {
			condition = wanted;
		}
	}
	if (unit_ms && !get_ttl(call, ttl_index, unit_ms, true, &ttl_ms))
		return;
	if (set_key(call, request->words[2], ttl_ms, condition))
		reply_status(call->reply, "OK");
	else
		reply_null(call->reply);
}

static void setnx(const struct call *call) {
	reply_integer(call->reply, set_key(call, call->request->words[2], KEY_NO_TTL, IF_FREE));
}

/* PSETEX, PTTL and PEXPIRE count in milliseconds, and SETEX, TTL and EXPIRE in seconds. */
static int64_t unit_of(const struct call *call) {
	const char first = *call->request->words[0].bytes;

	return first == 'p' || first == 'P' ? MS : SECONDS;
}

static void setex(const struct call *call) {
	int64_t ttl_ms;

	if (get_ttl(call, 2, unit_of(call), true, &ttl_ms) && set_key(call, call->request->words[3], ttl_ms, ALWAYS))
		reply_status(call->reply, "OK");
}

static void reply_value(const struct call *call, struct slice name) {
	const struct key *key = transaction_read(call->transaction, name);

	if (key && key->exists)
		reply_bytes(call->reply, key_value(key));
	else
		reply_null(call->reply);
}

static void get(const struct call *call) {
	reply_value(call, call->request->words[1]);
}

static void mget(const struct call *call) {
	reply_array(call->reply, call->request->n - 1);
	for (size_t i = 1; i < call->request->n; i++)
		reply_value(call, call->request->words[i]);
}

static void exists(const struct call *call) {
	int64_t n = 0;

	for (size_t i = 1; i < call->request->n; i++) {
		const struct key *key = transaction_open(call->transaction, call->request->words[i]);

		n += key && key->exists;
	}
	reply_integer(call->reply, n);
}

static void ttl(const struct call *call) {
	const struct key *key = transaction_inspect(call->transaction, call->request->words[1]);
	const int64_t unit_ms = unit_of(call);

	if (!key || !key->exists)
		reply_integer(call->reply, -2);
	else if (key_left_ms(key) == KEY_NO_TTL)
		reply_integer(call->reply, -1);
	else
		reply_integer(call->reply, (key_left_ms(key) + unit_ms / 2) / unit_ms);
}

static void expire(const struct call *call) {
	struct key *key;
	int64_t ttl_ms;

	if (call->request->n > 3) {
		command_refuse_word(call, 3, "only a key and a TTL");
		return;
	}
	if (!get_ttl(call, 2, unit_of(call), false, &ttl_ms))
		return;
	key = transaction_read(call->transaction, call->request->words[1]);
	reply_integer(call->reply, key && key->exists);
	if (key && key->exists && ttl_ms > 0)
		key->new_ttl_ms = ttl_ms;
	else if (key)
		key->exists = false;
}

static void del(const struct call *call) {
	int64_t n = 0;

	for (size_t i = 1; i < call->request->n; i++) {
		struct key *key = transaction_read(call->transaction, call->request->words[i]);

		if (key && key->exists) {
			key->exists = false;
			n++;
		}
	}
	reply_integer(call->reply, n);
}

/* The token is a string, because Lua and JavaScript would round a large integer. */
static void token(const struct call *call) {
	const struct key *key = transaction_inspect(call->transaction, call->request->words[1]);
	const bool matches = key && key->exists && slice_equals(key_value(key), call->request->words[2]);

	if (matches && key->state == KEY_FREE)
		transaction_refuse(call->transaction,
				   "ERR a lock has no fencing token until the script that sets it has "
				   "returned; call LOCKD.TOKEN afterwards");
	else if (matches && key->state == KEY_LEASE && !key->revoked)
		reply_decimal(call->reply, key->token);
	else
		reply_null(call->reply);
}

const struct command key_commands[] = {
	{"set", set, 3, 0, COMMAND_SINGLE_KEY},
	{"get", get, 2, 2, 0},
	{"del", del, 2, 0, COMMAND_SINGLE_KEY},
	{"unlink", del, 2, 0, COMMAND_SINGLE_KEY},
	{"pexpire", expire, 3, 0, COMMAND_SINGLE_KEY},
	{"expire", expire, 3, 0, COMMAND_SINGLE_KEY},
	{"pttl", ttl, 2, 2, 0},
	{"ttl", ttl, 2, 2, 0},
	{"exists", exists, 2, 0, 0},
	{"mget", mget, 2, 0, 0},
	{"setnx", setnx, 3, 3, COMMAND_SINGLE_KEY},
	{"setex", setex, 4, 4, COMMAND_SINGLE_KEY},
	{"psetex", setex, 4, 4, COMMAND_SINGLE_KEY},
	{"lockd.token", token, 3, 3, 0},
	{0},
};
