/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/format/holder_text.h"

#include "common/views/holder_process.h"

#include <inttypes.h>
#include <stdio.h>

const char *holder_text(const struct lockd_view *lock, char text[HOLDER_TEXT_BYTES]) {
	char others[32] = "";

	if (lock->grants > 1)
		(void)snprintf(others, sizeof others, " and %" PRIu32 " more", lock->grants - 1);
	(void)snprintf(text, HOLDER_TEXT_BYTES, "%s%s", holder_process(lock->holders[0]).full, others);
	return text;
}
