/* SPDX-License-Identifier: Apache-2.0 */
/* Tests which TLS peers are accepted, and which errors a rejected client reports. The other client tests also run over
 * TLS (with_tls.sh), and cover the remaining behaviour. */
#include "tests/unit/client/harness/fake.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"
#include "client-lib/src/driver/poller.h"
#include "client-lib/src/driver/tls_plugin.h"
#include "tests/unit/tls/certificate_generator.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

static const struct certificate *authority, *other_authority, *node, *ann, *stranger;

/* The step at which the client lacks memory. */
static _Atomic enum { NOWHERE, CONNECT, LOAD, DIAL, SEND, RECEIVE } shortage;
static const struct lockd__plugin *real_plugin;
static struct lockd__plugin plugin;

/* Such a buffer cannot grow. */
#define FULL_BUFFER (&(struct lockd__plugin_buffer){.n = PTRDIFF_MAX, .max = PTRDIFF_MAX})

static void *load_or_fail(const char *ca, const char *certificate, const char *key, const char *crl, char *why) {
	if (shortage != LOAD)
		return real_plugin->new_identity_with_crl(ca, certificate, key, crl, why);
	snprintf(why, LOCKD__PLUGIN_WHY_BYTES_MAX, "no memory for the files");
	errno = ENOMEM;
	return NULL;
}

static struct tls *dial_or_fail(struct tls_identity *identity, const char *address) {
	return shortage == DIAL ? NULL : real_plugin->dial(identity, address);
}

static int send_or_fail(void *tls, const void *plain, size_t n, struct lockd__plugin_buffer *out) {
	return real_plugin->send(tls, plain, n, shortage == SEND ? FULL_BUFFER : out);
}

static int receive_or_fail(void *tls, const void *bytes, size_t n, struct lockd__plugin_buffer *plain) {
	return real_plugin->receive(tls, bytes, n, shortage == RECEIVE ? FULL_BUFFER : plain);
}

const struct lockd__plugin *real_load(char *why) __asm__("__real_lockd__plugin_load");
const struct lockd__plugin *wrap_load(char *why) __asm__("__wrap_lockd__plugin_load");
bool real_add(struct lockd__poller *poller, int fd) __asm__("__real_lockd__poller_add_connecting");
bool wrap_add(struct lockd__poller *poller, int fd) __asm__("__wrap_lockd__poller_add_connecting");

const struct lockd__plugin *wrap_load(char *why) {
	real_plugin = real_load(why);
	assert_non_null(real_plugin);
	plugin = *real_plugin;
	plugin.new_identity_with_crl = load_or_fail;
	plugin.dial = dial_or_fail;
	plugin.send = send_or_fail;
	plugin.receive = receive_or_fail;
	return &plugin;
}

bool wrap_add(struct lockd__poller *poller, int fd) {
	if (shortage != CONNECT)
		return real_add(poller, fd);
	errno = ENOMEM;
	return false;
}

static int begin(void **state) {
	const struct certificate_spec specs[] = {{.name = "n1", .names = "IP:127.0.0.1", .use = NODE_KEY_USAGE},
						 {.names = "URI:user:ann", .use = USER_KEY_USAGE},
						 {.names = "URI:user:stranger", .use = USER_KEY_USAGE}};

	(void)state;
	certificates_begin();
	authority = certificate_make(&(struct certificate_spec){.name = "authority"}, NULL);
	other_authority = certificate_make(&(struct certificate_spec){.name = "other authority"}, NULL);
	node = certificate_make(&specs[0], authority);
	ann = certificate_make(&specs[1], authority);
	stranger = certificate_make(&specs[2], other_authority);
	fake_secure(identity_of(TLS_NODE, node, authority, NULL));
	return 0;
}

static int end(void **state) {
	(void)state;
	fake_secure(NULL);
	certificates_end();
	return 0;
}

static struct lockd_client *client_of(const struct fake *fake, const struct certificate *own,
				      const struct certificate *trusted) {
	struct lockd_access access = {.size = sizeof access,
				      .endpoints = fake_address(fake),
				      .tls_ca = trusted->file,
				      .tls_cert = own->file,
				      .tls_key = own->key_file};
	struct lockd_client *client = NULL;

	assert_int_equal(lockd_open_with(&access, &client), LOCKD_OK);
	return client;
}

/* Checks that no session can be opened, and that the last error contains `why` and is of that kind. */
static void expect_failure(const struct fake *fake, const struct certificate *own, const struct certificate *trusted,
			   const char *why, enum lockd__failure kind) {
	struct lockd_client *client = client_of(fake, own, trusted);
	struct lockd_session *session = NULL;
	char error[1024];

	assert_int_not_equal(lockd_session_open(client, NULL, 1000, &session), LOCKD_OK);
	lockd_last_error(client, error, sizeof error);
	if (!strstr(error, why))
		fail_msg("expected \"%s\" in: %s", why, error);
	assert_int_equal(lockd__client_enter(client), LOCKD_OK);
	assert_int_equal(client->transport.paths[0].failure, kind);
	lockd__client_leave(client);
	lockd_close(client);
}

