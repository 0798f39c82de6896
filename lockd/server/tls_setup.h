/* SPDX-License-Identifier: Apache-2.0 */
/* Validates and applies the TLS settings of the configuration. Each function returns 0, or -1 with a message. */
#ifndef LOCKD_SERVER_TLS_SETUP_H
#define LOCKD_SERVER_TLS_SETUP_H

#include "lockd/server/config/config.h"
#include "shared_revocations.h"

enum { TLS_SETUP_REASON_BYTES_MAX = 704 };

/* At startup. A certificate that is for another host or outside its validity period is used with a warning, because the
 * node has no other. */
int tls_setup_start(const struct config *config, struct security *security, struct shared_revocations *shared,
		    char ret_why[TLS_SETUP_REASON_BYTES_MAX]);
/* On a running node. Such a certificate is rejected, unless the one in use has the same fault. After a failure, the
 * mode, the certificate and the key are unchanged, but a valid CA file and valid CRLs have been applied. */
int tls_setup_reload(const struct config *config, struct security *security, struct shared_revocations *shared,
		     char ret_why[TLS_SETUP_REASON_BYTES_MAX]);
/* For --check-config. Rejects such a certificate, and a revoked one. */
int tls_setup_check(const struct config *config, char ret_why[TLS_SETUP_REASON_BYTES_MAX]);

#endif
