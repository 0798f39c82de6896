/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/protocol/origin_check.h"
#include "gateways/base/ip_address.h"
#include "gateways/http/base/options.h"
#include "gateways/http/protocol/request.h"

#include <stdio.h>
#include <string.h>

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

/* Returns whether `name` is a loopback address, or the local address of this connection. */
static bool is_own_address(struct MHD_Connection *connection, const char *name) {
	int fd = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
	struct in6_addr address;

	return ip_address_parse(name, &address) &&
	       (ip_address_is_loopback(&address) || ip_address_is_local(fd, &address));
}

static bool is_known(const struct request *request, const char *name) {
	const struct web_options *options = web_options_of(request->web->options);

	for (size_t i = 0; i < options->n_hosts; i++)
		if (!strcasecmp(name, options->hosts[i]))
			return true;
	return !strcasecmp(name, "localhost") || is_own_address(request->connection, name);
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
