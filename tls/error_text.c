/* SPDX-License-Identifier: Apache-2.0 */
#include "error_text.h"

#include "certificate.h"
#include "trust.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <stdio.h>

/* The last of these errors occurs if a different CA has the same name as a trusted one. */
static bool is_untrusted(int error) {
	return error == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT || error == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY ||
	       error == X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE || error == X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT ||
	       error == X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN || error == X509_V_ERR_CERT_SIGNATURE_FAILURE;
}

static_assert(TRUST_CHAIN_MAX == 10, "a text names the limit");

const char *error_text_for_client(int error) {
	if (is_untrusted(error))
		return "no trusted CA has issued the client certificate; check its chain and the gateway's CA file";
	switch (error) {
	case X509_V_ERR_CERT_REVOKED: return "the client certificate or its CA is revoked";
	case X509_V_ERR_CERT_NOT_YET_VALID:
		return "the client certificate or its CA is not valid yet; check the clocks";
	case X509_V_ERR_CERT_CHAIN_TOO_LONG:
		return "the client certificate's chain has more than 10 certificates; shorten it";
	case X509_V_ERR_CERT_HAS_EXPIRED: return "the client certificate or its CA has expired; connect with a new one";
	case X509_V_ERR_PERMITTED_VIOLATION:
	case X509_V_ERR_EXCLUDED_VIOLATION:
		return "the client certificate has a name that its CA may not issue; get one from another CA";
	case X509_V_ERR_INVALID_PURPOSE:
		return "the key usages of the client certificate or its CA exclude clients; get one for clientAuth";
	case X509_V_ERR_EE_KEY_TOO_SMALL:
	case X509_V_ERR_CA_KEY_TOO_SMALL:
	case X509_V_ERR_CA_MD_TOO_WEAK:
		return "the client certificate or its CA has a weak key or signature; replace it";
	default: return "the client certificate's chain is invalid; check it with 'openssl verify -purpose sslclient'";
	}
}

enum tls_failure error_text_of_certificate(int error, X509 *certificate, char *text, size_t max) {
	char date[32];

	if (is_untrusted(error)) {
		snprintf(text, max, TLS_REASON_UNTRUSTED);
		return TLS_FAILURE_UNTRUSTED;
	}
	switch (error) {
	case X509_V_ERR_CERT_HAS_EXPIRED:
		certificate_date(X509_get0_notAfter(certificate), date);
		snprintf(text, max, "the peer's certificate expired at %s", date);
		break;
	case X509_V_ERR_CERT_NOT_YET_VALID:
		certificate_date(X509_get0_notBefore(certificate), date);
		snprintf(text, max, "the peer's certificate is not valid before %s; check the clocks", date);
		break;
	case X509_V_ERR_CERT_REVOKED: snprintf(text, max, "the peer's certificate has been revoked"); break;
	case X509_V_ERR_INVALID_PURPOSE:
		snprintf(text, max, "the peer's certificate has the wrong extended key usage");
		break;
	default:
		snprintf(text, max, "the peer's certificate failed verification: %s",
			 X509_verify_cert_error_string(error));
	}
	return error == X509_V_ERR_OUT_OF_MEM ? TLS_FAILURE_NO_MEMORY : TLS_FAILURE_OTHER;
}

#define ALERT(name) (SSL_AD_REASON_OFFSET + SSL_AD_##name)
#define CA_REJECTED TLS_REASON_REJECTED " because it does not trust the issuing CA"

/* The library of 0.9.0 compares the text for a revocation. */
static const struct {
	int reason;
	enum tls_failure failure;
	const char *text;
} causes[] = {
	{ALERT(CERTIFICATE_EXPIRED), TLS_FAILURE_REJECTED, TLS_REASON_REJECTED ", which has expired"},
	{ALERT(CERTIFICATE_REVOKED), TLS_FAILURE_REVOKED, TLS_REASON_REJECTED ", which has been revoked"},
	{ALERT(UNSUPPORTED_CERTIFICATE), TLS_FAILURE_REJECTED,
	 TLS_REASON_REJECTED ", which has the wrong extended key usage"},
	{ALERT(UNKNOWN_CA), TLS_FAILURE_CA_REJECTED, CA_REJECTED},
	{ALERT(DECRYPT_ERROR), TLS_FAILURE_CA_REJECTED, CA_REJECTED},
	{ALERT(BAD_CERTIFICATE), TLS_FAILURE_REJECTED, TLS_REASON_REJECTED},
	{ALERT(CERTIFICATE_UNKNOWN), TLS_FAILURE_REJECTED, TLS_REASON_REJECTED},
	{ALERT(CERTIFICATE_REQUIRED), TLS_FAILURE_OTHER, "the peer requires a client certificate"},
	{ALERT(PROTOCOL_VERSION), TLS_FAILURE_OTHER, "the peer does not support TLS 1.3"},
	{SSL_R_UNSUPPORTED_PROTOCOL, TLS_FAILURE_OTHER, "the peer does not support TLS 1.3"},
	{SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE, TLS_FAILURE_OTHER, "the peer sent no certificate"},
};

enum tls_failure error_text_of_error(unsigned long code, bool is_usable, char *text, size_t max) {
	int reason = ERR_GET_LIB(code) == ERR_LIB_SSL ? ERR_GET_REASON(code) : 0;
	const char *words = ERR_reason_error_string(code);

	/* TLS has no alert for a certificate that is not valid yet, so OpenSSL sends bad_certificate. */
	if (is_usable && (reason == ALERT(CERTIFICATE_EXPIRED) || reason == ALERT(BAD_CERTIFICATE))) {
		snprintf(text, max, TLS_REASON_REJECTED ", although it has not expired; check the clocks");
		return TLS_FAILURE_OTHER;
	}
	for (size_t i = 0; i < sizeof causes / sizeof *causes; i++)
		if (reason == causes[i].reason) {
			snprintf(text, max, "%s", causes[i].text);
			return causes[i].failure;
		}
	snprintf(text, max, "%s", words ? words : "unknown OpenSSL error");
	return ERR_GET_REASON(code) == ERR_R_MALLOC_FAILURE ? TLS_FAILURE_NO_MEMORY : TLS_FAILURE_OTHER;
}
