/* SPDX-License-Identifier: Apache-2.0 */
/* The command and the terminal: lockctl runs as the leader of a session on a pseudo-terminal, as under a login shell.
 */
#include "tests/unit/cli/harness/pseudo_terminal.h"
#include "tests/unit/cli/harness/process.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void start(struct console *console, const char *input, const char *script) {
	console_start(console, (const char *[]){LOCKCTL_PATH, "lock", "deploy", "--", "sh", "-c", script, NULL}, input);
}

static void test_child__reads_the_terminal(void **state) {
	struct console console;

	(void)state;
	start(&console, NULL, "read x; echo got $x; exit 3");
	console_type(&console, "hello\n");
	console_await(&console, "got hello");
	console_expect_exit(&console, 3);
}

static void test_child__interrupt_key_reaches_it_once(void **state) {
	struct console console;

	(void)state;
	start(&console, NULL, "n=0; trap 'n=$((n+1)); echo int $n' INT; echo ready; read x; read x; exit $n");
	console_await(&console, "ready");
	console_type(&console, "\003");
	console_await(&console, "int 1");
	console_type(&console, "\n\n");
	console_expect_exit(&console, 1);
}

static void test_child__interrupt_key_is_passed_on_from_a_pipeline(void **state) {
	struct console console;

	(void)state;
	start(&console, "/dev/null", "trap 'exit 4' INT; echo ready; while :; do :; done");
	console_await(&console, "ready");
	console_type(&console, "\003");
	console_expect_exit(&console, 4);
}

static void test_child__stop_key_does_nothing_where_no_shell_could_go_on(void **state) {
	struct console console;

	(void)state;
	start(&console, NULL, "echo ready; read x; echo got $x; exit 5");
	console_await(&console, "ready");
	console_type(&console, "\032");
	console_type(&console, "again\n");
	console_await(&console, "got again");
	console_expect_exit(&console, 5);
}

#define TEST(name) cmocka_unit_test_setup_teardown(test_child__##name, process_setup, process_teardown)

int main(void) {
	const struct CMUnitTest tests[] = {
		TEST(reads_the_terminal),
		TEST(interrupt_key_reaches_it_once),
		TEST(interrupt_key_is_passed_on_from_a_pipeline),
		TEST(stop_key_does_nothing_where_no_shell_could_go_on),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
