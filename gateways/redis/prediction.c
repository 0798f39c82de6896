/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/redis/prediction.h"

#include <stdlib.h>
#include <string.h>

#define HASH_NONFATAL_OOM 1
#include <uthash.h>

enum { LEASES_MAX = 1024, VALUE_BYTES_MAX = 256, PREDICTION_MS = 100, ACQUIRE_COUNTERS = 1 << 14 };

struct own_lease {
	UT_hash_handle hh;
	uint64_t token, ttl_version;
	int64_t noted_ms, until_ms;
	uint32_t acquires;  /* the key's counter at `noted_ms` */
	struct slice value; /* stored after the name */
	char name[];
};

/* Keys with the same hash share a counter, which costs only a read. */
static uint32_t *acquires_of(const struct key *key) {
	static uint32_t counters[ACQUIRE_COUNTERS];
	unsigned hash;

	HASH_VALUE(key->name, strlen(key->name), hash);
	return &counters[hash % ACQUIRE_COUNTERS];
}

void predictions_invalidate(const struct key *key) {
	++*acquires_of(key);
}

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
			   int64_t now_ms, int64_t until_ms) {
	const struct slice value = key_value(key);
	const size_t name_bytes = strlen(key->name) + 1;
	struct own_lease *lease = value.n <= VALUE_BYTES_MAX ? malloc(sizeof *lease + name_bytes + value.n) : NULL;

	if (!lease)
		return;
	*lease = (struct own_lease){.token = token,
				    .ttl_version = ttl_version,
				    .noted_ms = now_ms,
				    .until_ms = until_ms,
				    .acquires = *acquires_of(key)};
	lease->value = (struct slice){memcpy(lease->name + name_bytes, value.bytes, value.n), value.n};
	memcpy(lease->name, key->name, name_bytes);
	HASH_ADD_STR(prediction->leases, name, lease);
	if (!lease->hh.tbl)
		free(lease);
}

/* The third word is the value in DELIFEQ, and the number of keys in a script. */
static bool names_value(const struct request *request, struct slice value) {
	for (size_t i = request->n == 3 ? 2 : 3; i < request->n; i++)
		if (slice_equals(request->words[i], value))
			return true;
	return false;
}

bool prediction_apply_lease(const struct prediction *prediction, const struct request *request, struct key *key,
			    int64_t now_ms) {
	const struct own_lease *lease = find(prediction, key);

	if (!lease || now_ms >= lease->noted_ms + PREDICTION_MS || lease->acquires != *acquires_of(key) ||
	    !names_value(request, lease->value))
		return false;
	buffer_clear(&key->value, REDIS_BYTES_KEPT);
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
