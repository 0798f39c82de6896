/* SPDX-License-Identifier: Apache-2.0 */
/* The start of a gateway process, and the facts in which the gateways differ. */
#ifndef GATEWAYS_BASE_PROGRAM_H
#define GATEWAYS_BASE_PROGRAM_H

#include "gateways/base/options.h"

#include <signal.h>
#include <stdatomic.h>

struct json_t;
struct limit;

enum { KEY_FAULT_BYTES = 512 };

struct program {
	const char *name;
	const char *summary, *epilogue; /* of --help */
	const char *listen;             /* the default of --listen */
	const char *tls_name;           /* of the clients' encrypted protocol, for messages */
	const char *tls_prefix;         /* of its options, as in --PREFIX-cert */
	const char *anonymous_variable; /* of the environment; it sets options.anonymous_local */
	bool has_page;                  /* an administrator can sign in there without a user file */
	bool verifies_tokens;           /* it has the option --jwt-keys */
	const struct gateway_option
		*rows; /* the options besides those of struct options; ends with a row without a name */
	/* If set, checks the combination of the options. Returns 0, or an exit status after printing an error. */
	int (*check)(const struct options *options);
	/* With `verifies_tokens`. Returns the issuer's key set as a new, unchecked document, or describes the fault and
	 * returns NULL. It blocks for a bounded time, or until *stopping is true. */
	struct json_t *(*download_keys)(const char *issuer_url, const atomic_bool *stopping,
					char fault[KEY_FAULT_BYTES]);
};

/* Each gateway defines this object. */
extern const struct program program;
extern const char gateway_version[];

/* Parses the command line into `options`, which is the first member of the gateway's own options. Then starts the log,
 * blocks SIGTERM, SIGINT and SIGHUP, and calls `serve`, which must wait for these signals. Returns the exit status. */
int program_run(int argc, char **argv, struct options *options,
		int (*serve)(const struct options *options, const sigset_t *signals));

/* Call after users_open(). Sets `limit` to the connections that the open files allow, at most `wanted`. The reserve
 * gets at most a quarter of the remaining files. */
void program_limit_connections(struct limit *limit, unsigned wanted);

#endif
