/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/base/jwt.h"
#include "api/text.h"
#include "common/report.h"
#include "common/text/text_file.h"
#include "gateways/base/key_fetcher.h"
#include "gateways/base/log.h"

#include <assert.h>
#include <cjose/cjose.h>
#include <jansson.h>
#include <string.h>
#include <strings.h>

/* cjose 0.6.2 aborts the process at a misplaced '=', so it gets only checked text to decode. */
#define BASE64URL "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"

enum { RSA_BITS_MIN = 2048, ES256_BITS = 512, CLOCK_SKEW_S = 60 /* by which the issuer's clock may be ahead */ };

/* A token without a key ID could make the gateway try every key, while all other requests wait. After a few such
 * searches have failed, a token gets only a few tries for the rest of that second. */
enum { FAILED_SEARCHES_PER_S_MAX = 4, TRIES_WITHOUT_SEARCH = 4 };

static_assert(LIMIT_BEARER_TOKEN_BYTES_MAX == 16384, "a refusal states the limit");

struct jwt_keys {
	cjose_jwk_t *at[JWT_KEYS_MAX]; /* the most recently successful first */
	size_t n;
	int64_t second; /* in which `n_failed_searches` were counted */
	unsigned n_failed_searches;
};

static bool is_text(const json_t *value, const char *text) {
	return json_is_string(value) && !strcmp(json_string_value(value), text);
}

static bool contains(const json_t *list, const char *text) {
	for (size_t i = 0; i < json_array_size(list); i++)
		if (is_text(json_array_get(list, i), text))
			return true;
	return false;
}

/* Returns a copy without padding, or NULL unless the member is in base64url. */
static json_t *copy_number(const json_t *jwk, const char *member) {
	const char *text = json_string_value(json_object_get(jwk, member));
	const size_t n = text ? strspn(text, BASE64URL) : 0;

	return n > 0 && !text[n + strspn(text + n, "=")] ? json_stringn(text, n) : NULL;
}

/* With the exponent 1, a signature equals the padded digest, which needs no private key. */
static bool has_valid_exponent(const json_t *jwk) {
	const char *text = json_string_value(json_object_get(jwk, "e"));
	uint8_t *bytes;
	size_t n, i = 0;
	bool is_valid;

	if (!cjose_base64url_decode(text, strlen(text), &bytes, &n, NULL))
		return false;
	while (i < n && bytes[i] == 0)
		i++;
	is_valid = i + 1 < n || (i < n && bytes[i] > 1);
	free(bytes);
	return is_valid;
}

/* Returns NULL, or why the key is unusable. SPIFFE bundles have the use jwt-svid. */
static const char *import_key(json_t *jwk, cjose_jwk_t **ret) {
	const json_t *use = json_object_get(jwk, "use"), *algorithm = json_object_get(jwk, "alg");
	const json_t *operations = json_object_get(jwk, "key_ops");
	const bool is_rsa = is_text(json_object_get(jwk, "kty"), "RSA");
	const char *a = is_rsa ? "n" : "x", *b = is_rsa ? "e" : "y", *fault = NULL;
	cjose_jwk_t *key = NULL;
	json_t *checked;

	if (use && !is_text(use, "sig") && !is_text(use, "jwt-svid"))
		return "its use is not 'sig'";
	if (operations && !contains(operations, "verify"))
		return "its operations (key_ops) do not include 'verify'";
	if (!is_rsa && !is_text(json_object_get(jwk, "crv"), "P-256"))
		return "it is neither an RSA key nor an EC key on the curve P-256";
	if (algorithm && !is_text(algorithm, is_rsa ? "RS256" : "ES256"))
		return is_rsa ? "its algorithm (alg) is not RS256" : "its algorithm (alg) is not ES256";
	checked = json_pack("{s:s, s:O*, s:O*, s:o, s:o}", "kty", is_rsa ? "RSA" : "EC", "kid",
			    json_object_get(jwk, "kid"), "crv", json_object_get(jwk, "crv"), a, copy_number(jwk, a), b,
			    copy_number(jwk, b));
	if (!checked || !(key = cjose_jwk_import_json(checked, NULL)))
		fault = is_rsa ? "it needs n and e in base64url, which has no '+' or '/'"
			       : "it needs a point of the curve, with 32 bytes of base64url in both x and y";
	else if (is_rsa && cjose_jwk_get_keysize(key, NULL) < RSA_BITS_MIN)
		fault = "it has fewer than 2048 bits";
	else if (is_rsa && !has_valid_exponent(checked))
		fault = "its exponent (e) is 0 or 1, which makes signatures worthless";
	json_decref(checked);
	if (fault)
		(void)cjose_jwk_release(key);
	else
		*ret = key;
	return fault;
}

