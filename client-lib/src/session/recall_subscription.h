/* SPDX-License-Identifier: Apache-2.0 */
/* Recall subscriptions. The leader notifies a subscribed session when one of its locks is recalled or revoked (Attend in
 * api/proto/client.proto). Notifications can be lost with a connection, so every subscription starts with a paged listing
 * of the session's grants. A lock that the listing omits has been revoked. */
#ifndef CLIENT_LIB_SESSION_RECALL_SUBSCRIPTION_H
#define CLIENT_LIB_SESSION_RECALL_SUBSCRIPTION_H

#include "api/client.pb-c.h"

#include <bsd/sys/queue.h>
#include <bsd/sys/tree.h>
#include <stdint.h>

struct lockd__connection;
struct lockd__group;
struct lockd_client;
struct lockd_session;

/* The subscription of one sub-session. */
struct lockd__attention {
	bool wanted;
	bool inheriting; /* the listing is to create holds for the inherited grants that lack one */
	struct lockd__connection *connection; /* NULL until the subscription is sent */
	uint64_t frame_id;                    /* of the first page and of all events */
	uint64_t page_id;                     /* frame ID of the page that is awaited; 0: none is */
	uint64_t listing;                     /* identifies the latest listing that has begun; 0: none has */
	uint64_t revision;                    /* of the latest page */
	int64_t retry_us;
	RB_ENTRY(lockd_session) by_frame, by_page;
	TAILQ_ENTRY(lockd_session) unsent;
};

/* All subscriptions of a client. */
struct lockd__attending {
	RB_HEAD(lockd__attending_frames, lockd_session) by_frame;
	RB_HEAD(lockd__attending_pages, lockd_session) by_page;
	TAILQ_HEAD(, lockd_session) unsent;
};

/* All functions require the client's mutex. */

/* Subscribes the session. Does nothing if it is already subscribed. */
void lockd__recall_subscribe(struct lockd_session *session);
/* Replaces the session's subscription, if it has one, with a new one. */
void lockd__recall_resubscribe(struct lockd_session *session);
/* Call for each grant that arrives. A retried request can return a grant that was revoked before the subscription began. */
void lockd__recall_check_grant(struct lockd_session *session, uint64_t revision);
/* Call when the group has granted a hold. It may have refused the subscription just before its upgrade. */
void lockd__recall_retry_now(struct lockd_session *session);
void lockd__attend_end(struct lockd_session *session);
/* Sends pending subscriptions. Returns the time of the next retry. */
int64_t lockd__attend_flush(struct lockd_client *client, int64_t now_us);
/* Marks the subscriptions in `group` and on `connection` for resending. NULL matches any. */
void lockd__attend_put_back(struct lockd_client *client, const struct lockd__group *group,
			    const struct lockd__connection *connection);
/* Both return false if `frame_id` does not belong to a subscription. */
bool lockd__attend_answered(struct lockd_client *client, struct lockd__connection *connection, uint64_t frame_id,
			    const Client__Reply *reply);
bool lockd__attend_event(struct lockd_client *client, uint64_t frame_id, const Client__Event *event);

#endif
