/* SPDX-License-Identifier: Apache-2.0 */
/* Carries certificate revocation lists (CRLs) between the peers and the main thread, which verifies and stores them
 * (lockd/server/shared_revocations.h). The event loop only copies bytes.
 *
 * A node sends its CRLs on each new TLS connection and after each change, and the recipient replies with its own. The
 * reply repeats lists that the node has ignored, because it did not trust their CA or had sharing switched off. */
#ifndef LOCKD_PEERS_CRL_EXCHANGE_H
#define LOCKD_PEERS_CRL_EXCHANGE_H

#include "api/frame.h"
#include "tls/tls.h"

#include <pthread.h>
#include <signal.h>

struct link;

/* Raised when CRLs have arrived. A process that does not wait for this signal ignores it. */
enum { CRL_EXCHANGE_SIGNAL = SIGURG };

/* The state of an outbound connection. Starts zeroed. */
struct crl_link {
	bool reply_owed;
	uint64_t version; /* of the last offer that was sent */
};

struct crl_offer {
	uint64_t version;
	bool enabled;
	struct buffer pem;
};

struct crl_delivery {
	struct crl_delivery *next;
	uint32_t peer;
	struct buffer pem; /* points to `bytes` */
	uint8_t bytes[];
};

struct crl_exchange {
	struct crl_offer current; /* only for the event loop */

	pthread_mutex_t lock;            /* protects the fields below */
	struct crl_offer next;           /* newer than `current` if the versions differ */
	struct crl_delivery *deliveries; /* the latest one of each peer */
};

void crl_exchange_init(struct crl_exchange *exchange);
void crl_exchange_deinit(struct crl_exchange *exchange);

/* ---- For the main thread ---- */

/* Replaces the CRLs to send with a copy of `pem`, from the next crl_exchange_adopt_offer() on. With NULL, the node
 * neither sends nor accepts any. */
void crl_exchange_offer(struct crl_exchange *exchange, const struct buffer *pem);
/* Returns NULL if nothing has arrived. The caller frees the result. */
struct crl_delivery *crl_exchange_take(struct crl_exchange *exchange);

/* ---- For the event loop ---- */

void crl_exchange_adopt_offer(struct crl_exchange *exchange);
/* Appends the CRLs to an outbound connection if they are due. */
void crl_exchange_send(struct crl_exchange *exchange, struct link *link);
void crl_exchange_receive(struct crl_exchange *exchange, struct link *link, const struct frame *frame);

#endif
