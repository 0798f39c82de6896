/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the default TLS files among systemd's credentials. The service reads copies of files that only root can read.
 * LoadCredential= in lockd.service makes them at startup, and ExecReload= puts newer ones into the runtime
 * directory. */
#ifndef LOCKD_SERVER_CONFIG_CREDENTIALS_H
#define LOCKD_SERVER_CONFIG_CREDENTIALS_H

#include "config.h"

/* The directory from which lockd.service loads its credentials. */
#define CONFIG_CREDENTIAL_STORE "/etc/credstore"

/* Sets each TLS file that is not set yet, if `directory` has its credential. `directory` may be NULL. Returns false if
 * the caller is not permitted to look into the directory. */
bool config_take_credentials(struct config *config, const char *directory);

#endif
