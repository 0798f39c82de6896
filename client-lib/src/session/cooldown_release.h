/* SPDX-License-Identifier: Apache-2.0 */
/* Releases with a cooldown that are unconfirmed when their sub-session is closed. Closing a session releases its locks
 * without a cooldown, so the CLOSE request first repeats these releases, one at a time. It outlives the session's
 * handle, and so do they. If a lock's slot has moved, the request releases it in the migrated session. */
#ifndef CLIENT_LIB_SESSION_COOLDOWN_RELEASE_H
#define CLIENT_LIB_SESSION_COOLDOWN_RELEASE_H

#include "client-lib/src/rpc/request.h"

struct lockd__cooldown_release {
	uint64_t sequence; /* of the release */
	uint64_t target;   /* sequence of the acquire */
	uint32_t cooldown_ms;
	uint32_t slot;
	bool missed; /* the sub-session does not have the lock, but a migrated session may */
	bool done;
};

struct lockd__cooldown_releases {
	struct lockd__cooldown_release *current; /* the release that precedes the request's next close, or NULL */
	Client__SessionId migrated;              /* as last looked up; `opened` is 0 before that */
	enum lockd_status status;                /* the first failure */
	size_t n;
	struct lockd__cooldown_release releases[]; /* in order of sequence */
};

/* All functions require the client's mutex. */

/* Saves the sub-session's unfinished releases with a cooldown in part->cooldowns. Call it before ending its requests.
 * Returns false if out of memory. */
bool lockd__cooldown_releases_save(struct lockd_session *part);
/* Chooses the next release of a CLOSE request. Call it whenever the request turns to another session. */
void lockd__cooldown_releases_select(struct lockd__request *close);
/* Returns false if the reply belongs to the close itself. Otherwise the request is sent again for its next step. */
bool lockd__cooldown_releases_answered(struct lockd_client *client, struct lockd__request *close,
				       const Client__Reply *reply);

#endif
