/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/redis/pipeline.h"
#include "common/system/clock.h"

#include <stdlib.h>
#include <string.h>

struct stage {
	TAILQ_ENTRY(stage) link;
	struct execution execution;
	bool runs_alone;
	bool blocked;            /* an earlier request on its key has not finished */
	struct stage *successor; /* the next request on its key, or NULL */
	char request[];
};

void pipeline_init(struct pipeline *pipeline) {
	*pipeline = (struct pipeline){0};
	TAILQ_INIT(&pipeline->stages);
}

static void remove_stage(struct pipeline *pipeline, struct stage *stage) {
	TAILQ_REMOVE(&pipeline->stages, stage, link);
	pipeline->n--;
	pipeline->request_bytes -= stage->execution.request.n;
	pipeline->reply_bytes -= stage->execution.reply.buffer.n;
	execution_deinit(&stage->execution);
	free(stage);
}

void pipeline_deinit(struct pipeline *pipeline) {
	struct stage *stage, *next;

	TAILQ_FOREACH_SAFE (stage, &pipeline->stages, link, next)
		remove_stage(pipeline, stage);
}

static bool has_room_for_replies(const struct pipeline *pipeline) {
	return pipeline->reply_bytes < REDIS_OUTPUT_BYTES_HIGH;
}

bool pipeline_accepts(const struct pipeline *pipeline, const struct client *client, const struct request *request) {
	if (pipeline->n == 0)
		return true;
	return pipeline->n < REDIS_OVERLAPPING_MAX && has_room_for_replies(pipeline) &&
	       pipeline->request_bytes + request->bytes <= REDIS_REQUEST_BYTES_MAX &&
	       !TAILQ_LAST(&pipeline->stages, stages)->runs_alone && command_can_overlap(client, request);
}

static bool can_continue(const struct pipeline *pipeline, const struct stage *stage) {
	if (stage->execution.finished || stage->execution.pending > 0 || stage->blocked)
		return false;
	return stage == TAILQ_FIRST(&pipeline->stages) || (!stage->runs_alone && has_room_for_replies(pipeline));
}

static void continue_stage(struct pipeline *pipeline, struct stage *stage) {
	pipeline->reply_bytes -= stage->execution.reply.buffer.n;
	execution_run(&stage->execution);
	pipeline->reply_bytes += stage->execution.reply.buffer.n;
	if (!stage->execution.finished || !stage->successor)
		return;
	execution_share_read(&stage->execution, &stage->successor->execution);
	stage->successor->blocked = false;
}

/* Makes the new last stage wait for the latest unfinished one with the same key. */
static void order_by_key(struct stage *stage) {
	const char *name = stage->execution.transaction.keys[0]->name;

	for (struct stage *earlier = stage; (earlier = TAILQ_PREV(earlier, stages, link));) {
		if (!earlier->execution.finished && !strcmp(earlier->execution.transaction.keys[0]->name, name)) {
			earlier->successor = stage;
			stage->blocked = true;
			return;
		}
	}
}

bool pipeline_add(struct pipeline *pipeline, struct origin *origin, const struct request *request, const char *input) {
	struct stage *stage = malloc(sizeof *stage + request->bytes);

	if (!stage)
		return false;
	memcpy(stage->request, input, request->bytes);
	stage->runs_alone = !command_can_overlap(&origin->client, request);
	stage->blocked = false;
	stage->successor = NULL;
	execution_init(&stage->execution, origin, (struct slice){stage->request, request->bytes});
	/* A deferred script has not revealed its key. */
	stage->runs_alone = !stage->execution.finished && (stage->runs_alone || stage->execution.transaction.deferred ||
							   stage->execution.transaction.n_keys > 1);
	TAILQ_INSERT_TAIL(&pipeline->stages, stage, link);
	pipeline->n++;
	pipeline->request_bytes += request->bytes;
	pipeline->reply_bytes += stage->execution.reply.buffer.n;
	if (!stage->execution.finished && !stage->runs_alone)
		order_by_key(stage);
	if (can_continue(pipeline, stage))
		continue_stage(pipeline, stage);
	return true;
}

bool pipeline_run(struct pipeline *pipeline, int64_t end_ms) {
	struct stage *stage;

	TAILQ_FOREACH (stage, &pipeline->stages, link) {
		if (!can_continue(pipeline, stage))
			continue;
		continue_stage(pipeline, stage);
		if (clock_ms() > end_ms)
			return true;
	}
	return false;
}

bool pipeline_take_reply(struct pipeline *pipeline, struct buffer *output) {
	struct stage *stage = TAILQ_FIRST(&pipeline->stages);

	if (!stage || !stage->execution.finished)
		return false;
	buffer_append(output, stage->execution.reply.buffer.bytes, stage->execution.reply.buffer.n);
	output->failed |= stage->execution.reply.buffer.failed;
	remove_stage(pipeline, stage);
	return true;
}

bool pipeline_is_waiting(const struct pipeline *pipeline) {
	const struct stage *stage;

	TAILQ_FOREACH (stage, &pipeline->stages, link)
		if (stage->execution.pending > 0)
			return true;
	return false;
}
