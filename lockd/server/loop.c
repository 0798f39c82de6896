/* SPDX-License-Identifier: Apache-2.0 */
#include "api/log_quote.h"
#include "cluster_check.h"
#include "lockd/io/system/clock.h"
#include "lockd/io/logging/fatal.h"
#include "common/log/log.h"
#include "common/log/log_queue.h"
#include "lockd/io/system/notify.h"
#include "lockd/peers/proxy.h"
#include "lockd/peers/peer_auth.h"
#include "loop_state.h"
#include "lockd/server/monitoring/survey.h"
#include "superseded.h"

#include <stdlib.h>
#include <string.h>

enum {
	SURVEY_MS_MIN = 100,  /* between two surveys, while there is something to do … */
	SURVEY_MS_MAX = 1000, /* … and while there is not */
	/* A removed node's proxied clients stay for this long, because one may await the result of the removal. */
	REMOVED_PROXY_MS = 5000,
};

/* ---- Input --------------------------------------------------------------------------------------------------------
 */

static void on_accepted(struct loop *loop, struct listener_accept *accept) {
	if (accept->stream) {
		if (loop->stage == STAGE_CLOSING)
			nng_stream_free(accept->stream);
		else if (accept->listener == &loop->peer_listener)
			peers_accept(&loop->peers, accept->stream);
		else
			client_connections_accept(&loop->clients, accept->stream);
	}
	listener_rearm(accept->listener, accept, loop->clocks.mono);
}

static void on_frames(struct loop *loop, struct connection_batch *batch) {
	connection_take_batch(batch);
	if (connection_carries_client(batch->connection))
		client_connections_frames(&loop->clients, batch, &loop->events);
	else
		peers_frames(&loop->peers, batch, &loop->events);
}

static void on_drained(struct loop *loop, struct connection *connection) {
	if (connection_carries_client(connection))
		client_connections_drained(&loop->clients, connection, &loop->events);
	else
		peers_drained(&loop->peers, connection);
}

static void on_closed(struct loop *loop, struct connection *connection) {
	if (connection_carries_client(connection))
		client_connections_closed(&loop->clients, connection, &loop->events);
	else
		peers_closed(&loop->peers, connection, &loop->events);
}

static void on_saved(struct loop *loop, struct storage_report *report) {
	if (report->outcome == STORAGE_BLOCKED) {
		events_add(&loop->events, NODE_SAVE_BLOCKED);
		loop->full_since = loop->clocks.mono;
	} else if (report->outcome == STORAGE_UNBLOCKED) {
		events_add(&loop->events, NODE_SAVE_UNBLOCKED);
		loop->full_since = 0;
	}
	for (uint32_t i = 0; i < report->n; i++) {
		struct node_event *event = events_add(&loop->events, NODE_SAVED);

		event->group = report->durable[i].group;
		event->seq = report->durable[i].seq;
	}
	free(report);
}

static void on_checkpointed(struct loop *loop, struct checkpointer_job *job) {
	struct node_event *event = events_add(&loop->events, NODE_CHECKPOINTED);

	event->group = job->checkpoint.group;
	event->index = job->checkpoint.index;
	event->ok = job->result == 0;
	free(job);
}

static void on_disk_probed(struct loop *loop, struct disk_report *report) {
	events_add(&loop->events, NODE_DISK_CONDITION)->condition = report->condition;
	if (report->requested)
		events_add(&loop->events, NODE_DISK_PROBED);
	loop->ignored_settings.data_missing = report->condition == QUORUM_DATA_MISSING;
	loop->ignored_settings.due = 0;
	free(report);
}

/* The offer is adopted first, so the checks close every connection that it revokes before it is sent. */
static void on_secured(struct loop *loop, struct inbox_item *item) {
	crl_exchange_adopt_offer(&loop->revocations.exchange);
	client_connections_check_all(&loop->clients);
	passport_check_all(&loop->peers);
	loop->tls_report.due = 0;
	free(item);
}

static void on_stop(struct loop *loop) {
	notify_send(NOTIFY_STOPPING);
	events_add(&loop->events, NODE_STOP);
	loop->stage = STAGE_STOPPING;
	loop->stage_until = loop->clocks.mono + LOOP_STOP_MS_MAX * 1000;
}

/* Before anything else of these connections is handled. */
static void take_passages(struct loop *loop) {
	struct passage *passage;

	while ((passage = passing_next(&loop->peers)))
		passing_end(&loop->peers, passage, client_connections_join(&loop->clients, passage));
}

