/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/base/cluster_files.h"
#include "common/discovery/credential_sources.h"
#include "common/report.h"
#include "gateways/base/file_watch.h"
#include "gateways/base/log.h"
#include "gateways/base/tls_status.h"
#include "gateways/base/user_file.h"
#include "tls/rwlock.h"
#include "tls/tls.h"

#include <lockd/lockd.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#define PATHS(paths, user) (const char *[]){(paths).ca, (paths).certificate, (paths).key, (paths).crl, user}, 5

struct cluster_files {
	struct credential_paths paths;
	const char *user;
	const char *user_certificate; /* it also serves for signing in, even if the cluster does not use TLS */
	struct file_watch watch;
	struct tls_identity *identity;
};

static pthread_rwlock_t identity_lock = RWLOCK_PREFERRING_WRITERS;

struct cluster_files *cluster_files_new(const struct lockd_access *access, const char *user) {
	struct cluster_files *files = calloc(1, sizeof *files);

	if (!files || credential_paths_init(&files->paths, access) < 0) {
		free(files);
		return NULL;
	}
	files->user = user;
	files->user_certificate = user ? access->tls_cert : NULL;
	file_watch_reset(&files->watch, PATHS(files->paths, files->user_certificate));
	return files;
}

void cluster_files_free(struct cluster_files *files) {
	if (!files)
		return;
	tls_identity_free(files->identity);
	credential_paths_deinit(&files->paths);
	free(files);
}

const char *cluster_files_certificate(const struct cluster_files *files) {
	return files->paths.off ? NULL : files->paths.certificate;
}

bool cluster_files_lack_certificate(const struct cluster_files *files) {
	return files->paths.ca && !files->paths.certificate && files->paths.is_only_incomplete;
}

/* Returns NULL, or the reason why the library cannot use the files. */
static const char *load(struct cluster_files *own, char why[TLS_REASON_BYTES_MAX], bool *ret_revoked) {
	const struct credential_paths *paths = &own->paths;
	const struct tls_files files = {
		.ca = paths->ca, .certificate = paths->certificate, .key = paths->key, .crl = paths->crl};
	struct tls_identity *identity;

	if (paths->off)
		return NULL;
	if (*paths->fault)
		return paths->fault;
	if (!paths->ca)
		return NULL;
	if (tls_identity_new(TLS_USER, &files, why, &identity) < 0)
		return why;
	*ret_revoked = tls_identity_validity(identity).revoked;
	(void)pthread_rwlock_wrlock(&identity_lock);
	tls_identity_free(own->identity);
	own->identity = identity;
	cluster_files_unlock_identity();
	return NULL;
}

struct tls_identity *cluster_files_lock_identity(const struct cluster_files *files) {
	(void)pthread_rwlock_rdlock(&identity_lock);
	return files->identity;
}

void cluster_files_unlock_identity(void) {
	(void)pthread_rwlock_unlock(&identity_lock);
}

bool cluster_files_check(struct cluster_files *files) {
	const struct credential_paths *paths = &files->paths;
	struct tls_file certificate = {"user", TLS_FILE_CERTIFICATE, files->user, files->user_certificate};
	char text[TLS_REASON_BYTES_MAX];
	bool revoked = false;
	const char *why;

	file_watch_reset(&files->watch, PATHS(*paths, files->user_certificate));
	why = load(files, text, &revoked);
	if (why && files->user)
		report("user %s cannot connect to the cluster with these TLS files: %s",
		       user_file_loggable_name(files->user), why);
	else if (why)
		report("cannot use the TLS files for the cluster: %s", why);
	else if (revoked)
		gateway_log(LOG_LEVEL_WARNING, "%s or a CA in its chain is revoked by %s; issue a new certificate",
			    paths->certificate, paths->crl);
	/* A fault of the settings needs an entry even if no certificate is set. */
	if (!files->user)
		certificate = (struct tls_file){"tls", TLS_FILE_CERTIFICATE, NULL,
						why && !paths->certificate ? "" : paths->certificate};
	tls_status_note(&certificate, why ? TLS_FILE_REJECTED : revoked ? TLS_FILE_REFUSED : TLS_FILE_LOADED);
	if (why || paths->off)
		return !why;
	tls_status_note(&(struct tls_file){"tls", TLS_FILE_CA, NULL, paths->ca}, TLS_FILE_LOADED);
	tls_status_note(&(struct tls_file){"tls", TLS_FILE_CRL, NULL, paths->crl}, TLS_FILE_LOADED);
	return true;
}

bool cluster_files_have_changed(struct cluster_files *files) {
	const struct credential_paths *paths = &files->paths;

	return file_watch_poll(&files->watch, PATHS(*paths, files->user_certificate));
}
