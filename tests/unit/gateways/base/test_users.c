/* SPDX-License-Identifier: Apache-2.0 */
/* When the user table follows a change of the user file. Time is counted in polls. */
#include "common/text/text_file.h"
#include "gateways/base/options.h"
#include "gateways/base/tls_status.h"
#include "gateways/base/user_file.h"
#include "gateways/base/users.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#define OLD "old-0123456789abcdef"
#define NEW "new-0123456789abcdef"
#define BOB "bob-0123456789abcdef"
/* A self-signed certificate that is valid from 2000 to 2200. */
#define PEM                                                                                                            \
	"-----BEGIN CERTIFICATE-----\n"                                                                                \
	"MIHEMHgCAQEwBQYDK2VwMA4xDDAKBgNVBAMMA2JvYjAgFw0wMDAxMDEwMDAwMDBa\n"                                           \
	"GA8yMjAwMDEwMTAwMDAwMFowDjEMMAoGA1UEAwwDYm9iMCowBQYDK2VwAyEAG2Jt\n"                                           \
	"wm/0pWYsL9mipHnX3zbqZ2nKQ6dzroaObJfMQi4wBQYDK2VwA0EAI4iWOROiiB0o\n"                                           \
	"dI2jNynmo5bfVu7+nBf5u8fIXVwijDQXrSPifAxLlAopWg0whrIs4vaS+MH5Q+lm\n"                                           \
	"7OUrvhPUCg==\n"                                                                                               \
	"-----END CERTIFICATE-----\n"

enum { QUIET_POLLS = 4, RELOAD_POLLS = 2 * QUIET_POLLS };

static struct users *users;
static char errors[4096], endpoint[32];
static unsigned reads;
static const char *text_at_next_read;

static void append(const char *path, const char *text) {
	int fd = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);

	assert_int_equal(write(fd, text, strlen(text)), strlen(text));
	assert_int_equal(close(fd), 0);
}

/* All versions have the same modification time. */
static void replace(const char *path, const char *text) {
	append("next", text);
	assert_int_equal(utimensat(AT_FDCWD, "next", (struct timespec[2]){0}, 0), 0);
	assert_int_equal(rename("next", path), 0);
}

typeof(text_file_read) real_read __asm__("__real_text_file_read");
typeof(text_file_read) fake_read __asm__("__wrap_text_file_read");
void fake_report(const char *format, ...) __asm__("__wrap_report") __attribute__((format(printf, 1, 2)));

char *fake_read(const char *path, size_t *ret_n) {
	struct stat file;

	assert_false(stat(path, &file) == 0 && S_ISFIFO(file.st_mode));
	reads += !strcmp(path, "users");
	if (text_at_next_read)
		replace(path, text_at_next_read);
	text_at_next_read = NULL;
	return real_read(path, ret_n);
}

void fake_report(const char *format, ...) {
	size_t n = strlen(errors);
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(errors + n, sizeof errors - n, format, arguments);
	va_end(arguments);
}

static void poll_files(int n) {
	*errors = '\0';
	reads = 0;
	for (int i = 0; i < n; i++)
		users_poll_files(users);
}

static struct user *find(const char *token) {
	struct sign_in sign_in;
	struct user *user = users_find(users, token, NULL, &sign_in);

	if (user)
		user_unref(user);
	return user;
}

static void expect_no_read(void) {
	poll_files(2 * RELOAD_POLLS);
	assert_int_equal(reads, 0);
	assert_string_equal(errors, "");
}

static void expect_rejection(const char *cause) {
	poll_files(RELOAD_POLLS);
	if (!strstr(errors, cause) || !strstr(errors, "stay valid"))
		fail_msg("expected '%s' in '%s'", cause, errors);
	expect_no_read();
	assert_true(users_file_is_rejected());
	assert_non_null(find(OLD));
	assert_null(find(NEW));
}

static void expect_rotation(void) {
	const struct user *ann = find(OLD);

	assert_non_null(ann);
	poll_files(RELOAD_POLLS);
	assert_ptr_equal(find(NEW), ann);
	assert_null(find(OLD));
	assert_false(users_file_is_rejected());
	expect_no_read();
}

