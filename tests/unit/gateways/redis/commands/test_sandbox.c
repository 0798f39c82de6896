/* SPDX-License-Identifier: Apache-2.0 */
/* The isolation of scripts, and their limits. */
#include "tests/unit/gateways/redis/commands/harness.h"

#include <string.h>

#define GROW "EVAL `local s = 'x' for i = 1, ARGV[1] do s = s .. s end return #s` 0 "

static void test_sandbox__omits_unsafe_functions(void **state) {
	static const char *const names[] = {"os",           "io",           "debug",      "package",
					    "require",      "load",         "loadstring", "dofile",
					    "loadfile",     "_G",           "getfenv",    "setfenv",
					    "getmetatable", "setmetatable", "rawset",     "collectgarbage",
					    "newproxy",     "coroutine",    "print",      "string.dump",
					    "string.rep",   "('').find",    "table.sort", "math.random",
					    "redis.sha1hex"};

	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		check(*state, FREE, format_line("EVAL `return %s` 0", names[i]), "-REFUSED is not available", NONE);
	check(*state, FREE, "EVAL %1BLuaQ 0", "-ERR not bytecode", NONE);
}

static void test_sandbox__isolates_scripts_from_each_other(void **state) {
	static const char *const names[] = {"x", "redis", "redis.call", "string.len", "KEYS"};

	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		check(*state, FREE, format_line("EVAL `%s = 1` 0", names[i]), "-ERR read-only", NONE);
	check(*state, FREE, "EVAL `table.insert(redis, 1)` 0", "-ERR table expected", NONE);
	check(*state, FREE, "EVAL `table.insert(KEYS, 'left') ARGV.x = 'left' return #KEYS` 0", INT(1), NONE);
	check(*state, FREE, "EVAL `return {#KEYS, ARGV.x}` 0", "*1\r\n" INT(0), NONE);
}

static void test_sandbox__defers_slow_scripts_and_stops_endless_ones(void **state) {
	struct fixture *fixture = *state;

	check(fixture, FREE, "EVAL `for i = 1, ARGV[1] do end` 0 1900", NIL, NONE);
	assert_int_equal(fixture->n_deferrals, 0);
	check(fixture, FREE, "EVAL `for i = 1, ARGV[1] do end` 0 99000", NIL, NONE);
	assert_int_equal(fixture->n_deferrals, 1);
	check(fixture, FREE, "EVAL `for i = 1, ARGV[1] do end` 0 100000", "-REFUSED 100000 instructions", NONE);
	check(fixture, FREE, "EVAL `while true do pcall(function() while true do end end) end` 0",
	      "-REFUSED instructions", NONE);
	check(fixture, FREE, "EVAL `local function f() return f() end f()` 0", "-REFUSED 100000 instructions", NONE);
	fixture->tick_ms = 1;
	check(fixture, FREE, "EVAL `for i = 1, 100 do end` 0", "-REFUSED 50 ms of CPU time", NONE);
}

/* The garbage of earlier runs neither counts against a script nor raises its limit. */
static void test_sandbox__limits_the_memory_of_each_run(void **state) {
	check(*state, FREE, GROW "17", INT(131072), NONE);
	check(*state, FREE, GROW "22", "-REFUSED more than 1 MiB", NONE);
	for (int i = 0; i < 100; i++)
		check(*state, FREE, format_line("EVAL `local s = ARGV[1] return #(s .. s .. s)` 0 %d<100000>", i),
		      INT(300000), NONE);
	check(*state, FREE, GROW "22", "-REFUSED more than 1 MiB", NONE);
}

static void test_sandbox__limits_sizes_and_nesting(void **state) {
	char parentheses[512] = "";

	check(*state, FREE, "EVAL `return 1`<16384> 0", INT(1), NONE);
	check(*state, FREE, "EVAL `return 1`<16385> 0", "-REFUSED at most 16 KiB", NONE);
	check(*state, FREE, "EVAL `local s = ARGV[1] return s .. s .. s` 0 x<100000>", "-REFUSED 256 KiB", NONE);
	check(*state, FREE, "EVAL `local s = ARGV[1] return {s, s, s}` 0 x<100000>", "-REFUSED 256 KiB", NONE);
	check(*state, FREE, "EVAL `local t = {} t[1] = t return t` 0", "-REFUSED 16 levels", NONE);
	check(*state, FREE, "EVAL `local function f() f() end f()` 0", "-REFUSED more than 1 MiB", NONE);
	check(*state, FREE, "EVAL `local function f() return pcall(f) end return (f())` 0", INT(1), NONE);
	memset(parentheses, '(', sizeof parentheses - 1);
	check(*state, FREE, format_line("EVAL `return %s` 0", parentheses), "-ERR too many syntax levels", NONE);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		COMMAND_TEST(test_sandbox__omits_unsafe_functions),
		COMMAND_TEST(test_sandbox__isolates_scripts_from_each_other),
		COMMAND_TEST(test_sandbox__defers_slow_scripts_and_stops_endless_ones),
		COMMAND_TEST(test_sandbox__limits_the_memory_of_each_run),
		COMMAND_TEST(test_sandbox__limits_sizes_and_nesting),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
