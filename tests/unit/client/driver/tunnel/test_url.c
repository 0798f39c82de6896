/* SPDX-License-Identifier: Apache-2.0 */
/* The URL of a gateway, HTTPS_PROXY and NO_PROXY. */
#include "client-lib/src/driver/tunnel/url.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))

static void test_url__refuses_malformed_urls(void **state) {
	static const char *const texts[] = {"http://a",         "a:443",           "https://",
					    "https:///p",       "https://:443",    "https://a:",
					    "https://a:0",      "https://a:65536", "https://a:x",
					    "https://::1",      "https://[::1",    "https://a?b",
					    "https://.",        "https://a/b c",   "https://a/\r\nX:",
					    "https://\xc3\xa9", "https://user@a",  "https://user:secret@a:443"};
	char longest[LOCKD__ADDRESS_BYTES_MAX + 1];
	struct lockd__url url;

	(void)state;
	for (size_t i = 0; i < COUNT(texts); i++)
		if (lockd__url_parse(texts[i], &url))
			fail_msg("%s is accepted", texts[i]);
	(void)snprintf(longest, sizeof longest, "https://a/%0*d", LOCKD__ADDRESS_BYTES_MAX - 10, 0);
	assert_false(lockd__url_parse(longest, &url));
	longest[LOCKD__ADDRESS_BYTES_MAX - 1] = '\0';
	assert_true(lockd__url_parse(longest, &url));
}

static void test_url__has_an_address_a_host_and_a_prefix(void **state) {
	static const char *const rows[][4] = {
		{"https://a.test", "a.test:443", "a.test", ""},
		{"HTTPS://a.test:65535/", "a.test:65535", "a.test:65535", ""},
		{"https://10.0.0.1/x/y:z//", "10.0.0.1:443", "10.0.0.1", "/x/y:z"},
		{"https://a.test.:443/x/#/y?z", "a.test.:443", "a.test", "/x"},
		{"https://a.test.:1#x", "a.test.:1", "a.test:1", ""},
		{"https://[::1]", "[::1]:443", "[::1]", ""},
		{"https://[::1]:7680/x", "[::1]:7680", "[::1]:7680", "/x"},
	};
	struct lockd__url url;

	(void)state;
	for (size_t i = 0; i < COUNT(rows); i++) {
		assert_true(lockd__url_parse(rows[i][0], &url));
		assert_string_equal(url.text, rows[i][0]);
		assert_string_equal(url.address, rows[i][1]);
		assert_string_equal(url.host, rows[i][2]);
		assert_string_equal(url.prefix, rows[i][3]);
	}
}

static void test_url__proxy_has_an_address_and_credentials(void **state) {
	static const char *const rows[][3] = {
		{"", "", ""},
		{"https://p:1", "", ""},
		{"socks5://p:1", "", ""},
		{"http://p:x", "", ""},
		{"p", "p:80", ""},
		{"HTTP://p:3128/", "p:3128", ""},
		{"http://[::1]:3128", "[::1]:3128", ""},
		{"ann@p:1", "p:1", "Proxy-Authorization: Basic YW5uOg==\r\n"},
		{"http://ann:p%40ss@p:1", "p:1", "Proxy-Authorization: Basic YW5uOnBAc3M=\r\n"},
		{"http://ann:p@ss@p:1", "p:1", "Proxy-Authorization: Basic YW5uOnBAc3M=\r\n"},
		{"http://a:%4@p:1", "p:1", "Proxy-Authorization: Basic YTolNA==\r\n"},
	};
	struct lockd__https_proxy proxy;
	char text[1024];

	(void)state;
	for (size_t i = 0; i < COUNT(rows); i++) {
		lockd__https_proxy_parse(rows[i][0], &proxy);
		assert_string_equal(proxy.address, rows[i][1]);
		assert_string_equal(proxy.header, rows[i][2]);
	}
	for (int n = 720; n <= 721; n++) {
		(void)snprintf(text, sizeof text, "%0*d@p:1", n, 0);
		lockd__https_proxy_parse(text, &proxy);
		assert_string_equal(proxy.address, n == 720 ? "p:1" : "");
	}
}

static void test_url__no_proxy_matches_domains_and_networks(void **state) {
	static const struct {
		const char *url, *matching[8], *other;
	} rows[] = {
		{"https://a.corp.test",
		 {"*", "a.corp.test", "CORP.test.", ".corp.test", "*.corp.test", "corp.test:443", "x,, y\ttest"},
		 ", . *. orp.test a.corp b.a.corp.test corp.test:80 0.0.0.0/0"},
		{"https://a.corp.test.", {"corp.test", "corp.test.", "corp.test:443"}, ". orp.test corp.test:80"},
		{"https://10.1.2.3:7680",
		 {"10.1.2.3", "10.1.2.3:7680", "10.0.0.0/8", "10.1.2.2/31", "0.0.0.0/0"},
		 "10.1.2.30 10.1.2.3:443 10.1.2.0/31 10.1.2.3/33 11.0.0.0/8 ::/0"},
		{"https://[fd00::1]",
		 {"fd00::1", "[fd00::1]", "[fd00::1]:443", "fd00:0::1", "fc00::/7"},
		 "::1 fd00::2 fc00::/8 fd00::1/129 0.0.0.0/0"},
	};
	struct lockd__url url;

	(void)state;
	for (size_t i = 0; i < COUNT(rows); i++) {
		assert_true(lockd__url_parse(rows[i].url, &url));
		assert_false(lockd__url_is_listed(&url, ""));
		assert_false(lockd__url_is_listed(&url, rows[i].other));
		for (const char *const *list = rows[i].matching; *list; list++)
			if (!lockd__url_is_listed(&url, *list))
				fail_msg("%s does not match %s", *list, rows[i].url);
	}
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_url__refuses_malformed_urls),
		cmocka_unit_test(test_url__has_an_address_a_host_and_a_prefix),
		cmocka_unit_test(test_url__proxy_has_an_address_and_credentials),
		cmocka_unit_test(test_url__no_proxy_matches_domains_and_networks),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
