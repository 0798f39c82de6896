/* SPDX-License-Identifier: Apache-2.0 */
/* The file in the data directory that keeps the enforced CRLs across restarts. Both functions block, and return 0 or a
 * negative errno. */
#ifndef LOCKD_IO_REVOCATION_FILE_H
#define LOCKD_IO_REVOCATION_FILE_H

#include "tls/tls.h"

/* Reads at most TLS_UNION_BYTES_MAX. A missing file is empty. The caller frees ret->bytes. */
int revocation_file_read(const char *directory, struct buffer *ret);
/* Replaces the file atomically and durably, or removes it if `pem` is empty. The caller must have locked the
 * directory. */
int revocation_file_write(const char *directory, const struct buffer *pem);

#endif
