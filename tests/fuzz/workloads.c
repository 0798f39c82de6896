/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes signed tokens, key sets and the patterns for workloads. The words of an input are a token's header, its
 * claims, a key set, the raw end of a token, and patterns. The target signs the claims itself, so that they reach
 * their parser. */
#include "tests/fuzz/words.h"

#include "api/text.h"
#include "cli/base/report.h"
#include "common/text/patterns.h"
#include "gateways/base/jwt.h"
#include "gateways/base/key_fetcher.h"
#include "gateways/base/log.h"

#include <cjose/cjose.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

enum { NOW = 1000 };

static bool has_reported;

void report(const char *format, ...) {
	(void)format;
	has_reported = true;
}

void gateway_log(enum log_level level, const char *format, ...) {
	(void)level;
	(void)format;
}

void key_fetcher_request(struct key_fetcher *) {}

static struct jwt_keys *read_keys(const char *text) {
	char path[64];
	const int file = memfd_create("keys", MFD_CLOEXEC);
	struct jwt_keys *keys;

	REQUIRE(file >= 0 && dprintf(file, "%s", text) >= 0);
	(void)snprintf(path, sizeof path, "/proc/self/fd/%d", file);
	has_reported = false;
	keys = jwt_keys_read(path);
	REQUIRE(has_reported == !keys);
	(void)close(file);
	return keys;
}

/* With n == 1, only the issuer of the options is trusted. */
static struct identity verify(struct jwt_keys *keys, size_t n, const char *token) {
	const struct jwt_issuer issuers[] = {{"", "issuer", "lockd", keys, NULL},
					     {"keyless", "other", "lockd", NULL, NULL}};

	return jwt_verify(issuers, n, &(struct patterns){}, token, NOW);
}

static void require_refusal(struct jwt_keys *keys, const char *token) {
	for (size_t n = 1; n <= 2; n++) {
		const struct identity identity = verify(keys, n, token);

		REQUIRE(identity.refusal && !*identity.name);
	}
}

static void check_tokens(const char *header_text, const char *claims, const char *key_set, const char *raw) {
	static cjose_jwk_t *key;
	static cjose_header_t *header;
	static struct jwt_keys *keys;
	struct jwt_keys *others = read_keys(key_set);
	struct identity identity;
	char *encoded, *text;
	const char *token;
	cjose_jws_t *jws;
	size_t n;

	if (!key) {
		key = cjose_jwk_create_EC_random(CJOSE_JWK_EC_P_256, NULL);
		header = cjose_header_new(NULL);
		encoded = cjose_jwk_to_json(key, false, NULL);
		REQUIRE(cjose_header_set(header, "alg", "ES256", NULL));
		REQUIRE(asprintf(&text, "{\"keys\":[%s,%s]}", encoded, encoded) > 0);
		keys = read_keys(text);
		free(encoded);
		free(text);
	}
	jws = cjose_jws_sign(key, header, (const uint8_t *)claims, strlen(claims), NULL);
	REQUIRE(jws && cjose_jws_export(jws, &token, NULL));
	identity = verify(keys, 1, token);
	REQUIRE(!identity.refusal == !verify(keys, 2, token).refusal);
	REQUIRE(text_is_valid(identity.name, strlen(identity.name)) && !strpbrk(identity.pod, "\"\n"));
	REQUIRE(identity.refusal || identity.until >= NOW);
	REQUIRE(identity.refusal || strchr(claims, '\\') ||
		(strstr(claims, "\"issuer\"") && strstr(claims, "\"lockd\"")));

	require_refusal(keys, raw);
	REQUIRE(cjose_base64url_encode((const uint8_t *)header_text, strlen(header_text), &encoded, &n, NULL));
	for (int i = 0; i < 3; i++) {
		REQUIRE(asprintf(&text, "%s%s%s", encoded, i == 2 ? ".e30." : "", i ? raw : strchr(token, '.')) >= 0);
		if (strcmp(text, token) != 0)
			require_refusal(keys, text);
		if (others)
			require_refusal(others, text);
		free(text);
	}
	free(encoded);
	cjose_jws_release(jws);
	jwt_keys_free(others);
}

static bool matches(const char *pattern, const char *name) {
	const size_t n = strcspn(pattern, "*");

	return pattern[n] ? !strncmp(pattern, name, n) : !strcmp(pattern, name);
}

static int add(struct patterns *patterns, const char *key, const char *start, const char *text) {
	char *value;
	int r;

	REQUIRE(asprintf(&value, "%s%s", start, text) >= 0);
	has_reported = false;
	r = patterns_add(patterns, &(struct settings_pair){.key = key, .value = value}, "", 1);
	REQUIRE(has_reported == (r != 0));
	free(value);
	return r;
}

