/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/rpc/request_kind.h"

#include "client-lib/src/client.h"
#include "client-lib/src/rpc/message.h"

#include "api/slot.h"

#include <stdlib.h>
#include <string.h>

void lockd__draw_session_nonce(uint8_t nonce[LIMIT_NONCE_BYTES]) {
	lockd__driver_random(nonce, LIMIT_NONCE_BYTES);
	slot_mark_nonce(nonce);
}

static void adopt_minimum_ttl(const struct lockd__request *request) {
	struct lockd_session *session = request->session;
	uint32_t ttl_ms_min = request->connection->node->ttl_ms_min;

	if (session->default_ttl && session->ttl_ms < ttl_ms_min)
		session->ttl_ms = ttl_ms_min;
}

/* A retry finds the session that an earlier transmission opened, whose lease counts from that transmission. After a
 * quarter of the TTL, a session with a new nonce is better. The first one holds nothing and expires. */
static void prepare_open(struct lockd__request *request, int64_t now_us) {
	adopt_minimum_ttl(request);
	if (request->slot != LOCKD__NO_SLOT) {
		/* A migrated session has a fixed nonce, and every reply renews it. */
		memcpy(request->as.open.nonce, request->session->nonce, sizeof request->as.open.nonce);
		request->as.open.nonce_us = now_us;
	} else if (!request->as.open.nonce_us ||
		   now_us - request->as.open.nonce_us >= (int64_t)request->session->ttl_ms * 1000 / 4) {
		lockd__draw_session_nonce(request->as.open.nonce);
		request->as.open.nonce_us = now_us;
	}
}

/* Only the same nonce finds locks that an earlier transmission inherited. Every reply renews the session. */
static void prepare_inherit(struct lockd__request *request, int64_t now_us) {
	adopt_minimum_ttl(request);
	if (!request->as.open.nonce_us)
		lockd__draw_session_nonce(request->as.open.nonce);
	request->as.open.nonce_us = now_us;
}

static void prepare_transfer(struct lockd__request *request, int64_t now_us) {
	(void)now_us;
	if (!request->in_doubt)
		request->as.transfer.leader_node = request->home->leader.node;
}

static void deinit_close(struct lockd__request *request) {
	free(request->as.close.leavings);
	free(request->as.close.cooldowns);
}

static void deinit_acquire(struct lockd__request *request) {
	if (request->as.acquire.spare)
		lockd__request_free(request->as.acquire.spare);
	free(request->as.acquire.stages);
}

static void deinit_read(struct lockd__request *request) {
	free(request->as.read.after);
}

const struct lockd__request_type lockd__request_types[LOCKD__REQUEST_KINDS] = {
	[LOCKD__OPEN] = {.prepare = prepare_open, .send = lockd__send_open, .opens = true},
	[LOCKD__INHERIT] = {.prepare = prepare_inherit, .send = lockd__send_inherit, .opens = true},
	[LOCKD__CLOSE] = {.send = lockd__send_close,
			  .deinit = deinit_close,
			  .on_timeout = LOCKD__CONTINUE,
			  .closes = true},
	[LOCKD__DETACH] = {.send = lockd__send_close,
			   .deinit = deinit_close,
			   .on_timeout = LOCKD__CONTINUE,
			   .closes = true},
	[LOCKD__ACQUIRE] = {.send = lockd__send_acquire, .deinit = deinit_acquire, .on_timeout = LOCKD__UNDO},
	[LOCKD__CANCEL] = {.send = lockd__send_cancel},
	[LOCKD__RELEASE] = {.send = lockd__send_release, .on_timeout = LOCKD__CONTINUE},
	[LOCKD__COMMAND] = {.send = lockd__send_prebuilt, .on_timeout = LOCKD__CONTINUE_IF_SENT},
	[LOCKD__LIST] = {.send = lockd__send_list, .deinit = deinit_read, .spans_group = true, .returns_data = true},
	[LOCKD__SHOW] = {.send = lockd__send_show, .deinit = deinit_read, .returns_data = true},
	[LOCKD__SESSIONS] = {.send = lockd__send_sessions, .spans_group = true, .returns_data = true},
	[LOCKD__STATUS] = {.send = lockd__send_status, .returns_data = true},
	[LOCKD__QUERY] = {.send = lockd__send_prebuilt, .returns_data = true, .is_admin = true},
	[LOCKD__CHANGE_MEMBERS] = {.send = lockd__send_changes, .patient = true, .is_admin = true},
	[LOCKD__TRANSFER_LEADER] = {.prepare = prepare_transfer,
				    .send = lockd__send_transfer,
				    .patient = true,
				    .is_admin = true},
	[LOCKD__BACKUP] = {.send = lockd__send_backup, .spans_group = true, .returns_data = true, .patient = true},
	[LOCKD__ORDER] = {.send = lockd__send_prebuilt, .is_admin = true},
	[LOCKD__LEASE] = {.send = lockd__send_lease},
};
