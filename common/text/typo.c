/* SPDX-License-Identifier: Apache-2.0 */
#include "common/text/typo.h"

bool typo_is_within(const char *a, const char *b, unsigned edits) {
	while (*a && *a == *b) {
		a++;
		b++;
	}
	if (edits == 0 || (!*a && !*b))
		return *a == *b;
	edits--;
	if ((*a && typo_is_within(a + 1, b, edits)) || (*b && typo_is_within(a, b + 1, edits)))
		return true;
	if (!*a || !*b)
		return false;
	return typo_is_within(a + 1, b + 1, edits) ||
	       (a[0] == b[1] && a[1] == b[0] && typo_is_within(a + 2, b + 2, edits));
}
