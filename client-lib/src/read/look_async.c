/* SPDX-License-Identifier: Apache-2.0 */
/* lockd_look_async(): a read whose callback receives the decoded reply. */
#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"
#include "client-lib/src/read/convert.h"
#include "client-lib/src/rpc/page.h"

#include "api/text.h"

#include <stdlib.h>

struct lockd__look {
	struct lockd__page page; /* its waiter receives the reply */
	lockd_view_fn *done;
	void *user;
};

static void call_back(void *user, enum lockd_status status, const struct lockd_grant *grant) {
	struct lockd__look *look = user;
	const struct lockd_view *view = NULL;
	struct lockd__pool pool = {0};

	(void)grant;
	look->page.waiter.status = status;
	status = lockd__page_decode(&look->page);
	if (status == LOCKD_OK && (!look->page.reply || look->page.reply->n_locks == 0))
		status = LOCKD_PROTOCOL;
	if (status == LOCKD_OK)
		view = lockd__convert_view(&pool, look->page.reply->locks[0]);
	if (pool.failed)
		status = LOCKD_NO_MEMORY;
	look->done(look->user, status, status == LOCKD_OK ? view : NULL);
	lockd__pool_deinit(&pool);
	lockd__page_deinit(&look->page);
	free(look);
}

static enum lockd_status start(struct lockd_client *client, const char *name, int timeout_ms, lockd_view_fn *done,
			       void *user) {
	struct lockd__request *request;
	struct lockd__look *look;

	if (client->requests >= LOCKD__REQUESTS_MAX)
		return lockd__requests_refuse(client);
	look = malloc(sizeof *look);
	request = look ? lockd__request_new(client, NULL, LOCKD__SHOW, name, NULL) : NULL;
	if (!request) {
		free(look);
		return LOCKD_NO_MEMORY;
	}
	*look = (struct lockd__look){.done = done, .user = user};
	request->group = LOCKD__GROUP_MEMBERS;
	request->as.read.resting = true;
	request->waiter = &look->page.waiter;
	request->done = call_back;
	request->user = look;
	lockd__timeout_set(client, request, lockd__clock_deadline_us(lockd__clock_us(), timeout_ms));
	lockd__request_submit(client, request);
	return LOCKD_OK;
}

enum lockd_status lockd_look_async(struct lockd_client *client, const char *name, int timeout_ms, lockd_view_fn *done,
				   void *user) {
	bool valid = client && done && timeout_ms >= LOCKD_FOREVER && text_is_lock_name(name);
	enum lockd_status status = valid ? lockd__client_enter(client) : LOCKD_MISUSE;

	if (status != LOCKD_OK)
		return status;
	status = start(client, name, timeout_ms, done, user);
	lockd__client_leave(client);
	return status;
}
