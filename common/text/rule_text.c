/* SPDX-License-Identifier: Apache-2.0 */
#include "common/text/rule_text.h"

#include "common/text/plain.h"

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

const char *rule_rights_parse(const char *text, unsigned *ret) {
	*ret = 0;
	for (const char *at = text;; at++) {
		size_t n = strcspn(at, ",");

		if (!find_right(at, n, ret))
			return at;
		at += n;
		if (!*at)
			return NULL;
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

bool rule_limits_parse(const char *text, struct rule_limits *ret) {
	const struct {
		const char *name;
		uint32_t *limit;
	} limits[] = {{"sessions=", &ret->sessions}, {"locks=", &ret->locks}, {"waiters=", &ret->waiters}};

	for (const char *at = text; at;) {
		size_t n = strcspn(at, ","), i = 0;
		char digits[16] = "";
		uint64_t number;

		while (i < 3 && strncmp(at, limits[i].name, strlen(limits[i].name)) != 0)
			i++;
		if (i < 3 && n - strlen(limits[i].name) < sizeof digits)
			(void)snprintf(digits, n - strlen(limits[i].name) + 1, "%s", at + strlen(limits[i].name));
		if (i == 3 || !parse_number(digits, 1, UINT32_MAX, &number))
			return false;
		*limits[i].limit = (uint32_t)number;
		at = at[n] ? at + n + 1 : NULL;
	}
	return true;
}
