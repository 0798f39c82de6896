/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/redis/commands/script_api.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { FIRST_KEY = 3 }; /* in EVAL script numkeys key... */

static void push_tagged(lua_State *lua, const char *tag, const char *text, size_t n) {
	lua_newtable(lua);
	lua_pushlstring(lua, text, n);
	lua_setfield(lua, -2, tag);
}

/* Pushes the RESP2 reply at `at`, which this program has written and which is not an array. Returns its end. */
static const char *push_scalar(lua_State *lua, const char *at) {
	const char *end = strchr(at, '\r');
	const long long number = *at == ':' || *at == '$' ? strtoll(at + 1, NULL, 10) : 0;

	if (*at == '+' || *at == '-') {
		push_tagged(lua, *at == '+' ? "ok" : "err", at + 1, (size_t)(end - at) - 1);
	} else if (*at == ':') {
		lua_pushnumber(lua, (lua_Number)number);
	} else if (number < 0) {
		lua_pushboolean(lua, false);
	} else {
		lua_pushlstring(lua, end + 2, (size_t)number);
		end += 2 + number;
	}
	return end + 2;
}

static void push_reply(lua_State *lua, const char *at) {
	char *end;
	long n;

	if (*at != '*') {
		(void)push_scalar(lua, at);
		return;
	}
	n = strtol(at + 1, &end, 10);
	at = end + 2;
	lua_newtable(lua);
	for (int i = 1; i <= n; i++) {
		at = push_scalar(lua, at);
		lua_rawseti(lua, -2, i);
	}
}

/* Returns NULL, or the error for invalid arguments. */
static const char *take_request(lua_State *lua, struct request *request) {
	const int n = lua_gettop(lua);

	if (n == 0)
		return "ERR a command must have a name";
	if (n > REDIS_WORDS_MAX)
		(void)sandbox_refuse(lua, "a command can have at most 255 arguments");
	request->n = (size_t)n;
	for (int i = 1; i <= n; i++) {
		/* Lua's own conversion has only 14 digits. */
		if (lua_type(lua, i) == LUA_TNUMBER) {
			char text[32];

			(void)snprintf(text, sizeof text, "%.17g", lua_tonumber(lua, i));
			lua_pushstring(lua, text);
			lua_replace(lua, i);
		}
		if (lua_type(lua, i) != LUA_TSTRING)
			return "ERR the arguments of a command must be strings or numbers";
		request->words[i - 1].bytes = lua_tolstring(lua, i, &request->words[i - 1].n);
	}
	return NULL;
}

/* Runs a command and pushes its reply. Returns whether that is an error. */
static bool run_command(lua_State *lua) {
	struct script_run *run = sandbox_arg(lua);
	struct call call = *run->call;
	struct request request;
	const char *error = take_request(lua, &request);

	if (error) {
		push_tagged(lua, "err", error, strlen(error));
		return true;
	}
	buffer_clear(&run->nested.buffer, REDIS_BYTES_KEPT);
	call.request = &request;
	call.reply = &run->nested;
	call.caller = CALLER_SCRIPT;
	/* A script that has caught the error of a void run continues on a path that a complete run would not take. */
	if (!transaction_is_void(call.transaction))
		command_run(&call);
	if (run->nested.buffer.failed)
		transaction_refuse_no_memory(call.transaction);
	if (transaction_is_void(call.transaction))
		(void)luaL_error(lua, "the run is void"); /* the client never sees this text */
	push_reply(lua, buffer_slice(&run->nested.buffer).bytes);
	return *run->nested.buffer.bytes == '-';
}

static int call_or_raise(lua_State *lua) {
	return run_command(lua) ? lua_error(lua) : 1;
}

static int call_protected(lua_State *lua) {
	(void)run_command(lua);
	return 1;
}

static int make_tagged(lua_State *lua, const char *tag) {
	size_t n;
	const char *text = luaL_checklstring(lua, 1, &n);

	push_tagged(lua, tag, text, n);
	return 1;
}

