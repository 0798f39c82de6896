/* SPDX-License-Identifier: Apache-2.0 */
/* The users of a CA directory, with their bearer tokens. A token is stored in users/NAME/token, so a revocation removes
 * it with the certificate. Functions return 0, or print an error and return an exit status. */
#ifndef CLI_SETUP_USER_LIST_H
#define CLI_SETUP_USER_LIST_H

#include "cli/cert/holder.h"

#define SETUP_ADMINISTRATOR "admin"
/* A user's property in the history. Its value is "off", or "on" and the beginning of a hash of the token. */
#define FEATURE_TOKEN "token"

struct setup_user {
	char *name;
	char *token;            /* NULL: the user has only a certificate, and the gateways do not get its key */
	const char *next_token; /* the second line of the file, in the allocation of `token`; NULL: none */
};

/* Sorted by name. */
struct user_list {
	struct setup_user *users;
	size_t n;
};

/* Call user_list_free() also after a failure. */
int user_list_read(const struct authority *authority, struct user_list *ret);
void user_list_free(struct user_list *list);

/* Decides whether the user gets a bearer token if the command does not say. The administrator and a replaced user get
 * one only if they had one, because every gateway would get their keys. */
int user_token_is_default(const struct authority *authority, const char *who, bool *ret);
/* Gives an existing user a bearer token unless the user has one, or removes it. */
int user_token_set(struct authority *authority, const char *who, bool wanted);
/* Corrects the history if its latest line about the holder's token is about another key. */
int user_token_record(struct authority *authority, const char *who);

/* Before merge_authority(), lists the users that have the same key in both copies. The caller frees ret->who, also after
 * a failure. */
int user_list_shared(const struct authority *authority, const struct authority *other, struct holder_list *ret);
/* Afterwards, gives those users the token that was chosen last. Every other token belongs to one copy's key. */
int user_tokens_merge(struct authority *authority, const struct authority *other, const struct holder_list *shared);

#endif
