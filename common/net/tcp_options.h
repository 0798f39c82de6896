/* SPDX-License-Identifier: Apache-2.0 */
/* A TCP option that the nodes and the client library share. */
#ifndef COMMON_NET_TCP_OPTIONS_H
#define COMMON_NET_TCP_OPTIONS_H

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

/* TCP doubles the pause between retransmissions, so a connection can stay silent for twice the length of an outage.
 * Linux 6.15 can limit the pause to a second. Other kernels refuse the option, and nothing changes. */
static inline void tcp_limit_retransmission_pause(int fd, int timeout_ms) {
#ifdef __linux__
	enum { RTO_MAX_MS = 44 }; /* TCP_RTO_MAX_MS, which older headers lack */

	/* With the shorter pauses, the kernel would otherwise give up after 15 s instead of `timeout_ms`. */
	if (setsockopt(fd, IPPROTO_TCP, RTO_MAX_MS, &(int){1000}, sizeof(int)) == 0)
		(void)setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout_ms, sizeof timeout_ms);
#else
	(void)fd;
	(void)timeout_ms;
#endif
}

#endif
