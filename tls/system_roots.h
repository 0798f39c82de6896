/* SPDX-License-Identifier: Apache-2.0 */
/* The CAs of the operating system, wherever its distribution keeps them. */
#ifndef TLS_SYSTEM_ROOTS_H
#define TLS_SYSTEM_ROOTS_H

#include "credential_files.h"

/* Makes the identity trust them, or those of SSL_CERT_DIR and SSL_CERT_FILE. Call it inside the exit guard. */
void system_roots_use(struct tls_identity *identity);

#endif
