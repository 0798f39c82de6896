/* SPDX-License-Identifier: Apache-2.0 */
/* What simulated programs do since machine version 4: they share locks, take several, keep them between uses, are asked
 * for them, leave them to each other; and operators give orders. */
#ifndef TESTS_SIM_CLIENT_LOCK_OPTIONS_H
#define TESTS_SIM_CLIENT_LOCK_OPTIONS_H

#include "api/client.pb-c.h"
#include "tests/sim/client.h"

/* Makes more of an ACQUIRE than one lock alone. */
void client_terms_draw(struct sim *sim, struct client *client, struct client_request *request);
/* Whether a hold that is bound to terms is to be given back. */
bool client_terms_are_over(const struct sim *sim, const struct client *client, const struct client_hold *hold);
void client_terms_work(struct sim *sim, struct client *client);
/* Asks for what another session left, instead of OPEN. */
void client_terms_make_heir(struct sim *sim, struct client *client, struct client_request *request);
void client_terms_inherited(struct sim *sim, struct client *client, const Client__Reply *reply);
/* Somebody waits for what is granted here. */
bool client_terms_recalled(const struct client_request *request, const Client__Reply *reply);
/* To an ATTEND. */
void client_terms_event(struct client *client, const Client__Event *event);
/* The session is not renewed until what an operator wants is given back. */
void client_terms_recall_all(struct client *client);

/* Also of others than `lock`. */
static inline bool client_terms_name(const struct client_terms *terms, uint32_t first, uint32_t lock) {
	return first == lock || terms->more >> lock & 1;
}

/* Some requests with max-hold act as an early stage of a multi-lock request. */
static inline bool client_terms_are_staged(const struct client_terms *terms) {
	return terms->hold_ms % 4 == 1 && !terms->keep;
}

#endif
