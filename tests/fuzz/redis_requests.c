/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the request parser, the commands and the scripts of lockd-redis. The input is what one client sends. The last
 * byte of a lock's name selects the state in which the lock is read. */
#include "tests/fuzz/words.h"

#include "api/text.h"
#include "gateways/base/limit.h"
#include "gateways/redis/commands/command.h"
#include "gateways/redis/commands/multi.h"
#include "gateways/redis/commands/scripts.h"
#include "gateways/redis/protocol/percent.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* NOLINTBEGIN(*-reserved-identifier,cert-dcl*): the linker prescribes this name */
struct user *__wrap_users_find(struct users *users, const char *token, gnutls_session_t session, struct sign_in *ret);

struct user *__wrap_users_find(struct users *users, const char *token, gnutls_session_t session, struct sign_in *ret) {
	static struct user user = {.name = "ann"};

	(void)users;
	(void)session;
	*ret = (struct sign_in){0};
	return strcmp(token, "secret") == 0 ? user_ref(&user) : NULL;
}
/* NOLINTEND(*-reserved-identifier,cert-dcl*) */

/* Returns the number of replies, which must be well-formed. */
static size_t count_replies(struct slice output) {
	const char *at = output.bytes, *end = at + output.n;
	int64_t missing = 0; /* elements of the current reply */
	size_t count = 0;

	while (at < end) {
		const char *line_end = memchr(at, '\n', (size_t)(end - at)), type = *at;
		int64_t number = 0;

		REQUIRE(line_end && memchr(at, '\r', (size_t)(line_end - at)) == line_end - 1);
		REQUIRE(type && strchr("+-_:$*%>", type));
		if (!strchr("+-_", type))
			REQUIRE(slice_to_integer((struct slice){at + 1, (size_t)(line_end - at) - 2}, &number));
		at = line_end + 1;
		if (missing == 0)
			count++;
		else
			missing--;
		if (type == '$' && number >= 0) {
			REQUIRE(number + 2 <= end - at && memcmp(at + number, "\r\n", 2) == 0);
			at += number + 2;
		} else if (strchr("*%>", type) && number > 0) {
			missing += type == '%' ? 2 * number : number;
		}
	}
	REQUIRE(missing == 0);
	return count;
}

static void check_encoding(struct slice word) {
	char text[LIMIT_VALUE_BYTES_MAX + 1];
	struct buffer decoded = {0};

	if (!percent_encode(word, text, sizeof text))
		return;
	REQUIRE(text_is_valid(text, strlen(text)));
	percent_decode(text, &decoded);
	REQUIRE(slice_equals(buffer_slice(&decoded), word));
	buffer_deinit(&decoded);
}

/* Returns whether any key was unread. */
static bool read_keys(struct transaction *transaction) {
	static const enum key_state states[] = {KEY_FREE, KEY_LEASE, KEY_FOREIGN};
	bool found = false;

	for (size_t i = 0; i < transaction->n_keys; i++) {
		struct key *key = transaction->keys[i];

		if (key->state != KEY_UNREAD)
			continue;
		found = true;
		REQUIRE(text_is_valid(key->name, strlen(key->name)));
		key->state = states[(unsigned char)key->name[strlen(key->name) - 1] % 3];
		key->token = 7;
		key->left_ms = 5000;
		if (key->state != KEY_FREE)
			buffer_append(&key->value, "v", 1);
	}
	return found;
}

static void check_change(const struct transaction *transaction, enum key_change change) {
	const struct key *key = transaction->keys[0];

	REQUIRE(transaction->n_keys == 1 && !transaction_is_void(transaction));
	REQUIRE(key->state == (change == CHANGE_ACQUIRE ? KEY_FREE : KEY_LEASE));
	if (change != CHANGE_RELEASE)
		REQUIRE(key->new_ttl_ms > 0 && key->new_ttl_ms <= LIMIT_TTL_MS_MAX);
	if (change == CHANGE_UPDATE)
		REQUIRE(slice_equals(key_value(key), slice_of("v")));
}

static void run_request(struct gateway *gateway, struct client *client, const struct request *request) {
	struct transaction transaction = {.prefix = gateway->options->prefix, .database = client->database};
	struct reply reply = {.resp3 = client->resp3};
	const struct call call = {.gateway = gateway,
				  .client = client,
				  .transaction = &transaction,
				  .request = request,
				  .reply = &reply,
				  .authorized = true};
	enum key_change change;
	size_t n_replies;

	do {
		buffer_clear(&reply.buffer, REDIS_BYTES_KEPT);
		transaction_rewind(&transaction);
		command_run(&call);
		change = transaction_finish(&transaction);
		if (change != CHANGE_NONE)
			check_change(&transaction, change);
	} while (!transaction.refusal && read_keys(&transaction));

	if (!transaction.refusal) {
		REQUIRE(!transaction.incomplete);
		n_replies = count_replies(buffer_slice(&reply.buffer));
		REQUIRE(n_replies == 1 ||
			(n_replies == request->n - 1 &&
			 (slice_is(request->words[0], "subscribe") || slice_is(request->words[0], "unsubscribe"))));
	}
	multi_finish(&client->multi, request, transaction.refusal != NULL);
	transaction_clear(&transaction);
	buffer_deinit(&reply.buffer);
}

