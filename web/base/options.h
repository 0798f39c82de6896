/* SPDX-License-Identifier: Apache-2.0 */
/* The command line of lockd-web. */
#ifndef WEB_BASE_OPTIONS_H
#define WEB_BASE_OPTIONS_H

#include "lockd/io/logging/log.h"

#include <stdbool.h>
#include <stddef.h>

enum { OPTIONS_HOSTS_MAX = 16 };

struct options {
	const char *listen;                   /* HOST:PORT */
	const char *endpoints;                /* NULL: use lockctl's configuration */
	const char *hosts[OPTIONS_HOSTS_MAX]; /* additional names accepted in the Host header */
	size_t n_hosts;
	const char *user_file;                   /* path of the user file; NULL: none */
	const char *tls_ca, *tls_cert, *tls_key; /* NULL: the library's defaults */
	const char *tls_crl;                     /* NULL: the library's default */
	const char *https_cert, *https_key;      /* NULL: plain HTTP */
	const char *https_ca;                    /* CA for users' certificates; NULL: bearer tokens only */
	const char *https_crl;                   /* revocation lists for users' certificates; NULL: none */
	int timeout_ms;                          /* for requests to the cluster */
	bool open;                               /* allow anonymous reads from other hosts */
	bool act;                                /* allow anonymous writes from this host */
	enum log_format log_format;
	bool help, version;
	char warning[768]; /* about probable mistakes, to be logged once the log has its format; empty: none */
};

/* Returns 0, or an exit status after printing an error. The strings point into argv. */
int options_parse(int argc, char **argv, struct options *ret);
void options_print_help(void);

#endif
