/* SPDX-License-Identifier: Apache-2.0 */
/* One connection to a node through a WebSocket of lockd-web (ADR 85). The transport has chosen the gateway and
 * the node. The socket does the I/O and TLS. All functions require the client's mutex. */
#ifndef CLIENT_LIB_DRIVER_TUNNEL_TUNNEL_H
#define CLIENT_LIB_DRIVER_TUNNEL_TUNNEL_H

#include "client-lib/src/driver/tunnel/gateways.h"
#include "client-lib/src/driver/tunnel/response.h"

enum lockd__tunnel_stage {
	LOCKD__TUNNEL_PROXY,     /* waits for the response to CONNECT, which is not encrypted */
	LOCKD__TUNNEL_TLS,       /* sends the request after the handshake */
	LOCKD__TUNNEL_REQUESTED, /* waits for status 101 */
	LOCKD__TUNNEL_OPEN,
};

struct lockd__tunnel {
	struct lockd__connection *connection;
	struct lockd__gateways *gateways;
	struct lockd__gateway *gateway;
	uint32_t node; /* 0: any */
	enum lockd__tunnel_stage stage;
	struct lockd__response *response; /* until the tunnel is open */
	char accept[WEBSOCKET_ACCEPT_BYTES + 1];
	struct websocket_reader reader;

	bool owes_pong;
	uint8_t pong[WEBSOCKET_CONTROL_BYTES_MAX];
	size_t n_pong;

	unsigned token;   /* the number of the token that is in force */
	unsigned offered; /* the number of the token that awaits the gateway's verdict; 0: none */
	bool owes_token;
	char verdict[256];
};

/* Returns NULL if out of memory. */
struct lockd__tunnel *lockd__tunnel_new(struct lockd__gateways *gateways, struct lockd__connection *connection);
/* NULL is ignored. */
void lockd__tunnel_free(struct lockd__tunnel *tunnel);

/* Returns the address of the proxy or the gateway. It is empty if the proxy's variable is malformed. */
const char *lockd__tunnel_address(const struct lockd__tunnel *tunnel);
/* Stores the request CONNECT, and returns its length. */
size_t lockd__tunnel_write_connect(const struct lockd__tunnel *tunnel, char *text, size_t n);

/* Takes the proxy's response, and later the decrypted input. It may fail the connection. */
void lockd__tunnel_receive(struct lockd__tunnel *tunnel, uint8_t *bytes, size_t n);
/* Makes an open tunnel send the newest token, unless that is in force. */
void lockd__tunnel_offer_token(struct lockd__tunnel *tunnel);
/* Whether the tunnel has output of its own, provided that the handshake is complete. */
bool lockd__tunnel_has_output(const struct lockd__tunnel *tunnel);
/* Encrypts that output and the connection's. Returns 0 or -1, like the plug-in's send(). */
int lockd__tunnel_send(struct lockd__tunnel *tunnel, const struct lockd__plugin *plugin, void *tls,
		       struct lockd__plugin_buffer *out);

#endif
