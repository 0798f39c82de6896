/* SPDX-License-Identifier: Apache-2.0 */
/* The command line of a gateway. */
#ifndef GATEWAYS_BASE_OPTIONS_H
#define GATEWAYS_BASE_OPTIONS_H

#include "common/log/log.h"
#include "common/text/correction.h"

#include <stddef.h>

/* The options that all gateways have. A gateway's own options begin with this struct. */
struct options {
	const char *listen;                      /* HOST:PORT */
	const char *listen_metrics;              /* HOST:PORT; NULL: no metrics */
	const char *endpoints;                   /* NULL: use lockctl's configuration */
	const char *user_file;                   /* path of the user file; NULL: none */
	const char *tls_ca, *tls_cert, *tls_key; /* NULL: the library's defaults */
	const char *tls_crl;                     /* NULL: the library's default */
	const char *server_cert, *server_key;    /* NULL: clients connect without TLS */
	const char *server_ca;                   /* CA for users' certificates; NULL: bearer tokens only */
	const char *server_crl;                  /* revocation lists for users' certificates; NULL: none */
	const char *jwt_keys, *jwt_issuer;       /* NULL: no signed tokens */
	const char *jwt_audience;                /* NULL: the default */
	int timeout_ms;                          /* for requests to the cluster */
	bool open;                               /* serve anonymous clients on other hosts */
	bool anonymous_local;                    /* serve those on this host despite users or a certificate */
	enum log_format log_format;
	bool check_config, help, version;
	char warning[768]; /* about probable mistakes, to be logged once the log has its format; empty: none */
};

/* The value of an option, and its place in the command line. */
struct option_value {
	const char *name, *text;
	struct correction *correction; /* NULL for a variable of the environment */
	int index;                     /* in argv */
};

struct gateway_option {
	const char *name, *argument, *help;
	/* Of the member that receives the value: a bool without `argument`, and otherwise a string. */
	size_t offset;
	/* If set, stores the value instead. Returns 0, or the result of options_refuse(). */
	int (*take)(const struct option_value *value, struct options *options);
	const char *older_name; /* is also accepted; NULL: none */
	const char *variable;   /* of the environment, whose value `take` receives first; NULL: none */
	bool repeatable;
	char letter; /* 0: none */
};

/* Returns 0, or an exit status after printing an error. The strings point into argv. The gateway's own members must
 * have their defaults. */
int options_parse(int argc, char **argv, struct options *options);
void options_print_help(void);

/* Prints an error and returns the exit status. */
int options_refuse(const struct option_value *value, const char *why);
/* `problem` follows the option's name in the warning. */
void options_warn(struct options *options, const char *name, const char *problem);

#endif
