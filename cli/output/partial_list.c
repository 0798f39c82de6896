/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/output/partial_list.h"

#include "cli/base/report.h"

#include <stdio.h>

const char *partial_describe(uint64_t missing, char text[PARTIAL_TEXT_BYTES]) {
	const char *separator = missing & (missing - 1) ? "s " : " ";
	size_t at = (size_t)snprintf(text, PARTIAL_TEXT_BYTES, "the list is incomplete: no response from group");

	for (unsigned i = 0; i < LOCKD_GROUPS_MAX; i++)
		if (missing >> i & 1) {
			at += (size_t)snprintf(text + at, PARTIAL_TEXT_BYTES - at, "%s%u", separator, i + 1);
			separator = ", ";
		}
	return text;
}

json_t *partial_mark(json_t *document, uint64_t missing) {
	json_t *groups;

	if (!missing)
		return document;
	groups = json_array();
	for (unsigned i = 0; i < LOCKD_GROUPS_MAX; i++)
		if (missing >> i & 1)
			(void)json_array_append_new(groups, json_integer(i + 1));
	if (json_object_set_new(document, "missing_groups", groups) == 0)
		return document;
	json_decref(document);
	return NULL;
}

int partial_report(struct lockd_client *client, const char *verb, uint64_t missing, bool withheld) {
	char text[PARTIAL_TEXT_BYTES], reason[512];

	lockd_last_error(client, reason, sizeof reason);
	report("%s: %s%s%s%s; %s", verb, partial_describe(missing, text), *reason ? " (" : "", reason,
	       *reason ? ")" : "", withheld ? "use --partial to print the incomplete list" : "see 'lockctl status'");
	return EXIT_UNREACHABLE;
}
