/* SPDX-License-Identifier: Apache-2.0 */
/* The commands with which clients set up and check a connection. */
#include "gateways/base/program.h"
#include "gateways/base/refusal_log.h"
#include "gateways/base/users.h"
#include "gateways/redis/commands/command.h"
#include "gateways/redis/protocol/percent.h"
#include "gateways/redis/protocol/usage.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Clients choose commands and protocol features by this version. */
#define REDIS_VERSION "7.0.0"

bool client_admit(struct client *client, struct user *user, struct reply *reply) {
	struct limit *limit = &gateway_limits[USAGE_CONNECTIONS];
	/* Connections without a user can be replaced, so they take no user's place. */
	const unsigned others = limit->used - limit_used_by(limit, &limit_no_user) - (client->user != &limit_no_user);

	if (client->user == user)
		return true;
	if (client->user->removed || limit_admits(limit, user, others, 1)) {
		limit_assign(limit, &client->user, user);
		return true;
	}
	limit_note_reached(limit, user, NULL);
	reply_error(reply, CLIENT_LIMIT_ERROR);
	client->closing = true;
	return false;
}

/* Returns false after replying with an error. */
static bool authenticate(const struct call *call, struct slice name, struct slice password) {
	char *token = memchr(password.bytes, '\0', password.n) ? NULL : strndup(password.bytes, password.n);
	struct sign_in sign_in;
	bool known, admitted;
	struct user *user = token ? users_find(call->gateway->users, token, NULL, &sign_in) : NULL;

	known = user && (slice_equals(name, slice_of("default")) || slice_equals(name, slice_of(user->name)));
	admitted = known && client_admit(call->client, user, call->reply);
	if (user)
		user_unref(user);
	if (admitted) {
		free(call->client->token);
		call->client->token = token;
		return true;
	}
	free(token);
	if (known)
		return false;
	refusal_log_write("sign-in-failed", call->client->address, "", "unknown bearer token or user name");
	if (call->gateway->options->common.user_file)
		reply_error(call->reply,
			    "WRONGPASS invalid username-password pair: the password must be a bearer token of "
			    "the user file, and the user name that token's user or 'default'");
	else
		reply_error(call->reply,
			    "ERR lockd-redis has no users; remove the password from the client's settings, "
			    "or start lockd-redis with --users");
	return false;
}

static void auth(const struct call *call) {
	const struct request *request = call->request;

	if (authenticate(call, request->n == 3 ? request->words[1] : slice_of("default"),
			 request->words[request->n - 1]))
		reply_status(call->reply, "OK");
}

/* The name becomes the label of the client's locks. Returns false after a refusal. */
static bool set_name(const struct call *call, struct slice name) {
	char label[LIMIT_LABEL_BYTES_MAX + 1];

	if (!percent_encode(name, label, sizeof label)) {
		transaction_refuse(call->transaction, "REFUSED a client name can have at most 256 bytes; shorten it");
		return false;
	}
	free(call->client->name);
	call->client->name = *label ? strdup(label) : NULL; /* without memory, the locks get the default label */
	return true;
}

static void reply_hello(const struct call *call) {
	struct reply *reply = call->reply;

	reply_map(reply, 7);
	reply_text(reply, "server");
	reply_text(reply, "redis");
	reply_text(reply, "version");
	reply_text(reply, REDIS_VERSION);
	reply_text(reply, "proto");
	reply_integer(reply, reply->resp3 ? 3 : 2);
	reply_text(reply, "id");
	reply_integer(reply, (int64_t)call->client->id);
	reply_text(reply, "mode");
	reply_text(reply, "standalone");
	reply_text(reply, "role");
	reply_text(reply, "master");
	reply_text(reply, "modules");
	reply_array(reply, 0);
}

static void hello(const struct call *call) {
	const struct request *request = call->request;
	int64_t protocol = call->client->resp3 ? 3 : 2;
	bool authorized = call->authorized;

	if (request->n > 1 && !command_get_integer(call, 1, &protocol))
		return;
	if (protocol != 2 && protocol != 3) {
		reply_error(call->reply, "NOPROTO unsupported protocol version; use 2 or 3");
		return;
	}
	for (size_t i = 2; i < request->n; i++) {
		if (slice_is(request->words[i], "auth") && i + 2 < request->n) {
			if (!authenticate(call, request->words[i + 1], request->words[i + 2]))
				return;
			authorized = true;
			i += 2;
		} else if (slice_is(request->words[i], "setname") && i + 1 < request->n) {
			if (!set_name(call, request->words[++i]))
				return;
		} else {
			command_refuse_option(call, i, "Syntax error in HELLO option",
					      "AUTH with a user and a password, and SETNAME with a name");
			return;
		}
	}
	/* A client of Sentinel usually has no password for it, so HELLO works without one unless it can never be served. */
	if (!authorized && !call->gateway->options->common.user_file) {
		command_refuse_anonymous(call);
		return;
	}
	call->client->resp3 = call->reply->resp3 = protocol == 3;
	reply_hello(call);
}

