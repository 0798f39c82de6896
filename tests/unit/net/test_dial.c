/* SPDX-License-Identifier: Apache-2.0 */
/* Tests connecting to plain loopback sockets, some of which silently drop connection attempts. */
#include "lockd/io/network/dial.h"

#include "common/discovery/lookup.h"
#include "fake_resolver.h"
#include "lockd/io/network/error.h"
#include "lockd/io/network/url.h"

#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

#include <cmocka.h>

static atomic_uint connect_delay_us;

/* Replaces connect() for nng. The delay lets nng poll the socket before it connects, as on a busy machine. */
__attribute__((visibility("default"))) int delayed_connect(int fd, const void *address, socklen_t n) __asm__("connect");
int delayed_connect(int fd, const void *address, socklen_t n) {
	usleep(connect_delay_us);
	return (int)syscall(SYS_connect, fd, address, n);
}

static struct sockaddr_storage loopback(int family, uint16_t port) {
	struct sockaddr_storage address = {.ss_family = (sa_family_t)family};

	if (family == AF_INET)
		memcpy(&address,
		       &(struct sockaddr_in){
			       .sin_family = AF_INET, .sin_port = port, .sin_addr = {htonl(INADDR_LOOPBACK)}},
		       sizeof(struct sockaddr_in));
	else
		memcpy(&address,
		       &(struct sockaddr_in6){
			       .sin6_family = AF_INET6, .sin6_port = port, .sin6_addr = IN6ADDR_LOOPBACK_INIT},
		       sizeof(struct sockaddr_in6));
	return address;
}

/* Listens on `*port` (network byte order), or on a free port if it is 0. Returns the socket, or -1 on failure. */
static int listen_at(int family, uint16_t *port, int backlog) {
	struct sockaddr_storage address = loopback(family, *port);
	socklen_t n = sizeof address;
	int fd = socket(family, SOCK_STREAM, 0);

	if (fd < 0 || bind(fd, (struct sockaddr *)&address, n) < 0 || listen(fd, backlog) < 0) {
		close(fd);
		return -1;
	}
	getsockname(fd, (struct sockaddr *)&address, &n);
	*port = ((struct sockaddr_in *)&address)->sin_port; /* same offset for IPv4 and IPv6 */
	return fd;
}

enum { CROWD = 4 };

/* Listens and fills the accept queue, so that the kernel silently drops further connection attempts. */
static int listen_in_silence(int family, uint16_t *port, int crowd[CROWD]) {
	int fd = listen_at(family, port, 0);
	struct sockaddr_storage address = loopback(family, *port);

	for (int i = 0; fd >= 0 && i < CROWD; i++) {
		crowd[i] = socket(family, SOCK_STREAM | SOCK_NONBLOCK, 0);
		assert_true(connect(crowd[i], (struct sockaddr *)&address, sizeof address) == 0 ||
			    errno == EINPROGRESS);
	}
	return fd;
}

static struct dial *begin_at(const char *address, nng_aio **ret_aio) {
	struct dial *dial;

	assert_int_equal(dial_new(address, &dial), 0);
	assert_int_equal(nng_aio_alloc(ret_aio, NULL, NULL), 0);
	dial_begin(dial, NULL, *ret_aio);
	return dial;
}

static struct dial *begin(const char *host, uint16_t port, nng_aio **ret_aio) {
	char address[64];

	(void)snprintf(address, sizeof address, "%s:%u", host, ntohs(port));
	return begin_at(address, ret_aio);
}

/* Waits for the dial and returns its result. On success, stores the remote address. */
static int end(struct dial *dial, nng_aio *aio, char ret_remote[URL_BYTES_MAX]) {
	nng_stream *stream;
	nng_sockaddr remote;
	int r;

	nng_aio_wait(aio);
	r = nng_aio_result(aio);
	if (r == 0) {
		stream = nng_aio_get_output(aio, 0);
		assert_int_equal(nng_stream_get_addr(stream, NNG_OPT_REMADDR, &remote), 0);
		url_describe(&remote, ret_remote);
		nng_stream_free(stream);
	}
	dial_free(dial);
	nng_aio_free(aio);
	return r;
}

static void test_dial__refuses_what_is_no_address(void **state) {
	char name[300];
	struct dial *dial;

	(void)state;
	memset(name, 'a', sizeof name);
	memcpy(name + sizeof name - 4, ":80", 4);
	assert_int_equal(dial_new("host", &dial), NNG_EADDRINVAL);
	assert_int_equal(dial_new(":80", &dial), NNG_EADDRINVAL);
	assert_int_equal(dial_new("host:123456", &dial), NNG_EADDRINVAL);
	assert_int_equal(dial_new(name, &dial), NNG_EADDRINVAL);
}

static void test_dial__says_why_it_failed(void **state) {
	char remote[URL_BYTES_MAX];
	uint16_t port = 0;
	nng_aio *aio;
	struct dial *dial;

	(void)state;
	close(listen_at(AF_INET, &port, 1)); /* leaves a port with no listener */
	dial = begin("127.0.0.1", port, &aio);
	assert_int_equal(end(dial, aio, remote), NNG_ECONNREFUSED);
	dial = begin("nobody", port, &aio);
	assert_non_null(strstr(error_text(end(dial, aio, remote)), "no such host"));
}

