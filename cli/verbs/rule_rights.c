/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/verbs/rule_rights.h"

#include "cli/base/report.h"

#include <stdio.h>
#include <string.h>

#define OLDER_NAME_OF_REVOKE "break"

static const struct {
	const char *name;
	unsigned rights;
} rights[] = {
	{"see", LOCKD_MAY_SEE},
	{"lock", LOCKD_MAY_LOCK},
	{"revoke", LOCKD_MAY_REVOKE},
	{"admin", LOCKD_MAY_ADMINISTER},
	{"all", RULE_RIGHTS_ALL},
	{"none", 0},
	{OLDER_NAME_OF_REVOKE, LOCKD_MAY_REVOKE},
};

/* The first entries are the names in the output. */
enum { RIGHTS_SINGLE = 4 };

static bool find_right(const char *name, size_t n, unsigned *ret) {
	for (size_t i = 0; i < sizeof rights / sizeof *rights; i++) {
		if (strlen(rights[i].name) != n || strncmp(rights[i].name, name, n) != 0)
			continue;
		*ret |= rights[i].rights;
		return true;
	}
	return false;
}

bool rule_rights_parse(const struct arguments *arguments, const char *text, unsigned *ret) {
	*ret = 0;
	for (const char *at = text;; at++) {
		size_t n = strcspn(at, ",");

		if (!find_right(at, n, ret)) {
			report("%s: '%.*s': unknown permission; expected all, none, or a comma-separated list of see, "
			       "lock, revoke and admin",
			       arguments->verb->name, (int)n, at);
			return false;
		}
		at += n;
		if (!*at)
			return true;
	}
}

const char *rule_rights_text(unsigned held, bool for_programs, char ret[RULE_RIGHTS_TEXT_BYTES]) {
	size_t at = 0;

	(void)snprintf(ret, RULE_RIGHTS_TEXT_BYTES, "none");
	for (size_t i = 0; i < RIGHTS_SINGLE; i++) {
		const bool is_older = for_programs && rights[i].rights == LOCKD_MAY_REVOKE;

		if (held & rights[i].rights)
			at += (size_t)snprintf(ret + at, RULE_RIGHTS_TEXT_BYTES - at, "%s%s", at > 0 ? "," : "",
					       is_older ? OLDER_NAME_OF_REVOKE : rights[i].name);
	}
	return ret;
}
