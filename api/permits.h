/* SPDX-License-Identifier: Apache-2.0 */
/* The rule for requests that ask for both shared mode and the permits of a semaphore. */
#ifndef API_PERMITS_H
#define API_PERMITS_H

#include "api/limits.h"

#include <stdint.h>

/* Shared mode admits any number of holders, so it contradicts a limit. Each holder counts towards LIMIT_LOCKS_MAX, so a
 * semaphore that admits that many limits nothing, and programs of earlier releases may pass one. */
static inline bool permits_limit_holders(uint32_t permits, uint32_t of) {
	return (uint64_t)permits * LIMIT_LOCKS_MAX > of;
}

#endif