/* Compares the tree with a search of the list. The words alternate between two issuers. */
static void check_patterns(const struct words *words) {
	struct patterns patterns = {0};

	REQUIRE(add(&patterns, "issuer", "ci url keys", "") == 0);
	for (int i = 0; i < words->n; i++) {
		const char *text = words->at[i], *issuer = i % 2 ? "ci" : "";
		const struct pattern *match = NULL;
		bool is_repeated = false, is_valid;

		for (const struct pattern *pattern = patterns.list; pattern; pattern = pattern->next) {
			if (strcmp(pattern->issuer, issuer) != 0)
				continue;
			if (matches(pattern->text, text) && (!match || pattern->n > match->n))
				match = pattern;
			is_repeated |= !strcmp(pattern->text, text);
		}
		REQUIRE(patterns_match(&patterns, IDENTITY_TOKEN, issuer, text) == match);
		REQUIRE(!patterns_match(&patterns, IDENTITY_CERTIFICATE, "", text));
		is_valid = !strchr("\"'*", *text) && strcspn(text, "*") + 1 >= strlen(text);
		if (*text != ' ' && *text != '\t')
			REQUIRE((add(&patterns, i % 2 ? "jwt" : "subject", i % 2 ? "team ci " : "team ", text) == 0) ==
				(is_valid && !is_repeated));
		(void)add(&patterns, "issuer", "", text);
	}
	REQUIRE(patterns_check(&patterns, "") == 0);
	patterns_deinit(&patterns);
}

/* Each word is tried as a line, and as the claims of a token. A token always matches a line that equals its claims. */
static void check_claims(const struct words *words) {
	struct patterns patterns = {};
	bool has_names = false;

	for (int i = 0; i < words->n; i++) {
		json_t *claims = json_loads(words->at[i], JSON_REJECT_DUPLICATES, nullptr);
		const bool is_line = add(&patterns, "claims", i % 2 ? "odd - " : "even - ", words->at[i]) == 0;

		has_names = has_names || add(&patterns, "identify", "- sub ", words->at[words->n - 1 - i]) == 0;
		if (json_is_string(json_object_get(claims, "sub"))) {
			const struct token_match match = patterns_match_token(&patterns, "", claims);

			REQUIRE(match.pattern || !is_line);
			REQUIRE(!match.pattern || !strpbrk(match.notes, "[]\"\n"));
			REQUIRE(!patterns_match_token(&patterns, "ci", claims).pattern);
		}
		json_decref(claims);
	}
	patterns_deinit(&patterns);
}

void target_run(const uint8_t *bytes, size_t n) {
	struct words words = {0};

	words_split(&words, bytes, n);
	if (words.n >= 4)
		check_tokens(words.at[0], words.at[1], words.at[2], words.at[3]);
	check_patterns(&words);
	check_claims(&words);
	words_free(&words);
}

size_t target_make(struct prng *prng, uint8_t *out, size_t room) {
	static const char *const algorithms[] = {"ES256", "RS256", "HS256", "none"};
	static const char *const fields[] = {"\"kid\":\"a\"", "\"kid\":1",
					     "\"crit\":[]",   "\"use\":\"sig\"",
					     "\"nbf\":2e3",   "\"kubernetes.io\":{\"pod\":{\"name\":\"a\\n\"}}"};
	static const char *const audiences[] = {"\"lockd\"", "[1,\"lockd\"]", "\"vault\"", "null"};
	static const char *const times[] = {"999", "1000.5", "2000", "1e308", "\"soon\""};
	static const char *const ends[] = {"", "=", "=aa", ".", ".e30.AA"};
	static const char *const names[] = {"a", "ab", "abc", "a:", "a:b", "b", "é"};
	size_t n = words_print(out, room, "{\"alg\":\"%s\",%s}", PICK(prng, algorithms), PICK(prng, fields));

	n += words_print(out + n, room - n, "{\"iss\":\"%s\",\"sub\":\"%s\",\"aud\":%s,\"exp\":%s,%s}",
			 prng_range(prng, 0, 4) ? "issuer" : "other", PICK(prng, names), PICK(prng, audiences),
			 PICK(prng, times), PICK(prng, fields));
	/* The EC key is the generator of P-256. */
	n += words_print(
		out + n, room - n,
		"{\"keys\":[{\"kty\":\"RSA\",\"e\":\"AQAB\",\"n\":\"%0344d\",%s},{\"kty\":\"oct\",\"k\":\"AAAA\"},"
		"{\"kty\":\"EC\",\"crv\":\"P-256\",\"x\":\"axfR8uEsQkf4vOblY6RA8ncDfYEt6zOg9KE5RdiYwpY\","
		"\"y\":\"T-NC4v4af5uO5-tKfA-eFivOM1drMV7Oy7ZAaDe_UfU\"}]}",
		1, PICK(prng, fields));
	n += words_print(out + n, room - n, "%0*d%s", (int)prng_range(prng, 1, 400), 0, PICK(prng, ends));
	for (int i = 0; i < 4; i++)
		n += words_print(out + n, room - n, "%s%s", PICK(prng, names), prng_range(prng, 0, 2) ? "" : "*");
	n += words_print(out + n, room - n, "%s %s keys %s", PICK(prng, names), PICK(prng, names), PICK(prng, names));
	return n;
}
