/* SPDX-License-Identifier: Apache-2.0 */
/* The commands that acquire, extend and release locks. */
#include "gateways/redis/commands/command.h"

#include <ctype.h>

enum condition { ALWAYS, IF_FREE, IF_HELD, IF_EQUAL, IF_DIFFERENT };

/* What a command of the SET family asks for. */
struct assignment {
	struct slice value;
	enum condition condition;
	struct slice compared; /* with IF_EQUAL and IF_DIFFERENT */
	int64_t ttl_ms;        /* 0: that of the held key; KEY_NO_TTL */
	bool returns_value;
};

/* Reads a TTL in the given unit. Returns false after an error. */
static bool get_ttl(const struct call *call, size_t index, int64_t unit_ms, bool must_be_positive, int64_t *ret_ms) {
	int64_t number;

	if (!command_get_integer(call, index, &number))
		return false;
	if ((number <= 0 && must_be_positive) || number < INT64_MIN / unit_ms) {
		reply_error(call->reply, "ERR invalid expire time: the TTL must be positive");
		return false;
	}
	if (number > LIMIT_TTL_MS_MAX / unit_ms) {
		transaction_refuse(call->transaction, "REFUSED the TTL is too long: a lock can last at most 24 hours; "
						      "set a shorter one and extend the lock");
		return false;
	}
	*ret_ms = number * unit_ms;
	return true;
}

static enum condition condition_of(struct slice word) {
	static const char *const names[] = {
		[IF_FREE] = "nx", [IF_HELD] = "xx", [IF_EQUAL] = "ifeq", [IF_DIFFERENT] = "ifne"};

	for (enum condition condition = IF_FREE; condition <= IF_DIFFERENT; condition++)
		if (slice_is(word, names[condition]))
			return condition;
	return ALWAYS;
}

static bool meets(const struct key *key, enum condition condition, struct slice compared) {
	const bool is_equal = key->exists && slice_equals(key_value(key), compared);

	switch (condition) {
	case IF_FREE: return !key->exists;
	case IF_HELD: return key->exists;
	case IF_EQUAL: return is_equal;
	case IF_DIFFERENT: return !is_equal;
	default: return true;
	}
}

/* ---- Setting ---------------------------------------------------------------------------------------------------- */

/* Returns whether the key was set. A script or a transaction may add the TTL with a later command. */
static bool assign(const struct call *call, const struct assignment *assignment) {
	struct transaction *transaction = call->transaction;
	const struct slice name = call->request->words[1];
	struct key *key;

	if (assignment->ttl_ms == KEY_NO_TTL && call->caller == CALLER_CLIENT) {
		transaction_refuse_no_ttl(transaction);
		return false;
	}
	if (assignment->ttl_ms == 0)
		key = transaction_inspect_ttl(transaction, name);
	else if (assignment->condition == IF_FREE)
		key = transaction_open(transaction, name);
	else
		key = transaction_read(transaction, name);
	if (assignment->returns_value)
		command_reply_value(call, key);
	if (!key || !meets(key, assignment->condition, assignment->compared))
		return false;
	/* With KEEPTTL, setting the time left again lets WATCH notice the command. */
	return transaction_set(transaction, key, assignment->value,
			       assignment->ttl_ms ? assignment->ttl_ms
			       : key->exists      ? key_left_ms(key)
						  : KEY_NO_TTL);
}

/* Returns false after an error. */
static bool take_set_options(const struct call *call, struct assignment *assignment) {
	const struct request *request = call->request;
	size_t ttl_index = 0; /* of the last EX, PX or KEEPTTL */

	for (size_t i = 3; i < request->n; i++) {
		const struct slice word = request->words[i];
		const enum condition condition = condition_of(word);
		const bool has_number = slice_is(word, "ex") || slice_is(word, "px");
		bool conflicts = (has_number || condition >= IF_EQUAL) && i + 1 == request->n;

		if (has_number || slice_is(word, "keepttl")) {
			conflicts |= ttl_index && tolower(*word.bytes) != tolower(*request->words[ttl_index].bytes);
			ttl_index = i;
			i += has_number;
		} else if (condition != ALWAYS) {
			conflicts |= assignment->condition != ALWAYS && assignment->condition != condition;
			assignment->condition = condition;
			if (condition >= IF_EQUAL && !conflicts)
				assignment->compared = request->words[++i];
		} else if (slice_is(word, "get")) {
			assignment->returns_value = true;
		} else if (slice_is(word, "exat") || slice_is(word, "pxat")) {
			transaction_refuse(call->transaction, "REFUSED a lock needs a relative TTL; use EX or PX");
			return false;
		} else {
			command_refuse_option(call, i, "syntax error at",
					      "NX, XX, IFEQ, IFNE, GET, EX, PX and KEEPTTL");
			return false;
		}
		if (conflicts) {
			reply_error(call->reply,
				    "ERR syntax error: expected one condition and one TTL, with their values");
			return false;
		}
	}
	assignment->ttl_ms = ttl_index ? 0 : KEY_NO_TTL;
	return !ttl_index || slice_is(request->words[ttl_index], "keepttl") ||
	       get_ttl(call, ttl_index + 1, command_unit_ms(request->words[ttl_index]), true, &assignment->ttl_ms);
}

static void set(const struct call *call) {
	struct assignment assignment = {.value = call->request->words[2]};
	bool is_set;

	if (!take_set_options(call, &assignment))
		return;
	is_set = assign(call, &assignment);
	if (is_set && !assignment.returns_value)
		reply_status(call->reply, "OK");
	else if (!assignment.returns_value)
		reply_null(call->reply);
}