static void add_key(struct jwt_keys *keys, json_t *jwk, size_t number, const char *path) {
	const char *id = json_string_value(json_object_get(jwk, "kid")), *fault = import_key(jwk, &keys->at[keys->n]);
	char name[128];

	keys->n += !fault;
	if (fault && path)
		gateway_log(LOG_LEVEL_WARNING,
			    "%s: skipped key %zu (kid \"%s\"), because %s; replace it if it signs tokens", path, number,
			    id ? log_clean(id, strlen(id), name, sizeof name) : "", fault);
}

static json_t *parse_key_set(const char *text, size_t n) {
	const size_t mark = n >= 3 && !memcmp(text, "\xef\xbb\xbf", 3) ? 3 : 0;

	return json_loadb(text + mark, n - mark, JSON_REJECT_DUPLICATES, NULL);
}

/* An empty set is deliberate: it removes the last key. A set of unusable keys is a mistake. */
const char *jwt_keys_import(const json_t *list, const char *source, struct jwt_keys **ret) {
	struct jwt_keys *keys;

	if (!json_is_array(list) || json_array_size(list) > JWT_KEYS_MAX)
		return "expected a JSON Web Key Set in UTF-8 with at most 64 keys, as at an issuer's jwks_uri";
	keys = calloc(1, sizeof *keys);
	if (!keys)
		return IDENTITY_NO_MEMORY;
	for (size_t i = 0; i < json_array_size(list); i++)
		add_key(keys, json_array_get(list, i), i + 1, source);
	if (keys->n == 0 && json_array_size(list) > 0) {
		free(keys);
		return "it has no usable signing key; add one for ES256, or for RS256 with 2048 bits or more";
	}
	if (keys->n == 0 && source)
		gateway_log(LOG_LEVEL_WARNING, "%s has no keys, so all tokens of its issuer are refused", source);
	*ret = keys;
	return NULL;
}

struct jwt_keys *jwt_keys_read(const char *path) {
	struct jwt_keys *keys = NULL;
	size_t n;
	char *text = text_file_read(path, &n);
	json_t *set = text ? parse_key_set(text, n) : NULL;
	const char *fault = text ? jwt_keys_import(json_object_get(set, "keys"), path, &keys) : text_file_error();

	if (fault)
		report("cannot load %s: %s", path, fault);
	json_decref(set);
	free(text);
	return keys;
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

bool jwt_has_issuer(const char *token, const char *issuer_url) {
	const char *dot = token[strspn(token, BASE64URL ".")] ? NULL : strchr(token, '.');
	json_t *claims = dot ? decode_part(dot + 1) : NULL;
	const bool is_same = is_text(json_object_get(claims, "iss"), issuer_url);

	json_decref(claims);
	return is_same;
}

enum search { VERIFIED, NO_KEY, NAMED_KEY_FAILED, POSTPONED };

/* `id` can be NULL. The key that `now` selects is always tried, so a client that retries succeeds even in a flood. */
static enum search search_keys(struct jwt_keys *keys, cjose_jws_t *jws, bool is_rsa, const char *id, int64_t now) {
	const unsigned n_failed = keys->second == now ? keys->n_failed_searches : 0;
	enum search result = NO_KEY;
	unsigned n_tried = 0;