static void test_dial__goes_on_to_the_next_address(void **state) {
	char remote[URL_BYTES_MAX], want[URL_BYTES_MAX];
	int crowd[CROWD], silent, fd;
	uint16_t port = 0;
	nng_aio *aio;
	struct dial *dial;

	(void)state;
	fd = listen_at(AF_INET, &port, 1);
	(void)snprintf(want, sizeof want, "127.0.0.1:%u", ntohs(port));
	dial = begin("both", port, &aio); /* ::1 refuses */
	assert_int_equal(end(dial, aio, remote), 0);
	assert_string_equal(remote, want);

	silent = listen_in_silence(AF_INET6, &port, crowd);
	if (silent >= 0) {
		dial = begin("both", port, &aio);
		assert_int_equal(end(dial, aio, remote), 0);
		assert_string_equal(remote, want);
		for (int i = 0; i < CROWD; i++)
			close(crowd[i]);
		close(silent);
	}
	close(fd);
}

static void test_dial__never_returns_an_unconnected_socket(void **state) {
	connect_delay_us = 5000;
	test_dial__goes_on_to_the_next_address(state);
	connect_delay_us = 0;
}

/* The kernel repeats the dropped connection request after a second. */
static void test_dial__waits_for_a_socket_that_nng_reports_too_early(void **state) {
	char remote[URL_BYTES_MAX];
	uint16_t port = 0;
	int crowd[CROWD], fd = listen_in_silence(AF_INET, &port, crowd);
	struct dial *dial;
	nng_aio *aio;

	(void)state;
	connect_delay_us = 5000;
	dial = begin("127.0.0.1", port, &aio);
	usleep(200 * 1000);
	assert_int_equal(listen(fd, 2 * CROWD), 0);
	assert_int_equal(end(dial, aio, remote), 0);
	connect_delay_us = 0;
	for (int i = 0; i < CROWD; i++)
		close(crowd[i]);
	close(fd);
}

static void test_dial__takes_the_path_of_a_socket(void **state) {
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	char folder[] = "/tmp/test-dial.XXXXXX", remote[URL_BYTES_MAX];
	int fd = socket(AF_UNIX, SOCK_STREAM, 0);
	struct dial *dial;
	nng_aio *aio;

	(void)state;
	assert_non_null(mkdtemp(folder));
	(void)snprintf(address.sun_path, sizeof address.sun_path, "%s/socket", folder);
	dial = begin_at(address.sun_path, &aio);
	assert_int_not_equal(end(dial, aio, remote), 0);
	assert_int_equal(bind(fd, (struct sockaddr *)&address, sizeof address), 0);
	assert_int_equal(listen(fd, 1), 0);
	dial = begin_at(address.sun_path, &aio);
	assert_int_equal(end(dial, aio, remote), 0);
	close(fd);
	unlink(address.sun_path);
	rmdir(folder);
}

static void test_dial__is_given_up_at_once(void **state) {
	char remote[URL_BYTES_MAX];
	int crowd[CROWD], fd;
	uint16_t port = 0;
	nng_aio *aio;
	struct dial *dial;

	(void)state;
	fd = listen_in_silence(AF_INET, &port, crowd);
	dial = begin("127.0.0.1", port, &aio);
	dial_close(dial);
	assert_int_equal(end(dial, aio, remote), NNG_ECLOSED);

	fake_resolver_hold();
	dial = begin("stuck", port, &aio);
	dial_close(dial);
	assert_non_null(strstr(error_text(end(dial, aio, remote)), "no DNS server responded"));
	fake_resolver_release();
	for (int i = 0; i < CROWD; i++)
		close(crowd[i]);
	close(fd);
}

static void test_dial__uses_the_last_good_address_if_the_lookup_fails_or_hangs(void **state) {
	static const char *const results[] = {"127.0.0.1", NULL, "stuck"};
	char remote[URL_BYTES_MAX];
	uint16_t port = 0;
	int fd = listen_at(AF_INET, &port, 8);
	nng_aio *aio;
	struct dial *dial;

	(void)state;
	fake_resolver_hold();
	for (size_t i = 0; i < sizeof results / sizeof *results; i++) {
		fake_resolver_set(results[i]);
		dial = begin("dynamic", port, &aio);
		assert_int_equal(end(dial, aio, remote), 0);
		if (!results[i]) /* a slow lookup can outlast the dial, and the next dial would share its failure */
			lookup_wait("dynamic", 10, &(struct lookup_answer){0});
	}
	close(fd);
	dial = begin("dynamic", port, &aio);
	assert_int_equal(end(dial, aio, remote), NNG_ECONNREFUSED);
	fake_resolver_release();
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_dial__refuses_what_is_no_address),
		cmocka_unit_test(test_dial__says_why_it_failed),
		cmocka_unit_test(test_dial__goes_on_to_the_next_address),
		cmocka_unit_test(test_dial__never_returns_an_unconnected_socket),
		cmocka_unit_test(test_dial__waits_for_a_socket_that_nng_reports_too_early),
		cmocka_unit_test(test_dial__takes_the_path_of_a_socket),
		cmocka_unit_test(test_dial__is_given_up_at_once),
		cmocka_unit_test(test_dial__uses_the_last_good_address_if_the_lookup_fails_or_hangs),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
