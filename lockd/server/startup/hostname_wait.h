/* SPDX-License-Identifier: Apache-2.0 */
/* Waits at startup for the node's own host name. An orchestrator publishes a container's name only after the container
 * has started, and DNS caches can return its previous address for some time. */
#ifndef LOCKD_SERVER_HOSTNAME_WAIT_H
#define LOCKD_SERVER_HOSTNAME_WAIT_H

#include "lockd/io/network/listener.h"
#include "lockd/server/config/config.h"

enum {
	/* Longer than CoreDNS caches a record in Kubernetes (30 s), and shorter than systemd's start timeout (90 s). */
	HOSTNAME_WAIT_S = 60,
};

/* Calls listener_open() and returns its result. If the host of `address` is a name in this node's peer line, retries
 * for up to HOSTNAME_WAIT_S until the name resolves to a local address. Returns -EINTR if SIGTERM or SIGINT arrives
 * during the wait; the caller must have blocked both. */
int hostname_wait_listen(const struct config *config, struct listener *listener, const char *address,
			 struct inbox *inbox);

#endif
