/* SPDX-License-Identifier: Apache-2.0 */
/* The bearer token of a client's tunnels. A gateway may refuse a new token, even one that another gateway accepts, so the
 * last accepted token before it is kept. The newest one is offered inside the tunnels. The client's mutex guards the
 * struct. */
#ifndef CLIENT_LIB_DRIVER_TUNNEL_BEARER_TOKEN_H
#define CLIENT_LIB_DRIVER_TUNNEL_BEARER_TOKEN_H

#include "client-lib/src/driver/tls_plugin.h"

struct lockd_client;

struct lockd__token_version {
	char *text;      /* NULL: none */
	unsigned number; /* counted from 1 */
};

struct lockd__bearer_token {
	char *file; /* an absolute path; NULL: the token never changes */
	struct lockd__token_version newest, previous;
	bool is_accepted;                        /* a gateway has accepted `newest` */
	char fault[LOCKD__PLUGIN_WHY_BYTES_MAX]; /* why there is no token */
	bool lacks_memory;                       /* is that reason */
};

/* `token` must be zeroed. If `file` is NULL, the environment applies. Returns false if out of memory. */
bool lockd__bearer_token_init(struct lockd__bearer_token *token, const char *file);
void lockd__bearer_token_deinit(struct lockd__bearer_token *token);

/* Reads the file, for which it releases the mutex. Returns true if the file has a new token. A file that is missing or
 * malformed changes nothing. */
bool lockd__bearer_token_reload(struct lockd_client *client, struct lockd__bearer_token *token);

/* Returns the version with which a new tunnel signs in. There must be one. `refused` is the number of the token that
 * the tunnel's gateway has refused last, so the two versions take turns while it refuses both. */
const struct lockd__token_version *lockd__bearer_token_choose(const struct lockd__bearer_token *token,
							      unsigned refused);
/* Clears the gateway's `refused` if it is this number. */
void lockd__bearer_token_note_accepted(struct lockd__bearer_token *token, unsigned number, unsigned *refused);

#endif
