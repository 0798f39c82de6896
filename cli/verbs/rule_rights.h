/* SPDX-License-Identifier: Apache-2.0 */
/* The permissions of an access rule as text, such as "see,lock". */
#ifndef CLI_VERBS_RULE_RIGHTS_H
#define CLI_VERBS_RULE_RIGHTS_H

#include "cli/args/arguments.h"

enum {
	RULE_RIGHTS_ALL = LOCKD_MAY_SEE | LOCKD_MAY_LOCK | LOCKD_MAY_REVOKE | LOCKD_MAY_ADMINISTER,
	RULE_RIGHTS_TEXT_BYTES = 32,
};

/* Returns false after printing an error. */
bool rule_rights_parse(const struct arguments *arguments, const char *text, unsigned *ret);
/* Returns `ret`. For programs, `revoke` has its older name. */
const char *rule_rights_text(unsigned held, bool for_programs, char ret[RULE_RIGHTS_TEXT_BYTES]);

#endif
