/* SPDX-License-Identifier: Apache-2.0 */
/* Overrides connect(), like getaddrinfo_shim.c, so that the kernel ends a connection to another node that has died
 * without a reset, as when a firewall forgets it. nng 1.5.2 exposes neither these options nor the socket.
 *
 * This is what bounds a connection that carries a snapshot or a proxied client, also while it is idle. Only the kernel
 * can tell it from a slow link or a busy receiver. Raft's connections are usually replaced sooner (peers/peers.h). */
#include "api/limits.h"

#include <dlfcn.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

enum { PROBE_IDLE_S = 2, PROBE_INTERVAL_S = 1 };

static_assert((PROBE_IDLE_S + 3 * PROBE_INTERVAL_S) * 1000 <= LIMIT_PEER_SILENCE_MS, "two probes may be lost");

/* With _GNU_SOURCE, glibc declares the address as a union of pointers. */
#ifdef __GLIBC__
typedef __CONST_SOCKADDR_ARG address_argument;
#else
typedef const struct sockaddr *address_argument;
#endif

typedef int connect_fn(int, address_argument, socklen_t);

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): the C library's names are reserved */
__attribute__((visibility("default"))) int connect(int fd, address_argument address, socklen_t bytes) {
	/* Other sockets than those of TCP refuse the options. lockd/io/network/dial.c enables the probes. */
	(void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &(int){PROBE_IDLE_S}, sizeof(int));
	(void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &(int){PROBE_INTERVAL_S}, sizeof(int));
	(void)setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &(int){LIMIT_PEER_SILENCE_MS}, sizeof(int));
	return ((connect_fn *)dlsym(RTLD_NEXT, "connect"))(fd, address, bytes);
}
