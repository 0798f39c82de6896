/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/batch.h"
#include "api/buffer.h"
#include "common/system/clock.h"
#include "gateways/base/request_metrics.h"
#include "gateways/http/base/limits.h"
#include "gateways/http/base/usage.h"
#include "gateways/http/scheduler.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

enum {
	HEARTBEAT_MS = 200, /* lets a proxy tell a slow cluster from a frozen gateway */
	PROBE_MS = 10000,
	BLOCK_BYTES = 4096,
};

struct line {
	TAILQ_ENTRY(line) next;
	struct request *request;
	struct task task;
	size_t offset; /* of its answer in the output */
};

TAILQ_HEAD(lines, line);

/* Only the connection's event thread uses a batch. */
struct batch {
	struct request *request; /* counted reference */
	int64_t began_us, written_ms;
	int64_t probe_end_ms; /* 0 unless this is a probe */

	struct buffer output; /* `failed` ends the response */
	size_t n_taken;

	struct lines pending;
	struct lines unsent; /* their answers are in `output` */
	struct line lines[];
};

/* ---- Answers ----------------------------------------------------------------------------------------------------- */

static int append(const char *text, size_t n, void *user) {
	struct batch *batch = user;

	assert(batch->n_taken <= batch->output.n);
	return buffer_append(&batch->output, text, n) ? 0 : -1;
}

static void append_text(struct batch *batch, const char *text) {
	(void)append(text, strlen(text), batch);
}

static void append_answer(struct batch *batch, struct line *line) {
	const struct request *request = line->request;
	char code[16], start[80];

	(void)snprintf(code, sizeof code, "%u", request->status);
	(void)snprintf(start, sizeof start, "{\"index\":%td,\"status\":%s,\"body\":", line - batch->lines, code);
	/* Each line gets one answer, and none of it has been taken. */
	assert(line->offset == 0 && batch->n_taken == 0);
	line->offset = batch->output.n;
	append_text(batch, start);
	if (!request->document || json_dump_callback(request->document, append, batch, JSON_COMPACT) < 0)
		batch->output.failed = true;
	append_text(batch, "}\n");
	request_metrics_add(request->route ? request->route->path : "other", request->caller_left ? "499" : code,
			    batch->began_us);
	TAILQ_INSERT_TAIL(&batch->unsent, line, next);
}

/* The client may have read any answer that libmicrohttpd has taken, and may rely on its grant. Only the other answers
 * count as unsent. */
static void end_lines(struct lines *lines, size_t n_taken) {
	for (struct line *line = TAILQ_FIRST(lines); line; line = TAILQ_NEXT(line, next)) {
		assert(gateway_limits[USAGE_BATCHED].used > 0);
		scheduler_end(&line->task);
		if (line->offset >= n_taken && line->request->on_unsent)
			line->request->on_unsent(line->request);
		limit_release(&gateway_limits[USAGE_BATCHED], line->request->user);
		request_unref(line->request);
	}
	TAILQ_INIT(lines);
}

/* Resumes each line for the same reasons as a request with its own connection. */
static void resume_lines(struct batch *batch) {
	struct request *request = batch->request;
	struct line *line, *following;
	bool interrupted;

	request->disconnected = request_is_disconnected(request);
	interrupted = request->disconnected || request->web->stopping || request->user->removed;
	TAILQ_FOREACH_SAFE (line, &batch->pending, next, following) {
		const bool woken = line->request->woken && atomic_exchange(&line->request->woken, false);

		if ((woken || (interrupted && line->request->route->class == ROUTE_LONG_POLL)) &&
		    scheduler_run(&line->task, line->request)) {
			TAILQ_REMOVE(&batch->pending, line, next);
			append_answer(batch, line);
		}
	}
}

/* libmicrohttpd calls this when it has written everything that the previous call returned. */
static ssize_t write_some(void *user, uint64_t, char *buffer, size_t max) {
	struct batch *batch = user;
	struct request *request = batch->request;
	size_t n;

	while (batch->n_taken == batch->output.n && !batch->output.failed) {
		end_lines(&batch->unsent, batch->n_taken);
		batch->n_taken = batch->output.n = 0;
		if (TAILQ_EMPTY(&batch->pending) && clock_ms() >= batch->probe_end_ms)
			return MHD_CONTENT_READER_END_OF_STREAM;
		/* After a regular end, a proxy that buffers would pass the probe. */
		if (batch->probe_end_ms && request->web->stopping)
			return MHD_CONTENT_READER_END_WITH_ERROR;
		resume_lines(batch);
		if (batch->output.n == 0 && clock_ms() - batch->written_ms >= HEARTBEAT_MS)
			append_text(batch, " ");
		if (batch->output.n == 0 && suspension_begin(&request->suspension, request->connection,
							     batch->written_ms + HEARTBEAT_MS, false))
			return 0;
	}
	if (batch->output.failed)
		return MHD_CONTENT_READER_END_WITH_ERROR;
	n = MIN(max, batch->output.n - batch->n_taken);
	memcpy(buffer, batch->output.bytes + batch->n_taken, n);
	batch->n_taken += n;
	batch->written_ms = clock_ms();
	return (ssize_t)n;
}

static void batch_free(void *user) {
	struct batch *batch = user;

	end_lines(&batch->unsent, batch->n_taken);
	end_lines(&batch->pending, 0);
	if (batch->probe_end_ms)
		limit_release(&gateway_limits[USAGE_REQUESTS], batch->request->user);
	request_unref(batch->request);
	buffer_deinit(&batch->output);
	free(batch);
}

/* ---- Requests ---------------------------------------------------------------------------------------------------- */

