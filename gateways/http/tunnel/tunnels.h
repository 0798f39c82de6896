/* SPDX-License-Identifier: Apache-2.0 */
/* GET /v1/tunnel: admits tunnels, and serves all of them on two threads. */
#ifndef GATEWAYS_HTTP_TUNNEL_TUNNELS_H
#define GATEWAYS_HTTP_TUNNEL_TUNNELS_H

struct request;

/* Returns false if out of file descriptors or threads. */
bool tunnels_start(void);
/* Call it after the last request has ended. Also valid if the start has failed or has not happened. */
void tunnels_stop(void);

void get_tunnel(struct request *request);

#endif
