/* SPDX-License-Identifier: Apache-2.0 */
#include "trust.h"

#include "certificate.h"
#include "expiry_warning.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

static bool digest_key(const X509 *certificate, struct trust_digest *ret) {
	return X509_pubkey_digest(certificate, EVP_sha256(), ret->bytes, NULL) == 1;
}

/* The hash is that of the name's canonical form. */
static struct trust_digest digest_name(const X509_NAME *name) {
	const unsigned long hash = X509_NAME_hash_ex(name, NULL, NULL, NULL);
	struct trust_digest digest = {0};

	memcpy(digest.bytes, &hash, sizeof hash);
	return digest;
}

static bool digest_serial(const struct trust_digest *issuer, const ASN1_INTEGER *serial, struct trust_digest *ret) {
	EVP_MD_CTX *context = EVP_MD_CTX_new();
	bool done = context && EVP_DigestInit_ex(context, EVP_sha256(), NULL) == 1 &&
		    EVP_DigestUpdate(context, issuer->bytes, sizeof issuer->bytes) == 1 &&
		    EVP_DigestUpdate(context, ASN1_STRING_get0_data(serial), (size_t)ASN1_STRING_length(serial)) == 1 &&
		    EVP_DigestFinal_ex(context, ret->bytes, NULL) == 1;

	EVP_MD_CTX_free(context);
	return done;
}

static int compare_digests(const void *a, const void *b) {
	return memcmp(a, b, sizeof(struct trust_digest));
}

static bool is_revoked(const struct trust *trust, const struct trust_digest *serial) {
	return trust->n_revoked > 0 &&
	       bsearch(serial, trust->revoked, trust->n_revoked, sizeof *serial, compare_digests) != NULL;
}

const X509 *trust_find_signer(X509_CRL *crl, const STACK_OF(X509) * issuers) {
	for (int i = 0; i < sk_X509_num(issuers); i++) {
		const X509 *issuer = sk_X509_value(issuers, i);

		if (X509_NAME_cmp(X509_CRL_get_issuer(crl), X509_get_subject_name(issuer)) == 0 &&
		    X509_CRL_verify(crl, X509_get0_pubkey(issuer)) == 1)
			return issuer;
	}
	ERR_clear_error();
	return NULL;
}

static void sort_revocations(struct trust *trust) {
	size_t n = 1;

	qsort(trust->revoked, trust->n_revoked, sizeof *trust->revoked, compare_digests);
	for (size_t i = 1; i < trust->n_revoked; i++)
		if (compare_digests(&trust->revoked[n - 1], &trust->revoked[i]) != 0)
			trust->revoked[n++] = trust->revoked[i];
	trust->n_revoked = n;
}

bool trust_add_crl(struct trust *trust, X509_CRL *crl, const X509 *signer) {
	const STACK_OF(X509_REVOKED) *entries = X509_CRL_get_REVOKED(crl);
	int n = sk_X509_REVOKED_num(entries);
	struct trust_digest issuer = digest_name(X509_CRL_get_issuer(crl)), *revoked;

	if (n <= 0)
		return true;
	revoked = realloc(trust->revoked, (trust->n_revoked + (size_t)n) * sizeof *revoked);
	if (!revoked)
		return false;
	trust->revoked = revoked;
	if (signer && !digest_key(signer, &issuer))
		return false;
	for (int i = 0; i < n; i++) {
		const ASN1_INTEGER *serial = X509_REVOKED_get0_serialNumber(sk_X509_REVOKED_value(entries, i));

		if (!digest_serial(&issuer, serial, &revoked[trust->n_revoked++]))
			return false;
	}
	sort_revocations(trust);
	return true;
}

bool trust_add_revocations(struct trust *trust, const struct trust *from) {
	struct trust_digest *revoked;

	if (from->n_revoked == 0)
		return true;
	revoked = realloc(trust->revoked, (trust->n_revoked + from->n_revoked) * sizeof *revoked);
	if (!revoked)
		return false;
	memcpy(revoked + trust->n_revoked, from->revoked, from->n_revoked * sizeof *revoked);
	trust->revoked = revoked;
	trust->n_revoked += from->n_revoked;
	sort_revocations(trust);
	return true;
}