static void test_users__follow_a_file_of_the_same_size_and_time(void **state) {
	(void)state;
	expect_no_read();
	replace("users", "user = ann " NEW "\n");
	expect_rotation();
}

static void test_users__reject_incomplete_and_invalid_files(void **state) {
	static const char *const cases[][2] = {
		{"", "has no users"},
		{"\xef\xbb\xbf# user = ann " NEW "\n\n", "has no users"},
		{"user = ann " NEW, "newline"},
		{"user = ann " NEW "\nissuer = ci https://ci keys", "newline"},
		{"user = ann " NEW "\njwt = ann ci repo:*\nissuer = ci https://ci keys", "newline"},
		{"user = ann " NEW "\njwt = ann ci repo:*\n", "no issuer"},
		{"user = ann " NEW "\r", "newline"},
		{"user = bob " BOB "\nuser = ann " NEW " ", "newline"},
		{"user = ann old-0123456789abc", "newline"},
		{"user = ann " OLD "\nuser = bob " BOB, "newline"},
		{"user = ann " NEW "\nsubject = ann pay:ap", "newline"},
		{"user = ann " OLD "\nuser = ann " NEW, "newline"},
		{"user = ann " NEW "\nsubject = ann a:bsubject = ann a:c\n", "users:2: two lines"},
		{"user = ann " NEW "\nuser = bob\n", "users:2: expected"},
		{"user = ann " NEW "\ruser = bob " BOB "\r", "CR line endings"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		replace("users", cases[i][0]);
		expect_rejection(cases[i][1]);
	}
	assert_int_equal(unlink("users"), 0);
	expect_rejection("No such file");
	replace("users", "\xef\xbb\xbfuser = ann " NEW "\r\n");
	expect_rotation();
}

static void test_users__need_no_newline_after_a_line_that_is_complete(void **state) {
	(void)state;
	replace("bob.crt", PEM);
	replace("bob.key", "");
	replace("users", "user = ann " OLD "\nuser = bob " BOB " bob.crt bob.key");
	poll_files(RELOAD_POLLS);
	assert_non_null(find(BOB));

	/* The token is in effect, but not without the certificate. */
	replace("users", "user = ann " NEW "\nuser = bob " BOB);
	expect_rejection("newline");

	replace("users", "user = ann " OLD);
	poll_files(RELOAD_POLLS);
	assert_null(find(BOB));
	assert_non_null(find(OLD));

	/* This line admits nobody, whatever it may lack. */
	replace("users", "user = ann " NEW "\nidentify = - run");
	expect_rotation();
}

static void test_users__accept_incomplete_files_on_a_signal(void **state) {
	(void)state;
	replace("users", "user = ann " NEW);
	assert_true(users_reload(users));
	assert_non_null(find(NEW));
	expect_no_read();
	replace("users", "");
	assert_true(users_reload(users));
	assert_false(users_configured(users));
}

static void test_users__wait_for_a_slow_writer(void **state) {
	(void)state;
	assert_int_equal(truncate("users", 0), 0);
	append("users", "user = bob " BOB "\n");
	for (int i = 0; i < 5; i++) {
		poll_files(QUIET_POLLS);
		assert_int_equal(reads, 0);
		append("users", "\n");
	}
	append("users", "user = ann " NEW "\n");
	expect_rotation();
	assert_false(find(BOB)->lacks_files);
}

static void test_users__discard_a_file_that_changes_while_it_is_read(void **state) {
	(void)state;
	append("users", "\n");
	text_at_next_read = "user = ann " NEW "\n";
	poll_files(RELOAD_POLLS);
	assert_int_equal(reads, 1);
	assert_false(users_file_is_rejected());
	assert_string_equal(errors, "");
	expect_rotation();
}

static void test_users__follow_a_corrected_mode(void **state) {
	struct stat before, after;

	(void)state;
	replace("users", "user = ann " NEW "\n");
	assert_int_equal(chmod("users", 0644), 0);
	expect_rejection("world-readable");
	assert_int_equal(stat("users", &before), 0);
	do { /* until the file system's clock has advanced, as it does between real polls */
		assert_int_equal(chmod("users", 0640), 0);
		assert_int_equal(stat("users", &after), 0);
	} while (before.st_ctim.tv_sec == after.st_ctim.tv_sec && before.st_ctim.tv_nsec == after.st_ctim.tv_nsec);
	expect_rotation();
}

static void test_users__follow_a_corrected_key_and_certificate(void **state) {
	(void)state;
	replace("bob.crt", "");
	replace("users", "user = ann " NEW "\nuser = bob " BOB " bob.crt bob.key\n");
	expect_rejection("bob.key: cannot be read");
	replace("bob.key", "");
	expect_rejection("PEM format");
	replace("bob.crt", PEM);
	expect_rotation();
}

static void test_users__enable_a_user_whose_certificate_appears(void **state) {
	(void)state;
	replace("users", "user = bob " BOB " bob.crt bob.key\n");
	poll_files(RELOAD_POLLS);
	assert_false(users_configured(users));
	expect_no_read();
	replace("bob.crt", PEM);
	replace("bob.key", "");
	poll_files(RELOAD_POLLS);
	assert_non_null(find(BOB));

	/* A certificate that is absent during its renewal must not end the user's sessions. */
	assert_int_equal(unlink("bob.crt"), 0);
	poll_files(RELOAD_POLLS);
	assert_non_null(find(BOB));
}

static void test_users__report_a_missing_or_invalid_certificate(void **state) {
	(void)state;
	replace("bob.key", "");
	replace("users", "user = bob " BOB " bob.crt bob.key\n");
	poll_files(RELOAD_POLLS);
	assert_false(tls_status_is_valid());
	for (int i = 0; i < 3; i++) {
		const bool is_valid = i != 1;

		replace("bob.crt", is_valid ? PEM : "");
		poll_files(RELOAD_POLLS);
		assert_int_equal(tls_status_is_valid(), is_valid);
		assert_non_null(find(BOB));
	}
}

static void test_users__do_not_read_a_pipe(void **state) {
	(void)state;
	assert_int_equal(unlink("users"), 0);
	assert_int_equal(mkfifo("users", 0600), 0);
	expect_no_read();
}

static bool attach(void *arg, struct user *user) {
	(void)arg;
	(void)user;
	return true;
}

static int set_up(void **state) {
	static const struct options options = {.user_file = "users", .endpoints = endpoint, .tls_ca = "off"};

	(void)state;
	replace("users", "user = ann " OLD "\n");
	return users_open(&options, &(struct user_hooks){.attach = attach}, &users);
}

static int tear_down(void **state) {
	(void)state;
	users_close(users);
	tls_status_forget_user("bob");
	(void)unlink("bob.crt");
	(void)unlink("bob.key");
	return unlink("users");
}

/* The client handles need an endpoint, but no node. The port stays reserved until the process exits. */
static bool reserve_endpoint(void) {
	struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t n = sizeof address;
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	return bind(fd, (struct sockaddr *)&address, n) == 0 && getsockname(fd, (struct sockaddr *)&address, &n) == 0 &&
	       snprintf(endpoint, sizeof endpoint, "127.0.0.1:%d", ntohs(address.sin_port)) > 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void) {
	const struct CMUnitTest tests[] = {
		TEST(test_users__follow_a_file_of_the_same_size_and_time),
		TEST(test_users__reject_incomplete_and_invalid_files),
		TEST(test_users__need_no_newline_after_a_line_that_is_complete),
		TEST(test_users__accept_incomplete_files_on_a_signal),
		TEST(test_users__wait_for_a_slow_writer),
		TEST(test_users__discard_a_file_that_changes_while_it_is_read),
		TEST(test_users__follow_a_corrected_mode),
		TEST(test_users__follow_a_corrected_key_and_certificate),
		TEST(test_users__enable_a_user_whose_certificate_appears),
		TEST(test_users__report_a_missing_or_invalid_certificate),
		TEST(test_users__do_not_read_a_pipe),
	};
	char directory[] = "/tmp/lockd-users-XXXXXX";
	int failed;

	if (!reserve_endpoint() || !mkdtemp(directory) || chdir(directory) < 0)
		return 1;
	failed = cmocka_run_group_tests(tests, NULL, NULL);
	return rmdir(directory) < 0 || failed;
}
