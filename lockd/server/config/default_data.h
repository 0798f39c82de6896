/* SPDX-License-Identifier: Apache-2.0 */
/* The data directory if neither the key nor STATE_DIRECTORY is set. A new one is never created in the working directory,
 * because a restart from elsewhere would then bootstrap an empty cluster. */
#ifndef LOCKD_SERVER_DEFAULT_DATA_H
#define LOCKD_SERVER_DEFAULT_DATA_H

#include "config.h"

/* ./lockd-data if it exists, or else the user's state directory. Empty if the user has none. */
void default_data_choose(char ret[CONFIG_TEXT_BYTES_MAX]);

/* Returns -1 if the configuration has such a default and the operator must choose instead. With `writes`, creates the
 * parents of the state directory, and links it to a ./lockd-data that is in use, so that it is found from anywhere. */
int default_data_prepare(struct config *config, bool writes, struct config_error *error);

#endif
