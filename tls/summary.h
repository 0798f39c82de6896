/* SPDX-License-Identifier: Apache-2.0 */
/* What the gateways need to know about certificates and CRLs, without OpenSSL's types. Times are in seconds since the
 * Unix epoch. A PEM text has `n` bytes and then a NUL. */
#ifndef TLS_SUMMARY_H
#define TLS_SUMMARY_H

#include <stddef.h>
#include <stdint.h>

enum { TLS_DIGEST_BYTES = 32 };

struct tls_summary {
	unsigned char digest[TLS_DIGEST_BYTES], key[TLS_DIGEST_BYTES]; /* SHA-256 of all of it, and of its public key */
	int64_t begin, end;
	uint64_t key_id, issuer_id; /* the start of the subject's and the authority's key ID; 0: none */
	bool is_for_servers;        /* it has no extended key usages, or they allow servers */
	bool is_parsed;             /* false: the other members have no meaning */
};

struct tls_summaries {
	struct tls_summary *at; /* the caller frees it */
	size_t n;
	bool is_complete; /* there is a certificate, and none was damaged or skipped */
};

struct tls_summary tls_summarize_der(const unsigned char *der, size_t n);
struct tls_summaries tls_summarize_pem(const char *text, size_t n);
/* Returns the earliest next update of the CRLs, or INT64_MAX if none has one, or -1 if there is no CRL. */
int64_t tls_next_crl_update(const char *text, size_t n);
/* Compares the first certificates of two PEM texts. Returns true if one of them is valid for a host name or an address
 * of the other, or names no host. */
bool tls_hosts_overlap(const char *a, const char *b);

#endif
