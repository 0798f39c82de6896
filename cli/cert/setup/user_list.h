/* SPDX-License-Identifier: Apache-2.0 */
/* The users of a CA directory, with their bearer tokens. A token is stored in users/NAME/token, so a revocation removes
 * it with the certificate. Functions return 0, or print an error and return an exit status. */
#ifndef CLI_CERT_SETUP_USER_LIST_H
#define CLI_CERT_SETUP_USER_LIST_H

#include "cli/cert/authority.h"

enum { GATEWAY_USERS_MAX = 64 /* the lines that a gateway accepts in its user file */ };

struct setup_user {
	char *name;
	char *token; /* NULL: the user has only a certificate, and the gateways do not get its key */
};

/* Sorted by name. */
struct user_list {
	struct setup_user *users;
	size_t n;
};

/* Call user_list_free() also after a failure. */
int user_list_read(const struct authority *authority, struct user_list *ret);
void user_list_free(struct user_list *list);

/* Generates a bearer token for an existing user, unless the user has one. */
int user_token_ensure(const struct authority *authority, const char *name);

#endif
