/* SPDX-License-Identifier: Apache-2.0 */
/* Recalls and revocations of locks that were acquired with lockd_acquire(). */
#ifndef CLIENT_LIB_SESSION_GRANT_RECALL_H
#define CLIENT_LIB_SESSION_GRANT_RECALL_H

#include "client-lib/src/rpc/request.h"

/* A callback that is due. It is freed with free(). */
struct lockd__notice {
	TAILQ_ENTRY(lockd__notice) link; /* client->notices */
	struct lockd_session *whole;
	uint64_t token;
	enum lockd_recall recall;
	char name[];
};

TAILQ_HEAD(lockd__notices, lockd__notice);

/* All functions require the client's mutex. */

/* Records the lock that `request` has acquired. */
void lockd__grant_begin(struct lockd_session *session, const struct lockd__request *request);
/* Returns false if the event concerns no such lock of the sub-session. */
bool lockd__grant_notify(struct lockd_session *session, const Client__Event *event, enum lockd_recall recall);

/* The two steps of a listing (recall_subscription.h): for each page, and after the last one. */
void lockd__grants_confirm(struct lockd_session *session, const Client__Reply *page);
void lockd__grants_revoke_unlisted(struct lockd_session *session);

/* Discards the callbacks that are due for the session. */
void lockd__notices_discard(struct lockd_session *whole);

#endif
