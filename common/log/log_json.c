/* SPDX-License-Identifier: Apache-2.0 */
#include "log_json.h"

#include "api/text.h"

#include <stdio.h>
#include <string.h>

enum { PAIRS_MAX = 32, RESERVED_KEYS = 3 };

struct pair {
	const char *key, *value;
	size_t key_bytes, value_bytes;
	bool quoted; /* a backslash in the value escapes a quote or another backslash */
};

static bool is_escape(const char *text) {
	return text[0] == '\\' && (text[1] == '"' || text[1] == '\\');
}

/* Returns the end of the pair at `text`, or NULL if no pair starts there. A line can be truncated within quotes. */
static const char *parse_pair(const char *text, struct pair *ret) {
	size_t key_bytes = strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789_-");
	const char *value, *end;
	bool quoted;

	if (key_bytes == 0 || text[key_bytes] != '=')
		return NULL;
	quoted = text[key_bytes + 1] == '"';
	value = text + key_bytes + 1 + quoted;
	for (end = value; *end && *end != (quoted ? '"' : ' ');)
		end += quoted && is_escape(end) ? 2 : 1;
	*ret = (struct pair){text, value, key_bytes, (size_t)(end - value), quoted};
	return end + (*end == '"');
}

static bool has_key(const struct pair *pairs, size_t n, const struct pair *pair) {
	for (size_t i = 0; i < n; i++)
		if (pairs[i].key_bytes == pair->key_bytes && memcmp(pairs[i].key, pair->key, pair->key_bytes) == 0)
			return true;
	return false;
}

/* Writes the pair with a leading `separator`. Invalid UTF-8 becomes U+FFFD. */
static char *write_pair(char *out, char separator, const struct pair *pair) {
	*out++ = separator;
	*out++ = '"';
	out = stpcpy(mempcpy(out, pair->key, pair->key_bytes), "\":\"");
	for (const char *at = pair->value, *end = at + pair->value_bytes; at < end;) {
		unsigned char byte;
		size_t n;

		at += pair->quoted && is_escape(at);
		byte = (unsigned char)*at;
		n = text_decode(at, (size_t)(end - at), &(uint32_t){0});
		if (n == 0) {
			out += snprintf(out, sizeof "\\ufffd", "\\u%04x", byte < 0x80 ? byte : 0xfffd);
			at++;
			continue;
		}
		if (byte == '"' || byte == '\\')
			*out++ = '\\';
		out = mempcpy(out, at, n);
		at += n;
	}
	*out++ = '"';
	return out;
}

size_t log_json_format(const char *time, const char *level, const char *line, char *out) {
	struct pair pairs[PAIRS_MAX] = {{"time", time, strlen("time"), strlen(time), false},
					{"level", level, strlen("level"), strlen(level), false},
					{"message", line, strlen("message"), strlen(line), false}};
	struct pair *message = &pairs[RESERVED_KEYS - 1];
	bool covered = true;
	size_t n = RESERVED_KEYS;
	char *end = out;

	for (const char *at = line; *at; at += strspn(at, " ")) {
		struct pair pair;
		const char *next = parse_pair(at, &pair);

		if (next && n < PAIRS_MAX && !has_key(pairs, n, &pair))
			pairs[n++] = pair;
		else if (n > RESERVED_KEYS)
			covered = false;
		at = next ? next : at + strcspn(at, " ");
	}
	if (covered && n > RESERVED_KEYS && pairs[RESERVED_KEYS].key > line) {
		message->value_bytes = (size_t)(pairs[RESERVED_KEYS].key - line);
		while (message->value_bytes > 0 && strchr(": ", line[message->value_bytes - 1]))
			message->value_bytes--;
	}
	for (size_t i = 0; i < n; i++)
		end = write_pair(end, i == 0 ? '{' : ',', &pairs[i]);
	*end++ = '}';
	return (size_t)(end - out);
}
