/* SPDX-License-Identifier: Apache-2.0 */
/* A client's TLS files: the CAs, the certificate, its key and optional CRLs. Without files, connections are plain.
 *
 * Each is named by the first that does: the program, the environment (LOCKD_TLS_CA, LOCKD_TLS_CERT, LOCKD_TLS_KEY), the user's
 * lockctl.conf, the system's (tls-ca, tls-cert, tls-key). Certificate and key go together. So a program that was written before
 * there was TLS uses it where its environment or its host says so. */
#ifndef CLIENT_LIB_DRIVER_CREDENTIALS_H
#define CLIENT_LIB_DRIVER_CREDENTIALS_H

#include "client-lib/src/driver/tls_plugin.h"

#include <stdbool.h>
#include <sys/types.h>
#include <time.h>

struct lockd_access;

/* To see that a file is another one. */
struct lockd__stamp {
	dev_t device;
	ino_t inode;
	off_t bytes;
	struct timespec changed;
};

struct lockd__credentials {
	bool off; /* "off" was named in the place of an authority */
	char *ca, *certificate, *key;
	char *crl;                               /* NULL: none */
	bool crl_off;                            /* "off" was given instead of a CRL file */
	char fault[LOCKD__PLUGIN_WHY_BYTES_MAX]; /* how they were named: no connection comes about */

	const struct lockd__plugin *plugin;
	void *identity; /* the files as they were last read */
	struct lockd__stamp stamps[4];
};

/* -ENOMEM, or 0; a fault is one of connections. */
int lockd__credentials_init(struct lockd__credentials *credentials, const struct lockd_access *access);
void lockd__credentials_deinit(struct lockd__credentials *credentials);

/* Whether connections are to use TLS. */
bool lockd__credentials_wanted(const struct lockd__credentials *credentials);

/* Begins TLS with the node at "host:port". Files that have changed are read again; where the new ones do not fit together (yet),
 * the old ones hold on. NULL: `why` says so, LOCKD__PLUGIN_WHY_BYTES_MAX bytes. */
void *lockd__credentials_dial(struct lockd__credentials *credentials, const char *address,
			      const struct lockd__plugin **ret_plugin, char *why);

/* Reloads the files if they have changed since a connection first needed them. Invalid files are ignored. */
void lockd__credentials_reload(struct lockd__credentials *credentials);
/* Returns NULL if the files in use still trust the node of this connection, or else a static reason. */
const char *lockd__credentials_find_distrust(const struct lockd__credentials *credentials, const void *tls);

#endif