static X509 *find_issuer(X509 *certificate, const STACK_OF(X509) * issuers) {
	for (int i = 0; i < sk_X509_num(issuers); i++) {
		X509 *issuer = sk_X509_value(issuers, i);

		if (X509_check_issued(issuer, certificate) == X509_V_OK &&
		    X509_verify(certificate, X509_get0_pubkey(issuer)) == 1)
			return issuer;
	}
	return NULL;
}

int trust_revokes(const struct trust *trust, X509 *certificate, const STACK_OF(X509) * issuers) {
	for (int depth = 0; certificate && depth < TRUST_CHAIN_MAX && trust->n_revoked > 0; depth++) {
		X509 *issuer = X509_self_signed(certificate, 0) == 1 ? NULL : find_issuer(certificate, issuers);
		const struct trust_digest name = digest_name(X509_get_issuer_name(certificate));
		const ASN1_INTEGER *serial = X509_get0_serialNumber(certificate);
		struct trust_digest key, by_name, by_key;

		if (!digest_serial(&name, serial, &by_name) ||
		    (issuer && (!digest_key(issuer, &key) || !digest_serial(&key, serial, &by_key))))
			return -1;
		if (is_revoked(trust, &by_name) || (issuer && is_revoked(trust, &by_key)))
			return 1;
		certificate = issuer;
	}
	return 0;
}

/* Verification stops at the first trusted CA, so the CAs above an intermediate anchor are checked here. */
static bool init_anchor(const struct trust *trust, X509 *certificate, const STACK_OF(X509) * issuers,
			struct trust_anchor *ret) {
	const int r = trust_revokes(trust, certificate, issuers);

	ret->revoked |= r > 0;
	return r >= 0 && digest_key(certificate, &ret->key);
}

bool trust_fill_store(X509_STORE *store, const STACK_OF(X509) * anchors) {
	for (int i = 0; i < sk_X509_num(anchors); i++)
		if (X509_STORE_add_cert(store, sk_X509_value(anchors, i)) != 1)
			return false;
	/* An intermediate CA that is listed without its root is a trust anchor by itself. */
	return X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN) == 1;
}

bool trust_set_anchors(struct trust *trust, const STACK_OF(X509) * anchors, const STACK_OF(X509) * issuers) {
	trust->n_anchors = 0;
	if (!trust->anchors)
		trust->anchors = calloc((size_t)sk_X509_num(anchors), sizeof *trust->anchors);
	if (!trust->anchors)
		return false;
	for (int i = 0; i < sk_X509_num(anchors); i++)
		if (!init_anchor(trust, sk_X509_value(anchors, i), issuers, &trust->anchors[trust->n_anchors++]))
			return false;
	return true;
}

void trust_deinit(struct trust *trust) {
	free(trust->anchors);
	free(trust->revoked);
	*trust = (struct trust){0};
}

static bool includes_anchors(const struct trust *all, const struct trust *some) {
	for (size_t i = 0; i < some->n_anchors; i++) {
		size_t k = 0;

		while (k < all->n_anchors && compare_digests(&all->anchors[k].key, &some->anchors[i].key) != 0)
			k++;
		if (k == all->n_anchors || all->anchors[k].revoked != some->anchors[i].revoked)
			return false;
	}
	return true;
}

size_t trust_find_revocation(const struct trust *trust, const struct trust_digest *serial) {
	const struct trust_digest *found =
		bsearch(serial, trust->revoked, trust->n_revoked, sizeof *serial, compare_digests);

	return (size_t)(found - trust->revoked);
}

bool trust_includes_revocations(const struct trust *all, const struct trust *some) {
	for (size_t i = 0; i < some->n_revoked; i++)
		if (!is_revoked(all, &some->revoked[i]))
			return false;
	return true;
}

