/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/redis/prediction.h"

#include <stdlib.h>
#include <string.h>

enum { LEASES_MAX = 2 * REDIS_OVERLAPPING_MAX, VALUE_BYTES_MAX = 256 };

struct own_lease {
	struct own_lease *next;
	uint64_t token, ttl_version;
	int64_t until_ms;
	struct slice value; /* stored after the name */
	char name[];
};

static void remove_lease(struct own_lease **link) {
	struct own_lease *lease = *link;

	*link = lease->next;
	free(lease);
}

void prediction_deinit(struct prediction *prediction) {
	while (prediction->leases)
		remove_lease(&prediction->leases);
}

/* Also makes room for another lease, by removing the oldest one. */
void prediction_forget(struct prediction *prediction, const struct key *key) {
	size_t n = 1;

	for (struct own_lease **link = &prediction->leases; *link; link = &(*link)->next) {
		if (!strcmp((*link)->name, key->name) || n++ == LEASES_MAX) {
			remove_lease(link);
			return;
		}
	}
}

void prediction_note_lease(struct prediction *prediction, const struct key *key, uint64_t token, uint64_t ttl_version,
			   int64_t until_ms) {
	const struct slice value = key_value(key);
	const size_t name_bytes = strlen(key->name) + 1;
	struct own_lease *lease = value.n <= VALUE_BYTES_MAX ? malloc(sizeof *lease + name_bytes + value.n) : NULL;

	if (!lease)
		return;
	*lease = (struct own_lease){
		prediction->leases, token, ttl_version, until_ms, {lease->name + name_bytes, value.n}};
	memcpy(lease->name, key->name, name_bytes);
	memcpy(lease->name + name_bytes, value.bytes, value.n);
	prediction->leases = lease;
}

static const struct own_lease *find(const struct prediction *prediction, const struct key *key) {
	const struct own_lease *lease = prediction->leases;

	while (lease && strcmp(lease->name, key->name) != 0)
		lease = lease->next;
	return lease;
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
