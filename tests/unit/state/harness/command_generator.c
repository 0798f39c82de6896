/* SPDX-License-Identifier: Apache-2.0 */
#include "command_generator.h"

#include "api/limits.h"
#include "api/varint.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

struct writer {
	struct form_context *context;
	const char *form; /* the part that has not been read */
	uint8_t *out;
};

uint32_t form_random(struct form_context *context, uint32_t bound) {
	context->random = context->random * 6364136223846793005ULL + 1442695040888963407ULL;
	return (uint32_t)(context->random >> 33) % bound;
}

static uint64_t read_number(struct writer *writer) {
	uint64_t number;
	char *end;

	if (*writer->form == 'S' || *writer->form == 'Q')
		return *writer->form++ == 'S' ? writer->context->session : writer->context->sequence;
	number = strtoull(writer->form, &end, 10);
	assert(end > writer->form);
	writer->form = end;
	return number;
}

static const ProtobufCFieldDescriptor *read_field(struct writer *writer, const ProtobufCMessageDescriptor *schema) {
	size_t n = strcspn(writer->form, "={*");
	char name[64] = {0};

	assert(n < sizeof name);
	memcpy(name, writer->form, n);
	writer->form += n;
	return protobuf_c_message_descriptor_get_field_by_name(schema, name);
}

static void write_fields(struct writer *writer, const ProtobufCMessageDescriptor *schema, unsigned position);

/* `position` is the index in the enclosing list and determines the first byte of a text. */
static void write_value(struct writer *writer, const ProtobufCFieldDescriptor *field, unsigned position) {
	uint8_t *length;

	writer->form++;
	if (field->type != PROTOBUF_C_TYPE_MESSAGE && field->type != PROTOBUF_C_TYPE_BYTES) {
		writer->out = varint_put(writer->out, field->id << VARINT_KIND_BITS | VARINT_KIND_NUMBER);
		writer->out = varint_put(writer->out, read_number(writer));
		return;
	}
	length = varint_put(writer->out, field->id << VARINT_KIND_BITS | VARINT_KIND_SIZED);
	writer->out = length + 1;
	if (field->type == PROTOBUF_C_TYPE_MESSAGE) {
		write_fields(writer, field->descriptor, position);
		assert(*writer->form == '}');
		writer->form++;
	} else {
		for (uint64_t i = 0, n = read_number(writer); i < n; i++)
			*writer->out++ = (uint8_t)('0' + (i == 0 ? position % 64 : form_random(writer->context, 64)));
	}
	writer->out = varint_put_length(length, writer->out);
}

static void write_fields(struct writer *writer, const ProtobufCMessageDescriptor *schema, unsigned position) {
	while (*writer->form && *writer->form != '}') {
		const ProtobufCFieldDescriptor *field = read_field(writer, schema);
		const char *value;
		uint64_t n = 1;

		assert(field);
		if (*writer->form == '*') {
			writer->form++;
			n = 1 + (read_number(writer) - 1) * writer->context->list_percent / 100;
		}
		value = writer->form;
		for (unsigned i = 0; i < n; i++) {
			writer->form = value;
			write_value(writer, field, n > 1 ? i : position);
		}
		writer->form += strspn(writer->form, " ");
	}
}

Command__Command *form_generate(const char *form, struct form_context *context) {
	static uint8_t bytes[LIMIT_FRAME_BYTES_MAX];
	struct writer writer = {.context = context, .form = form, .out = bytes};
	Command__Command *command;

	write_fields(&writer, &command__command__descriptor, form_random(context, 64));
	command = command__command__unpack(NULL, (size_t)(writer.out - bytes), bytes);
	assert(command);
	return command;
}
