/* SPDX-License-Identifier: Apache-2.0 */
/* Records of the grants under prefixes with STATE_LOGGED, and of their ends. They are numbered from 1, and the last
 * number is replicated (state_group.grant_records). Each replica keeps the latest ones that it has applied itself. */
#ifndef LOCKD_STATE_LOCKS_GRANT_RECORD_H
#define LOCKD_STATE_LOCKS_GRANT_RECORD_H

#include "lockd/state/state.h"

enum { GRANT_RECORDS_MAX = 1 << 14 };

struct grant_record {
	struct state_event event;
	struct state_session holder;
	uint8_t texts[];
};

struct grant_records {
	struct state_text *prefixes; /* borrowed from the rules; sorted, and none begins with another */
	size_t n_prefixes;
	bool initials[UINT8_MAX + 1]; /* the first bytes that a logged name can have */
	struct grant_record **ring;   /* by number; NULL until the first record */
	size_t kept;
};

const struct grant_records *state_get_grant_records(const struct state *state);

/* Call after every change of the rules. */
void grant_records_find_prefixes(struct state *state);
/* Requires at least one prefix. */
bool grant_records_cover(const struct grant_records *records, struct state_text name);
/* The event's session must exist. */
void grant_records_add(struct state *state, struct state_event event);
void grant_records_deinit(struct grant_records *records);

#endif
