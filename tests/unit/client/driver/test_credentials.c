/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/driver/credentials.h"

#include <lockd/lockd.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

static char folder[] = "/tmp/lockd.XXXXXX";

/* Writes the user's lockctl.conf, or removes it if `text` is NULL. */
static void write_file(const char *text) {
	char path[128];
	FILE *stream;

	snprintf(path, sizeof path, "%s/lockd/lockctl.conf", folder);
	(void)unlink(path);
	if (!text)
		return;
	stream = fopen(path, "we");
	assert_non_null(stream);
	assert_int_equal(fwrite(text, 1, strlen(text), stream), strlen(text));
	assert_int_equal(fclose(stream), 0);
}

static int begin(void **state) {
	char path[128];

	(void)state;
	assert_non_null(mkdtemp(folder));
	snprintf(path, sizeof path, "%s/lockd", folder);
	assert_int_equal(mkdir(path, 0700), 0);
	assert_int_equal(setenv("XDG_CONFIG_HOME", folder, 1), 0);
	return 0;
}

static int end(void **state) {
	char path[128];

	(void)state;
	write_file(NULL);
	snprintf(path, sizeof path, "%s/lockd", folder);
	assert_int_equal(rmdir(path), 0);
	return rmdir(folder);
}

static int forget(void **state) {
	(void)state;
	write_file(NULL);
	unsetenv("LOCKD_TLS_CA");
	unsetenv("LOCKD_TLS_CERT");
	unsetenv("LOCKD_TLS_KEY");
	unsetenv("LOCKD_TLS_CRL");
	return 0;
}

/* Returns the resolved paths as "CA CERTIFICATE KEY [CRL]", or "plain", or the error message. */
static const char *found(const struct lockd_access *access) {
	struct lockd__credentials credentials = {0};
	static char text[512];

	assert_int_equal(credential_paths_init(&credentials.paths, access), 0);
	if (!lockd__credentials_wanted(&credentials))
		snprintf(text, sizeof text, "plain");
	else if (credentials.paths.fault[0])
		snprintf(text, sizeof text, "%s", credentials.paths.fault);
	else
		snprintf(text, sizeof text, "%s %s %s%s%s", credentials.paths.ca, credentials.paths.certificate,
			 credentials.paths.key, credentials.paths.crl ? " " : "",
			 credentials.paths.crl ? credentials.paths.crl : "");
	lockd__credentials_deinit(&credentials);
	return text;
}

static void name_in_environment(const char *ca, const char *certificate, const char *key) {
	setenv("LOCKD_TLS_CA", ca, 1);
	setenv("LOCKD_TLS_CERT", certificate, 1);
	setenv("LOCKD_TLS_KEY", key, 1);
}

static void test_credentials__are_none_unless_somebody_names_them(void **state) {
	(void)state;
	assert_string_equal(found(NULL), "plain");
	name_in_environment("", "", "");
	assert_string_equal(found(NULL), "plain");
}

static void test_credentials__come_from_program_environment_and_file_in_this_order(void **state) {
	struct lockd_access access = {.size = sizeof access, .tls_cert = "/p/cert", .tls_key = "/p/key"};
	char expected[256];

	(void)state;
	write_file("endpoints = a\ntls-ca = ca.crt\ntls-cert = /f/cert # mine\ntls-key = /f/key\n");
	snprintf(expected, sizeof expected, "%s/lockd/ca.crt /f/cert /f/key", folder);
	assert_string_equal(found(NULL), expected);
	name_in_environment("/e/ca", "/e/cert", "/e/key");
	assert_string_equal(found(NULL), "/e/ca /e/cert /e/key");
	assert_string_equal(found(&access), "/e/ca /p/cert /p/key");
	unsetenv("LOCKD_TLS_CA");
	snprintf(expected, sizeof expected, "%s/lockd/ca.crt /p/cert /p/key", folder);
	assert_string_equal(found(&access), expected);
}

static void test_credentials__name_stray_text_unless_the_file_exists(void **state) {
	struct lockd_access access = {.size = sizeof access, .tls_crl = "off "};
	char path[128];

	(void)state;
	name_in_environment("off # for tests", "", "");
	assert_non_null(strstr(found(NULL), "tls-ca in the environment: the value includes a comment"));
	name_in_environment("/ca", "/cert", "/key\r");
	assert_non_null(strstr(found(NULL), "tls-key in the environment: the value ends with a carriage return"));

	snprintf(path, sizeof path, "%s/key #2", folder);
	assert_int_equal(symlink("lockd", path), 0);
	name_in_environment("/ca", "/cert", path);
	assert_non_null(strstr(found(NULL), path));
	assert_non_null(strstr(found(&access), "tls-crl: the value begins or ends with whitespace"));
	assert_int_equal(unlink(path), 0);
}

