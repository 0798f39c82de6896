/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/fuzz/random_message.h"

#include "api/limits.h"

#include <string.h>

enum { DEPTH_MAX = 6, VARINT_BYTES_MAX = 10 };

struct maker {
	struct prng *prng;
	const struct random_message_numbers *numbers;
};

struct output {
	uint8_t *bytes;
	size_t n, room;
};

static bool put(struct output *output, const void *bytes, size_t n) {
	if (n > output->room - output->n)
		return false;
	if (n > 0)
		memcpy(output->bytes + output->n, bytes, n);
	output->n += n;
	return true;
}

static bool put_number(struct output *output, uint64_t value) {
	uint8_t bytes[VARINT_BYTES_MAX];
	size_t n = 0;

	for (; value >= 128; value >>= 7)
		bytes[n++] = (uint8_t)(value | 128);
	bytes[n++] = (uint8_t)value;
	return put(output, bytes, n);
}

static uint64_t any_number(struct maker *maker) {
	if (maker->numbers->n > 0 && prng_chance(maker->prng, 500000))
		return maker->numbers->numbers[prng_range(maker->prng, 0, maker->numbers->n - 1)];
	if (prng_chance(maker->prng, 700000))
		return prng_range(maker->prng, 0, 5);
	return prng_next(maker->prng) >> prng_range(maker->prng, 0, 63);
}

static bool put_bytes(struct maker *maker, struct output *output) {
	static const char *const texts[] = {"",          "a",    "b",        "jobs/nightly", "jobs/",
					    "host:7600", "{a}b", "\xc3\xa4", "\n",           "\xff"};
	uint8_t uuid[LIMIT_UUID_BYTES];
	const char *text;

	if (prng_chance(maker->prng, 300000)) {
		memset(uuid, (int)prng_range(maker->prng, 1, 3), sizeof uuid);
		return put_number(output, sizeof uuid) && put(output, uuid, sizeof uuid);
	}
	text = texts[prng_range(maker->prng, 0, sizeof texts / sizeof *texts - 1)];
	return put_number(output, strlen(text)) && put(output, text, strlen(text));
}

static void make(struct maker *maker, const ProtobufCMessageDescriptor *schema, unsigned depth, struct output *output);

/* The length precedes the contents, so the nested message is built in a separate buffer. */
static bool put_message(struct maker *maker, const ProtobufCMessageDescriptor *schema, unsigned depth,
			struct output *output) {
	uint8_t bytes[2048];
	struct output inner = {.bytes = bytes, .room = sizeof bytes >> depth};

	if (depth < DEPTH_MAX)
		make(maker, schema, depth + 1, &inner);
	return put_number(output, inner.n) && put(output, bytes, inner.n);
}

static bool put_packed(struct maker *maker, struct output *output) {
	uint8_t bytes[4 * VARINT_BYTES_MAX];
	struct output inner = {.bytes = bytes, .room = sizeof bytes};

	for (uint64_t left = prng_range(maker->prng, 0, 4); left > 0; left--)
		(void)put_number(&inner, any_number(maker));
	return put_number(output, inner.n) && put(output, bytes, inner.n);
}

static bool put_field(struct maker *maker, const ProtobufCFieldDescriptor *field, unsigned depth,
		      struct output *output) {
	bool repeats = field->label == PROTOBUF_C_LABEL_REPEATED;

	switch (field->type) {
	case PROTOBUF_C_TYPE_BYTES: return put_number(output, field->id << 3 | 2) && put_bytes(maker, output);
	case PROTOBUF_C_TYPE_MESSAGE:
		return put_number(output, field->id << 3 | 2) && put_message(maker, field->descriptor, depth, output);
	default:
		if (repeats)
			return put_number(output, field->id << 3 | 2) && put_packed(maker, output);
		return put_number(output, field->id << 3) && put_number(output, any_number(maker));
	}
}

/* A field that does not fit is omitted. */
static void add_field(struct maker *maker, const ProtobufCFieldDescriptor *field, unsigned depth,
		      struct output *output) {
	size_t before = output->n;

	if (!put_field(maker, field, depth, output))
		output->n = before;
}

static bool is_body(const ProtobufCFieldDescriptor *field) {
	return (field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0;
}

/* Returns a random field of the message's oneof, or NULL if it has none. */
static const ProtobufCFieldDescriptor *any_body(struct maker *maker, const ProtobufCMessageDescriptor *schema) {
	uint64_t n = 0, chosen;

	for (unsigned i = 0; i < schema->n_fields; i++)
		n += is_body(&schema->fields[i]);
	if (n == 0)
		return NULL;
	chosen = prng_range(maker->prng, 0, n - 1);
	for (unsigned i = 0;; i++)
		if (is_body(&schema->fields[i]) && chosen-- == 0)
			return &schema->fields[i];
}

static void make(struct maker *maker, const ProtobufCMessageDescriptor *schema, unsigned depth, struct output *output) {
	const ProtobufCFieldDescriptor *body = any_body(maker, schema);

	for (unsigned i = 0; i < schema->n_fields; i++) {
		const ProtobufCFieldDescriptor *field = &schema->fields[i];
		bool again = field->label == PROTOBUF_C_LABEL_REPEATED && field->type >= PROTOBUF_C_TYPE_BYTES;

		if (is_body(field) ? field != body : prng_chance(maker->prng, 300000))
			continue;
		do
			add_field(maker, field, depth, output);
		while (again && prng_chance(maker->prng, 400000));
	}
}

size_t random_message_make(struct prng *prng, const ProtobufCMessageDescriptor *schema,
			   const struct random_message_numbers *numbers, uint8_t *out, size_t room) {
	struct maker maker = {.prng = prng, .numbers = numbers};
	struct output output = {.bytes = out, .room = room};

	make(&maker, schema, 0, &output);
	return output.n;
}

size_t random_message_make_body(struct prng *prng, const ProtobufCMessageDescriptor *schema,
				const struct random_message_numbers *numbers, uint8_t *out, size_t room) {
	struct maker maker = {.prng = prng, .numbers = numbers};
	struct output output = {.bytes = out, .room = room};

	add_field(&maker, any_body(&maker, schema), 0, &output);
	return output.n;
}
