/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/handlers/acquire_failure.h"
#include "common/text/duration.h"
#include "gateways/http/cache/node_poller.h"
#include "gateways/http/handlers/size_check.h"
#include "gateways/http/protocol/request.h"

#include <lockd/groups.h>

/* Returns false, and sets no response, unless the group of lock `name` is in its waiting period. */
static bool fail_for_waiting_period(struct request *request, enum lockd_status status, const char *name) {
	const uint32_t group = lockd_group_of(request->user->client, name);
	const uint32_t left_ms = node_poller_waiting_period_ms(group ? group : 1);
	char left[16];

	if (left_ms == 0)
		return false;
	duration_format(left_ms, left, sizeof left);
	request_fail_with(request, status, NULL,
			  "the lock %s cannot be granted for another %s (waiting period after a recovery); "
			  "try again then, or see 'lockctl cluster resume --help'",
			  name, left);
	return true;
}

static void fail_with_sizes(struct request *request, enum lockd_status status) {
	char conflict[SIZE_CONFLICT_BYTES];

	if (size_check_conflict(request, conflict))
		request_fail_with(request, status, NULL, "%s", conflict);
	else
		request_fail(request, status, NULL);
}

static void fail_held(struct request *request) {
	fail_with_sizes(request, LOCKD_HELD);
}

static void fail_wait_expired(struct request *request) {
	fail_with_sizes(request, LOCKD_WAIT_EXPIRED);
}

void fail_acquire(struct request *request, enum lockd_status status) {
	const json_t *names = json_object_get(request->arguments, "names");
	const char *name = request_text(request, "name");

	if (status == LOCKD_HELD || status == LOCKD_WAIT_EXPIRED) {
		if (name && fail_for_waiting_period(request, status, name))
			return;
		for (size_t i = 0; i < json_array_size(names); i++)
			if (fail_for_waiting_period(request, status, json_string_value(json_array_get(names, i))))
				return;
		size_check_run(request, status == LOCKD_HELD ? fail_held : fail_wait_expired);
	} else {
		request_fail(request, status, NULL);
	}
}
