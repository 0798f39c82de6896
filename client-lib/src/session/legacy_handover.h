/* SPDX-License-Identifier: Apache-2.0 */
/* Session handover across groups before state machine version 10, where the successor has to search the session lists.
 * The predecessor's sub-sessions have its ID as their parent. Those opened by an older library or before version 9 have no
 * parent, and are matched by the client's owner, host, pid, label and principal. */
#ifndef CLIENT_LIB_SESSION_LEGACY_HANDOVER_H
#define CLIENT_LIB_SESSION_LEGACY_HANDOVER_H

#include "client-lib/src/session/session.h"

#include <stddef.h>
#include <stdint.h>

struct lockd__predecessor {
	uint64_t opened;   /* the predecessor */
	uint8_t *identity; /* serialized client identity; NULL if there are no sub-sessions to find */
	size_t bytes;
};

/* All functions require the client's mutex. */

/* Reads the identity of the predecessor, which must still exist. */
enum lockd_status lockd__legacy_handover_find(struct lockd_client *client, uint64_t opened, int64_t deadline_us,
					      struct lockd__predecessor *ret);

/* Transfers the locks of the predecessor's sub-sessions to `successor`. */
enum lockd_status lockd__legacy_handover_inherit(const struct lockd__predecessor *predecessor,
						 struct lockd_session *successor, const char *secret,
						 int64_t deadline_us);

void lockd__legacy_handover_deinit(struct lockd__predecessor *predecessor);

#endif
