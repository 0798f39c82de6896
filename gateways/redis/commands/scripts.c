/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/redis/commands/scripts.h"
#include "common/system/clock.h"
#include "gateways/redis/commands/script_api.h"
#include "gateways/redis/protocol/usage.h"

#include <sha1.h>
#include <string.h>

enum eviction_group { GROUP_EVAL, GROUP_CALLER, GROUP_ALL };

struct script {
	char hash[SHA1_DIGEST_STRING_LENGTH];
	struct user *owner;      /* referenced; of the script's users, the one with the fewest scripts */
	uint64_t use, client_id; /* the number and the connection of its last use */
	int64_t used_ms;
	bool is_loaded; /* by SCRIPT LOAD */
	bool is_slow;   /* in its last run, so the next one is deferred without an attempt */
};

/* The function of cached[i] is the element i + 1 of Lua's registry. */
static struct {
	struct sandbox *sandbox;
	struct script cached[REDIS_SCRIPTS_MAX];
	size_t n;
	uint64_t n_uses;
} scripts;

/* One use of the sandbox. */
struct job {
	struct script_run run; /* must be first */
	struct slice source;
	char hash[SHA1_DIGEST_STRING_LENGTH];
	struct script *script; /* NULL: not cached */
	bool calls;
};

static void set_owner(struct script *script, struct user *user) {
	limit_assign(&gateway_limits[USAGE_SCRIPT_CACHE], &script->owner, user);
}

bool scripts_start(void) {
	scripts = (typeof(scripts)){.sandbox = sandbox_new(script_library)};
	return scripts.sandbox != NULL;
}

void scripts_stop(void) {
	for (size_t i = 0; i < scripts.n; i++)
		set_owner(&scripts.cached[i], NULL);
	sandbox_free(scripts.sandbox);
}

void scripts_sweep(void) {
	for (size_t i = 0; i < scripts.n; i++)
		if (scripts.cached[i].owner->removed)
			set_owner(&scripts.cached[i], &limit_no_user);
}

static unsigned count_of(const struct user *user) {
	return limit_used_by(&gateway_limits[USAGE_SCRIPT_CACHE], user);
}

static struct script *use(const struct call *call, struct script *script) {
	if (!script->owner || count_of(call->client->user) < count_of(script->owner))
		set_owner(script, call->client->user);
	script->use = ++scripts.n_uses;
	script->client_id = call->client->id;
	script->used_ms = clock_ms();
	return script;
}

static struct script *find(const struct call *call, struct slice hash) {
	for (size_t i = 0; i < scripts.n; i++)
		if (slice_is(hash, scripts.cached[i].hash))
			return use(call, &scripts.cached[i]);
	return NULL;
}

/* Chooses the least recently used script of the largest user. As in Redis, the scripts of EVAL go first, because their
 * clients can send them again. Those of the calling connection follow, in case it generates scripts for SCRIPT LOAD.
 * A group with at most an eighth of the user's scripts has no precedence, or its newest ones would be evicted. */
static struct script *choose_eviction(const struct client *client) {
	const struct user *largest = client->user;

	for (size_t i = 0; i < scripts.n; i++)
		if (count_of(scripts.cached[i].owner) > count_of(largest))
			largest = scripts.cached[i].owner;
	for (enum eviction_group group = GROUP_EVAL;; group++) {
		struct script *oldest = NULL;
		unsigned n = 0;

		for (struct script *script = scripts.cached; script < scripts.cached + scripts.n; script++) {
			if (script->owner != largest || (group == GROUP_EVAL && script->is_loaded) ||
			    (group == GROUP_CALLER && script->client_id != client->id))
				continue;
			n++;
			if (!oldest || script->use < oldest->use)
				oldest = script;
		}
		if (n > count_of(largest) / 8)
			return oldest;
	}
}

static void compile(lua_State *lua, struct job *job) {
	const bool is_full = scripts.n == REDIS_SCRIPTS_MAX;
	struct script *room = is_full ? choose_eviction(job->run.call->client) : &scripts.cached[scripts.n];

	sandbox_load(lua, job->source);
	lua_pushvalue(lua, -1);
	lua_rawseti(lua, LUA_REGISTRYINDEX, (int)(room - scripts.cached) + 1);
	if (is_full && clock_ms() - room->used_ms < REDIS_SCRIPT_IDLE_MS)
		limit_note_reached(&gateway_limits[USAGE_SCRIPT_CACHE], room->owner, NULL);
	scripts.n += !is_full;
	set_owner(room, NULL);
	memcpy(room->hash, job->hash, sizeof room->hash);
	room->is_loaded = room->is_slow = false;
	job->script = use(job->run.call, room);
}

static int run_job(lua_State *lua) {
	struct job *job = sandbox_arg(lua);

	if (job->script)
		lua_rawgeti(lua, LUA_REGISTRYINDEX, (int)(job->script - scripts.cached) + 1);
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
	error = sandbox_run(scripts.sandbox, run_job, job, &budget, &refused);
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
	job->script = find(call, slice_of(job->hash));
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
	} else if (!(job.script = find(call, request->words[1]))) {
		reply_error(call->reply, "NOSCRIPT No matching script. Please use EVAL.");
		return;
	}
	(void)run(call, &job);
}

static void load(const struct call *call) {
	struct job job = {0};

	if (!take_source(call, call->request->words[2], &job) || !run(call, &job))
		return;
	job.script->is_loaded = true;
	reply_text(call->reply, job.hash);
}

static void script(const struct call *call) {
	const struct request *request = call->request;

	if (slice_is(request->words[1], "load") && request->n == 3) {
		load(call);
	} else if (slice_is(request->words[1], "exists") && request->n >= 3) {
		reply_array(call->reply, request->n - 2);
		for (size_t i = 2; i < request->n; i++)
			reply_integer(call->reply, find(call, request->words[i]) != NULL);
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
