/* SPDX-License-Identifier: Apache-2.0 */
/* Refuses a configuration whose defaults would open the node to the network, or would cut off its present clients. */
#ifndef LOCKD_SERVER_EXPOSURE_H
#define LOCKD_SERVER_EXPOSURE_H

#include "lockd/server/config/config.h"

/* Returns 0, or -1 with the cause and the remedies. Resolves the listening addresses, and reads the data directory. */
int exposure_check(const struct config *config, struct config_error *error);
/* Records in the data directory whether TLS is required, so that the next start can tell a default from a change. */
void exposure_record(const struct config *config);

#endif
