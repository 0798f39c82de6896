/* SPDX-License-Identifier: Apache-2.0 */
/* The targets of admin operations (command.Order). */
#ifndef API_ADMIN_OPERATION_H
#define API_ADMIN_OPERATION_H

#include "api/command.pb-c.h"

/* Every other kind names a lock. */
static inline bool admin_operation_ends_session(Command__Order__Kind kind) {
	return kind == COMMAND__ORDER__KIND__EVICT || kind == COMMAND__ORDER__KIND__END;
}

#endif
