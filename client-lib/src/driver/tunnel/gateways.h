/* SPDX-License-Identifier: Apache-2.0 */
/* What the tunnels of a client share: the gateways, the proxy and the token. The client's mutex guards it. */
#ifndef CLIENT_LIB_DRIVER_TUNNEL_GATEWAYS_H
#define CLIENT_LIB_DRIVER_TUNNEL_GATEWAYS_H

#include "api/websocket.h"
#include "client-lib/src/driver/tunnel/bearer_token.h"
#include "client-lib/src/driver/tunnel/url.h"

#include <lockd/lockd.h>

enum { LOCKD__TUNNEL_MESSAGE_BYTES_MAX = LIMIT_BEARER_TOKEN_BYTES_MAX };

struct lockd__gateways {
	struct lockd__bearer_token token;
	unsigned reported_token; /* the number of the last token whose refusal was reported */
	unsigned reported_end;   /* likewise, for a token that has ended a tunnel */
	bool has_worked;         /* a tunnel has opened */
	int64_t rejected_us;     /* from then on, a refusal counts for lockd_is_rejected() */
	struct lockd__https_proxy proxy;
	uint8_t frame[WEBSOCKET_HEADER_BYTES_MAX + LOCKD__TUNNEL_MESSAGE_BYTES_MAX];
	struct lockd__gateway {
		struct lockd__url url;
		unsigned refused_token; /* the number of the token that it has refused last; 0: none */
	} all[];                        /* in the order of the paths */
};

/* Stores NULL if the client's endpoints are not URLs. `token_file` may be NULL. Returns OK, MISUSE or NO_MEMORY. */
enum lockd_status lockd__gateways_new(struct lockd_client *client, const char *token_file,
				      struct lockd__gateways **ret);
/* NULL is ignored. */
void lockd__gateways_free(struct lockd__gateways *gateways);

#endif
