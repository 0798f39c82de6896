/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and strictly validates the fields of an X.509 certificate. Call these functions only inside the exit guard
 * (exit_guard.h). */
#ifndef TLS_CERTIFICATE_H
#define TLS_CERTIFICATE_H

#include <openssl/x509.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum certificate_use { CERTIFICATE_CLIENT, CERTIFICATE_SERVER };

/* An extended key usage that stands in the certificate: OpenSSL takes one that has none for good for everything. */
bool certificate_is_for(X509 *certificate, enum certificate_use use);
/* Whether the current time lies between its dates. */
bool certificate_is_current(const X509 *certificate);
/* Seconds since 1970. */
int64_t certificate_time(const ASN1_TIME *time);
/* "2026-12-31 23:59 UTC" */
void certificate_date(const ASN1_TIME *time, char text[32]);

/* The host of "host:port" among the alternative names: a DNS name, whatever its letters' case, or an address. */
bool certificate_is_at(const X509 *certificate, const char *address);
/* Writes the DNS names and IP addresses among the alternative names, separated by commas; as many as fit. */
void certificate_list_hosts(const X509 *certificate, char *ret, size_t max);
/* Returns true if the certificates have a DNS name or an IP address in common. */
bool certificate_shares_host(const X509 *a, const X509 *b);

/* The first URI among the alternative names, else the common name; "" if it has neither. false: it has one that is too
 * long, or that no line of text can hold. */
bool certificate_principal(const X509 *certificate, char *ret, size_t max);

#endif
