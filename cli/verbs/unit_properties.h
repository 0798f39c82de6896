/* SPDX-License-Identifier: Apache-2.0 */
/* The properties of a systemd unit, as `systemctl show` prints them. */
#ifndef CLI_VERBS_UNIT_PROPERTIES_H
#define CLI_VERBS_UNIT_PROPERTIES_H

#include <stddef.h>

enum { UNIT_NAME_BYTES = 256 }; /* systemd's limit, with the NUL */

struct unit_properties {
	char *text; /* "NAME=VALUE" strings, each followed by a NUL; the caller frees it */
	size_t n;
};

/* Whether the name has only characters that systemd allows. None is special to a shell between single quotes. */
bool unit_name_is_plain(const char *unit);

/* Returns 0, or reports the error and returns an exit status. */
int unit_properties_read(const char *unit, struct unit_properties *ret);

/* Returns "" for a property that is not set. */
const char *unit_property(const struct unit_properties *properties, const char *name);

/* Iterates over a property that is printed on several lines. Pass NULL as `previous` first. Returns NULL at the end. */
const char *unit_property_next(const struct unit_properties *properties, const char *name, const char *previous);

bool unit_property_is(const struct unit_properties *properties, const char *name, const char *value);

#endif
