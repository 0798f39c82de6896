/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/gateways/redis/commands/harness.h"
#include "gateways/base/limit.h"
#include "gateways/redis/commands/multi.h"
#include "gateways/redis/commands/scripts.h"
#include "gateways/redis/protocol/percent.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

static struct fixture current;

/* The linker also wraps the reference in a sanitizer's shared library, and then rejects a hidden symbol. */
__attribute__((visibility("default"))) int fake_clock_gettime(clockid_t clock,
							      struct timespec *ret) __asm__("__wrap_clock_gettime");

int fake_clock_gettime(clockid_t clock, struct timespec *ret) {
	(void)clock;
	current.now_ms += current.tick_ms;
	*ret = (struct timespec){.tv_sec = current.now_ms / 1000, .tv_nsec = current.now_ms % 1000 * 1000000};
	return 0;
}

int fixture_setup(void **state) {
	current = (struct fixture){
		.gateway = {.options = &current.options}, .client.user = &limit_no_user, .authorized = true};
	*state = &current;
	return scripts_start() ? 0 : -1;
}

int fixture_teardown(void **state) {
	struct fixture *fixture = *state;

	scripts_stop();
	multi_deinit(&fixture->client.multi);
	free(fixture->client.name);
	return 0;
}

const char *format_line(const char *format, ...) {
	static char line[1024];
	va_list arguments;

	va_start(arguments, format);
	assert_in_range(vsnprintf(line, sizeof line, format, arguments), 0, sizeof line - 1);
	va_end(arguments);
	return line;
}

static void parse_line(const char *line, struct buffer *input, struct request *request) {
	struct reply words = {0}, array = {0};
	size_t n_words = 0;

	for (const char *at = line; *at; at += strspn(at, " "), n_words++) {
		const bool quoted = *at == '`';
		const size_t n = strcspn(at + quoted, quoted ? "`" : " <");
		char *text = strndup(at + quoted, n), *end;
		struct buffer word = {0};

		percent_decode(text, &word);
		at += n + 2 * quoted;
		if (*at == '<') {
			for (const size_t size = strtoul(at + 1, &end, 10); word.n < size;)
				buffer_append(&word, " ", 1);
			at = end + 1;
		}
		reply_bytes(&words, buffer_slice(&word));
		buffer_deinit(&word);
		free(text);
	}
	reply_array(&array, n_words);
	buffer_append(&array.buffer, words.buffer.bytes, words.buffer.n);
	buffer_deinit(&words.buffer);
	*input = array.buffer;
	assert_int_equal(request_parse(buffer_slice(input), request), REQUEST_COMPLETE);
}

/* Returns whether any key was unread. */
static bool read_keys(struct transaction *transaction, enum lock lock) {
	bool found = false;

	for (size_t i = 0; i < transaction->n_keys; i++) {
		struct key *key = transaction->keys[i];
		const bool is_free = lock == FREE || lock == PREDICTED_FREE || (lock == EXPIRING && key->token);

		if (key->state != KEY_UNREAD)
			continue;
		found = true;
		key->state = is_free ? KEY_FREE : lock == FOREIGN ? KEY_FOREIGN : KEY_LEASE;
		key->token = is_free ? 0 : 7 + (lock == REACQUIRED);
		key->ttl_version = key->state != KEY_LEASE ? 0 : 2 + (lock == EXTENDED);
		key->left_ms = is_free || lock == EXPIRING ? 0 : 5500;
		key->revoked = lock == REVOKED;
		key->predicted = lock == PREDICTED_FREE || lock == PREDICTED_HELD;
		buffer_clear(&key->value, REDIS_BYTES_KEPT);
		buffer_append(&key->value, "v", !is_free);
	}
	return found;
}

static enum key_change execute(struct fixture *fixture, const struct call *call, enum lock lock) {
	struct transaction *transaction = call->transaction;
	enum key_change change;

	do {
		transaction->quick_only = !transaction->deferred;
		buffer_clear(&call->reply->buffer, REDIS_BYTES_KEPT);
		transaction_rewind(transaction);
		command_run(call);
		change = transaction_finish(transaction);
		fixture->n_deferrals += transaction->deferred;
	} while (!transaction->refusal && (transaction->deferred || read_keys(transaction, lock)));
	if (transaction_is_void(transaction))
		buffer_clear(&call->reply->buffer, REDIS_BYTES_KEPT);
	if (transaction->refusal)
		reply_error(call->reply, "%s", transaction->error);
	else if (transaction->incomplete)
		buffer_append(&call->reply->buffer, INCOMPLETE, strlen(INCOMPLETE));
	multi_finish(&call->client->multi, call->request, transaction->refusal != NULL);
	return change;
}

static void describe_change(enum key_change change, const struct transaction *transaction, char *text, size_t max) {
	const struct key *key = transaction->keys[0];

	if (change == CHANGE_ACQUIRE)
		(void)snprintf(text, max, "acquire %s %.*s %" PRId64, key->name, (int)key_value(key).n,
			       key_value(key).bytes, key->new_ttl_ms);
	else if (change == CHANGE_UPDATE)
		(void)snprintf(text, max, "update %s %" PRId64, key->name, key->new_ttl_ms);
	else if (change == CHANGE_RELEASE)
		(void)snprintf(text, max, "release %s", key->name);
}

static bool matches(struct slice reply, const char *expected) {
	const size_t n = strcspn(expected, " ") + 1; /* of the code and its space */

	if (*expected != '-')
		return slice_equals(reply, slice_of(expected));
	return reply.n > n && !memcmp(reply.bytes, expected, n) &&
	       memmem(reply.bytes, reply.n, expected + n, strlen(expected + n)) &&
	       memchr(reply.bytes, '\n', reply.n) == reply.bytes + reply.n - 1;
}

void check(struct fixture *fixture, enum lock lock, const char *line, const char *reply, const char *change) {
	struct transaction transaction = {.prefix = "", .database = fixture->client.database};
	struct reply output = {.resp3 = fixture->client.resp3};
	struct request request;
	struct buffer input;
	const struct call call = {&fixture->gateway, &fixture->client,    &transaction, &request,
				  &output,           fixture->authorized, CALLER_CLIENT};
	char found[1024] = NONE;

	parse_line(line, &input, &request);
	describe_change(execute(fixture, &call, lock), &transaction, found, sizeof found);
	if (!matches(buffer_slice(&output.buffer), reply) || strcmp(found, change) != 0)
		fail_msg("%s (enum lock %d)\nexpected: %s; %s\nfound: %s; %.*s", line, lock, change, reply, found,
			 (int)output.buffer.n, output.buffer.bytes);
	transaction_clear(&transaction);
	buffer_deinit(&output.buffer);
	buffer_deinit(&input);
}
