/* SPDX-License-Identifier: Apache-2.0 */
/* A client's TLS files, which it loads and reloads. Without files, connections use plaintext. */
#ifndef CLIENT_LIB_DRIVER_CREDENTIALS_H
#define CLIENT_LIB_DRIVER_CREDENTIALS_H

#include "client-lib/src/driver/tls_plugin.h"
#include "common/discovery/credential_sources.h"

#include <sys/types.h>
#include <time.h>

/* File metadata, used to detect that a file has changed. */
struct lockd__stamp {
	dev_t device;
	ino_t inode;
	off_t bytes;
	struct timespec changed;
};

struct lockd__credentials {
	struct credential_paths paths;
	bool is_https; /* for tunnels, which need only the CAs and CRLs */
	const struct lockd__plugin *plugin;
	void *identity; /* loaded from the latest valid files */
	struct lockd__stamp stamps[4];
	char fault[LOCKD__PLUGIN_WHY_BYTES_MAX]; /* why the files could not be loaded as `fault_uid` */
	uid_t fault_uid;
};

void lockd__credentials_deinit(struct lockd__credentials *credentials);

/* Whether connections must use TLS. */
bool lockd__credentials_wanted(const struct lockd__credentials *credentials);

/* Loads the plug-in and the files that have changed. While those are unreadable, invalid or do not match each other, the
 * previous ones stay in use. On failure, writes the reason to `why` (LOCKD__PLUGIN_WHY_BYTES_MAX bytes). */
bool lockd__credentials_load(struct lockd__credentials *credentials, char *why);
/* Does the same, and starts TLS with the node at "host:port". On failure, returns NULL, and errno is ENOMEM only if
 * memory is the cause. */
void *lockd__credentials_dial(struct lockd__credentials *credentials, const char *address, char *why);

/* Reloads the files if they have changed since they were loaded. Invalid files are ignored. */
void lockd__credentials_reload(struct lockd__credentials *credentials);

#endif
