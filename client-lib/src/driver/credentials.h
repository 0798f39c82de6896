/* SPDX-License-Identifier: Apache-2.0 */
/* A client's TLS files: the CAs, the certificate, its key and optional CRLs. Without files, connections use plaintext.
 *
 * Each file comes from the first source that specifies it: the program, the environment (LOCKD_TLS_CA, LOCKD_TLS_CERT,
 * LOCKD_TLS_KEY), the user's lockctl.conf, then the system's (tls-ca, tls-cert, tls-key). The certificate and the key
 * must come from the same source. A program that has no TLS settings of its own thus uses TLS if its environment or
 * host is configured for it. */
#ifndef CLIENT_LIB_DRIVER_CREDENTIALS_H
#define CLIENT_LIB_DRIVER_CREDENTIALS_H

#include "client-lib/src/driver/tls_plugin.h"

#include <stdbool.h>
#include <sys/types.h>
#include <time.h>

struct lockd_access;

/* File metadata, used to detect that a file has changed. */
struct lockd__stamp {
	dev_t device;
	ino_t inode;
	off_t bytes;
	struct timespec changed;
};

struct lockd__credentials {
	bool off; /* "off" was given instead of a CA file */
	char *ca, *certificate, *key;
	char *crl;                               /* NULL: none */
	bool crl_off;                            /* "off" was given instead of a CRL file */
	char fault[LOCKD__PLUGIN_WHY_BYTES_MAX]; /* a configuration error, which fails every connection */
	char ignored[512];                       /* "; ignored WHAT: REMEDY" for each setting that has no effect */
	bool lacks_endpoints; /* the default address applies, and `ignored` names no file's endpoints */

	const struct lockd__plugin *plugin;
	void *identity; /* loaded from the latest valid files */
	struct lockd__stamp stamps[4];
};

/* Returns 0 or -ENOMEM. A configuration error is reported later, when a connection is attempted. */
int lockd__credentials_init(struct lockd__credentials *credentials, const struct lockd_access *access);
void lockd__credentials_deinit(struct lockd__credentials *credentials);

/* Whether connections must use TLS. */
bool lockd__credentials_wanted(const struct lockd__credentials *credentials);

/* Starts TLS with the node at "host:port". Changed files are reloaded; while they are invalid or do not match each
 * other, the previous ones stay in use. On failure, returns NULL and writes the reason to `why`
 * (LOCKD__PLUGIN_WHY_BYTES_MAX bytes). */
void *lockd__credentials_dial(struct lockd__credentials *credentials, const char *address,
			      const struct lockd__plugin **ret_plugin, char *why);

/* Reloads the files if they have changed since a connection first needed them. Invalid files are ignored. */
void lockd__credentials_reload(struct lockd__credentials *credentials);
/* Returns NULL if the files in use still trust the node of this connection, and do not renew an expiring certificate
 * that it uses. Otherwise returns a static reason to close it. */
const char *lockd__credentials_find_distrust(const struct lockd__credentials *credentials, const void *tls);

#endif
