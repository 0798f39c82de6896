/* SPDX-License-Identifier: Apache-2.0 */
/* Controls lockd's systemd units through systemctl. Functions return 0, or print an error and return an exit status. */
#ifndef CLI_CERT_SETUP_SERVICE_H
#define CLI_CERT_SETUP_SERVICE_H

#include "cli/cert/pem_files.h"

#include <sys/types.h>

/* Makes systemd read the units that were installed since it last did. */
int service_load_units(void);

/* Gets the file from which the unit takes its settings, which depends on the installation prefix: the --config file of
 * lockd, or the environment file of a gateway. The result is empty if the unit is not installed. */
int service_settings_file(const char *unit, char ret[PATH_BYTES_MAX]);

/* Gets the group of a gateway, and creates its account if the installation has not. */
int service_group(const char *unit, gid_t *ret);

/* Enables the unit. Then reloads it if it runs, and otherwise starts it and waits until it listens. */
int service_activate(const char *unit, bool *ret_started);

#endif