	for (size_t i = 0; i < keys->n; i++) {
		cjose_jwk_t *key = keys->at[i];
		const char *key_id = cjose_jwk_get_kid(key, NULL);
		const bool is_named = id && key_id;

		if ((cjose_jwk_get_kty(key, NULL) == CJOSE_JWK_KTY_RSA) != is_rsa ||
		    (is_named && strcmp(id, key_id) != 0))
			continue;
		if (!is_named && ++n_tried > TRIES_WITHOUT_SEARCH && n_failed >= FAILED_SEARCHES_PER_S_MAX &&
		    i != (uint64_t)now % keys->n) {
			result = POSTPONED;
		} else if (cjose_jws_verify(jws, key, NULL)) {
			memmove(keys->at + 1, keys->at, i * sizeof(cjose_jwk_t *));
			keys->at[0] = key;
			return VERIFIED;
		} else if (is_named && result == NO_KEY) {
			result = NAMED_KEY_FAILED;
		}
	}
	keys->second = now;
	keys->n_failed_searches = n_failed + (n_tried > TRIES_WITHOUT_SEARCH);
	return result;
}

#define DAMAGED "the token is truncated or damaged; send it as the issuer gave it"

/* Returns NULL or the refusal. The header has RS256 or ES256. Each key serves only one of them. */
static const char *check_signature(const struct jwt_issuer *issuer, const char *token, const json_t *header,
				   int64_t now, struct identity *ret) {
	const bool is_rsa = is_text(json_object_get(header, "alg"), "RS256");
	const char *id = json_string_value(json_object_get(header, "kid"));
	cjose_jws_t *jws = cjose_jws_import(token, strlen(token), NULL);
	const enum search result =
		jws && issuer->keys ? search_keys(issuer->keys, jws, is_rsa, id && *id ? id : NULL, now) : NO_KEY;

	cjose_jws_release(jws);
	if (result == VERIFIED)
		return NULL;
	if (6 * strlen(strrchr(token, '.') + 1) < (is_rsa ? RSA_BITS_MIN : ES256_BITS))
		return DAMAGED;
	key_fetcher_request(issuer->fetcher);
	ret->is_premature = result == POSTPONED || !issuer->keys;
	ret->lacks_key = !ret->is_premature;
	if (result == POSTPONED)
		return "too many tokens without a key ID (kid) are being refused; try again, or request one with an ID";
	if (!issuer->keys)
		return "the gateway has no keys of the token's issuer yet; see the gateway's log";
	if (result == NAMED_KEY_FAILED)
		return "the token's signature does not match the key with its ID (kid); the token is damaged, or the "
		       "issuer has reused the ID for a key that has not reached the gateway yet";
	return issuer->fetcher
		       ? "no key of its issuer has signed the token; if the key is new, the gateway is fetching it"
		       : "no key of its issuer has signed the token; if the key is new, update the gateway's key file";
}

/* The type is an optional media type, whose prefix may be omitted (RFC 7515). JOSE is for SPIFFE. */
static bool has_bearer_type(const json_t *header) {
	static const char *const types[] = {"JWT", "JOSE", "at+jwt", "okta-internal-at+jwt"};
	static const char prefix[] = "application/";
	const json_t *member = json_object_get(header, "typ");
	const char *type = json_string_value(member);

	if (type && !strncasecmp(type, prefix, strlen(prefix)))
		type += strlen(prefix);
	for (size_t i = 0; type && i < sizeof types / sizeof *types; i++)
		if (!strcasecmp(type, types[i]))
			return true;
	return !member;
}

/* Some issuers give their logout tokens the type JWT. */
static const char *check_purpose(const json_t *header, const json_t *claims) {
	if (json_object_get(claims, "cnf"))
		return "the token is bound to a key (cnf), which the gateway cannot check; request a bearer token";
	if (!has_bearer_type(header) ||
	    json_object_get(json_object_get(claims, "events"), "http://schemas.openid.net/event/backchannel-logout"))
		return "the token is meant for another purpose (typ, events); request an access token or an ID token";
	return NULL;
}

static const char *refuse_issuer(const json_t *claims) {
	return json_object_get(claims, "iss")
		       ? "the token has another issuer; compare its claim iss with --jwt-issuer and the 'issuer' lines"
		       : "the token names no issuer; configure its source to set the claim iss";
}

static const char *check_claims(const struct jwt_issuer *issuer, json_t *claims, int64_t now, struct identity *ret) {
	const json_t *audience = json_object_get(claims, "aud");
	const char *subject, *pod = "";
	double end, begin = 0;

	if (json_unpack(claims, "{s:s, s:F}", "sub", &subject, "exp", &end) < 0 ||
	    strlen(subject) >= sizeof ret->name || !text_is_valid(subject, strlen(subject)))
		return "the token needs an expiry (exp), and a subject (sub) of at most 255 bytes of text";
	assert(strlen(issuer->name) < sizeof ret->issuer);
	memcpy(ret->issuer, issuer->name, strlen(issuer->name) + 1);
	memcpy(ret->name, subject, strlen(subject) + 1);
	if (json_unpack(claims, "{s:{s:{s:s}}}", "kubernetes.io", "pod", "name", &pod) == 0)
		(void)claims_mask_separators((char *)log_clean(pod, strlen(pod), ret->pod, sizeof ret->pod));
	if (!identity_hash(ret, issuer->url, pod))
		return IDENTITY_NO_MEMORY;
	if (!is_text(json_object_get(claims, "iss"), issuer->url))
		return refuse_issuer(claims);
	if (!is_text(audience, issuer->audience) && !contains(audience, issuer->audience))
		return "the token is for another audience; request one for --jwt-audience or that of its 'issuer' line, "
		       "by default 'lockd'";
	if (end <= (double)now)
		return "the token has expired; send a new one, or check the clocks";
	if (json_unpack(claims, "{s?F}", "nbf", &begin) < 0)
		return "the token's start (nbf) is not a number; request one with a time or without that claim";
	ret->until = end < UINT32_MAX ? (int64_t)end : UINT32_MAX;
	ret->is_premature = begin > (double)(now + CLOCK_SKEW_S);
	return ret->is_premature ? "the token is not valid yet; check the clocks" : NULL;
}

/* The claims are not verified yet. If the options have the only issuer, it also gets other issuers' tokens, so that the
 * log can name the workload of a token with the right key and the wrong claim. */
static const struct jwt_issuer *find_issuer(const struct jwt_issuer *issuers, size_t n, const json_t *claims) {
	for (size_t i = 0; i < n; i++)
		if (is_text(json_object_get(claims, "iss"), issuers[i].url) || (n == 1 && !*issuers[i].name))
			return &issuers[i];
	return NULL;
}

struct identity jwt_verify(const struct jwt_issuer *issuers, size_t n, const struct patterns *patterns,
			   const char *token, int64_t now) {
	struct identity identity = {.refusal = "the token is longer than 16384 bytes; request one with fewer claims"};
	const char *dot = strchr(token, '.');
	const struct jwt_issuer *issuer = NULL;
	json_t *header, *claims, *algorithm;

	if (strlen(token) > LIMIT_BEARER_TOKEN_BYTES_MAX)
		return identity;
	header = token[strspn(token, BASE64URL ".")] ? NULL : decode_part(token);
	claims = header && dot ? decode_part(dot + 1) : NULL;
	algorithm = json_object_get(header, "alg");
	if (!algorithm)
		identity.refusal = "unknown bearer token";
	else if ((!is_text(algorithm, "RS256") && !is_text(algorithm, "ES256")) || json_object_get(header, "crit"))
		identity.refusal =
			"the token's algorithm is not allowed; use RS256 or ES256, without critical extensions";
	else if (dot == strrchr(token, '.'))
		identity.refusal = DAMAGED;
	else if (!json_is_object(claims))
		identity.refusal = "the token's claims are damaged, or have a duplicate name, a huge integer, a null "
				   "character or a lone surrogate; request a token without that claim";
	else if (!(issuer = find_issuer(issuers, n, claims)))
		identity.refusal = refuse_issuer(claims);
	else
		identity.refusal = check_signature(issuer, token, header, now, &identity);
	if (!identity.refusal)
		identity.refusal = check_claims(issuer, claims, now, &identity);
	if (!identity.refusal)
		identity.refusal = check_purpose(header, claims);
	if (*identity.name)
		identity.match = patterns_match_token(patterns, identity.issuer, claims);
	/* A key that arrives later cannot help an expired token. */
	identity.lacks_key &= json_number_value(json_object_get(claims, "exp")) > (double)now;
	json_decref(header);
	json_decref(claims);
	return identity;
}