static void test_tls_stream__lets_both_ends_know_each_other(void **state) {
	struct fake *fake = fake_new(&fake_leader);
	struct lockd_client *client = client_of(fake, ann, authority);

	(void)state;
	lockd_session_close(fake_session(client, 5000), 1000);
	assert_true(fake_met(fake, "user:ann"));
	lockd_close(client);
	fake_free(fake);
}

static void test_tls_stream__says_who_refused_whom(void **state) {
	struct certificate missing = *ann, elsewhere = *node;
	struct fake *fake = fake_new(&fake_leader);
	const struct certificate *made;

	(void)state;
	expect_failure(fake, stranger, authority, "the peer rejected our certificate", LOCKD__FAILURE_REJECTED);
	expect_failure(fake, ann, other_authority, "not signed by a trusted CA", LOCKD__FAILURE_TLS_SETTINGS);
	snprintf(missing.file, sizeof missing.file, "/nowhere/user.crt");
	expect_failure(fake, &missing, authority, "/nowhere/user.crt", LOCKD__FAILURE_OTHER);
	snprintf(elsewhere.key_file, sizeof elsewhere.key_file, "%s", ann->key_file);
	expect_failure(fake, &elsewhere, authority, "key does not match", LOCKD__FAILURE_OTHER);

	fake_secure(identity_of(TLS_NODE, node, authority, certificates_revoke(authority, ann, DAY)));
	expect_failure(fake, ann, authority, "which has been revoked", LOCKD__FAILURE_REVOKED);

	made = certificate_make(&(struct certificate_spec){.names = "IP:127.0.0.2", .use = NODE_KEY_USAGE}, authority);
	fake_secure(identity_of(TLS_NODE, made, authority, NULL));
	expect_failure(fake, ann, authority, "does not match the host of 127.0.0.1", LOCKD__FAILURE_OTHER);
	fake_secure(identity_of(TLS_NODE, node, authority, NULL));
	fake_free(fake);
}

/* A node without TLS simply closes the connection. */
static void test_tls_stream__says_that_a_node_may_not_take_it(void **state) {
	struct fake *fake = fake_new(&fake_leader);

	(void)state;
	fake_secure(NULL);
	fake_set(fake, &(struct fake_manner){.node = 1, .closes = true});
	expect_failure(fake, ann, authority, "may have TLS disabled", LOCKD__FAILURE_OTHER);
	fake_secure(identity_of(TLS_NODE, node, authority, NULL));
	fake_free(fake);
}

static void test_tls_stream__reports_its_own_lack_of_memory_as_a_kind(void **state) {
	struct fake *fake = fake_new(&fake_leader);

	(void)state;
	for (shortage = CONNECT; shortage <= RECEIVE; shortage++)
		expect_failure(fake, ann, authority, "memory", LOCKD__FAILURE_NO_MEMORY);
	shortage = NOWHERE;
	fake_free(fake);
}

static void copy(const char *from, const char *to) {
	char command[1024];

	snprintf(command, sizeof command, "cp '%s' '%s.new' && mv '%s.new' '%s'", from, to, to, to);
	assert_int_equal(system(command), 0);
}

static void await_principal(struct fake *fake, const char *who) {
	int64_t end_us = lockd__clock_us() + FAKE_PATIENCE_MS * 1000LL;

	while (!fake_met(fake, who) && lockd__clock_us() < end_us)
		usleep(1000);
	assert_true(fake_met(fake, who));
}

static void test_tls_stream__takes_renewed_files_with_its_next_connection(void **state) {
	const struct certificate *next = certificate_make(
		&(struct certificate_spec){.names = "URI:user:ann-renewed", .use = USER_KEY_USAGE}, authority);
	const struct certificate *used = certificate_make(
		&(struct certificate_spec){.names = "URI:user:ann-before", .use = USER_KEY_USAGE}, authority);
	struct fake *fake = fake_new(&fake_leader);
	struct lockd_client *client = client_of(fake, used, authority);
	unsigned hellos;

	(void)state;
	await_principal(fake, "user:ann-before");
	/* The certificate has been replaced, but its key has not yet. */
	copy(next->file, used->file);
	hellos = fake_hellos(fake);
	fake_cut(fake);
	while (fake_hellos(fake) == hellos)
		usleep(1000);
	assert_true(fake_met(fake, "user:ann-before"));
	copy(next->key_file, used->key_file);
	fake_cut(fake);
	await_principal(fake, "user:ann-renewed");
	lockd_close(client);
	fake_free(fake);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_tls_stream__lets_both_ends_know_each_other),
		cmocka_unit_test(test_tls_stream__says_who_refused_whom),
		cmocka_unit_test(test_tls_stream__says_that_a_node_may_not_take_it),
		cmocka_unit_test(test_tls_stream__reports_its_own_lack_of_memory_as_a_kind),
		cmocka_unit_test(test_tls_stream__takes_renewed_files_with_its_next_connection),
	};

	return cmocka_run_group_tests(tests, begin, end);
}
