/* SPDX-License-Identifier: Apache-2.0 */
/* A hash table with linear probing and deletion by reinsertion. At least half of the entries are unused. */
#include "client-lib/src/session/grants.h"

#include <stdlib.h>
#include <string.h>

enum { PLACES_FIRST = 2 };

/* Returns the grant's entry, or the unused entry where it belongs. The hash includes the slot, because the tokens of
 * all slots start at the same number. */
static struct lockd__granted *seek(const struct lockd__grants *grants, uint32_t slot, uint64_t token) {
	uint32_t at = (uint32_t)(((token << 10) + slot) * 0x9e3779b97f4a7c15U >> 32);

	for (;; at++) {
		struct lockd__granted *place = &grants->places[at & (grants->n_max - 1)];

		if (place->token == 0 || (place->token == token && place->slot == slot))
			return place;
	}
}

static bool grow(struct lockd__grants *grants) {
	struct lockd__grants grown = *grants;

	grown.n_max = grants->n_max ? 2 * grants->n_max : PLACES_FIRST;
	grown.places = calloc(grown.n_max, sizeof *grown.places);
	if (!grown.places)
		return false;
	for (uint32_t i = 0; i < grants->n_max; i++)
		if (grants->places[i].token)
			*seek(&grown, grants->places[i].slot, grants->places[i].token) = grants->places[i];
	free(grants->places);
	*grants = grown;
	return true;
}

/* Takes ownership of the name. */
static struct lockd__granted *insert(struct lockd__grants *grants, struct lockd__granted grant) {
	struct lockd__granted *place;

	if (!grant.name || (grants->n >= grants->n_max / 2 && !grow(grants))) {
		free(grant.name);
		grants->incomplete = true;
		return NULL;
	}
	place = seek(grants, grant.slot, grant.token);
	if (place->token)
		free(place->name);
	else
		grants->n++;
	*place = grant;
	return place;
}

struct lockd__granted *lockd__grants_add(struct lockd__grants *grants, uint32_t slot, uint64_t token,
					 const char *name) {
	return token ? insert(grants, (struct lockd__granted){.token = token, .slot = slot, .name = strdup(name)})
		     : NULL;
}

struct lockd__granted *lockd__grants_find(const struct lockd__grants *grants, uint32_t slot, uint64_t token) {
	struct lockd__granted *place = grants->n > 0 ? seek(grants, slot, token) : NULL;

	return place && place->token ? place : NULL;
}

bool lockd__grants_any(const struct lockd__grants *grants) {
	for (uint32_t i = 0; i < grants->n_max; i++)
		if (grants->places[i].token && !grants->places[i].releasing)
			return true;
	return grants->incomplete;
}

/* The entries after the gap are inserted again. */
bool lockd__grants_remove(struct lockd__grants *grants, uint32_t slot, uint64_t token) {
	struct lockd__granted *place = lockd__grants_find(grants, slot, token);

	if (!place)
		return false;
	free(place->name);
	place->token = 0;
	grants->n--;
	for (;;) {
		struct lockd__granted behind;

		place = &grants->places[(uint32_t)(place + 1 - grants->places) & (grants->n_max - 1)];
		if (place->token == 0)
			return true;
		behind = *place;
		place->token = 0;
		*seek(grants, behind.slot, behind.token) = behind;
	}
}

void lockd__grants_hand_over(struct lockd__grants *from, struct lockd__grants *to, uint32_t slot) {
	for (uint32_t i = 0; i < from->n_max; i++) {
		while (from->places[i].token && from->places[i].slot == slot) {
			(void)insert(to, from->places[i]);
			from->places[i].name = NULL;
			(void)lockd__grants_remove(from, slot, from->places[i].token);
		}
	}
}

void lockd__grants_deinit(struct lockd__grants *grants) {
	for (uint32_t i = 0; i < grants->n_max; i++)
		if (grants->places[i].token)
			free(grants->places[i].name);
	free(grants->places);
	*grants = (struct lockd__grants){0};
}
