/* SPDX-License-Identifier: Apache-2.0 */
/* Which certificates a node accepts at startup and on a reload, and when it warns of their expiry. */
#include "lockd/server/monitoring/tls_expiry.h"
#include "lockd/server/tls_setup.h"
#include "tests/unit/tls/certificate_generator.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

static const struct certificate *ca;
static struct config config;
static struct security security;
static struct shared_revocations shared; /* switched off */
static char why[TLS_SETUP_REASON_BYTES_MAX];

static const struct certificate *install(const char *names, long from, long to) {
	const struct certificate *own = certificate_make(
		&(struct certificate_spec){.name = "n", .names = names, .use = NODE_KEY_USAGE, .from = from, .to = to},
		ca);

	(void)snprintf(config.tls_cert, sizeof config.tls_cert, "%s", own->file);
	(void)snprintf(config.tls_key, sizeof config.tls_key, "%s", own->key_file);
	return own;
}

static int set_up(void **state) {
	(void)state;
	config = (struct config){.node.node = 1,
				 .tls = SECURITY_REQUIRE,
				 .listen_peer = "0.0.0.0:7601",
				 .listen_client = "0.0.0.0:7600",
				 .peers = {{1, "10.0.0.1:7601", "n1.example:7600"}},
				 .n_peers = 1};
	(void)snprintf(config.tls_ca, sizeof config.tls_ca, "%s", ca->file);
	security_init(&security);
	return 0;
}

static int tear_down(void **state) {
	(void)state;
	security_deinit(&security);
	return 0;
}

static void expect_rejected(const char *words) {
	const struct tls_identity *before = security.identity;

	assert_int_equal(tls_setup_reload(&config, &security, &shared, why), -1);
	assert_ptr_equal(security.identity, before);
	if (!strstr(why, words))
		fail_msg("\"%s\" does not say \"%s\"", why, words);
}

static void test_tls_setup__keeps_a_working_certificate(void **state) {
	static const struct {
		const char *names;
		long from, to;
		const char *words;
	} cases[] = {
		{"DNS:n1.example", 0, 0, "is for n1.example, but this node is reached at 10.0.0.1:7601"},
		{"IP:10.0.0.1", 0, 0, "reached at n1.example:7600"},
		{"IP:10.0.0.1,DNS:*.example", 0, 0, "wildcards are not supported"},
		{"IP:10.0.0.1,DNS:n1.example", -DAY, -60, "expired at"},
		{"IP:10.0.0.1,DNS:n1.example", 600, DAY, "is not valid before"},
	};

	(void)state;
	install("IP:10.0.0.1,DNS:n1.example", 0, 0);
	assert_int_equal(tls_setup_check(&config, why), 0);
	assert_int_equal(tls_setup_start(&config, &security, &shared, why), 0);
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		install(cases[i].names, cases[i].from, cases[i].to);
		assert_int_equal(tls_setup_check(&config, why), -1);
		expect_rejected(cases[i].words);
	}
	install("DNS:n1.example,DNS:balancer,IP:10.0.0.1", 0, 0);
	assert_int_equal(tls_setup_reload(&config, &security, &shared, why), 0);
}

static void test_tls_setup__compares_hosts_with_the_old_certificate_without_a_peer_list(void **state) {
	(void)state;
	config.n_peers = 0;
	install("DNS:a,IP:::1", 0, 0);
	assert_int_equal(tls_setup_start(&config, &security, &shared, why), 0);
	install("DNS:b", 0, 0);
	expect_rejected("is for b, but this node is reached at a,::1");
	install("DNS:b,IP:::1", 0, 0);
	assert_int_equal(tls_setup_reload(&config, &security, &shared, why), 0);
}

static void test_tls_setup__applies_a_crl_although_the_certificate_in_use_is_faulty(void **state) {
	const struct certificate *own = install("DNS:other", -DAY, -60);
	struct tls_validity validity;

	(void)state;
	assert_int_equal(tls_setup_start(&config, &security, &shared, why), 0);
	(void)snprintf(config.tls_crl, sizeof config.tls_crl, "%s", certificates_revoke(ca, own, DAY));
	assert_int_equal(tls_setup_reload(&config, &security, &shared, why), 0);
	assert_true(security_get_validity(&security, &validity));
	assert_true(validity.revoked);
}