bool trust_equals(const struct trust *a, const struct trust *b) {
	return a->n_revoked == b->n_revoked && includes_anchors(a, b) && includes_anchors(b, a) &&
	       (a->n_revoked == 0 || memcmp(a->revoked, b->revoked, a->n_revoked * sizeof *a->revoked) == 0);
}

uint64_t trust_digest_prefix(const struct trust_digest *digest) {
	uint64_t prefix = 0;

	for (size_t i = 0; i < sizeof prefix; i++)
		prefix = prefix << 8 | digest->bytes[i];
	return prefix;
}

uint64_t trust_digest_issuer(const struct trust_chain *chain) {
	return trust_digest_prefix(&chain->links[chain->n > 1 ? 1 : 0].key);
}

uint64_t trust_digest_anchors(const struct trust *trust) {
	uint64_t sum = 0;

	for (size_t i = 0; i < trust->n_anchors; i++) {
		size_t first = 0;

		while (compare_digests(&trust->anchors[first].key, &trust->anchors[i].key) != 0)
			first++;
		if (first == i)
			sum += trust_digest_prefix(&trust->anchors[i].key);
	}
	return sum;
}

bool trust_chain_init(struct trust_chain *chain, const X509_STORE_CTX *verification) {
	const STACK_OF(X509) *verified = X509_STORE_CTX_get0_chain(verification);
	int n_sent = X509_STORE_CTX_get_num_untrusted(verification);
	int n = sk_X509_num(verified);

	if (n <= 0 || n > TRUST_CHAIN_MAX)
		return false;
	*chain = (struct trust_chain){.verified = time(NULL),
				      .end = INT64_MAX,
				      .sent_end = INT64_MAX,
				      .warning = INT64_MAX,
				      .n = (uint64_t)n};
	for (int i = n - 1; i >= 0; i--) {
		const X509 *certificate = sk_X509_value(verified, i);
		int64_t begin = certificate_time(X509_get0_notBefore(certificate));
		int64_t end = certificate_time(X509_get0_notAfter(certificate));
		struct trust_link *link = &chain->links[i];

		if (!digest_key(certificate, &link->key))
			return false;
		if (i + 1 < n && !digest_serial(&link[1].key, X509_get0_serialNumber(certificate), &link->serial))
			return false;
		if (end < chain->end)
			chain->end = end;
		if (i == 0 || i < n_sent) {
			chain->sent_end = MIN(chain->sent_end, end);
			chain->warning = MIN(chain->warning, tls_warning_time(begin, end));
		}
	}
	return true;
}

size_t trust_chain_bytes(const struct trust_chain *chain) {
	return offsetof(struct trust_chain, links) + chain->n * sizeof *chain->links;
}

/* Anchors are compared by key, so renewing a CA's certificate does not affect the chains below it. */
enum trust_verdict trust_check(const struct trust *trust, const struct trust_chain *chain) {
	enum trust_verdict verdict = TRUST_UNKNOWN_CA;

	for (const struct trust_link *link = chain->links; link < chain->links + chain->n; link++) {
		if (is_revoked(trust, &link->serial))
			return TRUST_REVOKED;
		for (size_t i = 0; i < trust->n_anchors && verdict != TRUST_VALID; i++)
			if (compare_digests(&trust->anchors[i].key, &link->key) == 0) {
				verdict = trust->anchors[i].revoked ? TRUST_REVOKED : TRUST_VALID;
				trust->anchors[i].needed |= chain->sent_end > trust->anchors[i].end;
			}
	}
	return verdict;
}

int trust_accept(const struct trust *trust, const X509_STORE_CTX *verification, bool is_client,
		 struct trust_chain *ret) {
	const int error = certificate_check_principal(X509_STORE_CTX_get0_chain(verification), is_client);

	if (error)
		return error;
	if (!trust_chain_init(ret, verification))
		return X509_V_ERR_CERT_CHAIN_TOO_LONG;
	return trust_check(trust, ret) == TRUST_VALID ? 0 : X509_V_ERR_CERT_REVOKED;
}