static void client(const struct call *call) {
	const struct request *request = call->request;

	if (slice_is(request->words[1], "setname") && request->n == 3) {
		if (set_name(call, request->words[2]))
			reply_status(call->reply, "OK");
	} else if (slice_is(request->words[1], "setinfo") && request->n == 4) {
		reply_status(call->reply, "OK");
	} else if (slice_is(request->words[1], "id") && request->n == 2) {
		reply_integer(call->reply, (int64_t)call->client->id);
	} else if (slice_is(request->words[1], "maint_notifications")) {
		/* Current clients try this on every connection. Redis has the same error, so it is not logged. */
		reply_error(
			call->reply,
			"ERR unknown subcommand 'MAINT_NOTIFICATIONS'; lockd-redis sends no maintenance notifications, so do not require them");
	} else {
		command_refuse_subcommand(call, "ID, SETNAME with a name, and SETINFO with an attribute and a value");
	}
}

static void select_database(const struct call *call) {
	int64_t number;

	if (!command_get_integer(call, 1, &number))
		return;
	if (number < 0 || number >= REDIS_DATABASES) {
		reply_error(call->reply, "ERR DB index is out of range; use 0 to %d", REDIS_DATABASES - 1);
		return;
	}
	if (call->caller == CALLER_SCRIPT)
		call->transaction->database = (unsigned)number;
	else
		call->client->database = (unsigned)number;
	reply_status(call->reply, "OK");
}

static void ping(const struct call *call) {
	const struct request *request = call->request;

	if (call->client->subscriptions > 0 && !call->client->resp3) {
		reply_array(call->reply, 2);
		reply_text(call->reply, "pong");
		reply_bytes(call->reply, request->n == 2 ? request->words[1] : slice_of(""));
	} else if (!call->authorized && call->client->subscriptions == 0) {
		command_refuse_anonymous(call);
	} else if (call->gateway->cut_off) {
		reply_error(call->reply, "CLUSTERDOWN lockd-redis cannot reach the cluster; see 'lockctl status'");
	} else if (request->n == 2) {
		reply_bytes(call->reply, request->words[1]);
	} else {
		reply_status(call->reply, "PONG");
	}
}

static void echo(const struct call *call) {
	reply_bytes(call->reply, call->request->words[1]);
}

static void quit(const struct call *call) {
	call->client->closing = true;
	reply_status(call->reply, "OK");
}

/* Every section is always returned. */
static void info(const struct call *call) {
	char text[512];

	(void)snprintf(text, sizeof text,
		       "# Server\r\nredis_version:" REDIS_VERSION
		       "\r\nredis_mode:standalone\r\nlockd_version:%s\r\n\r\n"
		       "# Clients\r\nconnected_clients:%u\r\n\r\n"
		       "# Persistence\r\nloading:0\r\n\r\n"
		       "# Replication\r\nrole:master\r\nconnected_slaves:0\r\n\r\n"
		       "# Cluster\r\ncluster_enabled:0\r\n",
		       gateway_version, gateway_limits[USAGE_CONNECTIONS].used);
	reply_text(call->reply, text);
}

static void role(const struct call *call) {
	reply_array(call->reply, 3);
	reply_text(call->reply, "master");
	reply_integer(call->reply, 0);
	reply_array(call->reply, 0);
}

const struct command client_commands[] = {
	{"ping", ping, 1, 2, COMMAND_PUBLIC | COMMAND_STATELESS},
	{"echo", echo, 2, 2, COMMAND_STATELESS},
	{"auth", auth, 2, 3, COMMAND_PUBLIC},
	{"hello", hello, 1, 0, COMMAND_PUBLIC},
	{"client", client, 2, 0, COMMAND_PUBLIC},
	{"quit", quit, 1, 0, COMMAND_PUBLIC | COMMAND_NOT_QUEUED},
	{"select", select_database, 2, 2, COMMAND_IN_SCRIPT},
	{"info", info, 1, 0, 0},
	{"role", role, 1, 1, 0},
	{0},
};
