/* SPDX-License-Identifier: Apache-2.0 */
/* Public input structs that begin with their size. The caller may have been compiled for another version. */
#ifndef LOCKD_BASE_SIZED_STRUCT_H
#define LOCKD_BASE_SIZED_STRUCT_H

#include <stddef.h>

static inline bool lockd__struct_is_supported(const void *given, size_t size_min, size_t size_known) {
	const size_t size = given ? *(const size_t *)given : 0;

	for (size_t i = size_known; i < size; i++)
		if (((const unsigned char *)given)[i] != 0)
			return false;
	return size >= size_min;
}

/* Whether the struct is present, has at least `size_min` bytes, and sets no member of a later version.
 * Ignoring such a member could leave the caller with fewer locks than it asked for. */
#define LOCKD__IS_SUPPORTED(given, size_min) lockd__struct_is_supported(given, size_min, sizeof *(given))

#endif
