/* SPDX-License-Identifier: Apache-2.0 */
/* Checks whether a systemd service can be made a singleton. The functions return 0, or report the reason and return an
 * exit status. */
#ifndef CLI_VERBS_SINGLETON_UNIT_CHECK_H
#define CLI_VERBS_SINGLETON_UNIT_CHECK_H

#include "cli/verbs/unit_properties.h"

struct arguments;

/* Validates the name that the user gave, and appends ".service" if it has no suffix. */
int singleton_unit_name(const char *given, char ret_unit[UNIT_NAME_BYTES]);

/* Refuses a service that the lock cannot protect or that could not start with the program `gate`, and warns about
 * settings that have surprising effects. */
int singleton_unit_check(const char *unit, const char *gate, const struct arguments *arguments);

#endif