static bool is_deferred(struct loop *loop, struct inbox_item *item) {
	const struct connection_batch *batch = item->kind == INBOX_FRAMES ? (struct connection_batch *)item : NULL;
	struct connection *connection;

	if (!batch && item->kind != INBOX_CLOSED)
		return false;
	connection = batch ? batch->connection : connection_of_closed(item);
	return connection_carries_client(connection) &&
	       client_connections_defer(&loop->clients, connection, batch ? batch->n : 0);
}

/* Batches stay in the list: their bytes are borrowed by events. */
static void dispatch(struct loop *loop, struct inbox_list *taken) {
	struct inbox_item *item;

	take_passages(loop);
	STAILQ_CONCAT(&loop->deferred, taken);
	STAILQ_CONCAT(taken, &loop->deferred);
	while ((item = STAILQ_FIRST(taken))) {
		STAILQ_REMOVE_HEAD(taken, next);
		if (is_deferred(loop, item)) {
			STAILQ_INSERT_TAIL(&loop->deferred, item, next);
			continue;
		}
		switch (item->kind) {
		case INBOX_ACCEPTED: on_accepted(loop, listener_accept_of(item)); break;
		case INBOX_DIALLED: peers_dialled(&loop->peers, dialler_of(item)); break;
		case INBOX_FRAMES:
			on_frames(loop, (struct connection_batch *)item);
			STAILQ_INSERT_TAIL(&loop->items, item, next);
			break;
		case INBOX_DRAINED: on_drained(loop, connection_of_drained(item)); break;
		case INBOX_CLOSED: on_closed(loop, connection_of_closed(item)); break;
		case INBOX_SAVED: on_saved(loop, storage_report_of(item)); break;
		case INBOX_CHECKPOINTED: on_checkpointed(loop, checkpointer_job_of(item)); break;
		case INBOX_SNAPSHOT_CUT:
		case INBOX_SNAPSHOT_READ: peers_snapshot_job(&loop->peers, checkpointer_job_of(item)); break;
		case INBOX_BACKUP_CUT:
		case INBOX_BACKUP_READ:
			backup_files_job(checkpointer_job_of(item), &loop->events);
			break;
		case INBOX_DISK_PROBED: on_disk_probed(loop, (struct disk_report *)item); break;
		case INBOX_SECURED: on_secured(loop, item); break;
		case INBOX_STOP: on_stop(loop); break;
		}
		take_passages(loop);
	}
}

static void forget_turn(struct loop *loop) {
	struct inbox_item *item;

	while ((item = STAILQ_FIRST(&loop->items))) {
		STAILQ_REMOVE_HEAD(&loop->items, next);
		blocks_give(&loop->inbox.blocks, item);
	}
	backup_files_end_turn(&loop->backups);
	events_clear(&loop->events);
}

/* ---- Effects ------------------------------------------------------------------------------------------------------
 */

static void hand_to_storage(struct loop *loop, const struct node_effects *effects) {
	const struct snapshot_receive *staged = loop->peers.staged;

	for (size_t i = 0; i < effects->n_saves; i++)
		storage_save(loop->storage, &effects->saves[i], staged ? staged->bytes : NULL,
			     staged ? staged->n_max : 0, loop->clocks.mono);
}

static void hand_to_checkpointer(struct loop *loop, const struct node_effects *effects) {
	struct checkpointer_job *job;

	if (!effects->checkpoint)
		return;
	job = fatal_alloc(sizeof *job);
	job->item.kind = INBOX_CHECKPOINTED;
	job->checkpoint = *effects->checkpoint;
	checkpointer_add(loop->checkpointer, job);
}

/* A node that has just been let in learns the times of the cluster with its first entry. */
static void on_members(struct loop *loop) {
	struct loop_error error;

	if (fit_timing(loop, &error) < 0)
		fatal_stop("reason=\"%s\"", error.text);
	peers_follow_members(&loop->peers);
	loop->proxies_due = loop->clocks.mono + REMOVED_PROXY_MS * 1000;
}

static void check_proxies(struct loop *loop) {
	if (loop->proxies_due == 0 || loop->clocks.mono < loop->proxies_due)
		return;
	loop->proxies_due = 0;
	client_connections_check_proxies(&loop->clients, &loop->peers);
}

