/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/write/grant_log.h"

#include "lockd/node/replica.h"
#include "lockd/state/locks/grant_record.h"
#include "lockd/state/shard/recovery.h"

#include <inttypes.h>

static void write_record(struct replica *replica, uint64_t number, const struct grant_record *record) {
	const struct state_event *event = &record->event;
	const bool released = event->kind == STATE_RELEASED;
	const bool is_repeated = number <= replica->grant_log.inherited; /* and perhaps applied only at the takeover */
	struct deed line;

	line.n = 0;
	audit_log_add(&line, "event=%s", event->kind == STATE_GRANTED ? "grant" : "grant-end");
	audit_log_add_field(&line, "lock", event->name);
	audit_log_add(&line, " token=%" PRIu64, event->token);
	if (event->cause != STATE_CAUSE_NONE)
		audit_log_add(&line, " cause=%s", state_cause_name(event->cause));
	else if (event->kind != STATE_GRANTED)
		audit_log_add(&line, " cause=%s", released ? "released" : "expired");
	if (event->kind != STATE_GRANTED)
		audit_log_add(&line, " released=%s", released ? "yes" : "no");
	audit_log_add_holder(replica, &line, &record->holder);
	audit_log_add(&line, " number=%" PRIu64 " revision=%" PRIu64 " %s=%" PRIu64 "%s", number, event->revision,
		      is_repeated || event->revision >> 16 <= replica->replayed_to ? "min_age_ms" : "age_ms",
		      (replica->node->clocks.boot - event->applied_us) / 1000, is_repeated ? " repeated=yes" : "");
	turn_trace(&replica->node->turn, replica->group, line.text);
}

static void write_batch(struct replica *replica, uint64_t last) {
	const struct grant_records *records = state_get_grant_records(replica->state);
	struct grant_log *log = &replica->grant_log;

	if (log->queued < last - records->kept) {
		TURN_TRACE(&replica->node->turn, replica->group,
			   "event=grant-gap first=%" PRIu64 " last=%" PRIu64 " cause=%s", log->queued + 1,
			   last - records->kept,
			   records->kept == GRANT_RECORDS_MAX ? "overflow" : "restart-or-snapshot");
		log->queued = last - records->kept;
	}
	for (size_t n = GRANT_LOG_BATCH_LINES / replica->node->n_replicas; n > 0 && log->queued < last; n--) {
		log->queued++;
		write_record(replica, log->queued, records->ring[log->queued % GRANT_RECORDS_MAX]);
	}
}

void grant_log_take_over(struct replica *replica) {
	const uint64_t last = state_get_group(replica->state)->grant_records;
	const uint64_t written = replica->grant_log.written < last ? replica->grant_log.written : last;

	replica->grant_log = (struct grant_log){.written = written, .queued = written, .inherited = last};
	/* A recovery can lose committed entries. The numbers of their records are unknown, and are used again. */
	if (state_waiting_period_ms(replica->state) > 0 &&
	    (last > 0 || state_get_grant_records(replica->state)->n_prefixes > 0))
		TURN_TRACE(&replica->node->turn, replica->group, "event=grant-gap first=%" PRIu64 " cause=recovery",
			   last + 1);
}

void grant_log_advance(struct node *node) {
	if (node->log_pending)
		return;
	for (size_t i = 0; i < node->n_replicas; i++) {
		struct replica *replica = node->replicas[i];
		const uint64_t last = state_get_group(replica->state)->grant_records;

		if (!replica->ready)
			continue;
		replica->grant_log.written = replica->grant_log.queued;
		if (replica->grant_log.queued < last) {
			write_batch(replica, last);
			node->log_pending = true;
		}
	}
}
