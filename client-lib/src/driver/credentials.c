/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/driver/credentials.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

void lockd__credentials_deinit(struct lockd__credentials *credentials) {
	if (credentials->identity)
		credentials->plugin->free_identity(credentials->identity);
	credential_paths_deinit(&credentials->paths);
}

bool lockd__credentials_wanted(const struct lockd__credentials *credentials) {
	const struct credential_paths *paths = &credentials->paths;

	return credentials->is_https || (!paths->off && (paths->ca || paths->certificate || paths->fault[0]));
}

/* ---- Loading and connecting ------------------------------------------------------------------------------------- */

static void stamp(const char *path, struct lockd__stamp *ret) {
	struct stat file;

	*ret = (struct lockd__stamp){0};
	if (path && stat(path, &file) == 0)
		*ret = (struct lockd__stamp){file.st_dev, file.st_ino, file.st_size, file.st_mtim};
}

static bool is_same(const struct lockd__stamp *a, const struct lockd__stamp *b) {
	return a->device == b->device && a->inode == b->inode && a->bytes == b->bytes &&
	       a->changed.tv_sec == b->changed.tv_sec && a->changed.tv_nsec == b->changed.tv_nsec;
}

static void *load(const struct lockd__credentials *credentials, char *why) {
	const struct credential_paths *paths = &credentials->paths;

	if (credentials->is_https)
		return credentials->plugin->new_https_identity(paths->ca, paths->crl, why);
	return credentials->plugin->new_identity_with_crl(paths->ca, paths->certificate, paths->key, paths->crl, why);
}

/* After the process has dropped its privileges, an unreadable file would hide the fault that it had before. */
static void keep_first_fault(struct lockd__credentials *credentials, char *why) {
	if (*credentials->fault && credentials->fault_uid != geteuid()) {
		memcpy(why, credentials->fault, sizeof credentials->fault);
		return;
	}
	(void)snprintf(credentials->fault, sizeof credentials->fault, "%s", why);
	credentials->fault_uid = geteuid();
}

/* Reloads the files if they have changed. Returns false, with the reason in `why`, if there is no usable identity. */
static bool refresh(struct lockd__credentials *credentials, char *why) {
	const char *const paths[] = {credentials->paths.ca, credentials->paths.certificate, credentials->paths.key,
				     credentials->paths.crl};
	struct lockd__stamp stamps[4];
	bool changed = false;
	void *identity;

	for (int i = 0; i < 4; i++) {
		stamp(paths[i], &stamps[i]);
		changed = changed || !is_same(&stamps[i], &credentials->stamps[i]);
	}
	if (credentials->identity && !changed)
		return true;
	identity = load(credentials, why);
	if (!identity) {
		keep_first_fault(credentials, why);
		return credentials->identity != NULL;
	}
	if (credentials->identity)
		credentials->plugin->free_identity(credentials->identity);
	credentials->identity = identity;
	memcpy(credentials->stamps, stamps, sizeof stamps);
	return true;
}

void lockd__credentials_reload(struct lockd__credentials *credentials) {
	char why[LOCKD__PLUGIN_WHY_BYTES_MAX];

	if (credentials->identity)
		(void)refresh(credentials, why);
}

bool lockd__credentials_load(struct lockd__credentials *credentials, char *why) {
	if (credentials->paths.fault[0] && !(credentials->is_https && credentials->paths.is_only_incomplete)) {
		memcpy(why, credentials->paths.fault, sizeof credentials->paths.fault);
		return false;
	}
	if (!credentials->plugin)
		credentials->plugin = lockd__plugin_load(why);
	return credentials->plugin && refresh(credentials, why);
}

void *lockd__credentials_dial(struct lockd__credentials *credentials, const char *address, char *why) {
	void *tls;

	errno = 0; /* a failed allocation sets it, also inside OpenSSL or the dynamic loader */
	if (!lockd__credentials_load(credentials, why))
		return NULL;
	tls = credentials->plugin->dial(credentials->identity, address);
	if (!tls) {
		(void)snprintf(why, LOCKD__PLUGIN_WHY_BYTES_MAX, "out of memory for TLS");
		errno = ENOMEM;
	}
	return tls;
}
