/* SPDX-License-Identifier: Apache-2.0 */
/* The HTTP response to a CONNECT or an upgrade. */
#include "client-lib/src/driver/tunnel/response.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define GATEWAY "Content-Type: application/json\r\nCache-Control: no-store\r\n"

static struct lockd__response response;

static size_t take(const char *text, size_t n) {
	return lockd__response_take(&response, (const uint8_t *)text, n);
}

/* The response must end exactly with the text, which arrives in single bytes. */
static void expect(const char *text, int status, bool is_from_gateway, const char *description) {
	char got[32];

	memset(&response, 0, sizeof response);
	for (const char *c = text; *c; c++) {
		assert_false(response.is_complete);
		assert_int_equal(take(c, 1), 1);
	}
	assert_true(response.is_complete);
	assert_int_equal(response.status, status);
	assert_int_equal(lockd__response_is_from_gateway(&response), is_from_gateway);
	lockd__response_describe(&response, got, sizeof got);
	assert_string_equal(got, description);
}

static void test_response__describes_refusals(void **state) {
	(void)state;
	expect("S", 0, false, "S");
	expect("HTTP/2", 0, false, "HTTP/2");
	expect("HTTP/1.0 502 Bad Gateway\r\n\r\n", 502, false, "HTTP/1.0 502 Bad Gateway");
	expect("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n", 200, false, "HTTP/1.1 200 OK");
	expect("HTTP/1.1 403 \r\n" GATEWAY "content-length:\t21\r\n\r\n{\"message\": \"a \\\"b\\\"\"", 403, true,
	       "a \"b\"");
	expect("HTTP/1.1 400 \r\n" GATEWAY "Content-Length: 45\r\n\r\n\"message\":\"0123456789012345678901234567890123",
	       400, true, "0123456789012345678901234567890");
}

static void test_response__only_headers_identify_the_gateway(void **state) {
	(void)state;
	expect("HTTP/1.1 403 No\r\nContent-Type: application/json\r\nContent-Length: 15\r\n\r\n{\"message\":\"a\"}",
	       403, false, "a");
	expect("HTTP/1.1 403 No\r\n" GATEWAY "\r\n", 403, true, "HTTP/1.1 403 No");
	expect("HTTP/1.1 403 No\r\ncontent-type: application/json; charset=utf-8\r\ncache-control: no-store, private\r\n\r\n",
	       403, true, "HTTP/1.1 403 No");
}

static void test_response__skips_interim_responses(void **state) {
	(void)state;
	expect("HTTP/1.1 100 Continue\n\nHTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\nHTTP/1.1 101 OK\nKey:\r\n\tValue\n\n",
	       101, false, "HTTP/1.1 101 OK");
	assert_true(lockd__response_has_header(&response, "Key", "Value"));
	assert_true(lockd__response_has_header(&response, "Key", NULL));
	assert_false(lockd__response_has_header(&response, "Link", NULL));
}

static void test_response__success_ends_after_the_headers(void **state) {
	static const char head[] = "HTTP/1.1 101 OK\r\nContent-Length: 9\r\nX-Key: no\r\nkey:  Value \r\n\r\n";
	char text[sizeof head + 16];

	(void)state;
	expect(head, 101, false, "HTTP/1.1 101 OK");
	memset(&response, 0, sizeof response);
	assert_int_equal(take(text, (size_t)snprintf(text, sizeof text, "%sLate: 1\r\n", head)), strlen(head));
	assert_true(lockd__response_has_header(&response, "Key", "Value"));
	assert_false(lockd__response_has_header(&response, "Key", "value"));
	assert_false(lockd__response_has_header(&response, "Key", "Val"));
	assert_false(lockd__response_has_header(&response, "Ke", "Value"));
	assert_false(lockd__response_has_header(&response, "Late", "1"));
}

static void test_response__is_bounded(void **state) {
	static char text[2 * LOCKD__RESPONSE_BYTES_MAX];

	(void)state;
	for (int excess = 0; excess <= 1; excess++) {
		memset(&response, 0, sizeof response);
		(void)take(text, (size_t)snprintf(text, sizeof text, "HTTP/1.1 101%*s\r\n\r\n",
						  LOCKD__RESPONSE_BYTES_MAX - 16 + excess, ""));
		assert_true(response.is_complete);
		assert_int_equal(response.status, excess ? 0 : 101);
	}
	memset(&response, 0, sizeof response);
	(void)snprintf(text, sizeof text, "HTTP/1.1 500 \r\nContent-Length: 99999999999999999999\r\n\r\n");
	(void)take(text, sizeof text);
	assert_true(response.is_complete);
	assert_int_equal(response.status, 500);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_response__describes_refusals),
		cmocka_unit_test(test_response__only_headers_identify_the_gateway),
		cmocka_unit_test(test_response__skips_interim_responses),
		cmocka_unit_test(test_response__success_ends_after_the_headers),
		cmocka_unit_test(test_response__is_bounded),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
