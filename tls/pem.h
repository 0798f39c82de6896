/* SPDX-License-Identifier: Apache-2.0 */
/* Reads all certificates or CRLs of a PEM text. In a library, call these functions only inside the exit guard
 * (exit_guard.h). */
#ifndef TLS_PEM_H
#define TLS_PEM_H

#include <openssl/x509.h>

/* `text` has `n` bytes and then a NUL. Both fill the empty stack `all`, and ignore comments and other types of
 * blocks. They return false if they have found nothing, have skipped a block, or run out of memory. */
bool pem_read_certificates(const char *text, size_t n, STACK_OF(X509) * all);
bool pem_read_crls(const char *text, size_t n, STACK_OF(X509_CRL) * all);

/* Reads a file for these functions. Returns NULL and sets errno if it cannot; otherwise the caller frees the text. */
char *pem_read_file(const char *path, size_t *ret_n);

#endif