static void test_credentials__take_the_crl_from_any_source(void **state) {
	struct lockd_access access = {.size = sizeof access, .tls_crl = "/p/crl"};

	(void)state;
	assert_non_null(strstr(found(&access), "a CRL (tls-crl) is set without a CA"));
	name_in_environment("/ca", "/cert", "/key");
	write_file("tls-crl = /f/crl\n");
	assert_string_equal(found(NULL), "/ca /cert /key /f/crl");
	setenv("LOCKD_TLS_CRL", "off", 1);
	assert_string_equal(found(NULL), "/ca /cert /key");
	setenv("LOCKD_TLS_CRL", "/e/crl", 1);
	assert_string_equal(found(&access), "/ca /cert /key /p/crl");
	assert_string_equal(found(NULL), "/ca /cert /key /e/crl");
}

static void test_credentials__stay_where_the_program_was_when_it_opened(void **state) {
	char present[256], expected[600];

	(void)state;
	name_in_environment("ca", "/cert", "/key");
	assert_non_null(getcwd(present, sizeof present));
	snprintf(expected, sizeof expected, "%s/ca /cert /key", present);
	assert_string_equal(found(NULL), expected);
}

static void test_credentials__may_be_switched_off(void **state) {
	struct lockd_access access = {.size = sizeof access, .tls_ca = "off"};

	(void)state;
	write_file("tls-ca = /f/ca\ntls-cert = /f/cert\ntls-key = /f/key\n");
	assert_string_equal(found(&access), "plain");
	setenv("LOCKD_TLS_CA", "off", 1);
	assert_string_equal(found(NULL), "plain");
}

/* An incomplete TLS configuration must be an error, not a fallback to plain connections. */
static void test_credentials__say_what_is_missing(void **state) {
	struct lockd_access access = {.size = sizeof access, .tls_ca = "/ca"};

	(void)state;
	assert_non_null(strstr(found(&access), "without a client certificate"));
	access = (struct lockd_access){.size = sizeof access, .tls_cert = "/cert", .tls_key = "/key"};
	assert_non_null(strstr(found(&access), "without a CA"));
	access = (struct lockd_access){.size = sizeof access, .tls_ca = "/ca", .tls_cert = "/cert"};
	assert_non_null(strstr(found(&access), "without its private key"));
	write_file("tls-ca = /f/ca\nnonsense\n");
	assert_non_null(strstr(found(NULL), "lockctl.conf:2: expected KEY = VALUE"));
}

static void test_credentials__ignore_a_broken_file_that_says_nothing_of_them(void **state) {
	(void)state;
	write_file("endpoints = a\nnonsense\n");
	assert_string_equal(found(NULL), "plain");
}

static void test_credentials__need_the_whole_struct(void **state) {
	struct lockd_access access = {.size = offsetof(struct lockd_access, tls_crl), .endpoints = "127.0.0.1:1"};
	struct lockd_client *client = NULL;

	(void)state;
	assert_int_equal(lockd_open_with(&access, &client), LOCKD_MISUSE);
	assert_int_equal(lockd_open_with(NULL, &client), LOCKD_MISUSE);
	assert_null(client);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_teardown(test_credentials__are_none_unless_somebody_names_them, forget),
		cmocka_unit_test_teardown(test_credentials__come_from_program_environment_and_file_in_this_order,
					  forget),
		cmocka_unit_test_teardown(test_credentials__stay_where_the_program_was_when_it_opened, forget),
		cmocka_unit_test_teardown(test_credentials__take_the_crl_from_any_source, forget),
		cmocka_unit_test_teardown(test_credentials__name_stray_text_unless_the_file_exists, forget),
		cmocka_unit_test_teardown(test_credentials__may_be_switched_off, forget),
		cmocka_unit_test_teardown(test_credentials__say_what_is_missing, forget),
		cmocka_unit_test_teardown(test_credentials__ignore_a_broken_file_that_says_nothing_of_them, forget),
		cmocka_unit_test_teardown(test_credentials__need_the_whole_struct, forget),
	};

	return cmocka_run_group_tests(tests, begin, end);
}
