/* SPDX-License-Identifier: Apache-2.0 */
#include "oom.h"

#include <assert.h>
#include <stdlib.h>

__attribute__((weak)) void memory_exhausted(void) {
	assert(!"out of memory");
	abort();
}
