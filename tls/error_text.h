/* SPDX-License-Identifier: Apache-2.0 */
/* Why a connection was refused or broke, in words that go on from "refused because …". Inside the exit guard only. */
#ifndef TLS_ERROR_TEXT_H
#define TLS_ERROR_TEXT_H

#include <openssl/x509_vfy.h>
#include <stddef.h>

/* We refuse the other end's certificate: `error` is one of X509_V_ERR_… */
void error_text_of_certificate(int error, X509 *certificate, char *text, size_t max);
/* OpenSSL gave up with this entry of its error queue: an alert of the other end's, or a message that makes no sense. */
void error_text_of_error(unsigned long code, char *text, size_t max);

#endif
