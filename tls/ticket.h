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
		char address[TICKET_ADDRESS_BYTES_MAX]; /* "": free */
		SSL_SESSION *session;
	} all[TICKETS_MAX];
	unsigned next; /* gives way when all are taken */
};

void tickets_init(struct tickets *tickets);
void tickets_deinit(struct tickets *tickets);
/* Takes the session, in the place of an older one for that address. NULL: forget it. */
void tickets_put(struct tickets *tickets, const char *address, SSL_SESSION *session);
/* Lets the connection resume, if there is a ticket and the certificate behind it still counts. */
void tickets_use(struct tickets *tickets, const char *address, SSL *ssl);

#endif
