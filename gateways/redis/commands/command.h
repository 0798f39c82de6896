/* SPDX-License-Identifier: Apache-2.0 */
/* The commands of lockd-redis, and the state that they work on. They perform no I/O; see transaction.h. */
#ifndef GATEWAYS_REDIS_COMMANDS_COMMAND_H
#define GATEWAYS_REDIS_COMMANDS_COMMAND_H

#include "gateways/base/options.h"
#include "gateways/base/users.h"
#include "gateways/redis/commands/transaction.h"
#include "gateways/redis/protocol/reply.h"
#include "gateways/redis/protocol/request.h"

#include <bsd/sys/queue.h>
#include <gnutls/gnutls.h>
#include <netinet/in.h>

struct redis_options {
	struct options common;
	const char *prefix;                            /* of lock names */
	const char *master_name;                       /* in Sentinel's replies */
	char announced_host[LIMIT_HOST_BYTES_MAX + 1]; /* empty: the address that the client has connected to */
	unsigned announced_port;
	unsigned allowance_percent; /* of a TTL, for clock drift */
};

/* The state that all connections share. */
struct gateway {
	const struct redis_options *options;
	struct users *users;
	bool cut_off;                   /* the last read got no answer from the cluster */
	TAILQ_HEAD(, execution) paused; /* in the order in which their pauses end */
	struct user *writer;            /* counted reference, or NULL; see executions_flush() */
	struct {
		TAILQ_HEAD(, execution) waiting; /* oldest first */
		int64_t due_ms;                  /* of the next turn */
		uint64_t n_turns;
	} slow;
	struct {
		struct user *user; /* referenced while its read is in flight; otherwise NULL */
		unsigned turn;     /* selects the user */
		int64_t due_ms;
	} probe;
};

/* The key of WATCH, and its lock at that time. */
struct watch {
	enum key_state state; /* KEY_UNREAD: no key is watched */
	struct buffer key;
	unsigned database;
	uint64_t token, ttl_version;
	bool failed;
};

/* The state of a connection's MULTI and WATCH. A zeroed struct has neither. */
struct multi {
	bool open, failed;
	struct reply queue; /* the queued requests */
	size_t n_queued;
	struct watch watch;
};

/* The state of one connection. */
struct client {
	uint64_t id;
	struct user *user; /* referenced; the connection counts for this user, who is limit_no_user at first */
	struct in6_addr address, local_address;
	unsigned local_port;
	gnutls_session_t tls;   /* NULL: no TLS */
	char *token;            /* of the last successful AUTH, or NULL */
	struct sign_in sign_in; /* of the latest command */
	char *name;             /* of CLIENT SETNAME, as a valid label, or NULL */
	unsigned database, subscriptions;
	struct multi multi;
	bool resp3;
	bool wants_down_events; /* it has subscribed to Sentinel's +sdown */
	bool closing;           /* the connection closes after the replies to its running commands */
};

struct call {
	struct gateway *gateway;
	struct client *client;
	struct transaction *transaction;
	const struct request *request;
	struct reply *reply;
	bool authorized; /* the client is a user, or anonymous clients are allowed */
	enum { CALLER_CLIENT, CALLER_SCRIPT, CALLER_EXEC } caller;
};

enum command_flag {
	COMMAND_PUBLIC = 1 << 0,     /* needs no authentication */
	COMMAND_SINGLE_KEY = 1 << 1, /* can change a lock */
	COMMAND_STATELESS = 1 << 2,  /* does not change the connection, so it can overlap with others, or be queued */
	COMMAND_IN_SCRIPT = 1 << 3,
	COMMAND_NOT_QUEUED = 1 << 4, /* runs at once after MULTI */
};

struct command {
	const char *name;
	void (*run)(const struct call *call);
	size_t words_min, words_max; /* including the name; words_max 0: no limit */
	unsigned flags;
};

/* Each table ends with a row without a name. */
extern const struct command write_commands[], read_commands[], script_commands[], multi_commands[], client_commands[],
	sentinel_commands[];

/* The request must not be empty. */
void command_run(const struct call *call);
/* Returns the lowercase name of the request's command as a string constant, or "other". */
const char *command_name(const struct request *request);
/* Whether the request may start before the client's earlier ones have finished, if it has another key. */
bool command_can_overlap(const struct client *client, const struct request *request);

/* Refuses the unsupported option words[index]. `words` are those with which Redis begins that error. */
void command_refuse_option(const struct call *call, size_t index, const char *words, const char *supported);
void command_refuse_subcommand(const struct call *call, const char *supported);
/* Returns false after replying with an error. */
bool command_get_integer(const struct call *call, size_t index, int64_t *ret);
/* Replies with the error for a client that is not authorized. */
void command_refuse_anonymous(const struct call *call);
/* Replies with the key's value, or with null if it does not exist. `key` may be NULL. */
void command_reply_value(const struct call *call, const struct key *key);
/* Returns 1 for a word such as PX or PTTL, and 1000 for one such as EX or TTL. */
int64_t command_unit_ms(struct slice word);

/* Libraries recognize this text. */
#define CLIENT_LIMIT_ERROR "ERR max number of clients reached"

/* Counts the connection for `user`. If the user has too many, replies with an error, makes the connection close and
 * returns false. */
bool client_admit(struct client *client, struct user *user, struct reply *reply);

/* Writes the message that makes a subscriber look for another master. The call needs no request or transaction. */
void sentinel_write_down_event(const struct call *call);

#endif
