/* SPDX-License-Identifier: Apache-2.0 */
/* One attempt to connect (lockd/io/network/dial.h). The result comes through the inbox, exactly one per attempt, also after
 * dialler_cancel(); the loop then takes the stream, if there is one, and frees the dialler. The time limit is the
 * owner's. */
#ifndef LOCKD_IO_DIALLER_H
#define LOCKD_IO_DIALLER_H

#include "lockd/io/event_loop/inbox.h"
#include "lockd/io/network/dial.h"
#include "lockd/io/network/error.h"

#include <nng/nng.h>

struct dialler {
	struct inbox_item item;
	struct inbox *inbox;
	struct dial *dial;
	nng_aio *aio;
	nng_stream *stream; /* in the result; NULL: it failed with `error` */
	int error;          /* for error_text() */
	void *owner;
};

/* 0, or an error for error_text(): bad address, out of memory. `hint` may be NULL. */
int dialler_start(const char *address, const struct address_hint *hint, struct inbox *inbox, void *owner,
		  struct dialler **ret);
/* Too late, or not wanted any more. The result still comes, and it may still be a stream. */
void dialler_cancel(struct dialler *dialler);
/* After INBOX_DIALLED; a stream that nobody took is freed with it. */
struct dialler *dialler_free(struct dialler *dialler);

struct dialler *dialler_of(struct inbox_item *item);

#endif
