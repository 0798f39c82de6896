/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the user who has a bearer token or a client certificate. */
#include "gateways/base/client_trust.h"
#include "gateways/base/clock.h"
#include "gateways/base/user_record.h"

#include <string.h>

enum { VERIFIED_MS = 1000 }; /* how long a verified client certificate is accepted without another verification */

/* Compares strings of equal length in constant time. */
static bool token_equal(const char *a, const char *b) {
	size_t n = strlen(a);
	unsigned differs = 0;

	if (strlen(b) != n)
		return false;
	for (size_t i = 0; i < n; i++)
		differs |= (unsigned char)a[i] ^ (unsigned char)b[i];
	return differs == 0;
}

static bool has_token(const struct user_credentials *credentials, const char *token) {
	return token_equal(credentials->token, token) ||
	       (credentials->quoted_token && token_equal(credentials->quoted_token, token));
}

static enum client_verdict verify(const struct users *users, struct user_credentials *credentials,
				  const gnutls_datum_t *chain, unsigned n) {
	enum client_verdict verdict;

	if (clock_ms() < credentials->verified_until_ms)
		return CLIENT_TRUSTED;
	verdict = users->trust ? client_trust_verify(users->trust, chain, n) : CLIENT_UNTRUSTED;
	if (verdict == CLIENT_TRUSTED)
		credentials->verified_until_ms = clock_ms() + VERIFIED_MS;
	return verdict;
}

struct user *users_find(struct users *users, const char *token, gnutls_session_t session, bool *ret_revoked) {
	unsigned n = 0;
	const gnutls_datum_t *chain = token || !session ? NULL : gnutls_certificate_get_peers(session, &n);
	enum client_verdict verdict = CLIENT_UNTRUSTED;
	struct user *found = NULL;
	struct user_record *record;

	(void)pthread_mutex_lock(&users->mutex);
	TAILQ_FOREACH (record, &users->active, next)
		if (token ? has_token(&record->credentials, token)
			  : chain && n > 0 && certificate_equals(&record->credentials.certificate, chain))
			break;
	if (record)
		verdict = token ? CLIENT_TRUSTED : verify(users, &record->credentials, chain, n);
	if (verdict == CLIENT_TRUSTED)
		found = user_ref(&record->user);
	(void)pthread_mutex_unlock(&users->mutex);
	*ret_revoked = verdict == CLIENT_REVOKED;
	return found;
}
