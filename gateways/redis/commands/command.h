/* SPDX-License-Identifier: Apache-2.0 */
/* The commands of lockd-redis, and the state that they work on. They perform no I/O; see transaction.h. */
#ifndef GATEWAYS_REDIS_COMMANDS_COMMAND_H
#define GATEWAYS_REDIS_COMMANDS_COMMAND_H

#include "gateways/base/options.h"
#include "gateways/redis/commands/transaction.h"
#include "gateways/redis/protocol/reply.h"
#include "gateways/redis/protocol/request.h"

#include <gnutls/gnutls.h>
#include <netinet/in.h>

struct redis_options {
	struct options common;
	const char *prefix;                            /* of lock names */
	const char *master_name;                       /* in Sentinel's replies */
	char announced_host[LIMIT_HOST_BYTES_MAX + 1]; /* empty: the address that the client has connected to */
	unsigned announced_port;
};

/* The state that all connections share. */
struct gateway {
	const struct redis_options *options;
	struct users *users;
	struct scripts *scripts;
	unsigned n_connections;
	bool cut_off; /* the last read got no answer from the cluster */
	struct {
		struct user *user; /* referenced while its read is in flight; otherwise NULL */
		unsigned turn;     /* selects the user */
		int64_t due_ms;
	} probe;
};

/* The state of one connection. */
struct client {
	uint64_t id;
	struct in6_addr address, local_address;
	unsigned local_port;
	gnutls_session_t tls; /* NULL: no TLS */
	char *token;          /* of the last successful AUTH, or NULL */
	char *name;           /* of CLIENT SETNAME, as a valid label, or NULL */
	unsigned database, subscriptions;
	bool resp3, in_multi;
	bool closing; /* the connection closes after the current reply */
};

struct call {
	struct gateway *gateway;
	struct client *client;
	struct transaction *transaction;
	const struct request *request;
	struct reply *reply;
	bool authorized; /* the client is a user, or anonymous clients are allowed */
	bool in_script;
};

enum command_flag {
	COMMAND_PUBLIC = 1 << 0,     /* needs no authentication */
	COMMAND_SINGLE_KEY = 1 << 1, /* can change a lock */
};

struct command {
	const char *name;
	void (*run)(const struct call *call);
	size_t words_min, words_max; /* including the name; words_max 0: no limit */
	unsigned flags;
};

/* Each table ends with a row without a name. */
extern const struct command key_commands[], script_commands[], client_commands[], sentinel_commands[];

/* Runs a request of a client, or of a script if `in_script` is set. The request must not be empty. */
void command_run(const struct call *call);

/* Replies with an error for a command's unsupported subcommand or option, which is words[index]. */
void command_refuse_word(const struct call *call, size_t index, const char *supported);
/* Returns false after replying with an error. */
bool command_get_integer(const struct call *call, size_t index, int64_t *ret);
/* Replies with the error for a client that is not authorized. */
void command_refuse_anonymous(const struct call *call);

#endif
