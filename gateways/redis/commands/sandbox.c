/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/redis/commands/sandbox.h"
#include "common/system/clock.h"
#include "gateways/redis/protocol/limits.h"
#include "gateways/redis/protocol/percent.h"

#include <lualib.h>
#include <stdio.h>
#include <stdlib.h>

enum { GARBAGE_BYTES_MIN = 256 << 10 };

/* The registry's key for the table behind the read-only global variables. */
static const char globals_key[] = "globals";
static const char chunk_name[] = "@user_script";

struct sandbox {
	lua_State *lua;
	size_t bytes, collect_at_bytes; /* in use, including garbage; the collector runs only between scripts */

	/* The current run. */
	void *arg;
	bool limited;
	size_t allowance_bytes;
	struct sandbox_budget *budget;
	unsigned instructions, ticks;
	int64_t checked_ms;  /* when the CPU time was last read, or the run began */
	const char *refusal; /* the reason why the run was ended, or NULL */
	char reason[256];
	char error[512];
};

static struct sandbox *sandbox_of(lua_State *lua) {
	void *sandbox;

	(void)lua_getallocf(lua, &sandbox);
	return sandbox;
}

void *sandbox_arg(lua_State *lua) {
	return sandbox_of(lua)->arg;
}

/* ---- Limits ----------------------------------------------------------------------------------------------------- */

static void *allocate(void *arg, void *old, size_t old_bytes, size_t bytes) {
	struct sandbox *sandbox = arg;
	void *block = NULL;

	if (sandbox->limited && bytes > old_bytes) {
		if (bytes - old_bytes > sandbox->allowance_bytes) {
			sandbox->refusal = "the script was stopped because it allocated more than 1 MiB";
			return NULL;
		}
		sandbox->allowance_bytes -= bytes - old_bytes;
	}
	if (bytes == 0) {
		free(old);
	} else if (!(block = realloc(old, bytes))) {
		sandbox->refusal = "the script was stopped because lockd-redis is out of memory";
		return NULL;
	}
	sandbox->bytes += bytes - old_bytes;
	return block;
}

/* Reading the CPU time is a system call, so it is done at most once per millisecond, and not at all for a short run. */
static bool is_out_of_time(struct sandbox *sandbox) {
	const int64_t now_ms = clock_ms();

	if (now_ms == sandbox->checked_ms)
		return false;
	sandbox->checked_ms = now_ms;
	sandbox->ticks++;
	if (!*sandbox->budget->cpu_end_ms)
		*sandbox->budget->cpu_end_ms = clock_read_ms(CLOCK_THREAD_CPUTIME_ID) + REDIS_SCRIPT_CPU_MS_MAX;
	return clock_read_ms(CLOCK_THREAD_CPUTIME_ID) > *sandbox->budget->cpu_end_ms;
}

/* Runs before every instruction, because a single comparison of long strings can take milliseconds. pcall() can catch
 * the error, but the next instruction raises it again. */
static void check_limits(lua_State *lua, lua_Debug *) {
	struct sandbox *sandbox = sandbox_of(lua);

	if (!sandbox->refusal && ++sandbox->instructions > REDIS_SCRIPT_INSTRUCTIONS_MAX)
		sandbox->refusal = "the script was stopped after 100000 instructions";
	if (!sandbox->refusal && is_out_of_time(sandbox))
		sandbox->refusal = "the script was stopped after 50 ms of CPU time";
	if (sandbox->instructions > REDIS_SCRIPT_QUICK_INSTRUCTIONS_MAX ||
	    sandbox->ticks > REDIS_SCRIPT_QUICK_TICKS_MAX)
		sandbox->budget->is_slow = true;
	if (!sandbox->refusal && sandbox->budget->is_slow && sandbox->budget->quick_only)
		sandbox->refusal = "the script is slow";
	if (!sandbox->refusal)
		return;
	lua_pushnil(lua);
	(void)lua_error(lua);
}

int sandbox_refuse(lua_State *lua, const char *reason) {
	struct sandbox *sandbox = sandbox_of(lua);

	if (!sandbox->refusal) {
		(void)snprintf(sandbox->reason, sizeof sandbox->reason, "%s", reason);
		sandbox->refusal = sandbox->reason;
	}
	lua_pushnil(lua);
	return lua_error(lua);
}

/* ---- Libraries -------------------------------------------------------------------------------------------------- */

