/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the user who has a bearer token or a client certificate. Every request does that, so verifications are cached.
 * The key is the digest of the whole token or chain: a result never applies to other bytes with the same name. */
#include "api/log_quote.h"
#include "gateways/base/client_trust.h"
#include "gateways/base/jwt.h"
#include "gateways/base/user_record.h"

#include <gnutls/crypto.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

enum { CACHE_SETS = 2048, CACHE_WAYS = 8, REFUSED_S = 1, VERIFIED_S_MAX = 3600 };

/* Protected by the mutex of the process's only user table. */
static struct verification {
	enum identity_kind kind;
	unsigned char digest[TLS_DIGEST_BYTES];
	int64_t made; /* the entry applies from then to identity.until */
	struct identity identity;
	struct tls_summary certificate;
} cache[CACHE_SETS * CACHE_WAYS];

void users_forget_verifications(enum identity_kind kind) {
	for (size_t i = 0; i < sizeof cache / sizeof *cache; i++)
		if (cache[i].identity.until && cache[i].kind == kind)
			cache[i].identity.until = 0;
}

/* `parts` is a chain, or one token with a terminator. */
static const struct verification *verify(const struct users *users, enum identity_kind kind,
					 const gnutls_datum_t *parts, unsigned n) {
	static const struct verification failure = {.identity.refusal = IDENTITY_NO_MEMORY};
	const int64_t now = time(NULL);
	unsigned char digest[TLS_DIGEST_BYTES];
	struct verification *set, *entry;
	gnutls_hash_hd_t hash;

	if (gnutls_hash_init(&hash, GNUTLS_DIG_SHA256) < 0)
		return &failure;
	for (unsigned i = 0; i < n; i++) {
		(void)gnutls_hash(hash, (unsigned[]){kind, parts[i].size}, 2 * sizeof(unsigned));
		(void)gnutls_hash(hash, parts[i].data, parts[i].size);
	}
	gnutls_hash_deinit(hash, digest);

	/* The entry that ends first is replaced, so refused credentials mostly displace each other. */
	entry = set = &cache[(size_t)(digest[0] << 8 | digest[1]) % CACHE_SETS * CACHE_WAYS];
	for (struct verification *way = set; way < set + CACHE_WAYS; way++) {
		if (way->made <= now && now < way->identity.until && !memcmp(way->digest, digest, sizeof digest))
			return way;
		if (way->identity.until < entry->identity.until)
			entry = way;
	}
	*entry = (struct verification){.kind = kind, .made = now};
	memcpy(entry->digest, digest, sizeof digest);
	if (kind == IDENTITY_TOKEN) {
		entry->identity = jwt_verify(users->issuers.at, users->issuers.n, &users->patterns,
					     (const char *)parts->data, now);
	} else {
		entry->identity = client_trust_verify(users->trust, parts, n, now);
		entry->certificate = tls_summarize_der(parts->data, parts->size);
		if (!identity_hash(&entry->identity, "", ""))
			entry->identity.refusal = IDENTITY_NO_MEMORY;
	}
	entry->identity.until =
		entry->identity.refusal ? now + REFUSED_S : MIN(entry->identity.until, now + VERIFIED_S_MAX);
	return entry;
}

/* Tokens of equal length are compared in constant time. */
bool user_credentials_have(const struct user_credentials *credentials, const char *token, size_t n) {
	for (char *const *own = credentials->tokens; own < credentials->tokens + USER_FILE_TOKENS_MAX; own++)
		if (*own && n >= USER_FILE_TOKEN_BYTES_MIN && strlen(*own) == n && gnutls_memcmp(*own, token, n) == 0)
			return true;
	return false;
}

/* If several users have the certificate's key, only their listed certificates tell them apart. */
static struct user_record *find_listed(const struct users *users, const struct tls_summary *certificate) {
	struct user_record *record, *found = NULL;
	unsigned n = 0;

	TAILQ_FOREACH (record, &users->active, next) {
		const struct tls_summary *listed = &record->credentials.certificate;

		if (!certificate->is_parsed || memcmp(listed->key, certificate->key, TLS_DIGEST_BYTES) != 0)
			continue;
		if (!memcmp(listed->digest, certificate->digest, TLS_DIGEST_BYTES))
			return record;
		found = n++ == 0 ? record : NULL;
	}
	return found;
}

