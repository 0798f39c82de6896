/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/protocol/user_auth.h"
#include "gateways/base/ip_address.h"
#include "gateways/http/base/options.h"
#include "gateways/http/protocol/request.h"

#include <string.h>
#include <strings.h>
#include <time.h>

static bool is_local(struct MHD_Connection *connection) {
	const union MHD_ConnectionInfo *info = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS);
	struct in6_addr address = info && info->client_addr ? ip_address_of(info->client_addr) : in6addr_any;

	return ip_address_is_loopback(&address);
}

static gnutls_session_t tls_session(struct MHD_Connection *connection) {
	const union MHD_ConnectionInfo *info = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_GNUTLS_SESSION);

	return info ? info->tls_session : NULL;
}

static bool has_premature_certificate(struct MHD_Connection *connection) {
	gnutls_session_t session = tls_session(connection);

	return session && gnutls_certificate_activation_time_peers(session) > time(NULL);
}

static bool refuse(struct request *request, const char *why) {
	request_refuse(request, MHD_HTTP_UNAUTHORIZED, NULL, "%s", why);
	if (request->response)
		(void)MHD_add_response_header(request->response, MHD_HTTP_HEADER_WWW_AUTHENTICATE, "Bearer");
	return false;
}

/* A reverse proxy forwards the credentials that it has checked itself. They do not identify a user of lockd-web. */
static bool is_for_proxy(const char *authorization) {
	static const char *const schemes[] = {"Basic ", "Digest ", "Negotiate "};

	for (size_t i = 0; i < sizeof schemes / sizeof *schemes; i++)
		if (!strncasecmp(authorization, schemes[i], strlen(schemes[i])))
			return true;
	return false;
}

/* Stores a new reference to the user in *ret, or NULL for an anonymous client. Returns NULL, or the reason why the
 * credentials are rejected. */
static const char *identify(const struct request *request, struct user **ret) {
	static const char scheme[] = "Bearer ";
	const char *given =
		MHD_lookup_connection_value(request->connection, MHD_HEADER_KIND, MHD_HTTP_HEADER_AUTHORIZATION);
	bool has_bearer = given && !strncasecmp(given, scheme, sizeof scheme - 1), revoked = false;

	*ret = NULL;
	if (given && is_for_proxy(given))
		given = NULL;
	if (!given || has_bearer)
		*ret = users_find(request->web->users, has_bearer ? given + sizeof scheme - 1 : NULL,
				  tls_session(request->connection), &revoked);
	if (revoked)
		return "authentication failed: the client certificate or its CA is revoked";
	return given && !*ret ? "authentication failed: unknown bearer token" : NULL;
}

bool user_is_still_authenticated(const struct request *request) {
	struct user *found;

	if (!request->user->name)
		return true;
	(void)identify(request, &found);
	if (found)
		user_unref(found);
	return found == request->user;
}

bool user_authenticate(struct request *request) {
	struct web *web = request->web;
	struct user *found;
	const char *why_not = identify(request, &found);

	if (why_not)
		return refuse(request, why_not);
	/* Clients retry after this status. With 401, a gateway whose clock is behind would end their campaigns. */
	if (!found && has_premature_certificate(request->connection)) {
		request_fail_with(request, LOCKD_UNREACHABLE, NULL,
				  "authentication failed: the client certificate is not valid yet; check the clocks");
		return false;
	}
	if (found) {
		user_unref(request->user);
		request->user = found;
		return true;
	}
	if (web_options_of(web->options)->no_anonymous)
		return refuse(request, "authentication required: send a bearer token or a client certificate");
	if (web->options->open || is_local(request->connection))
		return true;
	return refuse(request,
		      "authentication required for remote clients: send a bearer token or a client certificate");
}

const char *user_write_denial(const struct request *request) {
	const struct web *web = request->web;

	if (request->user->name || (web_options_of(web->options)->allow_writes && is_local(request->connection)))
		return NULL;
	if (users_configured(web->users))
		return "authentication required: send a bearer token or a client certificate";
	return web_options_of(web->options)->allow_writes
		       ? "remote writes are disabled; configure users with --users"
		       : "writes are disabled; start lockd-web with --users (authenticated users) "
			 "or --allow-writes (all local clients)";
}
