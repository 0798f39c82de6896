/* SPDX-License-Identifier: Apache-2.0 */
/* Migrated sessions (`guest`). When a slot moves, each session's rows in that slot become a session in the target
 * group. It is identified by nonce, slot and slot generation, and can hold locks only in that slot. */
#include "lockd/state/machine.h"

#include <lockd/status.h>

struct session *guest_find(const struct state *state, const uint8_t *nonce, const Command__Guest *migrated) {
	struct session key = {.guest = 1 + migrated->slot, .stay = migrated->stay};

	memcpy(key.nonce, nonce, sizeof(key.nonce));
	return RB_FIND(session_nonces, (struct session_nonces *)&state->nonces, &key);
}

/* Iterates over the migrated sessions of a slot. Pass NULL to get the first one. */
struct session *guest_next(const struct state *state, uint32_t slot, struct session *migrated) {
	struct session key = {.guest = 1 + slot};

	migrated = migrated ? RB_NEXT(session_nonces, NULL, migrated)
			    : RB_NFIND(session_nonces, (struct session_nonces *)&state->nonces, &key);
	return migrated && migrated->guest == key.guest ? migrated : NULL;
}

/* The caller has checked that this group owns the slot. */
void guest_open(struct state *state, struct state_text principal, const Command__Open *open) {
	const Command__Guest *name = open->guest;
	struct session *migrated = guest_find(state, open->nonce.data, name);

	/* The current generation and later ones are reserved for sessions that future moves will create. */
	if (name->stay >= state->counters[name->slot].place.stay)
		outcome_answer(state, 0, 0, LOCKD_INVALID, state->revision);
	else if (name->wish == COMMAND__GUEST__WISH__FIND && !migrated)
		outcome_answer(state, 0, 0, LOCKD_SESSION_EXPIRED, state->revision);
	else if (name->wish == COMMAND__GUEST__WISH__FIND || name->wish == COMMAND__GUEST__WISH__HAVE)
		session_open(state, principal, open);
	else if (!migrated || migrated->detached)
		outcome_answer(state, 0, 0, LOCKD_OK, state->revision);
	else if (name->wish == COMMAND__GUEST__WISH__CLOSE)
		session_close(state, migrated, 0);
	else
		session_detach(state, migrated, 0);
}