struct user_record *users_find_by_name(const struct users *users, const char *name) {
	struct user_record *record;

	TAILQ_FOREACH (record, &users->active, next)
		if (!strcmp(record->entry.name, name))
			break;
	return record;
}

/* The name gets the space that the other parts leave. */
static void name_workload(const struct identity *identity, char ret[WORKLOAD_BYTES_MAX]) {
	const size_t n = *identity->issuer ? (size_t)snprintf(ret, WORKLOAD_BYTES_MAX, "%s:", identity->issuer) : 0;
	const char *before_pod = *identity->pod ? " pod " : "", *notes = identity->match.notes;
	const size_t room = WORKLOAD_BYTES_MAX - strlen(before_pod) - strlen(identity->pod) - strlen(notes);
	char name[WORKLOAD_BYTES_MAX - sizeof identity->pod - 4];

	static_assert(sizeof name > sizeof identity->issuer + sizeof identity->match.notes);
	(void)log_quote(identity->name, strlen(identity->name), MIN(sizeof name, room) - n, name);
	(void)snprintf(ret + n, WORKLOAD_BYTES_MAX - n, "%s%s%s%s", *notes ? claims_mask_separators(name) : name,
		       before_pod, identity->pod, notes);
}

static struct user_record *find_verified(const struct users *users, const struct verification *entry,
					 struct sign_in *ret) {
	const struct identity *identity = &entry->identity;
	struct user_record *record = find_listed(users, &entry->certificate);
	const struct pattern *pattern = identity->match.pattern;

	if (!record && entry->kind == IDENTITY_CERTIFICATE)
		pattern = patterns_match(&users->patterns, entry->kind, "", identity->name);
	ret->refusal = identity->refusal;
	ret->until = identity->until;
	ret->is_premature = identity->is_premature;
	ret->lacks_key = identity->lacks_key;
	ret->is_final |= pattern || (record && identity->is_revoked);
	if (!record)
		name_workload(identity, ret->workload);
	if (ret->refusal || record)
		return ret->refusal ? NULL : record;
	memcpy(ret->identity, identity->digest, sizeof ret->identity);
	if (!*identity->name && entry->kind == IDENTITY_CERTIFICATE)
		ret->refusal = "the client certificate is not listed, and lacks a name or the key usage clientAuth";
	else if (!pattern)
		ret->refusal = "no line of the gateway's user file matches this identity; its log has the details";
	else if (identity->match.is_ambiguous)
		ret->refusal =
			"the token matches equally specific lines of two users in the gateway's user file; add a "
			"line with the conditions of both";
	else if (!(record = users_find_by_name(users, pattern->user)))
		ret->refusal = "the pattern for this identity names a missing or disabled user; correct the user file";
	return record;
}

struct user *users_find(struct users *users, const char *token, gnutls_session_t session, struct sign_in *ret) {
	const gnutls_datum_t text = {(unsigned char *)token, token ? (unsigned)strlen(token) : 0};
	unsigned n = 0;
	const gnutls_datum_t *chain = token || !session ? NULL : gnutls_certificate_get_peers(session, &n);
	struct user_record *record;
	struct user *user;

	*ret = (struct sign_in){.is_final = token != NULL};
	(void)pthread_mutex_lock(&users->mutex);
	record = token ? TAILQ_FIRST(&users->active) : NULL;
	while (record && !user_credentials_have(&record->credentials, token, text.size))
		record = TAILQ_NEXT(record, next);
	if (chain && n > 0 && users->trust)
		record = find_verified(users, verify(users, IDENTITY_CERTIFICATE, chain, n), ret);
	else if (!record && token && users->issuers.n > 0)
		record = find_verified(users, verify(users, IDENTITY_TOKEN, &text, 1), ret);
	else if (!record && token)
		ret->refusal = "unknown bearer token";
	user = record ? user_ref(record->user) : NULL;
	(void)pthread_mutex_unlock(&users->mutex);
	return user;
}
