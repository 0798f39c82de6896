/* SPDX-License-Identifier: Apache-2.0 */
/* The locks that a sub-session acquired with lockd_acquire(), which returns no handle, indexed by slot and fencing
 * token. The library needs them to report recalls, and to decide whether a moved slot needs a lease in its new group. */
#ifndef CLIENT_LIB_SESSION_GRANTS_H
#define CLIENT_LIB_SESSION_GRANTS_H

#include <stdint.h>

struct lockd__granted {
	uint64_t token;   /* 0: the entry is unused */
	char *name;       /* owned */
	uint64_t listing; /* as in struct lockd_hold */
	uint32_t slot;
	bool wanted;
	bool releasing; /* the program has asked to release it */
};

struct lockd__grants {
	struct lockd__granted *places;
	uint32_t n, n_max; /* n_max is a power of 2, or 0 */
	bool incomplete;   /* a grant was not recorded for lack of memory */
};

/* The results of these two functions are valid until the set changes. lockd__grants_add() returns NULL if out of memory. */
struct lockd__granted *lockd__grants_add(struct lockd__grants *grants, uint32_t slot, uint64_t token, const char *name);
struct lockd__granted *lockd__grants_find(const struct lockd__grants *grants, uint32_t slot, uint64_t token);
/* Whether there is a grant that the program has not asked to release. */
bool lockd__grants_any(const struct lockd__grants *grants);
/* Returns false if there is no such grant. Other grants may move into the vacated entry. */
bool lockd__grants_remove(struct lockd__grants *grants, uint32_t slot, uint64_t token);
/* Moves all grants of the slot. */
void lockd__grants_hand_over(struct lockd__grants *from, struct lockd__grants *to, uint32_t slot);
void lockd__grants_deinit(struct lockd__grants *grants);

#endif