static void send_to_client(struct loop *loop, const struct node_client_frame *frame) {
	struct node_visitor visitor;

	if (frame->toward == 0) {
		client_connections_send(&loop->clients, frame);
	} else if (client_connections_pass_on(&loop->clients, frame, &visitor)) {
		passing_begin(&loop->peers, frame->toward, frame->connection, &visitor);
		take_passages(loop);
	}
}

/* Saves go first: our own disk works while the peers get the entries. Each connection is flushed once. */
static void execute(struct loop *loop, const struct node_effects *effects) {
	bool awaits_log = false;

	if (effects->fatal)
		fatal_stop("reason=\"%s\"", effects->fatal);

	if (effects->members_changed)
		on_members(loop);
	hand_to_storage(loop, effects);
	for (size_t i = 0; i < effects->n_peer_frames; i++)
		peers_send(&loop->peers, &effects->peer_frames[i]);
	peers_flush(&loop->peers);

	/* Before the answers: a node that is killed in between must not have confirmed what its audit trail lacks.
	 * Grant records need no wait, because the next leader repeats them. */
	for (size_t i = 0; i < effects->n_traces; i++) {
		awaits_log |= !log_is_grant_record(effects->traces[i].text);
		if (effects->traces[i].group <= NODE_GROUP_MEMBERS)
			log_event("%s", effects->traces[i].text);
		else
			log_event("%s group=%u", effects->traces[i].text, effects->traces[i].group);
	}
	if (awaits_log)
		log_queue_wait();
	loop->log_pending = effects->log_pending;
	for (size_t i = 0; i < effects->n_client_frames; i++)
		send_to_client(loop, &effects->client_frames[i]);
	client_connections_flush(&loop->clients);

	if (effects->probe_disk)
		disk_probe_request(loop->disk_probe);
	hand_to_checkpointer(loop, effects);
	for (size_t i = 0; i < effects->n_snapshots; i++)
		peers_send_snapshot(&loop->peers, &effects->snapshots[i]);
	for (size_t i = 0; i < effects->n_backups; i++)
		backup_files_execute(&loop->backups, &effects->backups[i]);
	if (effects->staged_done)
		peers_staged_done(&loop->peers);
	loop->node_stopped = loop->node_stopped || effects->stopped;
}

/* The folder is left as it is: if the node that runs is gone one day, this copy may be all there is. */
static void stop_as_copy(const struct loop *loop) {
	fatal_stop("reason=\"%s; run 'lockd reset' for %s on this machine. To add this machine to the cluster, give "
		   "it a new node ID\"",
		   loop->peers.accusation, loop->config.data);
}

/* The folder is marked, since nobody who could say it again may be up at the next start. */
static void stop_as_old_copy(const struct loop *loop) {
	struct store_error error;

	if (store_condemn(loop->store, loop->peers.accusation, &error) != 0)
		log_error("cannot mark the data directory as rolled back; do not restart the node with this directory: "
			  "reason=\"%s\"",
			  error.text);
	fatal_stop(
		"reason=\"%s; run 'lockd reset' for %s. If node %u now runs on another machine, do nothing more. "
		"Otherwise, run 'lockctl cluster remove %u', then add the node again\"",
		loop->peers.accusation, loop->config.data, loop->config.node.node, loop->config.node.node);
}

/* ---- Turn ---------------------------------------------------------------------------------------------------------
 */

static raft_usec earlier(raft_usec a, raft_usec b) {
	return a < b ? a : b;
}

static void tell_cover(struct loop *loop) {
	enum security_mode mode = security_get_mode(&loop->security);
	struct tls_report *report = &loop->tls_report;

	tls_report_tick(report, &loop->security, loop->node, loop->clocks.mono);
	backup_status_tick(&loop->backup_status, loop->clocks.mono);
	ignored_settings_tick(&loop->ignored_settings, loop->node, &loop->peers, loop->clocks.mono);
	node_set_cover(loop->node, &(struct node_cover){.tls = config_tls_name(mode),
							.open = loop->reachable && mode != SECURITY_REQUIRE,
							.backup_failed = loop->backup_status.failed,
							.long_iteration_ms = loop->iterations.longest_ms,
							.long_iteration_work = loop->iterations.longest_work,
							.ignored_settings = loop->ignored_settings.warnings,
							.plain_nodes = passport_count_open(&loop->peers),
							.files = report->enabled ? &report->files : NULL});
}

