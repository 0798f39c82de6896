/* SPDX-License-Identifier: Apache-2.0 */
/* The work that a token can cause, counted in signature checks, and the digest of its workload. */
#include "common/text/text_file.h"
#include "gateways/base/jwt.h"

#include <cjose/cjose.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { NOW = 100 * JWT_KEYS_MAX, UNKNOWN_KEY = JWT_KEYS_MAX };

static cjose_jwk_t *keys[JWT_KEYS_MAX + 1];
static struct jwt_issuer issuers[] = {{"a", "https://a", "lockd", NULL, NULL}, {"b", "https://b", "lockd", NULL, NULL}};
static unsigned n_checks;

typeof(text_file_read) fake_read __asm__("__wrap_text_file_read");
typeof(cjose_jws_verify) real_verify __asm__("__real_cjose_jws_verify");
typeof(cjose_jws_verify) fake_verify __asm__("__wrap_cjose_jws_verify");

char *fake_read(const char *path, size_t *ret_n) {
	char *text;
	FILE *out = open_memstream(&text, ret_n);

	(void)path;
	for (int i = 0; i < JWT_KEYS_MAX; i++) {
		char *key = cjose_jwk_to_json(keys[i], false, NULL);

		(void)fprintf(out, "%s%s", i ? "," : "{\"keys\":[", key);
		free(key);
	}
	(void)fputs("]}", out);
	assert_int_equal(fclose(out), 0);
	return text;
}

bool fake_verify(cjose_jws_t *jws, const cjose_jwk_t *key, cjose_err *error) {
	n_checks++;
	return real_verify(jws, key, error);
}

/* `id` can be NULL. */
static struct identity verify_claims(int key, const char *id, const char *claims, int64_t now) {
	cjose_header_t *header = cjose_header_new(NULL);
	struct identity identity;
	const char *token;
	cjose_jws_t *jws;

	assert_true(cjose_header_set(header, "alg", "ES256", NULL));
	assert_true(!id || cjose_header_set(header, "kid", id, NULL));
	jws = cjose_jws_sign(keys[key], header, (const uint8_t *)claims, strlen(claims), NULL);
	assert_true(cjose_jws_export(jws, &token, NULL));
	identity = jwt_verify(issuers, 2, &(struct patterns){}, token, now);
	cjose_jws_release(jws);
	cjose_header_release(header);
	return identity;
}

static struct identity verify(int key, const char *id, int64_t now) {
	return verify_claims(key, id, "{\"iss\":\"https://a\",\"aud\":\"lockd\",\"exp\":1e6,\"sub\":\"job\"}", now);
}

static void flood(int n, int64_t now) {
	for (int i = 0; i < n; i++)
		assert_non_null(verify(UNKNOWN_KEY, NULL, now).refusal);
}

static void test_jwt__accepts_every_key_without_its_id(void **state) {
	(void)state;
	for (int key = JWT_KEYS_MAX - 1; key >= 0; key--)
		assert_null(verify(key, NULL, NOW).refusal);
}

static void test_jwt__bounds_the_checks_in_a_flood(void **state) {
	(void)state;
	assert_null(verify(50, NULL, NOW).refusal);
	n_checks = 0;
	flood(100, NOW);
	assert_in_range(n_checks, 100, 4 * JWT_KEYS_MAX + 96 * 5);

	assert_null(verify(50, NULL, NOW).refusal);
	assert_null(verify(40, "40", NOW).refusal);
	assert_true(verify(30, NULL, NOW).is_premature);
	assert_null(verify(30, NULL, NOW + 1).refusal);
}

static void test_jwt__accepts_an_unused_key_in_a_lasting_flood(void **state) {
	int64_t now = NOW + JWT_KEYS_MAX - 8;

	(void)state;
	do {
		assert_true(++now < NOW + 2 * JWT_KEYS_MAX);
		flood(4, now);
	} while (verify(5, NULL, now).refusal);
}

static struct identity identify(const char *issuer, const char *subject, const char *pod, int expiry) {
	struct identity identity;
	char claims[512];

	/* The padding exceeds the length at which logs truncate both names. */
	(void)snprintf(claims, sizeof claims,
		       "{\"iss\":\"https://%s\",\"aud\":\"lockd\",\"exp\":%d,\"sub\":\"%200s\","
		       "\"kubernetes.io\":{\"pod\":{\"name\":\"%100s\"}}}",
		       issuer, expiry, subject, pod);
	identity = verify_claims(0, "0", claims, NOW);
	assert_null(identity.refusal);
	assert_string_equal(identity.issuer, issuer);
	return identity;
}

static void test_jwt__digests_issuer_subject_and_pod(void **state) {
	const struct identity first = identify("a", "job", "pod", NOW + 1);

	(void)state;
	assert_memory_equal(first.digest, identify("a", "job", "pod", NOW + 2).digest, sizeof first.digest);
	assert_memory_not_equal(first.digest, identify("b", "job", "pod", NOW + 1).digest, sizeof first.digest);
	assert_memory_not_equal(first.digest, identify("a", "job2", "pod", NOW + 1).digest, sizeof first.digest);
	assert_memory_not_equal(first.digest, identify("a", "job", "pod2", NOW + 1).digest, sizeof first.digest);
}

static int set_up(void **state) {
	(void)state;
	for (int i = 0; i <= UNKNOWN_KEY; i++) {
		char id[16];

		keys[i] = cjose_jwk_create_EC_random(CJOSE_JWK_EC_P_256, NULL);
		assert_true(cjose_jwk_set_kid(keys[i], id, (size_t)snprintf(id, sizeof id, "%d", i), NULL));
	}
	issuers[0].keys = issuers[1].keys = jwt_keys_read("keys");
	return issuers[0].keys ? 0 : -1;
}

static int tear_down(void **state) {
	(void)state;
	jwt_keys_free(issuers[0].keys);
	for (int i = 0; i <= UNKNOWN_KEY; i++)
		(void)cjose_jwk_release(keys[i]);
	return 0;
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_jwt__accepts_every_key_without_its_id, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_jwt__bounds_the_checks_in_a_flood, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_jwt__accepts_an_unused_key_in_a_lasting_flood, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_jwt__digests_issuer_subject_and_pod, set_up, tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