/* SETNX, MSET and MSETNX. */
static void set_without_ttl(const struct call *call) {
	const struct request *request = call->request;
	const bool always = slice_is(request->words[0], "mset");
	const struct assignment assignment = {
		.value = request->words[2], .condition = always ? ALWAYS : IF_FREE, .ttl_ms = KEY_NO_TTL};

	if (request->n % 2 == 0)
		reply_error(call->reply, "ERR wrong number of arguments: each key needs a value");
	else if (request->n > 3)
		transaction_refuse_second_key(call->transaction);
	else if (!always)
		reply_integer(call->reply, assign(call, &assignment));
	else if (assign(call, &assignment))
		reply_status(call->reply, "OK");
}

static void setex(const struct call *call) {
	struct assignment assignment = {.value = call->request->words[3]};

	if (get_ttl(call, 2, command_unit_ms(call->request->words[0]), true, &assignment.ttl_ms) &&
	    assign(call, &assignment))
		reply_status(call->reply, "OK");
}

/* ---- Extending -------------------------------------------------------------------------------------------------- */

enum { WITHOUT_TTL = 1 << 0, WITH_TTL = 1 << 1, IF_LONGER = 1 << 2, IF_SHORTER = 1 << 3 };

/* Returns false after an error. */
static bool take_expire_options(const struct call *call, unsigned *options) {
	for (size_t i = 3; i < call->request->n; i++) {
		const struct slice word = call->request->words[i];
		const unsigned option = slice_is(word, "nx")   ? WITHOUT_TTL
					: slice_is(word, "xx") ? WITH_TTL
					: slice_is(word, "gt") ? IF_LONGER
					: slice_is(word, "lt") ? IF_SHORTER
							       : 0;

		if (!option) {
			command_refuse_option(call, i, "Unsupported option", "NX, XX, GT and LT");
			return false;
		}
		*options |= option;
	}
	if ((*options & WITHOUT_TTL && *options != WITHOUT_TTL) || (*options & IF_LONGER && *options & IF_SHORTER)) {
		reply_error(call->reply,
			    "ERR these options are not compatible: NX excludes the others, and GT excludes LT");
		return false;
	}
	return true;
}

/* A key without a TTL counts as one with an infinite TTL. */
static bool accepts_ttl(const struct key *key, unsigned options, int64_t ttl_ms) {
	if (key_left_ms(key) == KEY_NO_TTL)
		return !(options & (WITH_TTL | IF_LONGER));
	if (options & (IF_LONGER | IF_SHORTER))
		return options & IF_LONGER ? ttl_ms > key_left_ms(key) : ttl_ms < key_left_ms(key);
	return !(options & WITHOUT_TTL);
}

static void expire(const struct call *call) {
	const struct slice name = call->request->words[1];
	unsigned options = 0;
	struct key *key;
	int64_t ttl_ms;
	bool applies;

	if (!take_expire_options(call, &options) ||
	    !get_ttl(call, 2, command_unit_ms(call->request->words[0]), false, &ttl_ms))
		return;
	key = options & (IF_LONGER | IF_SHORTER) ? transaction_inspect_ttl(call->transaction, name)
						 : transaction_read(call->transaction, name);
	applies = key && key->exists && accepts_ttl(key, options, ttl_ms);
	reply_integer(call->reply, applies);
	if (applies && ttl_ms > 0)
		key->new_ttl_ms = ttl_ms;
	else if (applies)
		key->exists = false;
}

/* ---- Deleting --------------------------------------------------------------------------------------------------- */

/* Returns whether the key was deleted. */
static bool delete_key(struct key *key, enum condition condition, struct slice compared) {
	if (!key || !key->exists || !meets(key, condition, compared))
		return false;
	key->exists = false;
	return true;
}

static void del(const struct call *call) {
	int64_t n = 0;

	for (size_t i = 1; i < call->request->n; i++)
		n += delete_key(transaction_read(call->transaction, call->request->words[i]), ALWAYS,
				(struct slice){0});
	reply_integer(call->reply, n);
}

static void delex(const struct call *call) {
	const struct request *request = call->request;
	const enum condition condition = request->n == 4 ? condition_of(request->words[2]) : ALWAYS;

	if (request->n > 2 && condition < IF_EQUAL)
		command_refuse_option(call, 2, "syntax error at", "IFEQ and IFNE, each with a value");
	else
		reply_integer(call->reply, delete_key(transaction_read(call->transaction, request->words[1]), condition,
						      request->words[request->n - 1]));
}

/* Valkey's form of DELEX with IFEQ. */
static void delifeq(const struct call *call) {
	reply_integer(call->reply, delete_key(transaction_read(call->transaction, call->request->words[1]), IF_EQUAL,
					      call->request->words[2]));
}

static void getdel(const struct call *call) {
	struct key *key = transaction_read(call->transaction, call->request->words[1]);

	command_reply_value(call, key);
	(void)delete_key(key, ALWAYS, (struct slice){0});
}

enum { WRITES = COMMAND_SINGLE_KEY | COMMAND_STATELESS | COMMAND_IN_SCRIPT };

const struct command write_commands[] = {
	{"set", set, 3, 0, WRITES},
	{"del", del, 2, 0, WRITES},
	{"pexpire", expire, 3, 0, WRITES},
	{"expire", expire, 3, 0, WRITES},
	{"unlink", del, 2, 0, WRITES},
	{"delex", delex, 2, 4, WRITES},
	{"delifeq", delifeq, 3, 3, WRITES},
	{"getdel", getdel, 2, 2, WRITES},
	{"setnx", set_without_ttl, 3, 3, WRITES},
	{"msetnx", set_without_ttl, 3, 0, WRITES},
	{"mset", set_without_ttl, 3, 0, WRITES},
	{"setex", setex, 4, 4, WRITES},
	{"psetex", setex, 4, 4, WRITES},
	{0},
};
