/* SPDX-License-Identifier: Apache-2.0 */
/* Logs warnings about TLS files that expire soon, have expired, are revoked, or lack revocations. */
#ifndef LOCKD_SERVER_TLS_EXPIRY_H
#define LOCKD_SERVER_TLS_EXPIRY_H

#include "lockd/server/config/config.h"
#include "tls/expiry_warning.h"

/* The last warning about each file. Starts zeroed. */
struct tls_expiry {
	struct tls_warning certificate, ca, crl, revocation, missing;
};

/* Call regularly. Each warning is repeated daily. `now` is in seconds since the Unix epoch. */
void tls_expiry_warn(struct tls_expiry *expiry, const struct config *config, const struct tls_validity *validity,
		     int64_t now);

#endif
