/* SPDX-License-Identifier: Apache-2.0 */
/* Opens one connection to "host:port". This replaces nng's dialer, which tries only the first address of a host name
 * and has only four name resolution threads for the whole process.
 *
 * The addresses are tried in the order of address_queue.h. The next attempt starts as soon as the previous one fails or
 * has had no response for DIAL_NEXT_MS. The first connection that succeeds is used. */
#ifndef LOCKD_IO_NETWORK_DIAL_H
#define LOCKD_IO_NETWORK_DIAL_H

#include "common/discovery/address_queue.h"

#include <nng/nng.h>

enum { DIAL_NEXT_MS = 250 };

struct dial;

/* `address` is "host:port", where the host is a name, an IPv4 address or an IPv6 address in brackets. An address that
 * begins with a slash is the path of a Unix socket. Returns 0 or an error code. */
int dial_new(const char *address, struct dial **ret);

/* Call at most once. The aio completes exactly once, always on an nng thread, with the stream as output 0 or with an
 * error for error_text(). There is no timeout; the caller implements one with dial_close(). `hint` may be NULL. */
void dial_begin(struct dial *dial, const struct address_hint *hint, nng_aio *aio);

/* Aborts the dial without blocking. Unless the aio has already been completed, it fails with NNG_ECLOSED, or with a
 * lookup error if it has had no address to try. */
void dial_close(struct dial *dial);

/* Call after the aio has completed, or before dial_begin(). Must not be called from an nng callback of this dial. */
struct dial *dial_free(struct dial *dial);

#endif
