/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/base/jwt.h"
#include "api/text.h"
#include "common/report.h"
#include "common/text/text_file.h"
#include "gateways/base/log.h"
#include "gateways/base/options.h"

#include <cjose/cjose.h>
#include <errno.h>
#include <jansson.h>
#include <string.h>

/* cjose 0.6.2 aborts the process at a misplaced '=', so it gets only checked text to decode. */
#define BASE64URL "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"

enum { RSA_BITS_MIN = 2048, CLOCK_SKEW_S = 60 /* by which the issuer's clock may be ahead */ };

struct jwt_keys {
	const struct options *options;
	cjose_jwk_t *at[JWT_KEYS_MAX];
	size_t n;
};

static bool is_text(const json_t *value, const char *text) {
	return json_is_string(value) && !strcmp(json_string_value(value), text);
}

/* Each key has one algorithm, so a token cannot choose another. Returns NULL for an unsupported key. */
static const char *algorithm_of(const cjose_jwk_t *key) {
	if (cjose_jwk_get_kty(key, NULL) == CJOSE_JWK_KTY_RSA)
		return cjose_jwk_get_keysize(key, NULL) >= RSA_BITS_MIN ? "RS256" : NULL;
	return cjose_jwk_EC_get_curve(key, NULL) == CJOSE_JWK_EC_P_256 ? "ES256" : NULL;
}

/* Returns a copy without padding, or NULL unless the member is in base64url. */
static json_t *copy_number(const json_t *jwk, const char *member) {
	const char *text = json_string_value(json_object_get(jwk, member));
	const size_t n = text ? strspn(text, BASE64URL) : 0;

	return n > 0 && !text[n + strspn(text + n, "=")] ? json_stringn(text, n) : NULL;
}

/* Returns NULL unless the key is for tokens and has a supported algorithm. SPIFFE bundles have the use jwt-svid. */
static cjose_jwk_t *import_key(json_t *jwk) {
	const json_t *use = json_object_get(jwk, "use"), *algorithm = json_object_get(jwk, "alg");
	const bool is_rsa = is_text(json_object_get(jwk, "kty"), "RSA");
	const char *a = is_rsa ? "n" : "x", *b = is_rsa ? "e" : "y";
	json_t *checked = json_pack("{s:s, s:O*, s:O*, s:o, s:o}", "kty", is_rsa ? "RSA" : "EC", "kid",
				    json_object_get(jwk, "kid"), "crv", json_object_get(jwk, "crv"), a,
				    copy_number(jwk, a), b, copy_number(jwk, b));
	cjose_jwk_t *key = checked ? cjose_jwk_import_json(checked, NULL) : NULL;

	json_decref(checked);
	if (key && algorithm_of(key) && (!algorithm || is_text(algorithm, algorithm_of(key))) &&
	    (!use || is_text(use, "sig") || is_text(use, "jwt-svid")))
		return key;
	(void)cjose_jwk_release(key);
	return NULL;
}

/* Keys are ASCII, so dropping the byte order mark and the zero bytes also converts UTF-16, as PowerShell writes it. */
static json_t *parse_key_set(char *text, size_t n) {
	size_t kept = 0;

	for (size_t i = 0; i < n; i++)
		if (text[i] && (i >= 3 || !(text[i] & 0x80)))
			text[kept++] = text[i];
	return json_loadb(text, kept, JSON_REJECT_DUPLICATES, NULL);
}

struct jwt_keys *jwt_keys_read(const struct options *options) {
	struct jwt_keys *keys = calloc(1, sizeof *keys);
	size_t n;
	char *text = keys ? text_file_read(options->jwt_keys, &n) : NULL;
	json_t *set = text ? parse_key_set(text, n) : NULL, *list = json_object_get(set, "keys");
	const char *fault = text ? NULL : strerror(errno);

	if (!fault && (!json_is_array(list) || json_array_size(list) > JWT_KEYS_MAX))
		fault = "expected a JSON Web Key Set with at most 64 keys; save the document at the issuer's jwks_uri";
	for (size_t i = 0; text && !fault && i < json_array_size(list); i++)
		if ((keys->at[keys->n] = import_key(json_array_get(list, i))))
			keys->n++;
	json_decref(set);
	free(text);
	if (keys && keys->n > 0) {
		keys->options = options;
		return keys;
	}
	report("cannot load %s: %s", options->jwt_keys,
	       fault ? fault : "it has no usable signing key; add one for ES256, or for RS256 with 2048 bits or more");
	free(keys);
	return NULL;
}

