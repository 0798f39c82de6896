/* SPDX-License-Identifier: Apache-2.0 */
/* Resolves host names to numeric addresses in the background.
 *
 * getaddrinfo() cannot be interrupted, and it can block for a minute if no name server responds. Each name is therefore
 * resolved on its own thread, which all requests for that name share. A caller can cancel its request without waiting.
 * The thread exits when the lookup finishes. */
#ifndef NET_LOOKUP_H
#define NET_LOOKUP_H

#include <bsd/sys/queue.h>
#include <net/if.h>
#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>

enum {
	LOOKUP_HOST_BYTES_MAX = 256,                                           /* with the zero at the end */
	LOOKUP_NUMBER_BYTES_MAX = INET6_ADDRSTRLEN + sizeof "%" + IF_NAMESIZE, /* "fe80::1%eth0" */
	LOOKUP_ADDRESSES_MAX = 8, /* of one name; further ones are not tried */
	LOOKUP_THREADS_MAX = 32,  /* names at once; further ones wait for a thread */
	LOOKUP_KEPT_S = 30,       /* an answer that came when nobody waited any more serves who asks next, once */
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

/* Somebody who waits for a name. Belongs to the caller, who keeps it until `done` is called or cancelled. */
struct lookup {
	TAILQ_ENTRY(lookup) next;
	struct name *name; /* NULL: does not wait */
	lookup_fn *done;
	void *arg;
};

/* 1: the answer is in *ret, at once for a number. 0: `done` will be called once, in another thread, holding no lock.
 * -EAGAIN, -ENOMEM: there is no thread, or no memory, for it. */
int lookup_begin(struct lookup *lookup, const char *host, lookup_fn *done, void *arg, struct lookup_answer *ret);

/* true: `done` will not be called. false: it has been, or is being called. */
bool lookup_cancel(struct lookup *lookup);

/* For callers that can do nothing else meanwhile. EAI_AGAIN if there is no answer in time. */
void lookup_wait(const char *host, unsigned s_max, struct lookup_answer *ret);

/* Describes lookup_answer.error. The text is static. */
const char *lookup_error_text(int error);

#endif
