/* SPDX-License-Identifier: Apache-2.0 */
/* Detects access rules that are valid but do not have the effect that their author most likely intends. */
#ifndef CLI_VERBS_RULE_ADVICE_H
#define CLI_VERBS_RULE_ADVICE_H

#include <lockd/admin.h>

/* Returns false after printing an error if the rule is misspelt, or if one of `stored` keeps it from restricting anything.
 * A stored rule may be set again, and a misspelt one may be changed. */
bool rule_advice_accepts(const struct lockd_rule *rule, const struct lockd_rules *stored);
/* Prints warnings about `rule`, which is one of `stored`. */
void rule_advice_warn(const char *verb, const struct lockd_rule *rule, const struct lockd_rules *stored);
/* Names each principal that has lost permissions because `rule` was set or removed, except that of a removed rule. */
void rule_advice_warn_of_losses(const char *verb, const struct lockd_rule *rule, const struct lockd_rules *before,
				const struct lockd_rules *after);

#endif