/* Finds the first line at or after *offset that is not blank, and moves *offset to its end. Returns NULL if there is
 * none. */
static const char *next_line(const struct request *request, size_t *offset, size_t *ret_n) {
	const char *body = request->body, *end;
	size_t at = *offset;

	if (at == 0 && request->n_body >= 3 && !memcmp(body, "\xef\xbb\xbf", 3))
		at = 3;
	while (at < request->n_body && body[at] && strchr(" \t\r\n", body[at]))
		at++;
	if (at == request->n_body)
		return NULL;
	end = memchr(body + at, '\n', request->n_body - at);
	*offset = end ? (size_t)(end - body) : request->n_body;
	*ret_n = *offset - at;
	return body + at;
}

/* Returns false after setting an error response. */
static bool parse_line(struct request *request, const char *text, size_t n,
		       const struct route *(*find_action)(const char *action)) {
	json_error_t error;
	json_t *line = json_loadb(text, n, JSON_REJECT_DUPLICATES, &error), *body = json_object_get(line, "body");
	const char *action = json_string_value(json_object_get(line, "action"));
	bool valid = false;

	request->route = action ? find_action(action) : NULL;
	if (!line)
		request_refuse(request, MHD_HTTP_BAD_REQUEST, NULL,
			       "the line is not valid JSON: column %d: %s; write each request on one line, in UTF-8",
			       error.column, error.text);
	else if (!action || !body || json_object_size(line) != 2)
		request_refuse(request, MHD_HTTP_BAD_REQUEST, NULL,
			       "each line must be an object with exactly the fields action and body");
	else if (!request->route)
		request_refuse(request, MHD_HTTP_BAD_REQUEST, "action",
			       "unknown action %s; use acquire, renew or release", action);
	else
		valid = request_take_object(request, json_incref(body));
	json_decref(line);
	return valid;
}

/* Returns false after setting an error response. */
static bool admit(struct request *request, size_t n_lines) {
	struct limit *batched = &gateway_limits[USAGE_BATCHED];

	if (n_lines > WEB_BATCH_LINES_MAX) {
		request_refuse(request, MHD_HTTP_CONTENT_TOO_LARGE, NULL,
			       "the batch has %zu requests; the maximum is %d, so split it", n_lines,
			       WEB_BATCH_LINES_MAX);
	} else if (request_flag(request, "probe") && n_lines > 0) {
		request_refuse(request, MHD_HTTP_BAD_REQUEST, "probe", "a probe must have an empty body");
	} else if (n_lines > 0 && !limit_admits(batched, request->user, batched->used, (unsigned)n_lines)) {
		limit_note_reached(batched, request->user, NULL);
		request_fail_with(
			request, LOCKD_BUSY, NULL,
			"lockd-web is overloaded: too many batched requests are pending; send single requests");
	} else if (request_flag(request, "probe") && !limit_take(&gateway_limits[USAGE_REQUESTS], request->user)) {
		request_fail_with(request, LOCKD_BUSY, NULL,
				  "lockd-web is overloaded: too many requests are pending; retry later");
	} else {
		return true;
	}
	return false;
}

/* Returns NULL after setting an error response. Otherwise the request's response owns the batch. */
static struct batch *batch_new(struct request *request, size_t n_lines) {
	struct batch *batch = calloc(1, sizeof *batch + MIN(n_lines, WEB_BATCH_LINES_MAX) * sizeof *batch->lines);
	struct MHD_Response *response;

	if (!batch)
		request_fail(request, LOCKD_NO_MEMORY, NULL);
	if (!batch || !admit(request, n_lines)) {
		free(batch);
		return NULL;
	}
	batch->request = request_ref(request);
	batch->began_us = request_metrics_now_us();
	batch->probe_end_ms = request_flag(request, "probe") ? clock_ms() + PROBE_MS : 0;
	TAILQ_INIT(&batch->pending);
	TAILQ_INIT(&batch->unsent);
	response = MHD_create_response_from_callback(MHD_SIZE_UNKNOWN, BLOCK_BYTES, write_some, batch, batch_free);
	if (!response) {
		request_fail(request, LOCKD_NO_MEMORY, NULL);
		batch_free(batch);
		return NULL;
	}
	request_stream(request, response, "application/jsonl");
	return batch;
}

void batch_start(struct request *request, const struct route *(*find_action)(const char *action)) {
	size_t n_lines = 0, offset = 0, n;
	char acknowledgement[48];
	struct batch *batch;
	const char *text;

	while (next_line(request, &offset, &n))
		n_lines++;
	batch = batch_new(request, n_lines);
	if (!batch)
		return;
	(void)snprintf(acknowledgement, sizeof acknowledgement, "{\"accepted\":%zu}\n", n_lines);
	append_text(batch, acknowledgement);
	request_watch_connection(request);
	request->disconnected = request_is_disconnected(request);

	/* The lines share one write to the leader, and so one TLS record and usually one commit. */
	(void)lockd_set_batching(request->user->client, n_lines > 1);
	offset = 0;
	for (struct line *line = batch->lines; (text = next_line(request, &offset, &n)); line++) {
		assert(line < batch->lines + MIN(n_lines, WEB_BATCH_LINES_MAX));
		line->request = request_new_in_batch(request);
		if (!line->request) {
			batch->output.failed = true;
			break;
		}
		limit_add(&gateway_limits[USAGE_BATCHED], request->user);
		if (parse_line(line->request, text, n, find_action) && !scheduler_run(&line->task, line->request))
			TAILQ_INSERT_TAIL(&batch->pending, line, next);
		else
			append_answer(batch, line);
	}
	(void)lockd_set_batching(request->user->client, false);
}