/* The clocks are read behind the inbox: a clock read before it would start promises too early. */
static void turn(struct loop *loop) {
	struct node_effects effects;
	struct raft_clocks node_clocks;
	struct inbox_list taken;
	raft_usec deadline, raw;
	bool overfull;

	inbox_take(&loop->inbox, &taken, &overfull);
	raw = clock_raw();
	clock_read(&loop->clocks);
	node_clocks = clock_slew_remove(&loop->slew, raw, loop->clocks, clock_raw());
	iterations_begin(&loop->iterations, loop->clocks.mono);
	peers_tick(&loop->peers, loop->clocks.mono, &loop->events);
	client_connections_tick(&loop->clients, loop->clocks.mono);
	check_proxies(loop);
	dispatch(loop, &taken);
	client_connections_tell_stalled(&loop->clients, &loop->events);
	if (loop->peers.accusation[0] && loop->peers.copied)
		stop_as_copy(loop);
	else if (loop->peers.accusation[0])
		stop_as_old_copy(loop);
	if (loop->peers.superseded && !loop->superseded)
		superseded_begin(loop);
	else if (loop->peers.undone_is_unsaved)
		superseded_save_undo(loop);
	founding_tick(&loop->founding, &loop->peers, &loop->events);

	tell_cover(loop);
	if (loop->log_pending && log_queue_is_idle())
		events_add(&loop->events, NODE_LOG_WRITTEN);

	node_step(loop->node, &node_clocks, loop->events.all, loop->events.n, &effects);
	execute(loop, &effects);
	iterations_end(&loop->iterations, &loop->config.node.timing, &loop->events, &effects);

	forget_turn(loop);
	if (overfull) {
		peers_resume(&loop->peers);
		client_connections_resume(&loop->clients);
	}
	loop->peer_listener.held = peers_are_full(&loop->peers);
	loop->client_listener.held = loop->local_listener.held = client_connections_are_full(&loop->clients);
	deadline = earlier(effects.deadline, UINT64_MAX - loop->slew.gained) + loop->slew.gained;
	deadline = earlier(deadline, client_connections_deadline(&loop->clients));
	if (!STAILQ_EMPTY(&loop->deferred))
		deadline = loop->clocks.mono;
	deadline = earlier(deadline, peers_deadline(&loop->peers));
	deadline = earlier(deadline, loop->tls_report.due);
	if (loop->proxies_due > 0)
		deadline = earlier(deadline, loop->proxies_due);
	deadline = earlier(deadline, listener_tick(&loop->peer_listener, loop->clocks.mono));
	deadline = earlier(deadline, listener_tick(&loop->local_listener, loop->clocks.mono));
	loop->deadline = earlier(deadline, listener_tick(&loop->client_listener, loop->clocks.mono));
}

static bool is_serving(const struct loop *loop) {
	struct raft_status status;

	if (loop->peers.table.n > 0)
		return true;
	if (node_is_blank(loop->node))
		return false;
	raft_get_status(node_raft(loop->node, NODE_GROUP_MEMBERS), &status);
	return status.role == RAFT_LEADER && status.commit >= status.term_start;
}

/* A node that needs others, to found a cluster, to be let in or to elect, is ready as soon as it listens; one that is
 * alone when it serves. */
static void tell_ready(struct loop *loop) {
	if (loop->ready || !is_serving(loop))
		return;
	loop->ready = true;
	notify_send(NOTIFY_READY);
	log_info("ready: node=%u", loop->config.node.node);
}

/* It has everything up to the entry that has put its store in the place of the damaged one. */
static void tell_restored(struct loop *loop) {
	struct raft_status status;
	raft_index admitted;

	if (!loop->restoring || node_is_blank(loop->node) || !fit_find_self(loop, &admitted))
		return;
	raft_get_status(node_raft(loop->node, NODE_GROUP_MEMBERS), &status);
	if (status.leader == 0 || status.commit < admitted)
		return;
	loop->restoring = false;
	log_info("restored: caught up by node %u: node=%u commit=%llu", status.leader, loop->config.node.node,
		 (unsigned long long)status.commit);
}

static void tell_alive(struct loop *loop) {
	if (loop->watchdog.allowed == 0)
		return;
	if (watchdog_is_due(&loop->watchdog, loop->clocks.mono, storage_waits_since(loop->storage)))
		notify_send(NOTIFY_ALIVE);
	loop->deadline = earlier(loop->deadline, watchdog_deadline(&loop->watchdog, loop->clocks.mono));
}

