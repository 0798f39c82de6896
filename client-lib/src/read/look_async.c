/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/read/look_async.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"
#include "client-lib/src/read/convert.h"
#include "client-lib/src/rpc/page.h"

#include "api/text.h"

#include <stdlib.h>

struct lockd__look {
	TAILQ_ENTRY(lockd__look) link;
	struct lockd_client *client;
	struct lockd__request *request;
	int64_t deadline_us;
	struct lockd__page page; /* its waiter receives the reply */
	lockd_view_fn *done;
	void *user;
};

static void on_end(struct lockd__request *request, enum lockd_status status) {
	struct lockd__look *look = request->user;

	(void)status;
	TAILQ_REMOVE(&look->client->looks.pending, look, link);
}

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

static void schedule(struct lockd_client *client, struct lockd__look *look) {
	struct lockd__looks *looks = &client->looks;
	struct lockd__look *before = TAILQ_LAST(&looks->pending, lockd__look_list);

	while (before && before->deadline_us > look->deadline_us)
		before = TAILQ_PREV(before, lockd__look_list, link);
	if (before)
		TAILQ_INSERT_AFTER(&looks->pending, before, look, link);
	else
		TAILQ_INSERT_HEAD(&looks->pending, look, link);
	if (look->deadline_us < looks->tick_us) {
		looks->tick_us = look->deadline_us;
		lockd__client_kick(client);
	}
}

static enum lockd_status start(const struct lockd__look *call, const char *name) {
	struct lockd_client *client = call->client;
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
	*look = *call;
	look->request = request;
	request->group = LOCKD__GROUP_MEMBERS;
	request->as.read.resting = true;
	request->waiter = &look->page.waiter;
	request->on_end = on_end;
	request->done = call_back;
	request->user = look;
	schedule(client, look);
	lockd__request_submit(client, request);
	return LOCKD_OK;
}

enum lockd_status lockd_look_async(struct lockd_client *client, const char *name, int timeout_ms, lockd_view_fn *done,
				   void *user) {
	const struct lockd__look call = {.client = client,
					 .deadline_us = lockd__clock_deadline_us(lockd__clock_us(), timeout_ms),
					 .done = done,
					 .user = user};
	bool valid = client && done && timeout_ms >= LOCKD_FOREVER && text_is_lock_name(name);
	enum lockd_status status = valid ? lockd__client_enter(client) : LOCKD_MISUSE;

	if (status != LOCKD_OK)
		return status;
	status = start(&call, name);
	lockd__client_leave(client);
	return status;
}

int64_t lockd__looks_tick(struct lockd_client *client, int64_t now_us) {
	struct lockd__looks *looks = &client->looks;
	struct lockd__look *look;

	while ((look = TAILQ_FIRST(&looks->pending)) && look->deadline_us <= now_us)
		(void)lockd__request_abandon(client,
					     look->request); /* finishes a read, with the status for the callback */
	/* An earlier tick time stays, so that consecutive calls do not each wake the I/O thread. */
	if (looks->tick_us <= now_us)
		looks->tick_us = LOCKD__NEVER;
	if (look && look->deadline_us < looks->tick_us)
		looks->tick_us = look->deadline_us;
	return looks->tick_us;
}
