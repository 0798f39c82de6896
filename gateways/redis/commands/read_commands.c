/* SPDX-License-Identifier: Apache-2.0 */
/* The commands that read locks. */
#include "gateways/redis/commands/command.h"

static void get(const struct call *call) {
	command_reply_value(call, transaction_read(call->transaction, call->request->words[1]));
}

static void mget(const struct call *call) {
	reply_array(call->reply, call->request->n - 1);
	for (size_t i = 1; i < call->request->n; i++)
		command_reply_value(call, transaction_read(call->transaction, call->request->words[i]));
}

/* A missing key counts as an empty string. */
static struct slice read_value(const struct call *call) {
	const struct key *key = transaction_read(call->transaction, call->request->words[1]);

	return key && key->exists ? key_value(key) : slice_of("");
}

static void length(const struct call *call) {
	reply_integer(call->reply, (int64_t)read_value(call).n);
}

/* A negative position counts from the end, and a position outside the value moves to its nearest end. */
static void getrange(const struct call *call) {
	int64_t first, last, n;
	struct slice value;
	bool is_empty;

	if (!command_get_integer(call, 2, &first) || !command_get_integer(call, 3, &last))
		return;
	value = read_value(call);
	n = (int64_t)value.n;
	is_empty = first < 0 && last < first;
	first = first >= 0 ? first : first < -n ? 0 : n + first;
	last = last >= 0 ? last : last < -n ? 0 : n + last;
	last = last < n ? last : n - 1;
	if (is_empty || first > last)
		reply_text(call->reply, "");
	else
		reply_bytes(call->reply, (struct slice){value.bytes + first, (size_t)(last - first + 1)});
}

static void exists(const struct call *call) {
	int64_t n = 0;

	for (size_t i = 1; i < call->request->n; i++) {
		const struct key *key = transaction_open(call->transaction, call->request->words[i]);

		n += key && key->exists;
	}
	reply_integer(call->reply, n);
}

static void type(const struct call *call) {
	const struct key *key = transaction_open(call->transaction, call->request->words[1]);

	reply_status(call->reply, key && key->exists ? "string" : "none");
}

static void ttl(const struct call *call) {
	const struct key *key = transaction_inspect_ttl(call->transaction, call->request->words[1]);
	const int64_t unit_ms = command_unit_ms(call->request->words[0]);

	if (!key || !key->exists)
		reply_integer(call->reply, -2);
	else if (key_left_ms(key) == KEY_NO_TTL)
		reply_integer(call->reply, -1);
	else
		reply_integer(call->reply, (key_left_ms(key) + unit_ms / 2) / unit_ms);
}

/* The token is a string, because Lua and JavaScript would round a large integer. */
static void token(const struct call *call) {
	const struct key *key = transaction_inspect(call->transaction, call->request->words[1]);
	const bool matches = key && key->exists && slice_equals(key_value(key), call->request->words[2]);

	if (matches && key->state == KEY_FREE)
		transaction_refuse(call->transaction,
				   "REFUSED a lock has no fencing token until the script or transaction "
				   "that sets it has returned; call LOCKD.TOKEN afterwards");
	else if (matches && key->state == KEY_LEASE && !key->revoked)
		reply_decimal(call->reply, key->token);
	else
		reply_null(call->reply);
}

enum { READS = COMMAND_STATELESS | COMMAND_IN_SCRIPT };

const struct command read_commands[] = {
	{"get", get, 2, 2, READS},           {"pttl", ttl, 2, 2, READS},
	{"ttl", ttl, 2, 2, READS},           {"exists", exists, 2, 0, READS},
	{"mget", mget, 2, 0, READS},         {"getrange", getrange, 4, 4, READS},
	{"strlen", length, 2, 2, READS},     {"type", type, 2, 2, READS},
	{"lockd.token", token, 3, 3, READS}, {0},
};
