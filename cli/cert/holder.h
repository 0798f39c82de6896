/* SPDX-License-Identifier: Apache-2.0 */
/* The directories of the holders of certificates (see authority.h). `who` is an identity such as "node:1" or
 * "user:alice".
 *
 * Each directory is created atomically with its files. A key is overwritten only when the CA is replaced. An
 * overwritten certificate remains in issued/. Under an intermediate CA, each certificate file ends with the chain.
 *
 * Functions that can fail return 0, or print an error and return an exit status. */
#ifndef CLI_CERT_HOLDER_H
#define CLI_CERT_HOLDER_H

#include "cli/cert/authority.h"

#define GATEWAY_CLIENT_FILE "gateway-client.crt"

enum { HOLDER_DAYS_DEFAULT = 365 };

struct holder_list {
	char (*who)[WHO_BYTES_MAX];
	size_t n;
};

/* Lists the holders that are not revoked, and ignores other files and directories. The caller frees ret->who, also
 * after a failure. */
int holder_list_read(const struct authority *authority, struct holder_list *ret);

const char *holder_certificate_file(const char *who);
const char *holder_key_file(const char *who);
int holder_directory(const struct authority *authority, const char *who, char ret[PATH_BYTES_MAX]);
/* Moves the complete directory `source` into the place of a holder that does not exist. */
int holder_adopt(struct authority *authority, const char *who, const char *source);
/* Whether the holder has a directory, which a revocation removes. */
bool holder_exists(const struct authority *authority, const char *who);

/* Reads the holder's current certificate; of a gateway, the server certificate. */
int holder_certificate(const struct authority *authority, const char *who, X509 **ret);
/* Also finds the last certificate of a revoked holder, and gets the directory that has it. Sets *ret to NULL if the
 * holder is unknown. */
int holder_last_certificate(const struct authority *authority, const char *who, char ret_directory[PATH_BYTES_MAX],
			    X509 **ret);
/* Gets the hosts in that certificate, or none. */
int holder_hosts(const struct authority *authority, const char *who, struct hosts *ret);
/* Gets the validity period that was last chosen for the holder, or 0. */
int holder_days(const struct authority *authority, const char *who, int *ret);
/* Whether `a` was issued after `b`. */
bool holder_is_newer(const struct authority *authority, const char *who, const X509 *a, const X509 *b);

/* Issues a certificate. A holder gets a new key unless it has one under the present CA. `hosts` is NULL for a client.
 * If `days` is 0, the holder keeps the period that was last chosen. */
int holder_issue(struct authority *authority, const char *who, const struct hosts *hosts, int days, X509 **ret);
/* Does the same for the hosts of the current certificate. */
int holder_renew(struct authority *authority, const char *who, int days, X509 **ret);

/* Updates the copies of ca.crt and ca.crl in all holders' directories. */
int holders_update_trust(const struct authority *authority);

#endif
