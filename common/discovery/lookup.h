/* SPDX-License-Identifier: Apache-2.0 */
/* Resolves host names to numeric addresses in the background.
 *
 * getaddrinfo() cannot be interrupted, and it can block for a minute if no name server responds. Each name is therefore
 * resolved on its own thread, which all requests for that name share. A caller can cancel its request without waiting.
 * The thread exits when the lookup finishes. The last successful result of each name is remembered for the whole
 * process, as a fallback for slow and failed lookups (address_queue.h). */
#ifndef COMMON_DISCOVERY_LOOKUP_H
#define COMMON_DISCOVERY_LOOKUP_H

#include <bsd/sys/queue.h>
#include <net/if.h>
#include <netinet/in.h>
#include <stddef.h>

enum {
	LOOKUP_HOST_BYTES_MAX = 256,                                           /* including the NUL */
	LOOKUP_NUMBER_BYTES_MAX = INET6_ADDRSTRLEN + sizeof "%" + IF_NAMESIZE, /* "fe80::1%eth0" */
	LOOKUP_ADDRESSES_MAX = 8, /* per name; further addresses are not tried */
	LOOKUP_THREADS_MAX = 32,  /* concurrent lookups; further names wait for a thread */
	LOOKUP_KEPT_S = 30,       /* a result without waiters is kept this long, for the next request only */
	LOOKUP_NAMES_MAX = 128,   /* remembered results; the one that was refreshed longest ago is forgotten first */
};

struct lookup_address {
	int family;                           /* AF_INET or AF_INET6 */
	char number[LOOKUP_NUMBER_BYTES_MAX]; /* without brackets */
};

struct lookup_answer {
	int error; /* 0, or a code of getaddrinfo() */
	size_t n;
	struct lookup_address addresses[LOOKUP_ADDRESSES_MAX]; /* in the order in which they should be tried */
};

typedef void lookup_fn(void *arg, const struct lookup_answer *answer);

/* A pending request. The caller owns it and keeps it alive until `done` is called or the request is cancelled. */
struct lookup {
	TAILQ_ENTRY(lookup) next;
	struct name *name; /* NULL: not waiting */
	lookup_fn *done;
	void *arg;
};

/* Returns 1 if the result is already in *ret, which is always the case for a numeric address. Returns 0 if `done` will
 * be called once, on another thread and with no lock held. Returns -EAGAIN or -ENOMEM if no thread or no memory is
 * available. */
int lookup_begin(struct lookup *lookup, const char *host, lookup_fn *done, void *arg, struct lookup_answer *ret);

/* Returns true if `done` will not be called, and false if it has been called or is being called. */
bool lookup_cancel(struct lookup *lookup);

/* Returns the last successful result for the name, however old it is. ret->n is 0 if there is none. */
void lookup_last_good(const char *host, struct lookup_answer *ret);

/* Blocks for up to `s_max` seconds. On a timeout, ret->error is EAI_AGAIN. */
void lookup_wait(const char *host, unsigned s_max, struct lookup_answer *ret);

/* Describes lookup_answer.error. The text is static. */
const char *lookup_error_text(int error);

#endif
