/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/redis/commands/scripts.h"
#include "gateways/base/clock.h"
#include "gateways/redis/commands/script_api.h"
#include "gateways/redis/protocol/usage.h"

#include <sha1.h>
#include <stdlib.h>
#include <string.h>

struct script {
	char hash[SHA1_DIGEST_STRING_LENGTH];
	int64_t used_ms;
	bool is_slow; /* in its last run, so the next one is deferred without an attempt */
};

/* The function of cached[i] is the element i + 1 of Lua's registry. */
struct scripts {
	struct sandbox *sandbox;
	struct script cached[REDIS_SCRIPTS_MAX];
	size_t n;
};

/* One use of the sandbox. */
struct job {
	struct script_run run; /* must be first */
	struct scripts *scripts;
	struct slice source;
	char hash[SHA1_DIGEST_STRING_LENGTH];
	struct script *script; /* NULL: not cached */
	bool calls;
};

struct scripts *scripts_new(void) {
	struct scripts *scripts = calloc(1, sizeof *scripts);

	if (scripts && (scripts->sandbox = sandbox_new(script_library)))
		return scripts;
	free(scripts);
	return NULL;
}

void scripts_free(struct scripts *scripts) {
	if (scripts)
		sandbox_free(scripts->sandbox);
	free(scripts);
}

static struct script *find(struct scripts *scripts, struct slice hash) {
	for (size_t i = 0; i < scripts->n; i++) {
		if (slice_is(hash, scripts->cached[i].hash)) {
			scripts->cached[i].used_ms = clock_ms();
			return &scripts->cached[i];
		}
	}
	return NULL;
}

/* Returns NULL if the cache is full of scripts that are in use. */
static struct script *find_room(struct scripts *scripts) {
	struct script *oldest = scripts->cached;

	if (scripts->n < REDIS_SCRIPTS_MAX)
		return &scripts->cached[scripts->n];
	for (size_t i = 1; i < scripts->n; i++)
		if (scripts->cached[i].used_ms < oldest->used_ms)
			oldest = &scripts->cached[i];
	return clock_ms() - oldest->used_ms >= REDIS_SCRIPT_IDLE_MS ? oldest : NULL;
}

static void compile(lua_State *lua, struct job *job) {
	struct scripts *scripts = job->scripts;
	struct script *room = find_room(scripts);

	sandbox_load(lua, job->source);
	if (!room) {
		limit_note_reached(&gateway_limits[USAGE_SCRIPT_CACHE], NULL);
		return;
	}
	lua_pushvalue(lua, -1);
	lua_rawseti(lua, LUA_REGISTRYINDEX, (int)(room - scripts->cached) + 1);
	scripts->n += room == scripts->cached + scripts->n;
	memcpy(room->hash, job->hash, sizeof room->hash);
	room->used_ms = clock_ms();
	room->is_slow = false;
	job->script = room;
}

static int run_job(lua_State *lua) {
	struct job *job = sandbox_arg(lua);

	if (job->script)
		lua_rawgeti(lua, LUA_REGISTRYINDEX, (int)(job->script - job->scripts->cached) + 1);
	else
		compile(lua, job);
	if (job->calls)
		script_call(lua);
	return 0;
}

static void defer(struct transaction *transaction) {
	if (!transaction_is_void(transaction))
		transaction->incomplete = transaction->deferred = true;
}

/* Returns false after an error. As in Redis, a script that fails keeps the changes that it has made. */
static bool run(const struct call *call, struct job *job) {
	const unsigned database = call->transaction->database;
	const size_t reply_bytes = call->reply->buffer.n; /* of earlier commands in the transaction */
	struct transaction *transaction = call->transaction;
	struct sandbox_budget budget = {.quick_only = transaction->quick_only, .cpu_end_ms = &transaction->cpu_end_ms};
	const char *error;
	bool refused;

	if (job->calls && job->script && job->script->is_slow && budget.quick_only) {
		defer(transaction);
		return false;
	}
	job->run.call = call;
	job->scripts = call->gateway->scripts;
	error = sandbox_run(job->scripts->sandbox, run_job, job, &budget, &refused);
	buffer_deinit(&job->run.nested.buffer);
	transaction->database = database;
	/* A run that stops at an unread key does not show how long the script takes. */
	if (job->calls && job->script && (budget.is_slow || !transaction->incomplete))
		job->script->is_slow = budget.is_slow;
	if (budget.is_slow && budget.quick_only)
		defer(transaction);
	if (!error)
		return true;
	/* A void run ends with an error, and a script that catches it can go on to anything. */
	if (refused && !transaction_is_void(call->transaction))
		transaction_refuse(call->transaction, "%s", error);
	call->reply->buffer.n = reply_bytes;
	reply_error(call->reply, "%s", error);
	return false;
}

/* Returns false after a refusal. */
static bool take_source(const struct call *call, struct slice source, struct job *job) {
	if (source.n > REDIS_SCRIPT_BYTES_MAX) {
		transaction_refuse(call->transaction,
				   "REFUSED a script can have at most 16 KiB; pass data in its arguments");
		return false;
	}
	job->source = source;
	(void)SHA1Data((const uint8_t *)source.bytes, source.n, job->hash);
	job->script = find(call->gateway->scripts, slice_of(job->hash));
	return true;
}

static void eval(const struct call *call) {
	const struct request *request = call->request;
	struct job job = {.calls = true};
	int64_t n_keys;

	if (!command_get_integer(call, 2, &n_keys))
		return;
	if (n_keys < 0 || n_keys > (int64_t)request->n - 3) {
		reply_error(call->reply, "ERR the number of keys must be from 0 to the number of arguments");
		return;
	}
	job.run.n_keys = (size_t)n_keys;
	if (slice_is(request->words[0], "eval")) {
		if (!take_source(call, request->words[1], &job))
			return;
	} else if (!(job.script = find(call->gateway->scripts, request->words[1]))) {
		reply_error(call->reply, "NOSCRIPT No matching script. Please use EVAL.");
		return;
	}
	(void)run(call, &job);
}

static void load(const struct call *call) {
	struct job job = {0};

	if (!take_source(call, call->request->words[2], &job) || !run(call, &job))
		return;
	if (job.script)
		reply_text(call->reply, job.hash);
	else
		transaction_refuse(
			call->transaction,
			"REFUSED the cache is full with 1024 scripts that were used in the last minute; pass "
			"changing values as arguments, or use EVAL");
}

static void script(const struct call *call) {
	const struct request *request = call->request;

	if (slice_is(request->words[1], "load") && request->n == 3) {
		load(call);
	} else if (slice_is(request->words[1], "exists") && request->n >= 3) {
		reply_array(call->reply, request->n - 2);
		for (size_t i = 2; i < request->n; i++)
			reply_integer(call->reply, find(call->gateway->scripts, request->words[i]) != NULL);
	} else {
		command_refuse_subcommand(call, "LOAD with a script, and EXISTS with hashes");
	}
}

const struct command script_commands[] = {
	{"evalsha", eval, 3, 0, COMMAND_SINGLE_KEY | COMMAND_STATELESS},
	{"eval", eval, 3, 0, COMMAND_SINGLE_KEY | COMMAND_STATELESS},
	{"script", script, 2, 0, 0},
	{0},
};
