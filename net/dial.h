/* SPDX-License-Identifier: Apache-2.0 */
/* Opens one connection to "host:port". This replaces nng's dialer, which tries only the first address of a host name
 * and has only four name resolution threads for the whole process.
 *
 * All addresses are tried in order. The next attempt starts as soon as the previous one fails or has had no response
 * for DIAL_NEXT_MS. The first connection that succeeds is used. */
#ifndef NET_DIAL_H
#define NET_DIAL_H

#include <nng/nng.h>
#include <stdbool.h>

enum { DIAL_NEXT_MS = 250 };

struct dial;

/* `address` is a host name, an IPv4 address, or an IPv6 one in brackets, and a port; or the path of a Unix socket, which begins
 * with a slash. 0, or an error. */
int dial_new(const char *address, struct dial **ret);

/* Once. The aio completes exactly once, always in a thread of nng's: with the stream as output 0, or with an error for
 * error_text(). No time limit: dial_close() is one. */
void dial_begin(struct dial *dial, nng_aio *aio);

/* Gives up: NNG_ECLOSED, unless the result is on its way. Waits for nobody. */
void dial_close(struct dial *dial);

/* Whether the name is still being looked up. */
bool dial_is_looking_up(struct dial *dial);

/* After the result, or before dial_begin(). Not in a callback of nng's that belongs to this dial. */
struct dial *dial_free(struct dial *dial);

#endif
