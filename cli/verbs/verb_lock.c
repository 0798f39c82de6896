/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/run/hold.h"
#include "cli/args/verb.h"
#include "cli/run/nesting.h"

#include <stddef.h>

int verb_lock(const struct arguments *arguments) {
	nesting_warn(arguments);
	return hold_run(arguments, NULL);
}
