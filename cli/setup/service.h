/* SPDX-License-Identifier: Apache-2.0 */
/* Controls lockd's systemd units through systemctl. Functions return 0, or print an error and return an exit status. */
#ifndef CLI_SETUP_SERVICE_H
#define CLI_SETUP_SERVICE_H

#include "cli/cert/pem_files.h"

#include <sys/types.h>

enum { SERVICE_OUTPUT_BYTES_MAX = 2 * PATH_BYTES_MAX };

/* Makes systemd read the units that were installed since it last did. */
int service_load_units(void);

/* Gets the file from which the unit takes its settings, which depends on the installation prefix: the --config file of
 * lockd, or the environment file of a gateway. The result is empty if the unit is not installed. */
int service_settings_file(const char *unit, char ret[PATH_BYTES_MAX]);

/* Gets the group of a gateway, and creates its account if the installation has not. */
int service_group(const char *unit, gid_t *ret);

/* Gets the program that the unit runs. */
int service_program(const char *unit, char ret[PATH_BYTES_MAX]);
/* Runs a program, and gets its output and whether it has succeeded. If `environment` is NULL, the program inherits the
 * environment and standard error. */
int service_run(char *const *argv, char *const *environment, char ret_output[SERVICE_OUTPUT_BYTES_MAX],
		bool *ret_succeeded);

enum service_activation {
	SERVICE_STARTED,
	SERVICE_RELOADED,
	SERVICE_RELOADED_BUT_DISABLED,
	SERVICE_SCHEDULED, /* a timer that is enabled */
	SERVICE_DISABLED,
	SERVICE_UNAVAILABLE,
};

/* Enables the unit if `enables` is set. Then reloads it if it runs. Otherwise starts it if it is enabled, and waits
 * until it listens. */
int service_activate(const char *unit, bool enables, enum service_activation *ret);
const char *service_activation_text(enum service_activation activation);
/* Stops and disables the unit, if it is installed. */
int service_deactivate(const char *unit, bool *ret_was_disabled);

#endif
