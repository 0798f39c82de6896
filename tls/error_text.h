/* SPDX-License-Identifier: Apache-2.0 */
/* Describes why a TLS connection was refused or failed. Each text completes the sentence "refused because ...". The
 * functions return the kind of the failure. Call them only inside the exit guard (exit_guard.h). */
#ifndef TLS_ERROR_TEXT_H
#define TLS_ERROR_TEXT_H

#include "tls.h"

#include <openssl/x509_vfy.h>
#include <stddef.h>

/* Describes why this end rejects the peer's certificate. `error` is an X509_V_ERR_ value. */
enum tls_failure error_text_of_certificate(int error, X509 *certificate, char *text, size_t max);
/* The same for a gateway's client, as a static text with the remedy. It does not need the exit guard. */
const char *error_text_for_client(int error);
/* Describes an entry of OpenSSL's error queue, which reports an alert from the peer or a malformed message.
 * `is_usable` means that this end has a user's certificate that names a principal and has not expired. A rejection of
 * its dates then ends when the clocks agree or the certificate becomes valid, so it counts as an outage. */
enum tls_failure error_text_of_error(unsigned long code, bool is_usable, char *text, size_t max);

#endif
