/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/base/identity.h"

#include <gnutls/crypto.h>
#include <string.h>

/* The terminators keep the three texts apart. */
bool identity_hash(struct identity *identity, const char *issuer_url, const char *pod) {
	gnutls_hash_hd_t hash;

	if (gnutls_hash_init(&hash, GNUTLS_DIG_SHA256) < 0)
		return false;
	(void)gnutls_hash(hash, issuer_url, strlen(issuer_url) + 1);
	(void)gnutls_hash(hash, identity->name, strlen(identity->name) + 1);
	(void)gnutls_hash(hash, pod, strlen(pod) + 1);
	gnutls_hash_deinit(hash, identity->digest);
	return true;
}
