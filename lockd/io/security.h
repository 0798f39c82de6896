/* SPDX-License-Identifier: Apache-2.0 */
/* The node's TLS mode and TLS identity. One instance serves the whole node, and it can change at run time.
 *
 * A cluster switches from plaintext to TLS through the modes accept, dial and require. Every node must reach one mode
 * before any node moves to the next. */
#ifndef LOCKD_IO_SECURITY_H
#define LOCKD_IO_SECURITY_H

#include "lockd/io/handshakes.h"
#include "tls/tls.h"

#include <pthread.h>

enum security_mode {
	SECURITY_OFF,
	SECURITY_ACCEPT,  /* takes both, calls other nodes plain */
	SECURITY_DIAL,    /* takes both, calls them with TLS */
	SECURITY_REQUIRE, /* takes only TLS */
};

struct security {
	struct handshakes handshakes;
	pthread_mutex_t lock; /* protects all below */
	enum security_mode mode;
	struct tls_identity *identity; /* NULL: SECURITY_OFF */
};

/* Off. */
void security_init(struct security *security);
/* All connections must be gone. */
void security_deinit(struct security *security);

/* Reads the files again, whose names may have stayed the same, and takes all of it over: 0, or -EINVAL with a sentence, and
 * nothing has changed. Connections that stand are left alone. */
int security_change(struct security *security, enum security_mode mode, const struct tls_files *files,
		    char ret_why[TLS_REASON_BYTES_MAX]);

/* As tls_identity_end() and tls_identity_crl_end(); INT64_MAX without TLS. */
void security_get_ends(struct security *security, int64_t *ret_end, int64_t *ret_crl_end);
enum security_mode security_get_mode(struct security *security);
/* For somebody who connected, or to the address "host:port". NULL: there is no TLS any more, or no memory. */
struct tls *security_accept(struct security *security, enum tls_callers callers);
struct tls *security_dial(struct security *security, const char *address);
/* The certificate of this connection has been revoked since. */
bool security_has_revoked(struct security *security, const struct tls *tls);

#endif