static int make_error(lua_State *lua) {
	return make_tagged(lua, "err");
}

static int make_status(lua_State *lua) {
	return make_tagged(lua, "ok");
}

/* Scripts for Redis before version 5 ask for this, and later versions always agree. */
static int replicate_commands(lua_State *lua) {
	lua_pushboolean(lua, true);
	return 1;
}

const luaL_Reg script_library[] = {
	{"call", call_or_raise},
	{"pcall", call_protected},
	{"error_reply", make_error},
	{"status_reply", make_status},
	{"replicate_commands", replicate_commands},
	{0},
};

/* Returns the string member of the table at the top, or NULL. The table keeps it alive. */
static const char *get_tag(lua_State *lua, const char *tag) {
	const char *text;

	lua_getfield(lua, -1, tag);
	text = lua_type(lua, -1) == LUA_TSTRING ? lua_tostring(lua, -1) : NULL;
	lua_pop(lua, 1);
	return text;
}

/* An array ends at its first nil. */
static int count_elements(lua_State *lua) {
	for (int n = 0;; n++) {
		bool is_end;

		lua_rawgeti(lua, -1, n + 1);
		is_end = lua_isnil(lua, -1);
		lua_pop(lua, 1);
		if (is_end)
			return n;
	}
}

/* Pops a value and writes it as Redis does. NOLINTNEXTLINE(misc-no-recursion): the depth is limited */
static void write_value(lua_State *lua, struct reply *reply, int depth) {
	const int type = lua_type(lua, -1);
	struct slice text;

	if (depth > REDIS_SCRIPT_REPLY_DEPTH_MAX)
		(void)sandbox_refuse(lua, "the script's result has more than 16 levels");
	if (type == LUA_TSTRING) {
		text.bytes = lua_tolstring(lua, -1, &text.n);
		reply_bytes(reply, text);
	} else if (type == LUA_TNUMBER) {
		reply_integer(reply, fabs(lua_tonumber(lua, -1)) < 0x1p63 ? (int64_t)lua_tonumber(lua, -1) : INT64_MIN);
	} else if (type == LUA_TBOOLEAN && lua_toboolean(lua, -1)) {
		reply_integer(reply, 1);
	} else if (type != LUA_TTABLE) {
		reply_null(reply);
	} else if (get_tag(lua, "err")) {
		reply_error(reply, "%s", get_tag(lua, "err"));
	} else if (get_tag(lua, "ok")) {
		reply_status(reply, get_tag(lua, "ok"));
	} else {
		const int n = count_elements(lua);

		reply_array(reply, (size_t)n);
		luaL_checkstack(lua, 2, "the script's result is nested too deeply");
		for (int i = 1; i <= n; i++) {
			lua_rawgeti(lua, -1, i);
			write_value(lua, reply, depth + 1);
		}
	}
	if (reply->buffer.n > REDIS_SCRIPT_REPLY_BYTES_MAX || reply->buffer.failed)
		(void)sandbox_refuse(lua, "the script's result is larger than 256 KiB");
	lua_pop(lua, 1);
}

static void set_array(lua_State *lua, const char *name, const struct slice *words, size_t n) {
	lua_createtable(lua, (int)n, 0);
	for (size_t i = 0; i < n; i++) {
		lua_pushlstring(lua, words[i].bytes, words[i].n);
		lua_rawseti(lua, -2, (int)i + 1);
	}
	sandbox_set_global(lua, name);
}

void script_call(lua_State *lua) {
	const struct script_run *run = sandbox_arg(lua);
	const struct request *request = run->call->request;

	set_array(lua, "KEYS", request->words + FIRST_KEY, run->n_keys);
	set_array(lua, "ARGV", request->words + FIRST_KEY + run->n_keys, request->n - FIRST_KEY - run->n_keys);
	lua_call(lua, 0, 1);
	write_value(lua, run->call->reply, 0);
}
