/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/redis/prediction.h"

void prediction_deinit(struct prediction *prediction) {
	buffer_deinit(&prediction->name);
	buffer_deinit(&prediction->value);
}

static void assign(struct buffer *buffer, struct slice bytes) {
	buffer_clear(buffer);
	buffer_append(buffer, bytes.bytes, bytes.n);
}

void prediction_note_grant(struct prediction *prediction, const struct key *key, uint64_t token, int64_t started_ms) {
	assign(&prediction->name, slice_of(key->name));
	assign(&prediction->value, key_value(key));
	prediction->uncontended = true;
	prediction->token = token;
	prediction->until_ms = prediction->name.failed || prediction->value.failed ? 0 : started_ms + key->new_ttl_ms;
}

enum key_change prediction_apply(const struct prediction *prediction, struct key *key, int64_t now_ms) {
	if (now_ms < prediction->until_ms && slice_equals(slice_of(key->name), buffer_slice(&prediction->name))) {
		assign(&key->value, buffer_slice(&prediction->value));
		key->state = KEY_LEASE;
		key->token = prediction->token;
		return key->value.failed ? CHANGE_NONE : CHANGE_RELEASE;
	}
	key->state = KEY_FREE;
	return prediction->uncontended ? CHANGE_ACQUIRE : CHANGE_NONE;
}
