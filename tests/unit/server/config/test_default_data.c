/* SPDX-License-Identifier: Apache-2.0 */
/* The default data directory, for a user with a temporary home and the working directories `a` and `b`. */
#include "lockd/server/config/default_data.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

static char home[64], state[128];
static struct config config;
static struct config_error error;

static void shell(const char *command) {
	assert_int_equal(chdir(home), 0);
	assert_int_equal(system(command), 0);
}

static int setup(void **) {
	(void)snprintf(home, sizeof home, "/tmp/lockd-home-XXXXXX");
	assert_non_null(mkdtemp(home));
	(void)snprintf(state, sizeof state, "%s/.local/state/lockd", home);
	shell("mkdir a b");
	return setenv("HOME", home, 1) || unsetenv("XDG_STATE_HOME") || unsetenv("STATE_DIRECTORY");
}

static int teardown(void **) {
	shell("rm -r a b && rm -rf .local");
	return chdir("/") || rmdir(home);
}

/* Returns the directory of a node that is started in `directory`, or the error. */
static const char *start_in(const char *directory, bool writes) {
	char name[] = "lockd";

	assert_int_equal(chdir(home) || chdir(directory), 0);
	assert_int_equal(config_parse(1, (char *[]){name, NULL}, &config, &error), 0);
	return default_data_prepare(&config, writes, &error) < 0 ? error.text : config.data;
}

static void test_default_data__does_not_depend_on_the_working_directory(void **) {
	assert_string_equal(start_in("a", false), state);
	shell("test ! -e .local");
	assert_string_equal(start_in("b", true), state);
	shell("test -d .local/state");
	assert_int_equal(setenv("XDG_STATE_HOME", "relative", 1), 0);
	assert_string_equal(start_in("a", false), state);
	assert_int_equal(setenv("XDG_STATE_HOME", "/state", 1), 0);
	assert_string_equal(start_in("a", false), "/state/lockd");
	assert_int_equal(unsetenv("XDG_STATE_HOME") || setenv("HOME", ".", 1), 0);
	assert_int_not_equal(*start_in("a", false), '.');
}

static void test_default_data__finds_a_local_directory_from_elsewhere(void **) {
	shell("mkdir a/lockd-data && touch a/lockd-data/lock");
	for (int i = 0; i < 2; i++) {
		assert_string_equal(start_in("a", true), "./lockd-data");
		assert_string_equal(config.warning, "");
	}
	assert_string_equal(start_in("b", true), state);
	shell("test .local/state/lockd -ef a/lockd-data && mv a/lockd-data a/moved");
	assert_non_null(strstr(start_in("b", true), "is missing: specify --data"));
}

static void test_default_data__keeps_each_of_several_local_directories(void **) {
	shell("mkdir a/lockd-data b/lockd-data && touch a/lockd-data/lock");
	assert_string_equal(start_in("a", true), "./lockd-data");
	assert_non_null(strstr(start_in("b", true), "specify one of them"));
	shell("touch b/lockd-data/lock");
	assert_string_equal(start_in("b", true), "./lockd-data");
	assert_non_null(strstr(config.warning, "only in this working directory"));
}

static void test_default_data__does_not_choose_between_two_directories(void **) {
	shell("mkdir -p a/lockd-data .local/state/lockd && touch a/lockd-data/lock .local/state/lockd/lock");
	assert_non_null(strstr(start_in("a", true), "specify one of them"));
	assert_string_equal(start_in("b", true), state);
}

#define TEST(function) cmocka_unit_test_setup_teardown(function, setup, teardown)

int main(void) {
	const struct CMUnitTest tests[] = {
		TEST(test_default_data__does_not_depend_on_the_working_directory),
		TEST(test_default_data__finds_a_local_directory_from_elsewhere),
		TEST(test_default_data__keeps_each_of_several_local_directories),
		TEST(test_default_data__does_not_choose_between_two_directories),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
