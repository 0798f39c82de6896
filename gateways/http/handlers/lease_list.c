/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/handlers/lease_list.h"
#include "common/system/clock.h"
#include "gateways/base/options.h"
#include "gateways/http/base/usage.h"
#include "gateways/http/protocol/request.h"

#include <assert.h>
#include <lockd/lease.h>
#include <stdlib.h>

/* The results of an entry besides its lease_ms. */
enum { RENEW_ALONE = 0, UNANSWERED = -1 };

/* After an answer, the response waits this long for another, so that a stalled Raft group does not delay the leases of
 * the others. It is below the shortest time after which a package repeats a request. */
enum { STRAGGLER_MS = 200 };

struct entry {
	struct request *request;
	_Atomic int64_t result;
};

struct list {
	atomic_uint n_pending;       /* they share one reference to the request */
	_Atomic int64_t answered_ms; /* of the latest answer; 0: none */
	_Atomic enum lockd_status failure;
	size_t n;
	struct entry entries[];
};

static const struct field entry_fields[] = {
	{"name", FIELD_TEXT, true, 1, LIMIT_NAME_BYTES_MAX},
	{"token", FIELD_ID, true, 0, 0},
	{"request_id", FIELD_TEXT, false, 1, LIMIT_REQUEST_ID_BYTES_MAX},
};

static void end_call(struct request *request) {
	struct list *list = request->state;

	assert(list->n_pending > 0);
	if (--list->n_pending > 0)
		return;
	request_wake(request);
	request_unref(request);
}

/* Returns whether the status concerns this lease, as opposed to the way to the cluster. */
static bool is_answer(enum lockd_status status) {
	return status == LOCKD_OK || status == LOCKD_NOT_HOLDER || status == LOCKD_RECALLED || status == LOCKD_DENIED ||
	       status == LOCKD_INVALID || status == LOCKD_MISUSE;
}

static void on_done(void *user, enum lockd_status status, const struct lockd_lease *lease) {
	struct entry *entry = user;
	struct list *list = entry->request->state;

	if (is_answer(status)) {
		entry->result = status == LOCKD_OK && !lease->recalled ? (int64_t)lease->lease_ms : RENEW_ALONE;
		list->answered_ms = clock_ms();
	} else {
		list->failure = status;
	}
	limit_release(&gateway_limits[USAGE_BATCHED], entry->request->user);
	end_call(entry->request);
}

static void finish(struct request *request) {
	struct list *list = request->state;
	const bool is_complete = list->n_pending == 0; /* read first, because a call ends after its answer */
	const int64_t answered_ms = list->answered_ms;
	const int64_t left_ms = answered_ms ? answered_ms + STRAGGLER_MS - clock_ms() : STRAGGLER_MS;
	json_t *results;

	if (!is_complete && left_ms > 0 && !request->abandoned) {
		request_suspend(request, (int)left_ms, finish);
		return;
	}
	if (!answered_ms) {
		request_fail(request, list->failure, NULL);
		return;
	}
	results = json_array();
	for (size_t i = 0; i < list->n; i++)
		(void)json_array_append_new(results, json_integer(list->entries[i].result));
	if (json_array_size(results) == list->n)
		request_reply(request, json_pack("{s:O}", "leases_ms", results));
	else
		request_fail(request, LOCKD_NO_MEMORY, NULL);
	json_decref(results);
}

static void start_call(struct entry *entry, const json_t *fields) {
	struct request *request = entry->request;
	struct list *list = request->state;
	const struct lockd_lease_change change = {
		.size = sizeof change,
		.name = json_string_value(json_object_get(fields, "name")),
		.token = strtoull(json_string_value(json_object_get(fields, "token")), NULL, 10),
		.flags = LOCKD_LEASE_KEEP_ALIVE,
		.request_id = json_string_value(json_object_get(fields, "request_id")),
	};
	enum lockd_status status;

	if (!limit_take(&gateway_limits[USAGE_BATCHED], request->user)) {
		list->failure = LOCKD_BUSY;
		return;
	}
	list->n_pending++;
	status = lockd_lease_update_async(request->user->client, &change, request->web->options->timeout_ms, on_done,
					  entry);
	if (status)
		on_done(entry, status, NULL);
}

void lease_list_renew(struct request *request) {
	const json_t *leases = json_object_get(request->arguments, "leases");
	const size_t n = json_array_size(leases);
	struct list *list;

	if (request->batch || json_object_size(request->arguments) > 1) {
		request_refuse(request, MHD_HTTP_BAD_REQUEST, "leases",
			       "leases cannot be combined with other fields or be part of a batch; send it alone");
		return;
	}
	if (!request_check_entries(request, "leases", entry_fields, sizeof entry_fields / sizeof *entry_fields))
		return;
	list = request->state = calloc(1, sizeof *list + n * sizeof *list->entries);
	if (!list) {
		request_fail(request, LOCKD_NO_MEMORY, NULL);
		return;
	}
	list->n = n;
	list->n_pending = 1; /* until all calls have started */
	list->failure = LOCKD_DEADLINE;
	(void)request_ref(request);
	(void)lockd_set_batching(request->user->client, true);
	for (size_t i = 0; i < n; i++) {
		list->entries[i] = (struct entry){request, UNANSWERED};
		start_call(&list->entries[i], json_array_get(leases, i));
	}
	(void)lockd_set_batching(request->user->client, false);
	request_suspend(request, STRAGGLER_MS, finish);
	end_call(request);
}
