/* SPDX-License-Identifier: Apache-2.0 */
/* TLS connections to a node with a user's own certificate, for tunnels. All functions are thread-safe. */
#ifndef GATEWAYS_BASE_USER_CONNECTION_H
#define GATEWAYS_BASE_USER_CONNECTION_H

struct tls;
struct user;

/* Returns whether the nodes can tell this user from the gateway. The other functions require that. */
bool user_has_own_principal(const struct user *user);
/* Like tls_dial(), with the user's latest usable files. */
struct tls *user_dial(const struct user *user, const char *address);
/* Like tls_find_distrust() and tls_is_renewed(), with those files. */
const char *user_find_distrust(const struct user *user, const struct tls *tls, bool *ret_is_renewed);

#endif