/* The standard functions also take positions, which can make them loop over billions of absent elements. */
static int unpack_all(lua_State *lua) {
	int n;

	luaL_checktype(lua, 1, LUA_TTABLE);
	if (lua_gettop(lua) != 1)
		return sandbox_refuse(lua, "lockd-redis supports no range in unpack()");
	n = (int)lua_objlen(lua, 1);
	luaL_checkstack(lua, n < 0 ? LUAI_MAXCSTACK : n, "too many results to unpack");
	for (int i = 1; i <= n; i++)
		lua_rawgeti(lua, 1, i);
	return n;
}

static int append(lua_State *lua) {
	luaL_checktype(lua, 1, LUA_TTABLE);
	if (lua_gettop(lua) != 2)
		return sandbox_refuse(lua, "lockd-redis supports only appending in table.insert()");
	lua_pushnumber(lua, (lua_Number)lua_objlen(lua, 1) + 1);
	lua_insert(lua, 2);
	lua_rawset(lua, 1);
	return 0;
}

static int refuse_read(lua_State *lua) {
	char name[64], reason[160];

	if (!lua_isstring(lua, 2) || !percent_encode(slice_of(lua_tostring(lua, 2)), name, sizeof name))
		(void)snprintf(name, sizeof name, "?");
	(void)snprintf(reason, sizeof reason, "'%s' is not available in the scripts of lockd-redis; see lockd-redis(1)",
		       name);
	return sandbox_refuse(lua, reason);
}

static int refuse_write(lua_State *lua) {
	return luaL_error(lua, "global variables and libraries are read-only; declare the variable with 'local'");
}

/* Pushes a table with the listed members of the table at `from`. Reading any other member is an error. */
static void push_subset(lua_State *lua, int from, const char *const *names) {
	lua_newtable(lua);
	for (; *names; names++) {
		lua_getfield(lua, from, *names);
		lua_setfield(lua, -2, *names);
	}
	lua_newtable(lua);
	lua_pushcfunction(lua, refuse_read);
	lua_setfield(lua, -2, "__index");
	(void)lua_setmetatable(lua, -2);
}

/* Makes the empty object at the top a read-only view of the table below it, which is removed. */
static void make_view(lua_State *lua) {
	lua_newtable(lua);
	lua_pushvalue(lua, -3);
	lua_setfield(lua, -2, "__index");
	lua_pushcfunction(lua, refuse_write);
	lua_setfield(lua, -2, "__newindex");
	(void)lua_setmetatable(lua, -2);
	lua_remove(lua, -2);
}

void sandbox_set_global(lua_State *lua, const char *name) {
	lua_getfield(lua, LUA_REGISTRYINDEX, globals_key);
	lua_insert(lua, -2);
	lua_setfield(lua, -2, name);
	lua_pop(lua, 1);
}

/* Pops the library. Its view is a userdata, because table.insert() could write to a table. */
static void add_library(lua_State *lua, const char *name) {
	(void)lua_newuserdata(lua, 0);
	make_view(lua);
	sandbox_set_global(lua, name);
}

static void push_library(lua_State *lua, lua_CFunction open, const char *const *names) {
	lua_pushcfunction(lua, open);
	lua_call(lua, 0, 1);
	push_subset(lua, lua_gettop(lua), names);
	lua_remove(lua, -2);
}

#define NAMES(...) ((const char *const[]){__VA_ARGS__, NULL})

static int open_libraries(lua_State *lua) {
	const luaL_Reg *redis = sandbox_arg(lua);

	push_library(
		lua, luaopen_base,
		NAMES("assert", "error", "ipairs", "next", "pairs", "pcall", "select", "tonumber", "tostring", "type"));
	lua_setfield(lua, LUA_REGISTRYINDEX, globals_key);
	lua_pushcfunction(lua, unpack_all);
	sandbox_set_global(lua, "unpack");

	push_library(lua, luaopen_math, NAMES("abs", "ceil", "floor", "huge", "max", "min"));
	add_library(lua, "math");

	push_library(lua, luaopen_table, NAMES("concat", "getn"));
	lua_pushcfunction(lua, append);
	lua_setfield(lua, -2, "insert");
	add_library(lua, "table");

	push_library(lua, luaopen_string, NAMES("byte", "char", "format", "len", "lower", "sub", "upper"));
	lua_pushliteral(lua, "");
	(void)lua_getmetatable(lua, -1);
	lua_pushvalue(lua, -3);
	lua_setfield(lua, -2, "__index"); /* the methods of strings */
	lua_pop(lua, 2);
	add_library(lua, "string");

	push_subset(lua, LUA_GLOBALSINDEX, NAMES(NULL));
	luaL_register(lua, NULL, redis);
	add_library(lua, "redis");

	/* A script has no reference to this table, so it cannot write to it. */
	lua_getfield(lua, LUA_REGISTRYINDEX, globals_key);
	lua_newtable(lua);
	make_view(lua);
	lua_replace(lua, LUA_GLOBALSINDEX);
	return 0;
}

