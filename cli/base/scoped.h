/* SPDX-License-Identifier: Apache-2.0 */
/* SCOPED(lockd_views, views) declares a pointer for a result of the client library, which is freed at the end of the
 * scope. It stays NULL if the call fails. */
#ifndef CLI_BASE_SCOPED_H
#define CLI_BASE_SCOPED_H

#include <lockd/admin.h>
#include <lockd/groups.h>
#include <lockd/lockd.h>

#define SCOPED(type, name) struct type *name __attribute__((cleanup(scoped_##type))) = NULL

#define SCOPED_TYPE(type)                                                                                              \
	static inline void scoped_##type(struct type **result) {                                                       \
		type##_free(*result);                                                                                  \
	}

SCOPED_TYPE(lockd_history)
SCOPED_TYPE(lockd_layout)
SCOPED_TYPE(lockd_lock_list)
SCOPED_TYPE(lockd_node_list)
SCOPED_TYPE(lockd_rules)
SCOPED_TYPE(lockd_views)

#endif
