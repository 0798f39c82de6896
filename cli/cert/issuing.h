/* SPDX-License-Identifier: Apache-2.0 */
/* The steps of issuing a certificate that `lockctl cert` and `lockctl setup` share, with their output. Functions return
 * 0, or print an error and return an exit status. */
#ifndef CLI_CERT_ISSUING_H
#define CLI_CERT_ISSUING_H

#include "cli/args/arguments.h"
#include "cli/cert/authority.h"

enum { ISSUING_HOST_BYTES_MAX = LIMIT_DIAL_ADDRESS_BYTES_MAX - (sizeof ":65535" - 1) };

/* Returns the validity period for new certificates. */
int issuing_days(const struct arguments *arguments);

/* Checks that a user's name is safe as a directory name and as part of a URI. */
int issuing_check_user(const struct arguments *arguments, const char *name);
/* Parses a host into a list of one name, which is safe as a directory name and as an unquoted word. */
bool issuing_is_host(const char *text, struct hosts *ret);
/* Does the same for an argument, and reports an invalid one. */
int issuing_parse_host(const struct arguments *arguments, const char *text, struct hosts *ret);

/* Opens the CA, and creates it first if it does not exist. */
int issuing_open(const char *directory, struct authority *ret);

/* Gets the hosts in the holder's certificate. The list is empty if the holder has no certificate. */
int issuing_hosts_of(const struct authority *authority, const char *who, struct hosts *ret);

/* Issues the holder's certificate, unless the existing one lists all `hosts`, which is NULL for a user. An existing
 * key is kept. Sets *ret_changed if there are new files to copy. */
int issuing_ensure(struct authority *authority, const char *who, const struct hosts *hosts, int days,
		   bool *ret_changed);

/* Prints a line such as "node:1       lockd-certs/nodes/1    until 2027-12-21    10.0.0.1". */
int issuing_print(const struct authority *authority, const char *who, const X509 *cert, const char *note);

#endif