/* ---- Running ---------------------------------------------------------------------------------------------------- */

struct sandbox *sandbox_new(const luaL_Reg *redis) {
	struct sandbox *sandbox = calloc(1, sizeof *sandbox);

	if (!sandbox)
		return NULL;
	sandbox->arg = (void *)redis;
	sandbox->lua = lua_newstate(allocate, sandbox);
	if (!sandbox->lua || lua_cpcall(sandbox->lua, open_libraries, NULL) != 0) {
		sandbox_free(sandbox);
		return NULL;
	}
	(void)lua_gc(sandbox->lua, LUA_GCSTOP, 0);
	return sandbox;
}

void sandbox_free(struct sandbox *sandbox) {
	if (sandbox && sandbox->lua)
		lua_close(sandbox->lua);
	free(sandbox);
}

void sandbox_load(lua_State *lua, struct slice source) {
	/* Lua does not verify bytecode, so it could read and write any memory. */
	if (source.n > 0 && *source.bytes == *LUA_SIGNATURE)
		(void)luaL_error(lua, "a script must be source text, not bytecode");
	if (luaL_loadbuffer(lua, source.bytes, source.n, chunk_name) != 0)
		(void)lua_error(lua);
}

static int collect(lua_State *lua) {
	return lua_gc(lua, LUA_GCCOLLECT, 0);
}

/* Runs outside protected mode, so it must not allocate. A table is an error of redis.call() or redis.error_reply(). */
static void save_error(struct sandbox *sandbox) {
	lua_State *lua = sandbox->lua;
	const char *prefix = "ERR ", *text = "the script raised an error without a message";

	if (lua_type(lua, -1) == LUA_TSTRING)
		text = lua_tostring(lua, -1);
	if (lua_istable(lua, -1)) {
		for (lua_pushnil(lua); lua_next(lua, -2); lua_pop(lua, 1)) {
			if (lua_type(lua, -2) == LUA_TSTRING && lua_type(lua, -1) == LUA_TSTRING &&
			    slice_is(slice_of(lua_tostring(lua, -2)), "err")) {
				prefix = "";
				text = lua_tostring(lua, -1);
			}
		}
	}
	(void)snprintf(sandbox->error, sizeof sandbox->error, "%s%s", prefix, text);
}

const char *sandbox_run(struct sandbox *sandbox, lua_CFunction function, void *arg, struct sandbox_budget *budget,
			bool *ret_refused) {
	lua_State *lua = sandbox->lua;
	int status;

	sandbox->arg = arg;
	/* Any run may have to enlarge the table of all strings, which grows with the cached scripts. */
	sandbox->allowance_bytes = REDIS_SCRIPT_ALLOCATED_BYTES_MAX + sandbox->bytes / 2;
	sandbox->budget = budget;
	sandbox->instructions = sandbox->ticks = 0;
	sandbox->checked_ms = clock_ms();
	sandbox->refusal = NULL;
	(void)lua_sethook(lua, check_limits, LUA_MASKCOUNT, 1);
	sandbox->limited = true;
	status = lua_cpcall(lua, function, NULL);
	sandbox->limited = false;
	if (sandbox->refusal)
		(void)snprintf(sandbox->error, sizeof sandbox->error, "REFUSED %s", sandbox->refusal);
	else if (status != 0)
		save_error(sandbox);
	if (sandbox->bytes > sandbox->collect_at_bytes) {
		(void)lua_cpcall(lua, collect, NULL); /* a failure leaves the garbage for the next time */
		(void)lua_gc(lua, LUA_GCSTOP, 0);
		sandbox->collect_at_bytes = 2 * sandbox->bytes + GARBAGE_BYTES_MIN;
	}
	lua_settop(lua, 0);
	*ret_refused = sandbox->refusal != NULL;
	return sandbox->refusal || status != 0 ? sandbox->error : NULL;
}
