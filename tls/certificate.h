/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and strictly validates the fields of an X.509 certificate. Call these functions only inside the exit guard
 * (exit_guard.h). */
#ifndef TLS_CERTIFICATE_H
#define TLS_CERTIFICATE_H

#include <openssl/x509.h>
#include <stddef.h>
#include <stdint.h>

enum certificate_use { CERTIFICATE_CLIENT, CERTIFICATE_SERVER };

/* Whether the certificate explicitly lists the extended key usage. OpenSSL would accept a certificate without that
 * extension for every use. */
bool certificate_is_for(X509 *certificate, enum certificate_use use);
/* Whether the current time is within the certificate's validity period. */
bool certificate_is_current(const X509 *certificate);
/* Returns seconds since the Unix epoch. */
int64_t certificate_time(const ASN1_TIME *time);
/* Formats the time like "2026-12-31 23:59 UTC". */
void certificate_date(const ASN1_TIME *time, char text[32]);

/* Whether the subject alternative names include the host of "host:port", as a DNS name (ignoring case) or an IP
 * address. */
bool certificate_is_at(const X509 *certificate, const char *address);
/* Writes the DNS names and IP addresses among the alternative names, separated by commas; as many as fit. */
void certificate_list_hosts(const X509 *certificate, char *ret, size_t max);
/* Returns true if the certificates have a DNS name or an IP address in common. */
bool certificate_shares_host(const X509 *a, const X509 *b);

/* Returns the digest of the CA that the certificate names as in api/replaced_ca.h, or 0. */
uint64_t certificate_replaced_ca(const X509 *certificate);

/* Writes the first URI among the subject alternative names, or else the common names joined by slashes, or else "".
 * Returns false if the result is too long or is not valid single-line text. */
bool certificate_principal(const X509 *certificate, char *ret, size_t max);
/* Checks the principal of a verified chain against its CAs' constraints on URIs. OpenSSL does not apply them to a common
 * name, which gives the same principal. A server's common name is usually its host, and is checked only if it contains
 * "://". Returns 0 or an X509_V_ERR_ value. */
int certificate_check_principal(const STACK_OF(X509) * chain, bool is_client);

#endif
