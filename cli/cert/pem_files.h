/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and writes keys, certificates and revocation lists as PEM files. Functions that can fail return 0, or print an
 * error and return an exit status. */
#ifndef CLI_CERT_PEM_FILES_H
#define CLI_CERT_PEM_FILES_H

#include <openssl/x509.h>

enum { PATH_BYTES_MAX = 4096 };

/* Writes "directory/a", or "directory/a/b" if b is not NULL. */
int files_path(char ret[PATH_BYTES_MAX], const char *directory, const char *a, const char *b);

/* Whether the path exists. */
bool files_are_there(const char *path);
bool files_are_in(const char *directory, const char *name);
bool files_name_ends_with(const char *name, const char *end);

/* The files_replace functions create the file, or replace it atomically. A key file is readable only by its owner.
 * `chain` is appended to the certificate, and may be NULL. */
int files_replace_certificate(const char *directory, const char *name, X509 *cert, const STACK_OF(X509) * chain);
/* `second` is appended to the list, and may be NULL. */
int files_replace_list(const char *directory, const char *name, X509_CRL *list, X509_CRL *second);
int files_replace_key(const char *directory, const char *name, EVP_PKEY *key);
/* The file is readable only by its owner. */
int files_replace_text(const char *directory, const char *name, const char *text, size_t n);
/* Replaces the file with a copy of `source`. Only a certificate or a CRL becomes readable by others. */
int files_copy(const char *source, const char *directory, const char *name);

int files_read_key(const char *path, EVP_PKEY **ret);
int files_read_certificate(const char *path, X509 **ret);
/* Reads all certificates of the file, of which there must be at least one. */
int files_read_certificates(const char *path, STACK_OF(X509) * *ret);
/* Sets *ret to NULL if the file does not exist. */
int files_read_list(const char *path, X509_CRL **ret);
/* Reads all revocation lists of the file. Sets *ret to NULL, the empty stack, if it does not exist. */
int files_read_lists(const char *path, STACK_OF(X509_CRL) * *ret);

/* Reports errno for the path. */
int files_fail(const char *path);

#endif
