/* SPDX-License-Identifier: Apache-2.0 */
/* The interface between scripts and commands: the library `redis`, KEYS and ARGV, and the conversion of replies. */
#ifndef GATEWAYS_REDIS_COMMANDS_SCRIPT_API_H
#define GATEWAYS_REDIS_COMMANDS_SCRIPT_API_H

#include "gateways/redis/commands/command.h"
#include "gateways/redis/commands/sandbox.h"

/* The argument of sandbox_run() for all functions in this file. The owner frees `nested.buffer`. */
struct script_run {
	const struct call *call;
	size_t n_keys;
	struct reply nested; /* of the script's current command */
};

extern const luaL_Reg script_library[];

/* Calls the function at the top of the stack with the request's keys and arguments, and writes its result as the
 * reply. */
void script_call(lua_State *lua);

#endif
