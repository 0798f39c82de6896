/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/protocol/origin_check.h"
#include "gateways/http/base/options.h"
#include "gateways/http/protocol/request.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

/* Extracts NAME, without brackets, from "NAME[:PORT]". Returns false if `host` is malformed. */
static bool read_name(const char *host, char *name, size_t n) {
	const char *end = *host == '[' ? strchr(host, ']') : host + strcspn(host, ":");
	const char *port = end && *end == ']' ? end + 1 : end;

	if (!end || (*port && (*port != ':' || port[1 + strspn(port + 1, "0123456789")])))
		return false;
	host += *host == '[';
	if (end == host || (size_t)(end - host) >= n)
		return false;
	(void)snprintf(name, n, "%.*s", (int)(end - host), host);
	return true;
}

static bool is_loopback(const char *name) {
	struct in_addr four;
	struct in6_addr six;

	if (inet_pton(AF_INET, name, &four) == 1)
		return ntohl(four.s_addr) >> 24 == IN_LOOPBACKNET;
	return !strcasecmp(name, "localhost") || (inet_pton(AF_INET6, name, &six) == 1 && IN6_IS_ADDR_LOOPBACK(&six));
}

/* Returns whether `name` is the local address of this connection. */
static bool is_local_address(struct MHD_Connection *connection, const char *name) {
	int fd = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
	struct sockaddr_storage address = {0};
	socklen_t n = sizeof address;
	struct in6_addr six, own;
	struct in_addr four;

	if (getsockname(fd, (struct sockaddr *)&address, &n) < 0)
		return false;
	if (address.ss_family == AF_INET)
		return inet_pton(AF_INET, name, &four) == 1 &&
		       four.s_addr == ((const struct sockaddr_in *)&address)->sin_addr.s_addr;
	own = ((const struct sockaddr_in6 *)&address)->sin6_addr;
	if (inet_pton(AF_INET, name, &four) == 1)
		return IN6_IS_ADDR_V4MAPPED(&own) && !memcmp(&four, own.s6_addr + 12, sizeof four);
	return inet_pton(AF_INET6, name, &six) == 1 && IN6_ARE_ADDR_EQUAL(&six, &own);
}

static bool is_known(const struct request *request, const char *name) {
	const struct web_options *options = web_options_of(request->web->options);

	for (size_t i = 0; i < options->n_hosts; i++)
		if (!strcasecmp(name, options->hosts[i]))
			return true;
	return is_loopback(name) || is_local_address(request->connection, name);
}

static const char *header(const struct request *request, const char *name) {
	return MHD_lookup_connection_value(request->connection, MHD_HEADER_KIND, name);
}

bool origin_check(struct request *request) {
	const char *host = header(request, MHD_HTTP_HEADER_HOST), *origin = header(request, MHD_HTTP_HEADER_ORIGIN);
	const char *page;
	char name[256];

	if (!host || !read_name(host, name, sizeof name)) {
		request_refuse(request, MHD_HTTP_BAD_REQUEST, NULL,
			       "missing or invalid Host header: expected NAME:PORT");
		return false;
	}
	if (!is_known(request, name)) {
		request_refuse(request, MHD_HTTP_FORBIDDEN, NULL,
			       "host name %s is not allowed; to allow it, start lockd-web with --host %s", name, name);
		return false;
	}
	if (!origin)
		return true;
	page = strstr(origin, "://");
	if (page && !strcasecmp(page + 3, host))
		return true;
	request_refuse(request, MHD_HTTP_FORBIDDEN, NULL,
		       "cross-origin request from %s is not allowed: Origin must match Host", origin);
	return false;
}
