/* SPDX-License-Identifier: Apache-2.0 */
/* The records of the user table, each with a client handle. Private to the files that implement users.h. */
#ifndef GATEWAYS_BASE_USER_RECORD_H
#define GATEWAYS_BASE_USER_RECORD_H

#include "gateways/base/file_watch.h"
#include "gateways/base/jwt.h"
#include "gateways/base/tls_files.h"
#include "gateways/base/user_certificates.h"
#include "gateways/base/user_file.h"
#include "gateways/base/users.h"

#include <bsd/sys/queue.h>
#include <pthread.h>

/* A reload can replace a user's credentials without closing the user's client handle. */
struct user_credentials {
	char *tokens[USER_FILE_TOKENS_MAX];
	struct tls_summary certificate;
	struct file_watch certificate_watch;
};

/* Everything about a user that is independent of the cluster. It is freed with its last handle. */
struct user_record {
	struct user *user; /* in the current handle, which a restore or forced recovery replaces */
	unsigned n_handles;
	TAILQ_ENTRY(user_record) next;
	struct user_file_entry entry; /* its tokens have moved to `credentials` */
	struct user_credentials credentials;
	struct cluster_files *files; /* NULL for a user without a certificate, who connects without TLS */
};

/* Everything about a user that belongs to one cluster. */
struct user_handle {
	struct user user;
	struct user_record *record;
	const struct user_hooks *hooks; /* NULL until the user is attached */
	SLIST_ENTRY(user_handle) next;  /* in users->removed */
};

static inline struct user_handle *user_handle_of(const struct user *user) {
	return (struct user_handle *)user;
}

SLIST_HEAD(user_handle_list, user_handle);
TAILQ_HEAD(user_record_list, user_record);

/* Starts zeroed. Borrows the texts in `at` from the options and the patterns. */
struct issuers {
	struct jwt_issuer at[ISSUER_LINES_MAX + 1];
	char *key_files[ISSUER_LINES_MAX + 1]; /* or ISSUER_KEYS_DISCOVERED */
	struct key_state {
		struct file_watch watch;
		bool is_read, is_rejected;
	} states[ISSUER_LINES_MAX + 1];
	size_t n;
};

struct users {
	const struct options *options;
	struct user_hooks hooks;
	struct file_watch trust_watch, file_watch;
	struct watched_line *lines; /* of the user file that was read last */
	unsigned polls;             /* calls of users_poll_files() */
	char *endpoints;
	char *tcp_endpoints;           /* `endpoints` without Unix sockets; can be empty */
	struct user_record *anonymous; /* not in `active` */
	const char *own_certificate;   /* the path of the anonymous user's; NULL: none */
	bool is_plain;                 /* at startup, the gateway had no TLS files for the cluster */
	pthread_mutex_t mutex;         /* protects `anonymous`, the credentials and the members below */
	struct tls_verifier *trust;    /* NULL without a CA for the users */
	struct issuers issuers;
	struct patterns patterns;
	struct user_record_list active;
	struct user_handle_list removed;
};

struct user_record *users_find_by_name(const struct users *users, const char *name);
/* Call with the mutex, when `trust`, an issuer or the patterns change. */
void users_forget_verifications(enum identity_kind kind);

/* Reads no keys. Returns 0, or an exit status after printing an error. Call issuers_deinit() in both cases. */
int issuers_init(struct issuers *issuers, const struct options *options, const struct patterns *patterns);
void issuers_deinit(struct issuers *issuers);
/* Call with the mutex. Exchanges the table's issuers with `next`. A URL that remains keeps its keys. */
void users_swap_issuers(struct users *users, struct issuers *next);
/* Reads key files and takes fetched keys. Returns false while a file is rejected, whose previous keys then stay in effect. */
bool users_reload_keys(struct users *users, enum check_scope scope);

/* Takes the entry's tokens. Returns 0, or an exit status after printing an error. */
int user_credentials_make(struct user_file_entry *entry, struct user_credentials *ret);
bool user_credentials_have(const struct user_credentials *credentials, const char *token, size_t n);
void user_credentials_free(struct user_credentials *credentials);

/* Takes ownership of the strings in `entry`, which is NULL for the anonymous user. Returns 0, or an exit status after
 * printing an error. */
int user_record_new(const struct users *users, struct user_file_entry *entry, struct user_record **ret);
/* Opens a handle without making it the current one. Returns 0, or an exit status after printing an error. */
int user_handle_new(const struct users *users, struct user_record *record, struct user **ret);
void user_handle_free(struct user *user);
void user_records_free(struct user_record_list *list);

#endif