static void log_labels(struct loop *loop, const struct node_tally *tally) {
	char quoted[2 * LIMIT_PRINCIPAL_BYTES_MAX];

	while (loop->labels_logged < tally->n_principals && !loop->config.metrics_principals) {
		const char *name = tally->principals[loop->labels_logged++].name;

		if (name[0])
			log_info("event=metric-label principal=%zu who=\"%s\"", loop->labels_logged,
				 log_quote(name, strlen(name), sizeof quoted, quoted));
	}
}

void loop_publish_survey(struct loop *loop) {
	struct survey survey;

	survey_take(loop->config.node.node, loop->node, &loop->peers, &loop->clients, &survey);
	survey.stopping = loop->stage != STAGE_SERVING;
	survey.superseded = loop->superseded;
	survey.backup_failed = loop->backup_status.failed;
	survey.config_rejected = loop->config_rejected;
	survey.taken = loop->clocks.mono;
	survey.clock_gained = loop->slew.gained;
	survey.full_since = loop->full_since;
	survey.owed_since = storage_waits_since(loop->storage);
	survey.tls.enabled = security_get_validity(&loop->security, &survey.tls.validity);
	survey.tls.reload_failed = loop->security.reload_failed;
	survey.tls.now = (int64_t)(clock_wall() / 1000000);
	survey.tls.clients = loop->tls_report.clients;
	survey.names_principals = loop->config.metrics_principals;
	survey.iterations = loop->iterations.durations;
	log_labels(loop, &survey.tally);
	web_publish(loop->web, &survey);
	loop->surveyed_at = loop->clocks.mono;
}

/* A turn that is left out is made up for, so that a node that falls silent does not look busy for ever. */
static void tell_watchers(struct loop *loop) {
	raft_usec due = loop->surveyed_at + SURVEY_MS_MIN * 1000;

	if (!loop->web)
		return;
	if (due <= loop->clocks.mono) {
		loop_publish_survey(loop);
		due = loop->surveyed_at + SURVEY_MS_MAX * 1000;
	}
	loop->deadline = earlier(loop->deadline, due);
}

static void begin_closing(struct loop *loop) {
	if (!loop->node_stopped)
		log_warning("shutdown timed out with work pending: waited_ms=%d", LOOP_STOP_MS_MAX);
	loop->stage = STAGE_CLOSING;
	loop->stage_until = loop->clocks.mono + LOOP_STOP_MS_MAX * 1000;
	listener_close(&loop->peer_listener);
	listener_close(&loop->client_listener);
	if (loop->local_listener.listener)
		listener_close(&loop->local_listener);
	client_connections_finish(&loop->clients);
	peers_finish(&loop->peers);
}

static bool is_closed(const struct loop *loop) {
	return loop->clients.n == 0 && peers_are_gone(&loop->peers) && listener_is_idle(&loop->peer_listener) &&
	       listener_is_idle(&loop->client_listener) && listener_is_idle(&loop->local_listener);
}

/* false: the loop ends. */
static bool advance_stop(struct loop *loop) {
	bool late = loop->stage_until <= loop->clocks.mono;

	if (loop->stage == STAGE_STOPPING && (loop->node_stopped || late)) {
		begin_closing(loop);
	} else if (loop->stage == STAGE_CLOSING && late) {
		/* Who has not read by now will not: the rest of its output is dropped. */
		client_connections_close(&loop->clients);
		peers_close(&loop->peers);
		loop->stage_until = UINT64_MAX;
	}
	loop->deadline = earlier(loop->deadline, loop->stage_until);
	return loop->stage != STAGE_CLOSING || !is_closed(loop);
}

static bool run_turn(void *arg, raft_usec *ret_deadline) {
	struct loop *loop = arg;
	bool going;

	turn(loop);
	tell_ready(loop);
	tell_restored(loop);
	if (loop->stage == STAGE_SERVING && !loop->superseded)
		quorum_log_update(&loop->quorum_log, loop->node, &loop->peers.table, loop->config.node.node,
				  loop->clocks.mono, 2 * loop->config.node.timing.election_max);
	tell_alive(loop);
	tell_watchers(loop);
	going = loop->stage == STAGE_SERVING || advance_stop(loop);
	*ret_deadline = loop->deadline;
	return going;
}

void *loop_run(void *arg) {
	struct loop *loop = arg;

	inbox_attend(&loop->inbox, run_turn, loop);
	return NULL;
}
