/* SPDX-License-Identifier: Apache-2.0 */
/* A limit on a resource that the users share by the rule of api/share.h. Reaching it is counted and logged.
 * All functions are thread-safe. */
#ifndef GATEWAYS_BASE_LIMIT_H
#define GATEWAYS_BASE_LIMIT_H

#include "gateways/base/users.h"

#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>

struct limit {
	const char *name;   /* in metrics and in the log */
	const char *effect; /* for the log: the effect of reaching the limit, and the remedy */
	unsigned max;       /* constant once clients are served; 0: the limit is not one number for the whole gateway */
	unsigned unavailable; /* the part of the reserve for which the process lacks file descriptors */
	atomic_uint used;
	_Atomic uint64_t n_reached;
	_Atomic int64_t next_warning_ms;
};

enum { LIMIT_BUFFERS_KIB = 256 << 10 };

/* The memory that is counted for one connection. It starts zeroed. */
struct limit_buffer {
	struct user *user; /* counted reference, unless `kib` is 0 */
	unsigned kib;
};

/* Each gateway defines this table. It ends with a row without a name. */
extern struct limit gateway_limits[];
/* Owns the units that belong to no user, such as a connection before its login. It has no client handle. */
extern struct user limit_no_user;

/* The log names the largest of the users that have been added. */
void limits_add_user(struct user *user);
void limits_remove_user(struct user *user);
extern atomic_uint limits_n_users;

unsigned limit_used_by(const struct limit *limit, const struct user *user);
/* Returns whether the user may take `more` units if `used` are taken. */
bool limit_admits(const struct limit *limit, const struct user *user, unsigned used, unsigned more);
/* Takes one unit, or calls limit_note_reached() and returns false. */
bool limit_take(struct limit *limit, struct user *user);
/* Takes one unit without a check. */
void limit_add(struct limit *limit, struct user *user);
void limit_release(struct limit *limit, struct user *user);
/* Moves a unit and a reference from *owner to `user`, and stores that in *owner. Both may be NULL. It does not change
 * limit->used. */
void limit_assign(struct limit *limit, struct user **owner, struct user *user);
/* Counts `bytes` instead of the previous amount, or calls limit_note_reached() and returns false. Up to 32 KiB count as
 * nothing, so ordinary requests never fail. */
bool limit_buffer(struct limit *limit, struct limit_buffer *buffer, struct user *user, size_t bytes);
/* Logs at most one warning in 10 seconds for each limit. `user` is affected. `lock` is the name concerned, or NULL. */
void limit_note_reached(struct limit *limit, const struct user *user, const char *lock);

void limits_write_metrics(FILE *out);

#endif
