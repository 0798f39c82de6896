/* SPDX-License-Identifier: Apache-2.0 */
/* A Lua 5.1 interpreter for untrusted scripts.
 *
 * All scripts share one interpreter, because starting one costs more than a lock operation. They cannot affect each
 * other: the global variables and libraries are read-only, and no function gives access to metatables or environments.
 * The libraries omit every function whose running time is not bounded by the size of its arguments, such as patterns. */
#ifndef GATEWAYS_REDIS_COMMANDS_SANDBOX_H
#define GATEWAYS_REDIS_COMMANDS_SANDBOX_H

#include "gateways/redis/protocol/slice.h"

#include <lauxlib.h>
#include <lua.h>

struct sandbox;

/* `redis` lists the functions of the library with this name. Returns NULL if out of memory. */
struct sandbox *sandbox_new(const luaL_Reg *redis);
void sandbox_free(struct sandbox *sandbox);

/* The limits that differ between runs, and how the run has met them. */
struct sandbox_budget {
	bool quick_only;     /* the run ends as soon as it turns out to be slow */
	int64_t *cpu_end_ms; /* the deadline in the thread's CPU time; the first run that needs it replaces 0 */
	bool is_slow;        /* set by the run */
};

/* Calls `function` in protected mode, within the limits of one run. Returns NULL on success, and otherwise an error reply
 * that is valid until the next call. *ret_refused tells whether a restriction of the sandbox has caused the error. Lua
 * code may be loaded and run only inside `function`. */
const char *sandbox_run(struct sandbox *sandbox, lua_CFunction function, void *arg, struct sandbox_budget *budget,
			bool *ret_refused);

/* The following functions are for use inside sandbox_run(), and can raise Lua errors. */

void *sandbox_arg(lua_State *lua);
/* Ends the run with an error that the script cannot catch. Never returns. */
int sandbox_refuse(lua_State *lua, const char *reason);
/* Compiles source text and pushes it as a function. */
void sandbox_load(lua_State *lua, struct slice source);
/* Pops a value and makes it a global variable. */
void sandbox_set_global(lua_State *lua, const char *name);

#endif