static void test_tls_setup__applies_a_crl_although_the_new_files_are_rejected(void **state) {
	const struct certificate *other_ca = certificate_make(&(struct certificate_spec){.name = "other"}, NULL);
	const char *names = "IP:10.0.0.1,DNS:n1.example";
	enum { WRONG_HOST, EXPIRED, WRONG_KEY, INVALID_CA, OTHER_CA, N_FAULTS };

	(void)state;
	for (int fault = 0; fault < N_FAULTS; fault++) {
		const struct certificate *own = install(names, 0, 0);
		struct tls_validity validity;

		config.tls = SECURITY_REQUIRE;
		config.tls_crl[0] = '\0';
		(void)snprintf(config.tls_ca, sizeof config.tls_ca, "%s", ca->file);
		assert_int_equal(tls_setup_start(&config, &security, &shared, why), 0);

		install(fault == WRONG_HOST ? "DNS:other" : names, -DAY, fault == EXPIRED ? -60 : DAY);
		if (fault == WRONG_KEY)
			(void)snprintf(config.tls_key, sizeof config.tls_key, "%s", own->key_file);
		if (fault >= INVALID_CA)
			(void)snprintf(config.tls_ca, sizeof config.tls_ca, "%s",
				       fault == OTHER_CA ? other_ca->file : certificates_write("truncated"));
		config.tls = SECURITY_ACCEPT;
		(void)snprintf(config.tls_crl, sizeof config.tls_crl, "%s", certificates_revoke(ca, own, DAY));
		assert_int_equal(tls_setup_reload(&config, &security, &shared, why), -1);
		assert_true(security_get_validity(&security, &validity));
		assert_true(validity.revoked); /* true only for the previous certificate with the new CRL */
		assert_int_equal(security_get_mode(&security), SECURITY_REQUIRE);
		expect_rejected(""); /* a retry changes nothing */
	}
}

static void test_tls_setup__rejects_patterns_that_the_own_certificate_fails(void **state) {
	const struct certificate *shared_ca = certificate_make(&(struct certificate_spec){.name = "shared"}, NULL);

	(void)state;
	install("IP:10.0.0.1,DNS:n1.example,URI:corp:lockd", 0, 0);
	(void)snprintf(config.node_principals, sizeof config.node_principals, "corp:typo\n");
	assert_int_equal(tls_setup_check(&config, why), -1);
	assert_int_equal(tls_setup_start(&config, &security, &shared, why), -1);
	config.node_principals[0] = '\0';
	assert_int_equal(tls_setup_start(&config, &security, &shared, why), 0);

	/* The shared CA must not take effect without the patterns. */
	(void)snprintf(config.tls_ca, sizeof config.tls_ca, "%s", certificates_join(ca->file, shared_ca->file));
	(void)snprintf(config.node_principals, sizeof config.node_principals, "corp:typo\n");
	expect_rejected("principal 'corp:lockd' does not match node-principal");
	(void)snprintf(config.node_principals, sizeof config.node_principals, "corp:lockd\n");
	assert_int_equal(tls_setup_reload(&config, &security, &shared, why), 0);

	/* A CA file that is applied beside a rejected certificate keeps the patterns. */
	install("IP:10.0.0.1,DNS:n1.example,URI:corp:wiki", 0, 0);
	(void)snprintf(config.tls_ca, sizeof config.tls_ca, "%s", ca->file);
	assert_int_equal(tls_setup_reload(&config, &security, &shared, why), -1);
	assert_string_equal(tls_identity_node_patterns(security.identity), "corp:lockd\n");
}

