/* SPDX-License-Identifier: Apache-2.0 */
/* Merges the certificates, revocations and history of another copy of a CA directory. */
#ifndef CLI_CERT_MERGE_H
#define CLI_CERT_MERGE_H

#include "cli/cert/authority.h"

/* Returns 0, or prints an error and returns an exit status. Nothing is changed if the copies have different CAs, or
 * different valid keys for one holder. */
int merge_authority(struct authority *authority, const struct authority *other);

#endif
