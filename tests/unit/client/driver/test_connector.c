/* SPDX-License-Identifier: Apache-2.0 */
/* Connecting to host names. */
#include "tests/unit/client/harness/fake.h"

#include "tests/unit/net/fake_resolver.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <arpa/inet.h>
#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static struct lockd_client *open_by_name(const char *host, const struct fake *fake) {
	char address[64];

	(void)snprintf(address, sizeof address, "%s%s", host, strchr(fake_address(fake), ':'));
	return fake_client(address);
}

/* The first address accepts connections, so only the missing handshake shows that it is useless. */
static void test_connector__reconnects_to_the_next_address_of_a_name(void **test) {
	struct fake *fake = fake_new(&fake_leader);
	struct sockaddr_in first = {.sin_family = AF_INET,
				    .sin_port = htons((uint16_t)strtoul(strchr(fake_address(fake), ':') + 1, NULL, 10)),
				    .sin_addr.s_addr = htonl(INADDR_LOOPBACK + 1)};
	int listener = socket(AF_INET, SOCK_STREAM, 0);
	struct lockd_client *client;

	(void)test;
	assert_int_equal(bind(listener, (struct sockaddr *)&first, sizeof first), 0);
	assert_int_equal(listen(listener, 16), 0);
	client = open_by_name("pair", fake);
	assert_int_equal(close(accept(listener, NULL, NULL)), 0);
	assert_int_equal(lockd_session_close(fake_session(client, 0), FAKE_PATIENCE_MS), LOCKD_OK);
	lockd_close(client);
	(void)close(listener);
	fake_free(fake);
}

static void test_connector__does_not_wait_for_dns_when_closing(void **test) {
	struct fake *fake = fake_new(&fake_leader);
	struct lockd_client *closed, *client;

	(void)test;
	fake_resolver_hold();
	closed = open_by_name("stuck", fake);
	client = open_by_name("stuck", fake);
	while (fake_resolver_asked() == 0)
		(void)usleep(1000);
	lockd_close(closed);
	fake_resolver_release();
	assert_int_equal(lockd_session_close(fake_session(client, 0), FAKE_PATIENCE_MS), LOCKD_OK);
	lockd_close(client);
	fake_free(fake);
}

static void test_connector__uses_the_last_good_address_if_the_lookup_fails_or_hangs(void **test) {
	static const char *const results[] = {NULL, "stuck"};
	struct fake *fake = fake_new(&fake_leader);
	struct lockd_client *client;
	struct lockd_session *session;

	(void)test;
	fake_resolver_hold();
	fake_resolver_set("127.0.0.1");
	client = open_by_name("dynamic", fake);
	for (size_t i = 0; i < sizeof results / sizeof *results; i++) {
		session = fake_session(client, 0);
		fake_resolver_set(results[i]);
		fake_cut(fake);
		assert_int_equal(lockd_session_close(session, FAKE_PATIENCE_MS), LOCKD_OK);
	}
	lockd_close(client);

	/* lockd-web opens a client for each user, which must not depend on the resolver either. */
	client = open_by_name("dynamic", fake);
	assert_int_equal(lockd_session_close(fake_session(client, 0), FAKE_PATIENCE_MS), LOCKD_OK);
	lockd_close(client);
	fake_resolver_release();
	fake_free(fake);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_connector__reconnects_to_the_next_address_of_a_name),
		cmocka_unit_test(test_connector__does_not_wait_for_dns_when_closing),
		cmocka_unit_test(test_connector__uses_the_last_good_address_if_the_lookup_fails_or_hangs),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
