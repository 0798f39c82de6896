/* SPDX-License-Identifier: Apache-2.0 */
/* The union of all CRLs that the node has read from tls-crl or received from its peers. Only the main thread uses this
 * module, so signature checks and file I/O stay off the event loop. */
#ifndef LOCKD_SERVER_SHARED_REVOCATIONS_H
#define LOCKD_SERVER_SHARED_REVOCATIONS_H

#include "lockd/io/network/security.h"
#include "lockd/peers/crl_exchange.h"

struct shared_revocations {
	struct crl_exchange exchange;
	const char *directory; /* the data directory; borrowed */
	bool enabled;          /* share-revocations */
	struct tls_crl_union lists;
	uint64_t trusted_cas; /* when `lists` were last offered to the peers */
	bool offer_due;
	bool store_due;
	int store_error; /* of the last attempt; 0 or a negative errno */
};

/* Reads the stored lists. They are verified when they are first applied. */
void shared_revocations_init(struct shared_revocations *shared, const char *directory, bool enabled);
void shared_revocations_deinit(struct shared_revocations *shared);

/* Adds the CRLs of a new identity to the union, drops those of CAs that it does not trust, and makes it enforce the
 * rest. Call this for each identity before security_change(). Does nothing if `identity` is NULL. */
void shared_revocations_apply(struct shared_revocations *shared, struct tls_identity *identity);
/* Changes share-revocations. Switching it off forgets the lists. */
void shared_revocations_enable(struct shared_revocations *shared, struct security *security, bool enabled);
/* Enforces the lists that peers have sent, and offers any changes to the peers. Returns true if the event loop must then
 * check its connections and adopt the offer. */
bool shared_revocations_update(struct shared_revocations *shared, struct security *security);
/* Writes the lists if they have changed, or if the last attempt has failed. The data directory must be locked. */
void shared_revocations_store(struct shared_revocations *shared);

#endif
