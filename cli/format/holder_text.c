/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/format/holder_text.h"

#include "cli/base/holder_process.h"

const char *holder_text(const struct lockd_view *lock, char text[HOLDER_TEXT_BYTES]) {
	const struct lockd_person *first = lock->holders[0];
	const char *label = holder_label(first->pid, first->label);
	char others[32] = "";

	if (lock->grants > 1)
		(void)snprintf(others, sizeof others, " and %" PRIu32 " more", lock->grants - 1);
	(void)snprintf(text, HOLDER_TEXT_BYTES, "%s on %s, %s%s%s%s%s", first->owner, first->host,
		       holder_process(first->pid).text, *label ? " (" : "", label, *label ? ")" : "", others);
	return text;
}
