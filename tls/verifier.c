/* SPDX-License-Identifier: Apache-2.0 */
/* Verifies a client's chain after another library has made the handshake. */
#include "certificate.h"
#include "error_text.h"
#include "exit_guard.h"
#include "pem.h"
#include "tls.h"
#include "trust.h"

#include <openssl/ssl.h>
#include <stdlib.h>

struct tls_verifier {
	SSL_CTX *context; /* has the CAs, and the security level that a node's handshakes have on this host */
	struct trust trust;
};

static bool add_cas(struct tls_verifier *verifier, const struct buffer *text, STACK_OF(X509) * cas) {
	return pem_read_certificates((const char *)text->bytes, text->n, cas) &&
	       trust_fill_store(SSL_CTX_get_cert_store(verifier->context), cas);
}

/* The signer may be a CA that only the clients send. A CRL can only deny access, so it also applies by name. */
static enum tls_verifier_result add_crls(struct tls_verifier *verifier, const struct buffer *text,
					 const STACK_OF(X509) * cas) {
	STACK_OF(X509_CRL) *crls = sk_X509_CRL_new_null();
	bool added = crls && pem_read_crls((const char *)text->bytes, text->n, crls), has_signer = false;

	for (int i = 0; added && i < sk_X509_CRL_num(crls); i++) {
		X509_CRL *crl = sk_X509_CRL_value(crls, i);
		const X509 *signer = trust_find_signer(crl, cas);

		added = trust_add_crl(&verifier->trust, crl, NULL) &&
			(!signer || trust_add_crl(&verifier->trust, crl, signer));
		has_signer = has_signer || signer;
	}
	sk_X509_CRL_pop_free(crls, X509_CRL_free);
	return !added ? TLS_VERIFIER_BAD_CRLS : has_signer ? TLS_VERIFIER_OK : TLS_VERIFIER_FOREIGN_CRLS;
}

enum tls_verifier_result tls_verifier_new(const struct buffer *ca_text, const struct buffer *crl_text,
					  struct tls_verifier **ret) {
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
			error = trust_accept(&verifier->trust, check, true, ret);
		else if (X509_STORE_CTX_get_error(check) != X509_V_OK)
			error = X509_STORE_CTX_get_error(check);
	}
	for (int i = 0; !error && i + 1 < (int)ret->n; i++)
		if (trust_revokes(&verifier->trust, sk_X509_value(X509_STORE_CTX_get0_chain(check), i), NULL) != 0)
			error = X509_V_ERR_CERT_REVOKED;
	X509_STORE_CTX_free(check);
	return error;
}

struct tls_verdict tls_verify(const struct tls_verifier *verifier, const struct buffer *chain, size_t n, int64_t now,
			      char ret_principal[TLS_PRINCIPAL_BYTES_MAX]) {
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
