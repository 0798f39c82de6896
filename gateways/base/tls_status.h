/* SPDX-License-Identifier: Apache-2.0 */
/* The state of all TLS files in use: their dates, and whether their latest change was rejected. It is the source of the
 * warnings and the metrics about them. Other threads may call only tls_status_visit() and
 * tls_status_write_metrics(). */
#ifndef GATEWAYS_BASE_TLS_STATUS_H
#define GATEWAYS_BASE_TLS_STATUS_H

#include "gateways/base/tls_dates.h"

#include <stdio.h>

/* A file is identified by its option, such as --tls-ca, or by its user. */
struct tls_file {
	const char *prefix; /* of the option, such as "tls"; "user" for a user's certificate */
	enum tls_file_kind kind;
	const char *user; /* NULL: a file of the gateway */
	const char *path; /* NULL: the option is not given */
};

enum tls_file_state {
	TLS_FILE_LOADED,
	TLS_FILE_REFUSED,  /* loaded, but the other end of a connection will refuse it */
	TLS_FILE_REJECTED, /* not loaded; the previous contents, if any, stay in effect */
};

enum tls_file_owner { TLS_OWNER_GATEWAY, TLS_OWNER_USER, TLS_OWNER_OTHER_USER };

struct tls_file_status {
	const char *label; /* such as "tls-ca" */
	enum tls_file_owner owner;
	enum tls_file_kind kind;
	enum tls_file_state state;
	int64_t end, warning; /* as in struct tls_dates */
};

/* Runs with a mutex held, so it must not call this module. */
typedef void tls_visit_fn(void *arg, const struct tls_file_status *file);

/* Records the result of loading the file, and warns about its dates. */
void tls_status_note(const struct tls_file *file, enum tls_file_state state);
void tls_status_forget_user(const char *user);
/* Logs the warnings that have become due. Call it periodically. */
void tls_status_warn(void);
/* Returns whether every file is loaded and acceptable, and every certificate is valid now. */
bool tls_status_is_valid(void);
/* Calls `visit` for each file. The certificate of `user`, which may be NULL, has the owner TLS_OWNER_USER. */
void tls_status_visit(const char *user, tls_visit_fn *visit, void *arg);
void tls_status_write_metrics(FILE *out);

#endif
