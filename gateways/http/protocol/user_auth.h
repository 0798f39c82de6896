/* SPDX-License-Identifier: Apache-2.0 */
/* Authentication of HTTP requests. A request without credentials runs as the anonymous user. Anonymous clients can
 * read from the local host if users_serve_local() says so, or from any host with --open. With --allow-writes, local
 * ones can read and write. */
#ifndef GATEWAYS_HTTP_PROTOCOL_USER_AUTH_H
#define GATEWAYS_HTTP_PROTOCOL_USER_AUTH_H

#include "gateways/base/users.h"

struct request;
struct web;

/* If the gateway would serve no client, prints a token for the page on a terminal, and otherwise logs the remedy. */
void user_offer_page_token(struct web *web);
/* Authenticates the request, sets request->user and checks read access. Returns false after setting an error
 * response. */
bool user_authenticate(struct request *request);
/* Returns whether the credentials of an authenticated request are still valid. */
bool user_is_still_authenticated(const struct request *request);
/* Returns whether the response refuses a client for its certificate, which only a new connection can change. A refused
 * token keeps its connection, or a late key set would cost a handshake for each retry of each client. */
bool user_needs_handshake(const struct request *request);
/* Returns the bearer token with any white space after it, or NULL if the request has none. */
const char *user_bearer_token(const struct request *request);
/* Returns the reason why the request may not write, or NULL if it may. */
const char *user_write_denial(const struct request *request);

#endif
