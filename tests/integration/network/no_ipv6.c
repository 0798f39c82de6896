/* SPDX-License-Identifier: Apache-2.0 */
/* An LD_PRELOAD library that makes socket() fail as on a kernel without IPv6. */
#include <errno.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

__attribute__((visibility("default"))) int socket(int domain, int type, int protocol) {
	if (domain != AF_INET6)
		return (int)syscall(SYS_socket, domain, type, protocol);
	errno = EAFNOSUPPORT;
	return -1;
}
