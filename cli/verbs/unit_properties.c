/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/verbs/unit_properties.h"
#include "cli/base/report.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

bool unit_name_is_plain(const char *unit) {
	static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789:_.@\\-";

	return !unit[strspn(unit, allowed)];
}

int unit_properties_read(const char *unit, struct unit_properties *ret) {
	char command[UNIT_NAME_BYTES + 64], *text = NULL;
	const char *suffix = strrchr(unit, '.');
	size_t capacity = 0;
	FILE *stream;
	ssize_t n;

	if (!suffix || suffix == unit || strlen(unit) >= UNIT_NAME_BYTES || !unit_name_is_plain(unit)) {
		report("singleton: '%s' is not a unit name; check the output of 'systemctl show'", unit);
		return EXIT_OTHER;
	}
	/* systemd loads a template only as an instance. */
	(void)snprintf(command, sizeof command, "systemctl show --no-pager -- '%.*s%s%s'", (int)(suffix - unit), unit,
		       suffix[-1] == '@' ? "i" : "", suffix);
	stream = popen(command, "re");
	if (!stream) {
		report("singleton: cannot run systemctl: %s", strerror(errno));
		return EXIT_OTHER;
	}
	n = getdelim(&text, &capacity, '\0', stream);
	if (pclose(stream) != 0 || n <= 0) {
		report("singleton: 'systemctl show' failed for %s; check that systemd is running", unit);
		free(text);
		return EXIT_OTHER;
	}
	for (ssize_t i = 0; i < n; i++)
		if (text[i] == '\n')
			text[i] = '\0';
	*ret = (struct unit_properties){.text = text, .n = (size_t)n};
	return 0;
}

const char *unit_property_next(const struct unit_properties *properties, const char *name, const char *previous) {
	const char *line = previous ? previous + strlen(previous) + 1 : properties->text;
	size_t n = strlen(name);

	for (; line < properties->text + properties->n; line += strlen(line) + 1)
		if (!strncmp(line, name, n) && line[n] == '=')
			return line + n + 1;
	return NULL;
}

const char *unit_property(const struct unit_properties *properties, const char *name) {
	const char *value = unit_property_next(properties, name, NULL);

	return value ? value : "";
}

bool unit_property_is(const struct unit_properties *properties, const char *name, const char *value) {
	return !strcmp(unit_property(properties, name), value);
}
