/* SPDX-License-Identifier: Apache-2.0 */
/* Admin operations, such as recall and revocation. Each identifies its exact target, so a retry never affects a later
 * holder. */
#include "client-lib/src/base/clock.h"
#include "client-lib/src/base/sized_struct.h"
#include "client-lib/src/client.h"

#include "api/text.h"

#include <lockd/admin.h>

static bool is_order(const struct lockd_order *order) {
	switch (order->kind) {
	case LOCKD_ORDER_RECALL:
	case LOCKD_ORDER_REVOKE:
	case LOCKD_ORDER_REVOKE_NOW:
		if (order->token == 0)
			return false;
		/* fall through */
	case LOCKD_ORDER_WAKE: return text_is_lock_name(order->name);
	case LOCKD_ORDER_SWITCHOVER:
		return text_is_lock_name(order->name) && order->value && *order->value &&
		       text_fits(order->value, LIMIT_VALUE_BYTES_MAX);
	case LOCKD_ORDER_EVICT:
	case LOCKD_ORDER_END: return lockd__session_read_id(order->session) > 0;
	default: return false;
	}
}

static_assert((int)LOCKD_ORDER_RECALL == (int)COMMAND__ORDER__KIND__RECALL, "kinds are those of the wire");
static_assert((int)LOCKD_ORDER_END == (int)COMMAND__ORDER__KIND__END, "kinds are those of the wire");
static_assert((int)LOCKD_ORDER_SWITCHOVER == (int)COMMAND__ORDER__KIND__SWITCHOVER, "kinds are those of the wire");

enum lockd_status lockd_give_order(struct lockd_client *client, const struct lockd_order *order, int timeout_ms) {
	int64_t deadline_us = lockd__clock_deadline_us(lockd__clock_us(), timeout_ms);
	struct lockd__request *request;
	struct lockd__waiter waiter = {0};
	enum lockd_status status;
	bool ends_session;

	if (!client || !LOCKD__IS_SUPPORTED(order, sizeof *order) || timeout_ms < LOCKD_FOREVER || !is_order(order))
		return LOCKD_MISUSE;
	status = lockd__client_enter_blocking(client);
	if (status != LOCKD_OK)
		return status;
	status = LOCKD_NO_MEMORY;
	/* The request goes to the group of the target lock or session. */
	ends_session = order->kind == LOCKD_ORDER_EVICT || order->kind == LOCKD_ORDER_END;
	request = lockd__request_new(client, NULL, LOCKD__ORDER, ends_session ? NULL : order->name, NULL);
	if (request) {
		request->group = lockd__session_read_group(order->session);
		request->command = lockd__command_order(order, lockd__session_read_id(order->session));
	}
	if (request && request->command.body) {
		request->waiter = &waiter;
		lockd__request_submit(client, request);
		status = lockd__waiter_wait(client, &waiter, request, deadline_us);
	} else if (request) {
		lockd__request_free(request);
	}
	lockd__client_leave_blocking(client);
	return status;
}
