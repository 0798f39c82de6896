/* SPDX-License-Identifier: Apache-2.0 */
#include "exposition.h"

#include "api/client.pb-c.h"
#include "api/frame.h"

#include <inttypes.h>
#include <lockd/status.h>

/* ---- Lines --------------------------------------------------------------------------------------------------------
 */

static void begin(FILE *out, const char *name, const char *type, const char *help) {
	fprintf(out, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

static void put_seconds(FILE *out, raft_usec duration) {
	fprintf(out, "%" PRIu64 ".%06" PRIu64 "\n", duration / 1000000, duration % 1000000);
}

static void write_one(FILE *out, const char *name, const char *type, const char *help, uint64_t value) {
	begin(out, name, type, help);
	fprintf(out, "%s %" PRIu64 "\n", name, value);
}

static void write_gauge(FILE *out, const char *name, const char *help, uint64_t value) {
	write_one(out, name, "gauge", help, value);
}

static void write_counter(FILE *out, const char *name, const char *help, uint64_t value) {
	write_one(out, name, "counter", help, value);
}

static void write_seconds(FILE *out, const char *name, const char *type, const char *help, raft_usec value) {
	begin(out, name, type, help);
	fprintf(out, "%s ", name);
	put_seconds(out, value);
}

/* Buckets of the text are cumulative, and the last one is the count: it is taken from the buckets, so that it fits them
 * whatever has been added while they were read. */
static void write_histogram(FILE *out, const char *name, const char *help, const raft_usec bounds[LATENCY_BOUNDS],
			    const struct latency *from) {
	uint64_t count = 0;

	begin(out, name, "histogram", help);
	for (int i = 0; i < LATENCY_BOUNDS; i++) {
		count += from->buckets[i];
		fprintf(out, "%s_bucket{le=\"%g\"} %" PRIu64 "\n", name, (double)bounds[i] / 1e6, count);
	}
	count += from->buckets[LATENCY_BOUNDS];
	fprintf(out, "%s_bucket{le=\"+Inf\"} %" PRIu64 "\n%s_sum ", name, count, name);
	put_seconds(out, from->sum);
	fprintf(out, "%s_count %" PRIu64 "\n", name, count);
}

/* ---- Further groups: the same series once more, with a label ------------------------------------------------------
 */

enum figure {
	IS_LEADER, TERM, FAILOVERS, LEADER, COMMIT, APPLIED, LAST, LOG_BYTES, SESSIONS, LOCKS, WAITERS, CHECKPOINT
};

static uint64_t figure_of(const struct node_part *group, enum figure figure) {
	switch (figure) {
	case IS_LEADER: return group->raft.role == RAFT_LEADER;
	case TERM: return group->raft.term;
	case FAILOVERS: return group->failovers;
	case LEADER: return group->raft.leader;
	case COMMIT: return group->raft.commit;
	case APPLIED: return group->applied;
	case LAST: return group->raft.last;
	case LOG_BYTES: return group->log_bytes;
	case SESSIONS: return group->sessions;
	case LOCKS: return group->locks;
	case WAITERS: return group->seats;
	case CHECKPOINT: return group->checkpoint;
	}
	return 0;
}

/* Behind the series of the first group, which has none. A bystander knows who leads; the rest would be of long ago. */
static void write_groups(const struct survey *survey, FILE *out, const char *name, enum figure figure) {
	for (size_t i = 0; i < survey->n_groups; i++)
		if (!survey->groups[i].bystander || figure <= LEADER)
			fprintf(out, "%s{group=\"%" PRIu32 "\"} %" PRIu64 "\n", name, survey->groups[i].group,
				figure_of(&survey->groups[i], figure));
}

/* ---- The node -----------------------------------------------------------------------------------------------------
 */

static void write_build(const struct exposition *from, FILE *out) {
	begin(out, "lockd_build_info", "gauge", "Always 1; the labels identify the build.");
	fprintf(out, "lockd_build_info{version=\"%s\"} 1\n", from->version);
	write_gauge(out, "lockd_node_id", "ID of this node.", from->survey.node);
	write_gauge(out, "lockd_ready", "1 if /readyz returns 200.",
		    !survey_why_not_ready(&from->survey, from->now));
	write_gauge(out, "lockd_learner", "1 if this node is a member that does not vote.", from->survey.learner);
}

static void write_quorums(const struct survey *survey, FILE *out) {
	begin(out, "lockd_failure_tolerance", "gauge",
	      "Leader only: how many more voters of the group can fail; -1 if the group cannot commit.");
	for (size_t i = 0; i < survey->n_quorums; i++) {
		const struct survey_quorum *quorum = &survey->quorums[i];

		if (quorum->group == NODE_GROUP_MEMBERS)
			fprintf(out, "lockd_failure_tolerance %d\n", quorum->tolerance);
		else
			fprintf(out, "lockd_failure_tolerance{group=\"%" PRIu32 "\"} %d\n", quorum->group,
				quorum->tolerance);
	}
	begin(out, "lockd_voter_excluded", "gauge",
	      "Leader only: 1 for each voter that does not count towards a quorum, with the cause.");
	for (size_t i = 0; i < survey->n_exclusions; i++)
		fprintf(out, "lockd_voter_excluded{peer=\"%" PRIu32 "\",cause=\"%s\"} 1\n", survey->exclusions[i].node,
			quorum_condition_name(survey->exclusions[i].condition));
}

static void write_raft(const struct survey *survey, FILE *out) {
	const struct raft_status *raft = &survey->raft;

	write_gauge(out, "lockd_raft_is_leader", "1 if this node is the leader.", raft->role == RAFT_LEADER);
	write_groups(survey, out, "lockd_raft_is_leader", IS_LEADER);
	write_gauge(out, "lockd_raft_term", "Current Raft term of this node.", raft->term);
	write_groups(survey, out, "lockd_raft_term", TERM);
	write_gauge(out, "lockd_raft_leader_id", "ID of the current leader, or 0 if none is known.", raft->leader);
	write_groups(survey, out, "lockd_raft_leader_id", LEADER);
	write_counter(out, "lockd_raft_leader_changes_total",
		      "Leader changes seen by this node, including re-elections of the same leader.",
		      survey->tally.leaders);
	write_counter(out, "lockd_raft_failovers_total",
		      "Unplanned leader changes: elections won without a transfer, and transfers after a disk stall.",
		      survey->failovers);
	write_groups(survey, out, "lockd_raft_failovers_total", FAILOVERS);
	write_counter(out, "lockd_voters_replaced_total", "Replacements of a voter by a spare that this node has seen.",
		      survey->tally.voters_replaced);
	write_gauge(out, "lockd_raft_commit_index", "Highest log index known to be committed.", raft->commit);
	write_groups(survey, out, "lockd_raft_commit_index", COMMIT);
	write_gauge(out, "lockd_raft_applied_index", "Highest log index applied.", survey->applied);
	write_groups(survey, out, "lockd_raft_applied_index", APPLIED);
	write_gauge(out, "lockd_raft_last_index", "Last index of the log, durable or not.", raft->last);
	write_groups(survey, out, "lockd_raft_last_index", LAST);
	write_gauge(out, "lockd_raft_log_memory_bytes", "Bytes of the retained log in memory.",
		    survey->tally.log_bytes);
	write_groups(survey, out, "lockd_raft_log_memory_bytes", LOG_BYTES);
}

/* ---- The others ---------------------------------------------------------------------------------------------------
 */

static void begin_peer(FILE *out, const char *name, uint32_t node) {
	fprintf(out, "%s{peer=\"%u\"} ", name, node);
}

static void write_connected(const struct survey *survey, FILE *out) {
	begin(out, "lockd_peer_connected", "gauge", "1 if both the inbound and the outbound connection to the peer "
						    "are established.");
	for (size_t i = 0; i < survey->n_peers; i++) {
		begin_peer(out, "lockd_peer_connected", survey->peers[i].node);
		fprintf(out, "%d\n", survey->peers[i].connected);
	}
}

static void write_lag(const struct survey *survey, FILE *out) {
	begin(out, "lockd_peer_lag_entries", "gauge",
	      "Leader only: log entries that the peer has not acknowledged as durable.");
	for (size_t i = 0; i < survey->n_peers; i++) {
		const struct survey_peer *peer = &survey->peers[i];

		if (!peer->followed)
			continue;
		begin_peer(out, "lockd_peer_lag_entries", peer->node);
		fprintf(out, "%" PRIu64 "\n", survey->raft.last - peer->progress.match);
	}
}

static void write_contact(const struct survey *survey, raft_usec now, FILE *out) {
	begin(out, "lockd_peer_contact_seconds", "gauge",
	      "Leader only: time since the peer's last response; absent if there was none in this term.");
	for (size_t i = 0; i < survey->n_peers; i++) {
		const struct survey_peer *peer = &survey->peers[i];

		if (!peer->followed || peer->progress.contact == 0)
			continue;
		begin_peer(out, "lockd_peer_contact_seconds", peer->node);
		put_seconds(out, now - survey->clock_gained - peer->progress.contact);
	}
}

static void write_rtt(const struct survey *survey, FILE *out) {
	begin(out, "lockd_peer_rtt_seconds", "gauge",
	      "Leader only: smoothed heartbeat round-trip time to the peer; absent until measured.");
	for (size_t i = 0; i < survey->n_peers; i++) {
		const struct survey_peer *peer = &survey->peers[i];

		if (!peer->followed || peer->progress.rtt == 0)
			continue;
		begin_peer(out, "lockd_peer_rtt_seconds", peer->node);
		put_seconds(out, peer->progress.rtt);
	}
}

static void write_peers(const struct exposition *from, FILE *out) {
	write_connected(&from->survey, out);
	write_lag(&from->survey, out);
	write_contact(&from->survey, from->now, out);
	write_rtt(&from->survey, out);
}

/* ---- The service --------------------------------------------------------------------------------------------------
 */

/* Every verb that the schema has, so that a series does not begin with the first request. */
static void write_requests(const struct node_tally *tally, FILE *out) {
	const ProtobufCMessageDescriptor *schema = &client__request__descriptor;

	begin(out, "lockd_requests_total", "counter", "Client requests received, by verb.");
	fprintf(out, "lockd_requests_total{verb=\"unknown\"} %" PRIu64 "\n", tally->requests[0]);
	for (unsigned i = 0; i < schema->n_fields; i++) {
		const ProtobufCFieldDescriptor *field = &schema->fields[i];

		if (field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF)
			fprintf(out, "lockd_requests_total{verb=\"%s\"} %" PRIu64 "\n", field->name,
				tally->requests[field->id]);
	}
}

static void write_replies(const struct node_tally *tally, FILE *out) {
	static const int statuses[] = {
#define NUMBER(name, number, outcome, text) (number),
		LOCKD_STATUS_MAP(NUMBER)
#undef NUMBER
	};

	begin(out, "lockd_replies_total", "counter", "Replies to clients by status.");
	for (size_t i = 0; i < sizeof statuses / sizeof *statuses; i++) {
		if (statuses[i] < NODE_STATUSES_MAX)
			fprintf(out, "lockd_replies_total{status=\"%s\"} %" PRIu64 "\n", lockd_status_name(statuses[i]),
				tally->replies[statuses[i]]);
	}
}

static void write_latencies(const struct node_tally *tally, FILE *out) {
	static const struct {
		const char *name, *help;
	} rows[NODE_LATENCIES] = {
		[NODE_ACQUIRE] = {"lockd_acquire_seconds",
				  "Leader only: latency of uncontended acquires, from arrival to grant."},
		[NODE_WAIT] = {"lockd_wait_seconds", "Leader only: time in the queue before a lock was granted."},
		[NODE_HOLD] = {"lockd_hold_seconds", "Leader only: time from the grant of a lock until its release "
						     "or loss."},
		[NODE_COMMIT] = {"lockd_commit_seconds",
				 "Leader only: latency from proposing a log entry until it is committed and applied."},
	};

	for (int i = 0; i < NODE_LATENCIES; i++)
		write_histogram(out, rows[i].name, rows[i].help, node_latency_bounds(i), &tally->latencies[i]);
}

static void write_service(const struct survey *survey, FILE *out) {
	write_gauge(out, "lockd_sessions", "Live sessions in this node's applied state.",
		    survey->counts.sessions);
	write_groups(survey, out, "lockd_sessions", SESSIONS);
	write_gauge(out, "lockd_locks", "Held locks in this node's applied state.", survey->counts.locks);
	write_groups(survey, out, "lockd_locks", LOCKS);
	write_gauge(out, "lockd_waiters", "Waiters in lock queues in this node's applied state.", survey->counts.seats);
	write_groups(survey, out, "lockd_waiters", WAITERS);
	write_gauge(out, "lockd_cooldowns", "Locks in a cooldown or lock-delay, in all groups that this node replicates.",
		    survey->tally.cooldowns);
	write_seconds(out, "lockd_waiting_period_seconds", "gauge",
		      "Leader only: time left of the waiting period after a restore or recovery.",
		      survey->waiting_period);
	write_gauge(out, "lockd_pending_requests", "Admitted requests that have not been answered yet.",
		    survey->tally.pending);
	write_gauge(out, "lockd_client_connections", "Open client connections.", survey->connections);
	write_requests(&survey->tally, out);
	write_replies(&survey->tally, out);
	write_latencies(&survey->tally, out);
	write_histogram(out, "lockd_loop_iteration_seconds", "Duration of an iteration of the event loop.",
			latency_bounds_short, &survey->iterations);
	write_counter(out, "lockd_commands_total", "Commands that this node added to the log as leader.",
		      survey->tally.commands);
	write_counter(
		out, "lockd_sessions_kept_alive_total",
		"Session renewals by this node as leader. One request can renew many sessions.",
		survey->tally.kept_alive);
	write_counter(out, "lockd_sessions_expired_total",
		      "Sessions that this node expired as leader because they were not renewed.",
		      survey->tally.expired);
	write_counter(out, "lockd_holders_expired_total",
		      "Sessions and leases that expired while they held a lock, except Redis keys.",
		      survey->tally.holders_expired);
}

/* ---- Transport ----------------------------------------------------------------------------------------------------
 */

static void write_traffic(const struct metrics *metrics, const char *name, const char *help,
			  enum metrics_counter counter, FILE *out) {
	begin(out, name, "counter", help);
	fprintf(out, "%s{with=\"clients\"} %" PRIu64 "\n", name, metrics->counters[counter + FRAME_CLIENT]);
	fprintf(out, "%s{with=\"peers\"} %" PRIu64 "\n", name, metrics->counters[counter + FRAME_PEER]);
}

static void write_transport(const struct metrics *metrics, FILE *out) {
	write_traffic(metrics, "lockd_received_bytes_total", "Bytes received.", METRICS_BYTES_RECEIVED, out);
	write_traffic(metrics, "lockd_sent_bytes_total", "Bytes sent.", METRICS_BYTES_SENT, out);
	write_counter(out, "lockd_snapshots_sent_total", "Snapshots delivered to lagging nodes.",
		      metrics->counters[METRICS_SNAPSHOTS_SENT]);
	write_counter(out, "lockd_snapshots_received_total", "Snapshots received completely.",
		      metrics->counters[METRICS_SNAPSHOTS_RECEIVED]);
	write_counter(out, "lockd_old_copies_refused_total",
		      "Peers refused because their data directory was rolled back or is a copy of one in use.",
		      metrics->counters[METRICS_OLD_COPIES]);
	write_counter(out, "lockd_ca_mismatches_total", "Client handshakes that failed because of an untrusted CA.",
		      metrics->counters[METRICS_CA_MISMATCHES]);
	write_counter(out, "lockd_log_lines_dropped_total",
		      "Log lines dropped because standard error was blocked or failed.",
		      metrics->log_drops.lines);
	write_counter(out, "lockd_audit_records_dropped_total", "Audit records among the dropped log lines.",
		      metrics->log_drops.audit_records);
}

/* A principal has no control characters. */
static void put_principal(FILE *out, const char *principal) {
	for (const char *c = principal; *c; c++)
		fprintf(out, "%s%c", *c == '"' || *c == '\\' ? "\\" : "", *c);
}

static void write_principals(const struct survey *survey, FILE *out) {
	static const struct {
		const char *name, *type, *help;
	} series[] = {
		{"lockd_principal_requests_total", "counter", "Client requests received, by principal."},
		{"lockd_principal_refusals_total", "counter", "BUSY, LIMIT and DENIED replies, and refused connections."},
		{"lockd_principal_connections", "gauge", "Admitted client connections, by principal."},
	};

	for (size_t s = 0; s < sizeof series / sizeof *series; s++) {
		begin(out, series[s].name, series[s].type, series[s].help);
		for (size_t i = 0; i <= survey->tally.n_principals; i++) {
			const struct node_principal *row = &survey->tally.principals[i];
			const uint64_t values[] = {row->requests, row->refusals, row->connections};

			fprintf(out, "%s{principal=\"", series[s].name);
			if (!row->name || !row->name[0])
				fputs(row->name ? "anybody" : "others", out);
			else if (survey->names_principals)
				put_principal(out, row->name);
			else
				fprintf(out, "%zu", i + 1);
			fprintf(out, "\"} %" PRIu64 "\n", values[s]);
		}
	}
}

/* Writes each certificate's expiry or warning time. Without names, the most urgent client stands for all. */
static void write_certificates(const struct survey *survey, const char *name, bool warning, FILE *out) {
	const struct survey_tls *tls = &survey->tls;
	const struct tls_validity *own = &tls->validity;

	if (!tls->enabled)
		return;
	fprintf(out, "%s{file=\"tls-cert\"} %" PRId64 "\n", name, warning ? own->warning : own->end);
	fprintf(out, "%s{file=\"tls-ca\"} %" PRId64 "\n", name, warning ? own->ca_warning : own->ca_end);
	for (size_t i = 0; i < tls->clients.n && (i == 0 || survey->names_principals); i++) {
		const struct client_expiry_entry *client = &tls->clients.first[i];

		fprintf(out, "%s{file=\"client-cert\",user=\"", name);
		put_principal(out, survey->names_principals ? client->principal : "");
		fprintf(out, "\"} %" PRId64 "\n", warning ? client->warning : client->end);
	}
}

static void write_tls(const struct survey *survey, FILE *out) {
	const struct survey_tls *tls = &survey->tls;
	static const char name[] = "lockd_tls_expiry_timestamp_seconds";
	static const char warning[] = "lockd_tls_warning_timestamp_seconds";

	write_gauge(out, "lockd_tls_reload_failed", "1 while changed TLS settings or files are rejected.",
		    tls->reload_failed);
	write_gauge(out, "lockd_tls_missing_revocations", "Enforced revocations that this node's tls-crl file lacks.",
		    tls->enabled ? tls->validity.missing_revocations : 0);
	begin(out, name, "gauge", "Earliest expiry in each TLS file, in seconds since the Unix epoch.");
	write_certificates(survey, name, false, out);
	if (tls->enabled && tls->validity.crl_end != INT64_MAX)
		fprintf(out, "%s{file=\"tls-crl\"} %" PRId64 "\n", name, tls->validity.crl_end);
	begin(out, warning, "gauge", "Time from which an expiry needs a warning, in seconds since the Unix epoch.");
	write_certificates(survey, warning, true, out);
}

/* ---- Disk ---------------------------------------------------------------------------------------------------------
 */

static void write_store(const struct metrics *metrics, FILE *out) {
	write_histogram(out, "lockd_store_write_seconds",
			"Duration of a log transaction, including fsync.", latency_bounds_short,
			&metrics->timings[METRICS_STORE_WRITE]);
	write_counter(out, "lockd_store_entries_total", "Log entries made durable.",
		      metrics->counters[METRICS_STORE_ENTRIES]);
	write_counter(out, "lockd_store_refused_total", "Log transactions that failed because the disk was full.",
		      metrics->counters[METRICS_STORE_REFUSED]);
	write_histogram(out, "lockd_checkpoint_seconds", "Duration of the transaction that writes a checkpoint.",
			latency_bounds_short,
			&metrics->timings[METRICS_CHECKPOINT]);
}

static raft_usec since(raft_usec then, raft_usec now) {
	return then < now ? now - then : 0;
}

static void write_disk(const struct exposition *from, FILE *out) {
	const struct survey *survey = &from->survey;

	write_seconds(out, "lockd_store_waiting_seconds", "gauge",
		      "Time spent waiting for the current log write, or 0 if none is pending.",
		      since(survey->owed_since, from->now));
	write_gauge(out, "lockd_checkpoint_index", "Log index of the last durable checkpoint.",
		    survey->tally.checkpoint);
	write_groups(survey, out, "lockd_checkpoint_index", CHECKPOINT);
	write_gauge(out, "lockd_log_file_bytes", "Size of raft.db with its WAL.", from->sizes.log_bytes);
	write_gauge(out, "lockd_state_file_bytes", "Size of state.db with its WAL.", from->sizes.state_bytes);
	write_gauge(out, "lockd_disk_free_bytes", "Free space on the file system of the data directory.", from->disk_free_bytes);
	write_gauge(out, "lockd_disk_reserve_bytes", "Space reserved for use when the disk is full; 0 while it is in "
						     "use.",
		    from->sizes.reserve_bytes);
	write_gauge(out, "lockd_disk_full", "1 while the disk has no room for the log, a checkpoint or a snapshot.",
		    survey->full_since > 0 || survey->condition == QUORUM_DISK_FULL);
	write_gauge(out, "lockd_data_missing", "1 while the node runs on files that were deleted, replaced or hidden.",
		    survey->condition == QUORUM_DATA_MISSING);
	write_gauge(out, "lockd_backup_failed", "1 if the last scheduled backup on this host has failed.",
		    survey->backup_failed);
	write_gauge(out, "lockd_config_reload_failed", "1 if the last reload has rejected the configuration.",
		    survey->config_rejected);
	write_gauge(out, "lockd_restoring",
		    "1 while this node is restoring a corrupt data directory from its peers.",
		    survey->tally.restoring);
	write_counter(out, "lockd_repairs_total", "Times that the data directory was found corrupt; persists across "
						  "restarts.",
		      survey->tally.repairs);
}

/* ---- The process, by the names that exporters have agreed upon ----------------------------------------------------
 */

static void write_process(const struct exposition *from, FILE *out) {
	const struct process *process = &from->process;

	write_seconds(out, "process_cpu_seconds_total", "counter", "Processor time used, in user and kernel mode.",
		      process->cpu);
	write_gauge(out, "process_resident_memory_bytes", "Resident memory.", process->resident_bytes);
	write_gauge(out, "process_virtual_memory_bytes", "Virtual memory.", process->virtual_bytes);
	write_gauge(out, "process_open_fds", "Open file descriptors.", process->descriptors);
	write_gauge(out, "process_max_fds", "Maximum number of open file descriptors.", process->descriptors_max);
	write_seconds(out, "process_start_time_seconds", "gauge", "Start time of the process, in seconds since the Unix epoch.",
		      from->process_started);
}

void exposition_write(const struct exposition *exposition, FILE *out) {
	write_build(exposition, out);
	write_raft(&exposition->survey, out);
	write_quorums(&exposition->survey, out);
	write_peers(exposition, out);
	write_service(&exposition->survey, out);
	write_principals(&exposition->survey, out);
	write_transport(&exposition->metrics, out);
	write_tls(&exposition->survey, out);
	write_store(&exposition->metrics, out);
	write_disk(exposition, out);
	write_process(exposition, out);
}
