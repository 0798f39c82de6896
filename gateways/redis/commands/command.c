/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/redis/commands/command.h"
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
	{" zadd zrem zcard zscore zremrangebyscore zrange ",
	 "it has no sorted sets, which semaphores need; use a mutex, or a semaphore of liblockd"},
	{" watch unwatch ", "use a script to check and change a lock in one step"},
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

void command_refuse_word(const struct call *call, size_t index, const char *supported) {
	char command[3 * SHOWN_BYTES_MAX + 1], word[3 * SHOWN_BYTES_MAX + 1];

	reply_error(call->reply, "ERR lockd-redis does not support '%s' in %s; it supports %s",
		    show(call->request->words[index], word), show(call->request->words[0], command), supported);
}

bool command_get_integer(const struct call *call, size_t index, int64_t *ret) {
	if (slice_to_integer(call->request->words[index], ret))
		return true;
	reply_error(call->reply, "ERR value is not an integer or out of range");
	return false;
}

void command_refuse_anonymous(const struct call *call) {
	if (call->gateway->options->common.user_file)
		reply_error(call->reply, "NOAUTH Authentication required. Use a bearer token of the user file as the "
					 "password.");
	else
		reply_error(call->reply, "DENIED lockd-redis serves only its own host; start it with --visitors "
					 "(authenticated users) or --open (all clients)");
}

static const struct command *find(const struct call *call) {
	static const struct command *const tables[] = {key_commands, script_commands, client_commands,
						       sentinel_commands};
	const size_t n = call->in_script ? 1 : sizeof tables / sizeof *tables;

	for (size_t i = 0; i < n; i++)
		for (const struct command *command = tables[i]; command->name; command++)
			if (slice_is(call->request->words[0], command->name))
				return command;
	return NULL;
}

/* A client sends a transaction's commands without waiting for the reply to MULTI. Refusing only MULTI would therefore
 * run them, although the client reports a failure. */
static void refuse_in_multi(const struct call *call) {
	const struct slice name = call->request->words[0];

	call->client->in_multi = !slice_is(name, "exec") && !slice_is(name, "discard");
	if (slice_is(name, "discard"))
		reply_status(call->reply, "OK");
	else
		reply_error(call->reply,
			    "%s lockd-redis does not support MULTI, and has changed nothing; use a script, or a "
			    "pipeline without a transaction",
			    call->client->in_multi ? "ERR" : "EXECABORT");
}

static void refuse_unknown(const struct call *call) {
	char name[3 * SHOWN_BYTES_MAX + 1];

	reply_error(call->reply, "ERR unknown command '%s': lockd-redis does not support it%s; %s",
		    show(call->request->words[0], name), call->in_script ? " in scripts" : "",
		    remedy_for(call->request->words[0]));
}

void command_run(const struct call *call) {
	const struct command *command = find(call);
	const size_t n = call->request->n;

	if (call->client->in_multi && !slice_is(call->request->words[0], "quit")) {
		refuse_in_multi(call);
	} else if (!command) {
		refuse_unknown(call);
	} else if (!call->authorized && !(command->flags & COMMAND_PUBLIC)) {
		command_refuse_anonymous(call);
	} else if (n < command->words_min || (command->words_max && n > command->words_max)) {
		reply_error(call->reply, "ERR wrong number of arguments for '%s' command", command->name);
	} else {
		call->transaction->single_key |= (command->flags & COMMAND_SINGLE_KEY) != 0;
		command->run(call);
	}
}
