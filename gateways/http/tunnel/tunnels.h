/* SPDX-License-Identifier: Apache-2.0 */
/* GET /v1/tunnel: admits tunnels, and serves all of them on two threads. */
#ifndef GATEWAYS_HTTP_TUNNEL_TUNNELS_H
#define GATEWAYS_HTTP_TUNNEL_TUNNELS_H

struct request;
struct tunnels;

/* Returns NULL if out of memory, file descriptors or threads. */
struct tunnels *tunnels_start(void);
/* Call it after the last request has ended. NULL is ignored. */
void tunnels_stop(struct tunnels *tunnels);

void get_tunnel(struct request *request);

#endif
