/* SPDX-License-Identifier: Apache-2.0 */
/* Measures typing errors, for suggestions in messages. */
#ifndef COMMON_TEXT_TYPO_H
#define COMMON_TEXT_TYPO_H

/* Whether at most `edits` wrong, missing, extra or exchanged adjacent letters turn `a` into `b`. The time grows
 * exponentially with `edits`, which is meant to be at most 3. */
bool typo_is_within(const char *a, const char *b, unsigned edits);

#endif
