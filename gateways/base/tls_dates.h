/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the period of validity from the PEM files that a gateway has loaded. */
#ifndef GATEWAYS_BASE_TLS_DATES_H
#define GATEWAYS_BASE_TLS_DATES_H

#include <stdint.h>

enum tls_file_kind { TLS_FILE_CERTIFICATE, TLS_FILE_CA, TLS_FILE_CRL };

/* In seconds since the Unix epoch. */
struct tls_dates {
	int64_t begin;   /* the latest beginning in a certificate file; 0 for the other kinds */
	int64_t end;     /* the earliest expiry, or next update of a CRL; INT64_MAX: none */
	int64_t warning; /* when the warnings about `end` begin */
	uint64_t issuer; /* the start of the authority key ID in the last certificate; 0: none */
};

/* Returns false if the file has no objects of this kind. A CA is in use if it expires last, or if `is_issuer` accepts
 * the start of its key ID. */
bool tls_dates_read(const char *path, enum tls_file_kind kind, bool (*is_issuer)(uint64_t), struct tls_dates *ret);

#endif
