/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/protocol/client_address.h"
#include "gateways/base/ip_address.h"

#include <stdio.h>
#include <string.h>

/* The header lists the client first, and then the proxies. */
static bool read_forwarded(struct MHD_Connection *connection, struct in6_addr *ret) {
	const char *list = MHD_lookup_connection_value(connection, MHD_HEADER_KIND, "X-Forwarded-For");
	size_t n = list ? strcspn(list, ", \t") : 0;
	char first[INET6_ADDRSTRLEN];

	if (n == 0 || n >= sizeof first)
		return false;
	(void)snprintf(first, sizeof first, "%.*s", (int)n, list);
	return ip_address_parse(first, ret);
}

struct in6_addr client_peer(struct MHD_Connection *connection) {
	const union MHD_ConnectionInfo *info = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS);

	return info && info->client_addr ? ip_address_of(info->client_addr) : in6addr_any;
}

const char *client_address(struct MHD_Connection *connection, const char *workload, char text[LIMIT_HOST_BYTES_MAX]) {
	int fd = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
	struct in6_addr address;

	if (!read_forwarded(connection, &address))
		address = client_peer(connection);
	return *workload ? ip_address_workload_host(&address, workload, text)
			 : ip_address_holder_host(fd, &address, text);
}
