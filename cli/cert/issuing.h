/* SPDX-License-Identifier: Apache-2.0 */
/* The steps of issuing a certificate that `lockctl cert` and `lockctl setup` share, with their output. Functions return
 * 0, or print an error and return an exit status. */
#ifndef CLI_CERT_ISSUING_H
#define CLI_CERT_ISSUING_H

#include "cli/args/arguments.h"
#include "cli/cert/holder.h"

enum { ISSUING_HOST_BYTES_MAX = LIMIT_DIAL_ADDRESS_BYTES_MAX - (sizeof ":65535" - 1) };

/* The options --also, --drop and --days. */
struct issuing_choices {
	struct hosts also, drop;
	int days; /* 0: not given */
};

int issuing_parse_choices(const struct arguments *arguments, struct issuing_choices *ret);

/* Checks that an argument is the identity of a holder. `besides` names another accepted word, and may be NULL. */
int issuing_check_who(const struct arguments *arguments, const char *who, const char *besides);
/* Checks that a user's name is safe as a directory name and as part of a URI. */
int issuing_check_user(const struct arguments *arguments, const char *name);
/* Parses a host into a list of one name, which is safe as a directory name and as an unquoted word. */
bool issuing_is_host(const char *text, struct hosts *ret);
/* Does the same for an argument, and reports an invalid one. */
int issuing_parse_host(const struct arguments *arguments, const char *text, struct hosts *ret);

/* Warns of names with which clients cannot reach a gateway. */
void issuing_warn_of_gateway_names(const struct hosts *names);

/* Opens the CA, and creates it first if it does not exist. */
int issuing_open(const char *directory, struct authority *ret);

/* Gets the names that a server has, or had before a revocation, unless its node ID goes to another `host`. */
int issuing_earlier_hosts(const struct authority *authority, const char *who, const char *host, struct hosts *ret);
/* Applies the choices to the `names` of a server's next certificate, and adds the `required` ones. */
int issuing_change_hosts(const char *who, const struct hosts *required, const struct issuing_choices *choices,
			 struct hosts *names);

/* Issues the holder's certificate, unless the existing one has exactly these `hosts` (NULL for a client) and `days`
 * (0: any period). An existing key is kept. Sets *changed if there are new files to copy. */
int issuing_ensure(struct authority *authority, const char *who, const struct hosts *hosts, int days, bool *changed);
/* Renews the certificate of a holder that is not revoked. */
int issuing_renew(struct authority *authority, const char *who, int days);

/* Whether the certificate is in the last third of the period `days`. */
bool issuing_is_due(const X509 *cert, int days);
/* Warns, once, that the expiry of the CA limits the certificates. */
void issuing_warn_of_ca_expiry(const struct authority *authority);

/* Prints a line such as "node:1       lockd-certs/nodes/1    until 2027-12-21    10.0.0.1". */
int issuing_print(const struct authority *authority, const char *who, const X509 *cert, const char *note);

#endif