/* Returns what is logged at time `now`. */
static const char *warnings_at(struct tls_expiry *expiry, const struct tls_validity *validity, int64_t now) {
	static char text[1024];
	FILE *file = tmpfile();
	int saved = dup(STDERR_FILENO);
	ssize_t n;

	assert_non_null(file);
	assert_true(saved >= 0 && dup2(fileno(file), STDERR_FILENO) >= 0);
	tls_expiry_warn(expiry, &config, validity, now);
	assert_true(dup2(saved, STDERR_FILENO) >= 0);
	n = pread(fileno(file), text, sizeof text - 1, 0);
	text[n > 0 ? n : 0] = '\0';
	(void)close(saved);
	(void)fclose(file);
	return text;
}

static void test_tls_expiry__warns_daily_for_28_days_and_at_the_expiry(void **state) {
	const int64_t day = DAY, end = 100 * day;
	struct tls_validity validity = {.end = end, .ca_end = INT64_MAX, .crl_end = INT64_MAX};
	struct tls_expiry expiry = {0};

	(void)state;
	validity.warning = tls_warning_time(end - 365 * day, end);
	validity.ca_warning = INT64_MAX;
	assert_string_equal(warnings_at(&expiry, &validity, end - 28 * day - 1), "");
	assert_non_null(strstr(warnings_at(&expiry, &validity, end - 28 * day + 1), "tls-cert expires soon"));
	assert_string_equal(warnings_at(&expiry, &validity, end - 27 * day), "");
	assert_non_null(strstr(warnings_at(&expiry, &validity, end - 27 * day + 1), "hours=647"));
	assert_non_null(strstr(warnings_at(&expiry, &validity, end - 1), "tls-cert expires soon"));
	assert_non_null(strstr(warnings_at(&expiry, &validity, end), "tls-cert has expired"));
	assert_string_equal(warnings_at(&expiry, &validity, end + 1), "");
	validity.ca_end = end + day;
	validity.ca_warning = end;
	assert_non_null(strstr(warnings_at(&expiry, &validity, end + 2), "tls-ca expires soon"));
}

static void test_tls_expiry__is_silent_until_a_daily_renewal_is_overdue(void **state) {
	const int64_t day = DAY;

	(void)state;
	for (int64_t end = 7 * day; end <= 3650 * day; end += day) {
		assert_true(tls_warning_time(0, end) > end - end / 3 + day);
		assert_true(tls_warning_time(0, end) < end - day);
	}
}

static void test_tls_expiry__is_silent_about_a_current_crl_and_during_its_installation(void **state) {
	struct tls_validity validity = {.warning = INT64_MAX, .ca_warning = INT64_MAX, .crl_end = DAY};
	struct tls_expiry expiry = {0};

	(void)state;
	assert_string_equal(warnings_at(&expiry, &validity, 1), "");
	validity.missing_revocations = 1;
	assert_string_equal(warnings_at(&expiry, &validity, 600), "");
	assert_non_null(strstr(warnings_at(&expiry, &validity, 1000), "share-revocations = no"));
	assert_string_equal(warnings_at(&expiry, &validity, DAY - 1), "");
	assert_non_null(strstr(warnings_at(&expiry, &validity, DAY), "tls-crl has expired"));
}

int main(void) {
#define test(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		test(test_tls_expiry__is_silent_until_a_daily_renewal_is_overdue),
		test(test_tls_expiry__is_silent_about_a_current_crl_and_during_its_installation),
		test(test_tls_setup__keeps_a_working_certificate),
		test(test_tls_setup__compares_hosts_with_the_old_certificate_without_a_peer_list),
		test(test_tls_setup__applies_a_crl_although_the_certificate_in_use_is_faulty),
		test(test_tls_setup__applies_a_crl_although_the_new_files_are_rejected),
		test(test_tls_setup__rejects_patterns_that_the_own_certificate_fails),
		test(test_tls_expiry__warns_daily_for_28_days_and_at_the_expiry),
	};
	int failed;

	log_init(LOG_LEVEL_INFO);
	certificates_begin();
	ca = certificate_make(&(struct certificate_spec){.name = "ca"}, NULL);
	failed = cmocka_run_group_tests(tests, NULL, NULL);
	certificates_end();
	return failed;
}
