/* SPDX-License-Identifier: Apache-2.0 */
/* Verifies a client's chain after another library has made the handshake. */
#include "certificate.h"
#include "error_text.h"
#include "exit_guard.h"
#include "tls.h"
#include "trust.h"

#include <openssl/ssl.h>
#include <stdlib.h>
#include <string.h>

struct tls_verifier {
	SSL_CTX *context; /* has the CAs, and the security level that a node's handshakes have on this host */
	struct trust trust;
};

/* Returns the base64 of the next PEM block whose label begins with `label`, or NULL. OpenSSL's reader would reject or
 * skip a block that is indented, or that follows another without a newline. */
static const char *find_block(const char *text, const char *label) {
	while ((text = strstr(text, "-----BEGIN "))) {
		text += strlen("-----BEGIN ");
		text += strncmp(text, "X509 ", strlen("X509 ")) == 0 ? strlen("X509 ") : 0;
		if (strncmp(text, label, strlen(label)) == 0)
			return text + strlen(label);
	}
	return NULL;
}

/* Returns NULL if the block is invalid. */
static void *decode_block(const char *base64, const ASN1_ITEM *type) {
	const int n_text = (int)strcspn(base64, "-");
	unsigned char *der = malloc((size_t)n_text + 1);
	EVP_ENCODE_CTX *decoder = EVP_ENCODE_CTX_new();
	void *object = NULL;
	int n, n_last;

	if (der && decoder) {
		EVP_DecodeInit(decoder);
		if (EVP_DecodeUpdate(decoder, der, &n, (const unsigned char *)base64, n_text) >= 0 &&
		    EVP_DecodeFinal(decoder, der + n, &n_last) == 1)
			object = ASN1_item_d2i(NULL, &(const unsigned char *){der}, n + n_last, type);
	}
	EVP_ENCODE_CTX_free(decoder);
	free(der);
	return object;
}

static bool add_cas(struct tls_verifier *verifier, const char *text, STACK_OF(X509) * cas) {
	while ((text = find_block(text, "CERTIFICATE-----"))) {
		X509 *ca = decode_block(text, ASN1_ITEM_rptr(X509));

		if (!ca || sk_X509_push(cas, ca) <= 0) {
			X509_free(ca);
			return false;
		}
	}
	return sk_X509_num(cas) > 0 && trust_fill_store(SSL_CTX_get_cert_store(verifier->context), cas);
}

/* The signer may be a CA that only the clients send. A CRL can only deny access, so it also applies by name. */
static enum tls_verifier_result add_crls(struct tls_verifier *verifier, const char *text, const STACK_OF(X509) * cas) {
	bool added = false, has_signer = false;

	while ((text = find_block(text, "CRL-----"))) {
		X509_CRL *crl = decode_block(text, ASN1_ITEM_rptr(X509_CRL));
		const X509 *signer = crl ? trust_find_signer(crl, cas) : NULL;

		added = crl && trust_add_crl(&verifier->trust, crl, NULL) &&
			(!signer || trust_add_crl(&verifier->trust, crl, signer));
		has_signer = has_signer || signer;
		X509_CRL_free(crl);
		if (!added)
			break;
	}
	return !added ? TLS_VERIFIER_BAD_CRLS : has_signer ? TLS_VERIFIER_OK : TLS_VERIFIER_FOREIGN_CRLS;
}

enum tls_verifier_result tls_verifier_new(const char *ca_text, const char *crl_text, struct tls_verifier **ret) {
	struct tls_verifier *verifier = calloc(1, sizeof *verifier);
	enum tls_verifier_result r = TLS_VERIFIER_NO_MEMORY;

	if (verifier && exit_guard_enter()) {
		STACK_OF(X509) *cas = sk_X509_new_null();

		verifier->context = SSL_CTX_new(TLS_method());
		if (cas && verifier->context)
			r = add_cas(verifier, ca_text, cas) ? TLS_VERIFIER_OK : TLS_VERIFIER_BAD_CAS;
		if (r >= 0 && crl_text)
			r = add_crls(verifier, crl_text, cas);
		if (r >= 0 && !trust_set_anchors(&verifier->trust, cas, cas))
			r = TLS_VERIFIER_NO_MEMORY;
		sk_X509_pop_free(cas, X509_free);
		exit_guard_leave();
	}
	if (r < 0)
		tls_verifier_free(verifier);
	else
		*ret = verifier;
	return r;
}

void tls_verifier_free(struct tls_verifier *verifier) {
	if (verifier && exit_guard_enter()) {
		SSL_CTX_free(verifier->context);
		trust_deinit(&verifier->trust);
		exit_guard_leave();
	}
	free(verifier);
}

/* Sets the parameters that OpenSSL sets in a server's handshake. Returns 0 or an X509_V_ERR_ value. */
static int verify(const struct tls_verifier *verifier, STACK_OF(X509) * sent, int64_t now, struct trust_chain *ret) {
	X509_STORE *store = SSL_CTX_get_cert_store(verifier->context);
	X509_STORE_CTX *check = X509_STORE_CTX_new();
	int error = X509_V_ERR_UNSPECIFIED;

	if (check && X509_STORE_CTX_init(check, store, sk_X509_value(sent, 0), sent) == 1 &&
	    X509_STORE_CTX_set_default(check, "ssl_client") == 1) {
		X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(check),
						 SSL_CTX_get_security_level(verifier->context));
		X509_STORE_CTX_set_time(check, 0, (time_t)now);
		if (X509_verify_cert(check) == 1)
			error = trust_accept(&verifier->trust, check, ret);
		else if (X509_STORE_CTX_get_error(check) != X509_V_OK)
			error = X509_STORE_CTX_get_error(check);
	}
	for (int i = 0; !error && i + 1 < (int)ret->n; i++)
		if (trust_revokes(&verifier->trust, sk_X509_value(X509_STORE_CTX_get0_chain(check), i), NULL) != 0)
			error = X509_V_ERR_CERT_REVOKED;
	X509_STORE_CTX_free(check);
	return error;
}

struct tls_verdict tls_verify(const struct tls_verifier *verifier, const struct buffer *chain, size_t n,
			      int64_t now, char ret_principal[TLS_PRINCIPAL_BYTES_MAX]) {
	struct trust_chain verified = {0};
	int error = X509_V_ERR_UNSPECIFIED;

	*ret_principal = '\0';
	if (exit_guard_enter()) {
		STACK_OF(X509) *sent = sk_X509_new_reserve(NULL, (int)n);
		X509 *each, *own;

		for (size_t i = 0; sent && i < n; i++)
			if ((each = d2i_X509(NULL, &(const unsigned char *){chain[i].bytes}, (long)chain[i].n)))
				(void)sk_X509_push(sent, each); /* the space is reserved */
			else
				break;
		own = sk_X509_value(sent, 0);
		if (own && certificate_is_for(own, CERTIFICATE_CLIENT) &&
		    !certificate_principal(own, ret_principal, TLS_PRINCIPAL_BYTES_MAX))
			*ret_principal = '\0';
		if (own && sk_X509_num(sent) == (int)n)
			error = verify(verifier, sent, now, &verified);
		sk_X509_pop_free(sent, X509_free);
		exit_guard_leave();
	}
	return (struct tls_verdict){.refusal = error ? error_text_for_client(error) : NULL,
				    .is_revoked = error == X509_V_ERR_CERT_REVOKED,
				    .is_premature = error == X509_V_ERR_CERT_NOT_YET_VALID,
				    .end = verified.end};
}
