/* SPDX-License-Identifier: Apache-2.0 */
/* The IP addresses of clients. An IPv4 address is represented as an IPv4-mapped IPv6 address. */
#ifndef GATEWAYS_BASE_IP_ADDRESS_H
#define GATEWAYS_BASE_IP_ADDRESS_H

#include "api/limits.h"

#include <netinet/in.h>

struct in6_addr ip_address_of(const struct sockaddr *address);
bool ip_address_parse(const char *text, struct in6_addr *ret);
/* Returns `text`. */
const char *ip_address_format(const struct in6_addr *address, char text[INET6_ADDRSTRLEN]);
bool ip_address_is_loopback(const struct in6_addr *address);
/* Returns whether the socket has this local address. */
bool ip_address_is_local(int fd, const struct in6_addr *address);
/* Returns the host to show with the locks of a client at `address`: the address in `text`, or NULL if it is the local
 * address of the connection `fd`. */
const char *ip_address_holder_host(int fd, const struct in6_addr *address, char text[INET6_ADDRSTRLEN]);
/* Returns the host to show with the locks of a workload, "ADDRESS [WORKLOAD]", in `text`. */
const char *ip_address_workload_host(const struct in6_addr *address, const char *workload,
				     char text[LIMIT_HOST_BYTES_MAX]);

#endif
