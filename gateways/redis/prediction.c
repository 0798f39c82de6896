/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/redis/prediction.h"

#include <stdlib.h>
#include <string.h>

#define HASH_NONFATAL_OOM 1
#include <uthash.h>

enum { LEASES_MAX = 1024, VALUE_BYTES_MAX = 256 };

struct own_lease {
	UT_hash_handle hh;
	uint64_t token, ttl_version;
	int64_t until_ms;
	struct slice value; /* stored after the name */
	char name[];
};

static struct own_lease *find(const struct prediction *prediction, const struct key *key) {
	struct own_lease *lease;

	HASH_FIND_STR(prediction->leases, key->name, lease);
	return lease;
}

static void remove_lease(struct prediction *prediction, struct own_lease *lease) {
	HASH_DEL(prediction->leases, lease);
	free(lease);
}

void prediction_deinit(struct prediction *prediction) {
	while (prediction->leases)
		remove_lease(prediction, prediction->leases);
}

void prediction_forget(struct prediction *prediction, const struct key *key, int64_t now_ms) {
	struct own_lease *lease = find(prediction, key);

	if (lease)
		remove_lease(prediction, lease);
	/* Other connections may have released the oldest leases. */
	while ((lease = prediction->leases) && (HASH_COUNT(lease) == LEASES_MAX || lease->until_ms <= now_ms))
		remove_lease(prediction, lease);
}

void prediction_note_lease(struct prediction *prediction, const struct key *key, uint64_t token, uint64_t ttl_version,
			   int64_t until_ms) {
	const struct slice value = key_value(key);
	const size_t name_bytes = strlen(key->name) + 1;
	struct own_lease *lease = value.n <= VALUE_BYTES_MAX ? malloc(sizeof *lease + name_bytes + value.n) : NULL;

	if (!lease)
		return;
	*lease = (struct own_lease){.token = token, .ttl_version = ttl_version, .until_ms = until_ms};
	lease->value = (struct slice){memcpy(lease->name + name_bytes, value.bytes, value.n), value.n};
	memcpy(lease->name, key->name, name_bytes);
	HASH_ADD_STR(prediction->leases, name, lease);
	if (!lease->hh.tbl)
		free(lease);
}

bool prediction_apply_lease(const struct prediction *prediction, struct key *key, int64_t now_ms) {
	const struct own_lease *lease = find(prediction, key);

	if (!lease || now_ms >= lease->until_ms)
		return false;
	buffer_clear(&key->value);
	buffer_append(&key->value, lease->value.bytes, lease->value.n);
	key->state = KEY_LEASE;
	key->token = lease->token;
	key->ttl_version = lease->ttl_version;
	return !key->value.failed;
}

bool prediction_is_own(const struct prediction *prediction, const struct key *key) {
	const struct own_lease *lease = find(prediction, key);

	return lease && lease->token == key->token && lease->ttl_version == key->ttl_version;
}
