/* SPDX-License-Identifier: Apache-2.0 */
/* A cache of TLS session tickets, with which a later connection to the same address resumes the TLS session. Call these
 * functions only inside the exit guard (exit_guard.h). */
#ifndef TLS_TICKET_H
#define TLS_TICKET_H

#include <openssl/ssl.h>
#include <pthread.h>

enum { TICKET_ADDRESS_BYTES_MAX = 256, TICKETS_MAX = 16 };

struct tickets {
	pthread_mutex_t lock;
	struct ticket {
		char address[TICKET_ADDRESS_BYTES_MAX]; /* "": the entry is unused */
		SSL_SESSION *session;
	} all[TICKETS_MAX];
	unsigned next; /* the entry that the next new address replaces */
};

void tickets_init(struct tickets *tickets);
void tickets_deinit(struct tickets *tickets);
/* Takes ownership of the session, which replaces any older one for that address. NULL removes the address's ticket. */
void tickets_put(struct tickets *tickets, const char *address, SSL_SESSION *session);
/* Makes the connection resume its TLS session, if a ticket exists and the peer certificate in it is still valid. */
void tickets_use(struct tickets *tickets, const char *address, SSL *ssl);

#endif
