/* SPDX-License-Identifier: Apache-2.0 */
/* The node's TLS mode and TLS identity. One instance serves the whole node, and it can change at run time.
 *
 * A cluster switches from plaintext to TLS through the modes accept, dial and require. Every node must reach one mode
 * before any node moves to the next. */
#ifndef LOCKD_IO_SECURITY_H
#define LOCKD_IO_SECURITY_H

#include "lockd/io/network/handshakes.h"
#include "tls/tls.h"

#include <pthread.h>
#include <stdatomic.h>

enum security_mode {
	SECURITY_OFF,
	SECURITY_ACCEPT,  /* accepts TLS and plaintext; connects to peers in plaintext */
	SECURITY_DIAL,    /* accepts TLS and plaintext; connects to peers with TLS */
	SECURITY_REQUIRE, /* accepts only TLS */
};

struct security {
	struct handshakes handshakes;
	atomic_bool reload_failed; /* the configured TLS settings or files were rejected, and older ones are in use */
	pthread_mutex_t lock;      /* protects the fields below */
	enum security_mode mode;
	struct tls_identity *identity; /* NULL: SECURITY_OFF */
};

/* The initial mode is SECURITY_OFF. */
void security_init(struct security *security);
/* All connections must be closed. */
void security_deinit(struct security *security);

/* Takes ownership of `identity`, which is NULL for SECURITY_OFF. Open connections are not affected. Only one thread may
 * call this function, and that thread may read `identity` in the struct without the lock. */
void security_change(struct security *security, enum security_mode mode, struct tls_identity *identity);

/* Returns false if TLS is off. */
bool security_get_validity(struct security *security, struct tls_validity *ret);
enum security_mode security_get_mode(struct security *security);
/* Create the TLS state of an inbound connection, or of an outbound one to "host:port". Both return NULL if TLS has been
 * switched off, or if out of memory. */
struct tls *security_accept(struct security *security, enum tls_callers callers);
struct tls *security_dial(struct security *security, const char *address);
/* Like tls_identity_knows_node(), with the current identity. */
bool security_knows_node(struct security *security, const char *principal);
/* Like tls_find_distrust(), with the current identity. */
const char *security_find_distrust(struct security *security, const struct tls *tls);

#endif
