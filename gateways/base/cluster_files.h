/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the TLS files with which a client handle connects to the cluster. The library loads them only when it
 * connects, and ignores invalid changes silently. */
#ifndef GATEWAYS_BASE_CLUSTER_FILES_H
#define GATEWAYS_BASE_CLUSTER_FILES_H

struct cluster_files;
struct lockd_access;
struct tls_identity;

/* Finds the files as lockd_open_with() does. `user` is NULL for the gateway's own certificate. The strings of `user`
 * and access->tls_cert are borrowed. Returns NULL if out of memory. */
struct cluster_files *cluster_files_new(const struct lockd_access *access, const char *user);
/* NULL is ignored. */
void cluster_files_free(struct cluster_files *files);

/* Returns the path of the certificate that the nodes get, or NULL. */
const char *cluster_files_certificate(const struct cluster_files *files);
/* Returns whether a CA is set, but no certificate. */
bool cluster_files_lack_certificate(const struct cluster_files *files);
/* Loads the files and updates tls_status.h. Returns false after printing an error. */
bool cluster_files_check(struct cluster_files *files);
/* Returns true once after each change of the files. */
bool cluster_files_have_changed(struct cluster_files *files);

/* Returns the identity of the latest usable files, or NULL. Any thread may use it until it unlocks it. */
struct tls_identity *cluster_files_lock_identity(const struct cluster_files *files);
void cluster_files_unlock_identity(void);

#endif
