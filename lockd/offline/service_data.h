/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the data directory of lockd.service for an offline command. systemd passes that directory to the service in
 * STATE_DIRECTORY, which an operator's shell lacks. The unit's files are read directly, so that this also works when
 * systemd is not running. */
#ifndef LOCKD_OFFLINE_SERVICE_DATA_H
#define LOCKD_OFFLINE_SERVICE_DATA_H

#include "lockd/store/store.h"

#include <stdio.h>

struct service_data_query {
	const char *root;   /* prefix of the system's directories; empty except in tests */
	const char *config; /* the argument of --config, or NULL */
	bool is_default;    /* nothing has selected the command's directory */
	bool creates;       /* the command succeeds without a node's data, so it would not notice a wrong directory */
	FILE *notes;        /* receives a note if the command is about to bypass the service's data; may be NULL */
};

/* Replaces `data`, the command's directory, with the service's if it is the default and the configuration file is the
 * service's. Also replaces a missing /var/lib/NAME with /var/lib/private/NAME, if systemd keeps the data there.
 * Returns 0, or a negative errno if the command could be meant for either directory, so that the operator must choose. */
int service_data_resolve(const struct service_data_query *query, char *data, size_t data_bytes,
			 struct store_error *error);
/* Whether `config`, which may be NULL, is the configuration file of lockd.service. */
bool service_data_is_configured_by(const char *config);

#endif
