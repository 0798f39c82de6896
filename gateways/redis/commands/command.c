/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/redis/commands/command.h"
#include "gateways/base/refusal_log.h"
#include "gateways/redis/commands/multi.h"
#include "gateways/redis/protocol/percent.h"

#include <string.h>
#include <strings.h>

enum { SHOWN_BYTES_MAX = 64 };

/* The remedies for commands that lock libraries are known to use. */
static const struct {
	const char *names, *remedy;
} remedies[] = {
	{" hset hget hdel hexists hincrby hgetall hmset hsetnx ",
	 "it has no hashes, which Redisson's locks need; use lockd's Java package, or a lock based on SET NX PX"},
	{" zadd zrem zcard zscore zremrangebyscore zrange time ",
	 "it has no sorted sets and no clock, which semaphores and Symfony's locks need; use a lock based on SET NX PX"},
	{" publish pubsub blpop lpush ", "it cannot notify waiters; use a lock that polls"},
	{" persist expireat pexpireat ", "a lock needs a relative TTL; use PEXPIRE"},
	{" wait ", "every change is already replicated before its reply, so omit WAIT"},
	{" keys scan dbsize ", "use 'lockctl ls' to list locks"},
	{" cluster readonly ", "configure the client for a single server or for Sentinel"},
};

static const char *remedy_for(struct slice name) {
	for (size_t i = 0; i < sizeof remedies / sizeof *remedies; i++)
		for (const char *at = remedies[i].names + 1; *at; at += strcspn(at, " ") + 1)
			if (name.n == strcspn(at, " ") && !strncasecmp(at, name.bytes, name.n))
				return remedies[i].remedy;
	return "it serves only locks; send other commands to Redis, and see lockd-redis(1)";
}

/* Returns the start of a client's word as valid text. */
static const char *show(struct slice word, char text[3 * SHOWN_BYTES_MAX + 1]) {
	word.n = word.n < SHOWN_BYTES_MAX ? word.n : SHOWN_BYTES_MAX;
	(void)percent_encode(word, text, 3 * SHOWN_BYTES_MAX + 1);
	return text;
}

/* A client chooses a fallback by the code and the first words of the error for its own command. */
static const char *unknown_code(const struct call *call) {
	return call->caller == CALLER_CLIENT ? "ERR" : "REFUSED";
}

void command_refuse_option(const struct call *call, size_t index, const char *words, const char *supported) {
	char command[3 * SHOWN_BYTES_MAX + 1], word[3 * SHOWN_BYTES_MAX + 1];

	transaction_refuse(call->transaction, "%s %s '%s' in %s; lockd-redis supports %s", unknown_code(call), words,
			   show(call->request->words[index], word), show(call->request->words[0], command), supported);
}

void command_refuse_subcommand(const struct call *call, const char *supported) {
	command_refuse_option(call, 1, "unknown subcommand", supported);
}

bool command_get_integer(const struct call *call, size_t index, int64_t *ret) {
	if (slice_to_integer(call->request->words[index], ret))
		return true;
	reply_error(call->reply, "ERR value is not an integer or out of range");
	return false;
}

void command_refuse_anonymous(const struct call *call) {
	const struct client *client = call->client;

	if (client->sign_in.refusal)
		refusal_log_write("sign-in-failed", client->address, client->sign_in.workload, client->sign_in.refusal);
	if (client->sign_in.refusal && !client->token)
		reply_error(call->reply, "NOAUTH Authentication required. Cause: %s", client->sign_in.refusal);
	else if (call->gateway->options->common.user_file)
		reply_error(call->reply, "NOAUTH Authentication required. Use a bearer token of the user file as the "
					 "password.");
	else
		reply_error(call->reply, "DENIED lockd-redis serves only its own host; start it with --users "
					 "(authenticated users) or --open (all clients)");
}

void command_reply_value(const struct call *call, const struct key *key) {
	if (key && key->exists)
		reply_bytes(call->reply, key_value(key));
	else
		reply_null(call->reply);
}

int64_t command_unit_ms(struct slice word) {
	return *word.bytes == 'p' || *word.bytes == 'P' ? 1 : 1000;
}

static const struct command *find(struct slice name) {
	static const struct command *const tables[] = {write_commands, read_commands,   script_commands,
						       multi_commands, client_commands, sentinel_commands};

	for (size_t i = 0; i < sizeof tables / sizeof *tables; i++)
		for (const struct command *command = tables[i]; command->name; command++)
			if (slice_is(name, command->name))
				return command;
	return NULL;
}

const char *command_name(const struct request *request) {
	const struct command *command = find(request->words[0]);

	return command ? command->name : "other";
}

bool command_can_overlap(const struct client *client, const struct request *request) {
	const struct command *command = find(request->words[0]);

	return command && (command->flags & COMMAND_STATELESS) && !client->multi.open;
}

static void refuse_unknown(const struct call *call) {
	char name[3 * SHOWN_BYTES_MAX + 1];

	transaction_refuse(call->transaction, "%s unknown command '%s': lockd-redis does not support it%s; %s",
			   unknown_code(call), show(call->request->words[0], name),
			   call->caller == CALLER_SCRIPT ? " in scripts" : "", remedy_for(call->request->words[0]));
}

void command_run(const struct call *call) {
	const struct command *command = find(call->request->words[0]);
	const bool is_queued = call->client->multi.open && call->caller == CALLER_CLIENT;
	const size_t n = call->request->n;

	if (!command || (call->caller == CALLER_SCRIPT && !(command->flags & COMMAND_IN_SCRIPT))) {
		refuse_unknown(call);
	} else if (!call->authorized && !(command->flags & COMMAND_PUBLIC)) {
		command_refuse_anonymous(call);
		call->client->multi.failed |= is_queued;
	} else if (n < command->words_min || (command->words_max && n > command->words_max)) {
		reply_error(call->reply, "ERR wrong number of arguments for '%s' command", command->name);
		call->client->multi.failed |= is_queued;
	} else if (is_queued && !(command->flags & COMMAND_NOT_QUEUED)) {
		multi_queue(call, command);
	} else {
		call->transaction->single_key |= (command->flags & COMMAND_SINGLE_KEY) != 0;
		command->run(call);
	}
}
