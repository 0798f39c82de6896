/* SPDX-License-Identifier: Apache-2.0 */
/* The permissions and limits of an access rule as text, such as "see,lock" and "sessions=20,locks=100". */
#ifndef COMMON_TEXT_RULE_TEXT_H
#define COMMON_TEXT_RULE_TEXT_H

#include <lockd/admin.h>

#define RULE_RIGHTS_EXPECTED "expected all, none, or a comma-separated list of see, lock, revoke and admin"
#define RULE_LIMITS_EXPECTED "expected a comma-separated list of sessions=N, locks=N or waiters=N"

enum {
	RULE_RIGHTS_ALL = LOCKD_MAY_SEE | LOCKD_MAY_LOCK | LOCKD_MAY_REVOKE | LOCKD_MAY_ADMINISTER,
	RULE_RIGHTS_TEXT_BYTES = 32,
};

struct rule_limits {
	uint32_t sessions, locks, waiters;
};

/* Returns NULL, or the position of the first unknown permission in `text`. */
const char *rule_rights_parse(const char *text, unsigned *ret);
/* Returns `ret`. For programs, `revoke` has its older name. */
const char *rule_rights_text(unsigned held, bool for_programs, char ret[RULE_RIGHTS_TEXT_BYTES]);
/* Sets the limits that `text` names, which may be NULL. */
bool rule_limits_parse(const char *text, struct rule_limits *ret);

#endif
