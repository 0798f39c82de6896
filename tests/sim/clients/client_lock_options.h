/* SPDX-License-Identifier: Apache-2.0 */
/* Simulated client behaviour that needs state machine version 4: shared, multi-lock and cached locks, recalls, session
 * handover and admin operations. */
#ifndef TESTS_SIM_CLIENT_LOCK_OPTIONS_H
#define TESTS_SIM_CLIENT_LOCK_OPTIONS_H

#include "api/client.pb-c.h"
#include "tests/sim/clients/client.h"

/* Adds random options, and possibly more locks, to an ACQUIRE. */
void client_terms_draw(struct sim *sim, struct client *client, struct client_request *request);
/* Whether the client should now release a hold that was acquired with options. */
bool client_terms_are_over(const struct sim *sim, const struct client *client, const struct client_hold *hold);
void client_terms_work(struct sim *sim, struct client *client);
/* Sometimes turns an OPEN into a request to inherit another client's session. */
void client_terms_make_heir(struct sim *sim, struct client *client, struct client_request *request);
void client_terms_inherited(struct sim *sim, struct client *client, const Client__Reply *reply);
/* Whether the grant in this reply has already been recalled. */
bool client_terms_recalled(const struct client_request *request, const Client__Reply *reply);
/* Handles an event of the recall subscription (ATTEND). */
void client_terms_event(struct client *client, const Client__Event *event);
/* Marks all holds as recalled. The leader refuses to renew the session until it releases what an operator has
 * revoked. */
void client_terms_recall_all(struct client *client);

/* Whether a request for the lock `first` with these options includes `lock`. */
static inline bool client_terms_name(const struct client_terms *terms, uint32_t first, uint32_t lock) {
	return first == lock || terms->more >> lock & 1;
}

/* Some requests with max-hold act as an early stage of a multi-lock request. */
static inline bool client_terms_are_staged(const struct client_terms *terms) {
	return terms->hold_ms % 4 == 1 && !terms->keep;
}

#endif
