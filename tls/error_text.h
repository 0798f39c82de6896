/* SPDX-License-Identifier: Apache-2.0 */
/* Describes why a TLS connection was refused or failed. Each text completes the sentence "refused because ...". Call
 * these functions only inside the exit guard (exit_guard.h). */
#ifndef TLS_ERROR_TEXT_H
#define TLS_ERROR_TEXT_H

#include <openssl/x509_vfy.h>
#include <stddef.h>

/* We refuse the other end's certificate: `error` is one of X509_V_ERR_… */
void error_text_of_certificate(int error, X509 *certificate, char *text, size_t max);
/* OpenSSL gave up with this entry of its error queue: an alert of the other end's, or a message that makes no sense. */
void error_text_of_error(unsigned long code, char *text, size_t max);

#endif
