/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/protocol/user_auth.h"
#include "gateways/base/ip_address.h"
#include "gateways/base/log.h"
#include "gateways/base/refusal_log.h"
#include "gateways/http/base/options.h"
#include "gateways/http/protocol/client_address.h"
#include "gateways/http/protocol/request.h"
#include "gateways/http/protocol/tls_transport.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#define NO_USERS                                                                                                       \
	"lockd-web does not lend its certificate to anonymous clients; start it with --users, or on a terminal to "    \
	"get a token, or with LOCKD_WEB_ANONYMOUS=local to let every account of its host read"

/* A proxy on this host connects from a loopback address, but its clients can be anywhere. */
static bool is_local(struct MHD_Connection *connection) {
	const struct in6_addr address = client_peer(connection);

	return ip_address_is_loopback(&address) &&
	       !MHD_lookup_connection_value(connection, MHD_HEADER_KIND, "Forwarded") &&
	       !MHD_lookup_connection_value(connection, MHD_HEADER_KIND, "X-Forwarded-For");
}

static bool serves_local(const struct web *web) {
	const struct web_options *options = web_options_of(web->options);

	return options->allow_writes || (users_serve_local(web->users) && !options->no_anonymous);
}

/* The token is not part of a URL, which would appear in the arguments of the browser. */
void user_offer_page_token(struct web *web) {
	uint64_t random[2];

	if (web->options->user_file || serves_local(web))
		return;
	if (!isatty(STDERR_FILENO) || getentropy(random, sizeof random) < 0) {
		gateway_log(LOG_LEVEL_WARNING, NO_USERS);
		return;
	}
	(void)snprintf(web->page_token, sizeof web->page_token, "%016" PRIx64 "%016" PRIx64, random[0], random[1]);
	gateway_log(LOG_LEVEL_INFO, "to read from this host, sign in with the bearer token %s", web->page_token);
}

/* `why` applies if the client has sent no credentials. A token without a known key gets this status too, because it makes
 * clients try their previous or next token. The field and Retry-After say that the key may still arrive. */
static bool refuse(struct request *request, const char *why) {
	request_refuse(request, MHD_HTTP_UNAUTHORIZED, request->sign_in.lacks_key ? "kid" : NULL, "%s%s",
		       request->sign_in.refusal ? "authentication failed: " : "",
		       request->sign_in.refusal ? request->sign_in.refusal : why);
	if (request->response && request->sign_in.lacks_key)
		(void)MHD_add_response_header(request->response, MHD_HTTP_HEADER_RETRY_AFTER, "1");
	if (request->response)
		/* From this error of RFC 6750, the page learns that a proxy has added a token. */
		(void)MHD_add_response_header(request->response, MHD_HTTP_HEADER_WWW_AUTHENTICATE,
					      user_bearer_token(request) ? "Bearer error=\"invalid_token\"" : "Bearer");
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
		return users_find(request->web->users, NULL, tls_transport_session(request->connection), ret);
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

static bool has_page_token(const struct request *request) {
	const char *own = request->web->page_token, *given = *own ? user_bearer_token(request) : NULL;

	return given && strlen(given) == strlen(own) && !gnutls_memcmp(given, own, strlen(own)) &&
	       is_local(request->connection);
}

bool user_authenticate(struct request *request) {
	struct web *web = request->web;
	struct sign_in *sign_in = &request->sign_in;
	struct user *found;

	if (has_page_token(request))
		return true;
	found = identify(request, sign_in);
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
	if (sign_in->is_final || !serves_local(web))
		return refuse(request, web->options->user_file || *web->page_token
					       ? "authentication required: send a bearer token or a client certificate"
					       : "authentication required: " NO_USERS);
	if (web->options->open || is_local(request->connection))
		return true;
	return refuse(
		request,
		"authentication required for remote or proxied clients: send a bearer token or a client certificate");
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