void jwt_keys_free(struct jwt_keys *keys) {
	for (size_t i = 0; keys && i < keys->n; i++)
		(void)cjose_jwk_release(keys->at[i]);
	free(keys);
}

/* Decodes the text up to the next dot. Returns NULL unless it is JSON. */
static json_t *decode_part(const char *text) {
	json_t *part = NULL;
	uint8_t *bytes;
	size_t n;

	if (cjose_base64url_decode(text, strcspn(text, "."), &bytes, &n, NULL)) {
		part = json_loadb((char *)bytes, n, JSON_REJECT_DUPLICATES, NULL);
		free(bytes);
	}
	return part;
}

/* Returns NULL or the refusal. cjose gets only tokens whose algorithm is allowed. */
static const char *check_signature(const struct jwt_keys *keys, const char *token, const json_t *header) {
	const json_t *algorithm = json_object_get(header, "alg"), *id = json_object_get(header, "kid");
	bool verified = false;
	cjose_jws_t *jws;

	if (!algorithm)
		return "unknown bearer token";
	if ((!is_text(algorithm, "RS256") && !is_text(algorithm, "ES256")) || json_object_get(header, "crit"))
		return "the token's algorithm is not allowed; use RS256 or ES256, without critical extensions";
	jws = cjose_jws_import(token, strlen(token), NULL);
	for (size_t i = 0; jws && !verified && i < keys->n; i++) {
		const char *key_id = cjose_jwk_get_kid(keys->at[i], NULL);

		verified = is_text(algorithm, algorithm_of(keys->at[i])) && (!id || !key_id || is_text(id, key_id)) &&
			   cjose_jws_verify(jws, keys->at[i], NULL);
	}
	cjose_jws_release(jws);
	return verified ? NULL
			: "no key in --jwt-keys has signed the token; if the issuer has a new key, update that file";
}

static bool has_audience(const json_t *claim, const char *audience) {
	for (size_t i = 0; i < json_array_size(claim); i++)
		if (is_text(json_array_get(claim, i), audience))
			return true;
	return is_text(claim, audience);
}

static const char *check_claims(const struct options *options, json_t *claims, int64_t now, struct identity *ret) {
	const char *subject, *pod = "";
	double end, begin = 0;

	if (json_unpack(claims, "{s:s, s:F, s?F}", "sub", &subject, "exp", &end, "nbf", &begin) < 0 ||
	    strlen(subject) >= sizeof ret->name || !text_is_valid(subject, strlen(subject)))
		return "the token needs an expiry (exp), and a subject (sub) of at most 255 bytes of text";
	memcpy(ret->name, subject, strlen(subject) + 1);
	if (json_unpack(claims, "{s:{s:{s:s}}}", "kubernetes.io", "pod", "name", &pod) == 0)
		(void)log_clean(pod, strlen(pod), ret->pod, sizeof ret->pod);
	if (!identity_hash(ret, options->jwt_issuer, pod))
		return IDENTITY_NO_MEMORY;
	if (!is_text(json_object_get(claims, "iss"), options->jwt_issuer))
		return "the token has another issuer; compare its claim iss with --jwt-issuer";
	if (!has_audience(json_object_get(claims, "aud"), options->jwt_audience ? options->jwt_audience : "lockd"))
		return "the token is for another audience; request one for --jwt-audience, by default 'lockd'";
	if (end <= (double)now)
		return "the token has expired; send a new one, or check the clocks";
	ret->until = end < UINT32_MAX ? (int64_t)end : UINT32_MAX;
	ret->is_premature = begin > (double)(now + CLOCK_SKEW_S);
	return ret->is_premature ? "the token is not valid yet; check the clocks" : NULL;
}

struct identity jwt_verify(const struct jwt_keys *keys, const char *token, int64_t now) {
	struct identity identity = {.refusal = "the token is longer than 8192 bytes; request one with fewer claims"};
	json_t *part;

	if (strlen(token) > JWT_BYTES_MAX)
		return identity;
	part = token[strspn(token, BASE64URL ".")] ? NULL : decode_part(token);
	identity.refusal = check_signature(keys, token, part);
	json_decref(part);
	if (identity.refusal)
		return identity;
	part = decode_part(token + strcspn(token, ".") + 1);
	identity.refusal = check_claims(keys->options, part, now, &identity);
	json_decref(part);
	return identity;
}
