/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/protocol/user_auth.h"
#include "gateways/base/ip_address.h"
#include "gateways/base/refusal_log.h"
#include "gateways/http/base/options.h"
#include "gateways/http/protocol/client_address.h"
#include "gateways/http/protocol/request.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

static bool is_local(struct MHD_Connection *connection) {
	const struct in6_addr address = client_peer(connection);

	return ip_address_is_loopback(&address);
}

static gnutls_session_t tls_session(struct MHD_Connection *connection) {
	const union MHD_ConnectionInfo *info = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_GNUTLS_SESSION);

	return info ? info->tls_session : NULL;
}

/* `why` applies if the client has sent no credentials. */
static bool refuse(struct request *request, const char *why) {
	request_refuse(request, MHD_HTTP_UNAUTHORIZED, NULL, "%s%s",
		       request->sign_in.refusal ? "authentication failed: " : "",
		       request->sign_in.refusal ? request->sign_in.refusal : why);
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

/* Credentials of another scheme count as an empty token, which is refused. */
const char *user_bearer_token(const struct request *request) {
	static const char scheme[] = "Bearer ";
	const char *given =
		MHD_lookup_connection_value(request->connection, MHD_HEADER_KIND, MHD_HTTP_HEADER_AUTHORIZATION);

	if (!given || is_for_proxy(given))
		return NULL;
	given = strncasecmp(given, scheme, sizeof scheme - 1) ? "" : given + sizeof scheme - 1;
	return given + strspn(given, " ");
}

/* Returns a new reference to the user, or NULL. */
static struct user *identify(const struct request *request, struct sign_in *ret) {
	const char *given = user_bearer_token(request);
	struct user *user;
	char *trimmed;
	size_t n;

	if (!given)
		return users_find(request->web->users, NULL, tls_session(request->connection), ret);
	n = strcspn(given, " \t");
	/* libmicrohttpd keeps the spaces at the end of a header. */
	trimmed = given[n] && !given[n + strspn(given + n, " \t")] ? strndup(given, n) : NULL;
	user = users_find(request->web->users, trimmed ? trimmed : given, NULL, ret);
	free(trimmed);
	return user;
}

bool user_is_still_authenticated(const struct request *request) {
	struct user *found;

	if (!request->user->name)
		return true;
	found = identify(request, &(struct sign_in){0});
	if (found)
		user_unref(found);
	return found == request->user;
}

bool user_authenticate(struct request *request) {
	struct web *web = request->web;
	struct sign_in *sign_in = &request->sign_in;
	struct user *found = identify(request, sign_in);

	if (found) {
		user_unref(request->user);
		request->user = found;
		return true;
	}
	if (sign_in->refusal)
		refusal_log_write("sign-in-failed", client_peer(request->connection), sign_in->workload,
				  sign_in->refusal);
	*sign_in->workload = '\0'; /* an anonymous client must not appear under the name that it has claimed */
	/* Clients retry after this status. With 401, a gateway whose clock is behind would end their campaigns. */
	if (sign_in->is_premature) {
		request_fail_with(request, LOCKD_UNREACHABLE, NULL, "authentication failed: %s", sign_in->refusal);
		return false;
	}
	if (sign_in->is_final || web_options_of(web->options)->no_anonymous)
		return refuse(request, "authentication required: send a bearer token or a client certificate");
	if (web->options->open || is_local(request->connection))
		return true;
	return refuse(request,
		      "authentication required for remote clients: send a bearer token or a client certificate");
}

bool user_needs_handshake(const struct request *request) {
	return (request->status == MHD_HTTP_UNAUTHORIZED || request->status == MHD_HTTP_FORBIDDEN) &&
	       !request->user->name && request->web->options->server_ca &&
	       !MHD_lookup_connection_value(request->connection, MHD_HEADER_KIND, MHD_HTTP_HEADER_AUTHORIZATION);
}

const char *user_write_denial(const struct request *request) {
	const struct web *web = request->web;

	if (request->user->name || (web_options_of(web->options)->allow_writes && is_local(request->connection)))
		return NULL;
	if (request->sign_in.refusal)
		return request->sign_in.refusal;
	if (users_configured(web->users))
		return "authentication required: send a bearer token or a client certificate";
	return web_options_of(web->options)->allow_writes
		       ? "remote writes are disabled; configure users with --users"
		       : "writes are disabled; start lockd-web with --users (authenticated users) "
			 "or --allow-writes (all local clients)";
}