void target_run(const uint8_t *bytes, size_t n) {
	static const struct redis_options options = {.prefix = "redis/", .master_name = "mymaster"};
	struct gateway gateway = {.options = &options};
	struct slice input = {(const char *)bytes, n};
	struct client client = {.user = &limit_no_user};
	struct request request, partial;

	REQUIRE(scripts_start());
	while (!client.closing && request_parse(input, &request) == REQUEST_COMPLETE) {
		REQUIRE(request.bytes > 0 && request.bytes <= input.n);
		REQUIRE(request_parse((struct slice){input.bytes, request.bytes - 1}, &partial) == REQUEST_INCOMPLETE);
		REQUIRE(request_parse((struct slice){input.bytes, request.bytes / 2}, &partial) == REQUEST_INCOMPLETE);
		for (size_t i = 0; i < request.n; i++)
			check_encoding(request.words[i]);
		if (request.n > 0)
			run_request(&gateway, &client, &request);
		input = (struct slice){input.bytes + request.bytes, input.n - request.bytes};
	}
	scripts_stop();
	multi_deinit(&client.multi);
	free(client.token);
	free(client.name);
}

/* In a template, K stands for a key, V for a value, N for a number and S for a script. */
static const char *make_word(struct prng *prng, const char *word) {
	static const char *const keys[] = {"a", "b", "c", "", "\xff%", "\xc3\xa9"};
	static const char *const numbers[] = {"1", "3", "5000", "0", "-1", "86400001", "9223372036854775807"};
	static const char *const scripts[] = {
		"if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0",
		"if redis.call('setnx', KEYS[1], ARGV[1]) == 1 then return redis.pcall('pexpire', KEYS[1], ARGV[2]) end",
		"return redis.call('pexpire', KEYS[1], ARGV[2] + redis.call('pttl', KEYS[1]))",
		"return {pcall(redis.call, 'mget', unpack(ARGV))}, redis.status_reply(ARGV[1])",
		"local t = {} for i, v in ipairs(ARGV) do table.insert(t, ('%q'):format(v)) end return table.concat(t)",
		"local s = ARGV[1] for i = 1, math.min(ARGV[2], 30) do s = s .. s end error({err = s:sub(1, 9)})",
	};

	switch (word[1] ? '\0' : word[0]) {
	case 'K': return PICK(prng, keys);
	case 'V': return prng_chance(prng, 600000) ? "v" : words_value(prng);
	case 'N': return PICK(prng, numbers);
	case 'S': return PICK(prng, scripts);
	default: return word;
	}
}

size_t target_make(struct prng *prng, uint8_t *out, size_t room) {
	static const char *const templates[] = {
		"SET K V NX PX N",
		"set K V EX N XX",
		"SETEX K N V",
		"MGET K K K",
		"EXISTS K K",
		"TTL K",
		"PEXPIRE K N",
		"DEL K",
		"SET K V IFEQ V KEEPTTL GET",
		"EXPIRE K N GT",
		"DELEX K IFNE V",
		"MSETNX K V",
		"GETRANGE K N N",
		"WATCH K",
		"LOCKD.TOKEN K V",
		"EVAL S 1 K V N",
		"EVAL S 1 K V N",
		"EVAL S 1 K V N",
		"EVAL S N K K V",
		"SCRIPT LOAD S",
		"SCRIPT EXISTS V",
		"EVALSHA V 0",
		"SELECT N",
		"AUTH ann secret",
		"HELLO 3 SETNAME V",
		"CLIENT SETNAME V",
		"PING V",
		"INFO",
		"ROLE",
		"MULTI",
		"EXEC",
		"SENTINEL masters",
		"SUBSCRIBE +a -b",
		"UNSUBSCRIBE",
	};
	const bool is_inline = prng_chance(prng, 100000);
	char template[32], *rest = template;
	struct reply request = {0};
	size_t n = 1;

	(void)snprintf(template, sizeof template, "%s", PICK(prng, templates));
	for (const char *at = template; *at; at++)
		n += *at == ' ';
	if (!is_inline)
		reply_array(&request, n);
	while (rest) {
		const char *word = make_word(prng, strsep(&rest, " "));

		if (is_inline) {
			buffer_append(&request.buffer, word, strlen(word));
			buffer_append(&request.buffer, rest ? " " : "\n", 1);
		} else {
			reply_text(&request, word);
		}
	}
	n = request.buffer.n <= room ? request.buffer.n : 0;
	memcpy(out, request.buffer.bytes, n);
	buffer_deinit(&request.buffer);
	return n;
}
