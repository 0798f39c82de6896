/* SPDX-License-Identifier: Apache-2.0 */
/* The calls that look: locks and sessions in pages, from the leader or from whom else the caller may read, and every
 * node's view of itself. */
#include "client-lib/src/client.h"
#include "client-lib/src/base/clock.h"
#include "client-lib/src/rpc/page.h"
#include "client-lib/src/base/pool.h"
#include "client-lib/src/read/quorum.h"

#include "api/text.h"

#include <errno.h>
#include <lockd/admin.h>
#include <lockd/groups.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct lock_list {
	struct lockd_lock_list list; /* first: what the user sees */
	struct lockd__pool pool;
	struct lockd_lock_info *rows;
};

struct session_list {
	struct lockd_session_list list;
	struct lockd__pool pool;
	struct lockd_session_info *rows;
};

/* What a row of lockd_nodes() has beside it: its struct cannot grow. */
struct beside {
	uint64_t process;
	struct lockd_protection protection;
	struct lockd_group *groups; /* beside the first one */
	size_t n_groups;
	uint64_t *root_sessions; /* of 1 + n_groups groups, starting with the first */
	struct lockd_recovery *recoveries;
	size_t n_recoveries;
	struct lockd__node_health health;
	uint32_t *replaced_voters; /* one per peer of the row */
};

struct node_list {
	struct lockd_node_list list;
	struct lockd__pool pool;
	struct beside *beside; /* one per row */
};

/* ---- Rows ------------------------------------------------------------------------------------------------------- */

/* The struct is as old programs know it, so the principal stands behind the end of the id. */
static const char *fill_identity(struct lockd__pool *pool, const Client__Session *session) {
	const Client__SessionId *whole = session->parent ? session->parent : session->id;
	char id[48];
	size_t n = 1 + (size_t)snprintf(id, sizeof id, "%u.%u.%llu", whole ? whole->epoch : 0, whole ? whole->group : 0,
					(unsigned long long)(whole ? whole->opened : 0));
	char *text = lockd__pool_alloc(pool, n + session->principal.len + 1);

	if (!text)
		return "";
	memcpy(text, id, n);
	if (session->principal.len > 0)
		memcpy(text + n, session->principal.data, session->principal.len);
	return text;
}

const char *lockd_session_principal(const struct lockd_session_info *session) {
	return session && session->id && *session->id ? session->id + strlen(session->id) + 1 : "";
}

static void fill_session(struct lockd__pool *pool, const Client__Session *session, struct lockd_session_info *ret) {
	*ret = (struct lockd_session_info){
		.id = fill_identity(pool, session),
		.owner = lockd__pool_text(pool, &session->owner),
		.host = lockd__pool_text(pool, &session->host),
		.label = lockd__pool_text(pool, &session->label),
		.pid = session->pid,
		.ttl_ms = session->ttl_ms,
		.held = session->held,
		.waiting = session->waiting,
	};
}

static void fill_lock(struct lockd__pool *pool, const Client__Lock *lock, struct lockd_lock_info *ret) {
	struct lockd_session_info *waiters = lockd__pool_alloc(pool, lock->n_waiters * sizeof *waiters + 1);

	*ret = (struct lockd_lock_info){
		.name = lockd__pool_text(pool, &lock->name),
		.value = lockd__pool_text(pool, &lock->value),
		.token = lock->token,
		.granted_revision = lock->granted,
		.held_ms = lock->held_ms,
		.waiting = lock->waiting,
		.holder = {.id = "", .owner = "", .host = "", .label = ""},
		.waiters = waiters,
		.n_waiters = waiters ? lock->n_waiters : 0,
	};
	if (lock->holder)
		fill_session(pool, lock->holder, &ret->holder);
	for (size_t i = 0; i < ret->n_waiters; i++)
		fill_session(pool, lock->waiters[i], &waiters[i]);
}

static enum lockd_status add_locks(void *user, const Client__Reply *reply) {
	struct lock_list *list = user;
	struct lockd_lock_info *rows = realloc(list->rows, (list->list.n + reply->n_locks + 1) * sizeof *rows);

	if (!rows)
		return LOCKD_NO_MEMORY;
	list->rows = rows;
	list->list.locks = rows;
	for (size_t i = 0; i < reply->n_locks; i++)
		fill_lock(&list->pool, reply->locks[i], &rows[list->list.n++]);
	lockd__page_note(&list->list.answer, reply);
	return list->pool.failed ? LOCKD_NO_MEMORY : LOCKD_OK;
}

static enum lockd_status add_sessions(struct session_list *list, const Client__Reply *reply) {
	struct lockd_session_info *rows = realloc(list->rows, (list->list.n + reply->n_sessions + 1) * sizeof *rows);

	if (!rows)
		return LOCKD_NO_MEMORY;
	list->rows = rows;
	list->list.sessions = rows;
	for (size_t i = 0; i < reply->n_sessions; i++)
		fill_session(&list->pool, reply->sessions[i], &rows[list->list.n++]);
	lockd__page_note(&list->list.answer, reply);
	return list->pool.failed ? LOCKD_NO_MEMORY : LOCKD_OK;
}

/* ---- Locks ------------------------------------------------------------------------------------------------------ */

static int compare_names(const void *a, const void *b) {
	return strcmp(((const struct lockd_lock_info *)a)->name, ((const struct lockd_lock_info *)b)->name);
}

static enum lockd_status look_at_locks(struct lockd_client *client, enum lockd__request_kind kind, const char *name,
				       const struct lockd_read *read, int timeout_ms, struct lockd_lock_list **ret) {
	struct lockd__page_locks asked = {
		.kind = kind, .name = name, .read = read, .add = add_locks,
		.deadline_us = lockd__clock_deadline_us(lockd__clock_us(), timeout_ms)};
	struct lock_list *list;
	enum lockd_status status = lockd__client_enter_blocking(client);

	if (status != LOCKD_OK)
		return status;
	list = calloc(1, sizeof *list);
	asked.list = list;
	asked.answer = list ? &list->list.answer : NULL;
	status = list ? lockd__page_fetch_locks(client, &asked) : LOCKD_NO_MEMORY;
	if (status == LOCKD_OK && client->n_groups > 1 && list->list.n > 1)
		list->list.n = lockd__page_sort(list->rows, list->list.n, sizeof *list->rows, compare_names);
	lockd__client_leave_blocking(client);
	if (status == LOCKD_OK)
		*ret = &list->list;
	else if (list)
		lockd_lock_list_free(&list->list);
	return status;
}

enum lockd_status lockd_list(struct lockd_client *client, const char *prefix, const struct lockd_read *read,
			     int timeout_ms, struct lockd_lock_list **ret) {
	if (!client || !ret || !lockd__page_is_read(read) || timeout_ms < LOCKD_FOREVER ||
	    (prefix && strlen(prefix) > LIMIT_NAME_BYTES_MAX))
		return LOCKD_MISUSE;
	return look_at_locks(client, LOCKD__LIST, prefix, read, timeout_ms, ret);
}

enum lockd_status lockd_show(struct lockd_client *client, const char *name, const struct lockd_read *read,
			     int timeout_ms, struct lockd_lock_list **ret) {
	if (!client || !ret || !lockd__page_is_read(read) || timeout_ms < LOCKD_FOREVER || !text_is_lock_name(name))
		return LOCKD_MISUSE;
	return look_at_locks(client, LOCKD__SHOW, name, read, timeout_ms, ret);
}

void lockd_lock_list_free(struct lockd_lock_list *list) {
	struct lock_list *whole = (struct lock_list *)list;

	if (!whole)
		return;
	lockd__pool_deinit(&whole->pool);
	free(whole->rows);
	free(whole);
}

/* ---- Sessions --------------------------------------------------------------------------------------------------- */

static enum lockd_status fetch_sessions_of(struct lockd_client *client, uint32_t group, const struct lockd_read *read,
					   int64_t deadline_us, struct session_list *list) {
	struct lockd__request *request;
	uint64_t after_opened = 0;
	struct lockd__page page;
	enum lockd_status status;
	bool more;

	do {
		request = lockd__request_new(client, NULL, LOCKD__SESSIONS, NULL, NULL);
		if (!request)
			return LOCKD_NO_MEMORY;
		request->group = group;
		request->as.read.after_opened = after_opened;
		status = lockd__page_aim(client, request, read, &list->list.answer, deadline_us);
		if (status != LOCKD_OK) {
			lockd__request_free(request);
			return status;
		}
		status = lockd__page_fetch(client, request, deadline_us, &page);
		if (status == LOCKD_OK)
			status = add_sessions(list, page.reply);
		more = status == LOCKD_OK && page.reply->more && page.reply->n_sessions > 0;
		if (more && page.reply->sessions[page.reply->n_sessions - 1]->id)
			after_opened = page.reply->sessions[page.reply->n_sessions - 1]->id->opened;
		lockd__page_deinit(&page);
	} while (more);
	return status;
}

struct session_scan {
	const struct lockd_read *read;
	int64_t deadline_us;
	struct session_list *list;
	uint64_t listed; /* set of groups */
};

static uint64_t unlisted_groups(struct lockd_client *client, void *user) {
	const struct session_scan *sessions = user;

	return (UINT64_MAX >> (64 - client->n_groups)) & ~sessions->listed;
}

static enum lockd_status list_group(struct lockd_client *client, uint32_t group, void *user) {
	struct session_scan *sessions = user;
	enum lockd_status status = fetch_sessions_of(client, group, sessions->read, sessions->deadline_us, sessions->list);

	if (status == LOCKD_OK)
		sessions->listed |= UINT64_C(1) << (group - 1);
	return status;
}

static int compare_sessions(const void *a, const void *b) {
	const char *x = ((const struct lockd_session_info *)a)->id, *y = ((const struct lockd_session_info *)b)->id;

	return strverscmp(strchr(x, '.'), strchr(y, '.')); /* by group, then by age; the epoch is skipped */
}

/* Sub-sessions have the id of their session, and become one row with it. */
static void merge_sessions(struct session_list *list) {
	struct lockd_session_info *last = list->rows;

	qsort(list->rows, list->list.n, sizeof *list->rows, compare_sessions);
	for (const struct lockd_session_info *row = last + 1; row < list->rows + list->list.n; row++) {
		if (compare_sessions(last, row) != 0) {
			*++last = *row;
			continue;
		}
		last->held += row->held;
		last->waiting += row->waiting;
	}
	list->list.n = (size_t)(last - list->rows) + 1;
}

static enum lockd_status fetch_sessions(struct lockd_client *client, const struct lockd_read *read,
					struct lockd__partial *partial, int64_t deadline_us, struct session_list *list) {
	struct session_scan sessions = {.read = read, .deadline_us = deadline_us, .list = list};
	const struct lockd__scan scan = {
		.kind = LOCKD__SESSIONS, .read = read, .partial = partial,
		.remaining = unlisted_groups, .fetch = list_group, .user = &sessions};
	enum lockd_status status = lockd__scan_run(client, &scan, deadline_us);

	if (status == LOCKD_OK && list->list.n > 1 && client->n_groups > 1)
		merge_sessions(list);
	if (client->n_groups > 1)
		list->list.answer.revision = 0;
	return status;
}

static enum lockd_status list_sessions(struct lockd_client *client, const struct lockd_read *read,
				       struct lockd__partial *partial, int timeout_ms, struct lockd_session_list **ret) {
	int64_t deadline_us = lockd__clock_deadline_us(lockd__clock_us(), timeout_ms);
	struct session_list *list;
	enum lockd_status status;

	if (!client || !ret || !lockd__page_is_read(read) || timeout_ms < LOCKD_FOREVER)
		return LOCKD_MISUSE;
	status = lockd__client_enter_blocking(client);
	if (status != LOCKD_OK)
		return status;
	list = calloc(1, sizeof *list);
	status = list ? fetch_sessions(client, read, partial, deadline_us, list) : LOCKD_NO_MEMORY;
	lockd__client_leave_blocking(client);
	if (status == LOCKD_OK)
		*ret = &list->list;
	else if (list)
		lockd_session_list_free(&list->list);
	return status;
}

enum lockd_status lockd_sessions(struct lockd_client *client, const struct lockd_read *read, int timeout_ms,
				 struct lockd_session_list **ret) {
	return list_sessions(client, read, NULL, timeout_ms, ret);
}

enum lockd_status lockd_sessions_partial(struct lockd_client *client, const struct lockd_read *read, int wait_ms,
					 int timeout_ms, struct lockd_session_list **ret, uint64_t *ret_missing) {
	struct lockd__partial partial = {.wait_until_us = lockd__clock_deadline_us(lockd__clock_us(), wait_ms)};
	enum lockd_status status;

	if (!ret_missing || wait_ms < LOCKD_FOREVER)
		return LOCKD_MISUSE;
	status = list_sessions(client, read, &partial, timeout_ms, ret);
	if (status == LOCKD_OK)
		*ret_missing = partial.missing;
	return status;
}

void lockd_session_list_free(struct lockd_session_list *list) {
	struct session_list *whole = (struct session_list *)list;

	if (!whole)
		return;
	lockd__pool_deinit(&whole->pool);
	free(whole->rows);
	free(whole);
}

/* ---- Nodes ------------------------------------------------------------------------------------------------------ */

enum {
	/* How long the others have once a node has answered: a node that is well answers within a round trip, and one
	 * that hangs is not to hold up the view of all that do not. */
	GRACE_US = 1000 * 1000,
};

static const char *hexadecimal(struct lockd__pool *pool, const ProtobufCBinaryData *bytes) {
	static const char digits[] = "0123456789abcdef";
	char *text = lockd__pool_alloc(pool, 2 * bytes->len + 1);

	if (!text)
		return "";
	for (size_t i = 0; i < bytes->len; i++) {
		text[2 * i] = digits[bytes->data[i] >> 4];
		text[2 * i + 1] = digits[bytes->data[i] & 15];
	}
	return text;
}

static void fill_peer(struct lockd__pool *pool, const Client__Peer *peer, struct lockd_peer_info *ret) {
	*ret = (struct lockd_peer_info){
		.node = peer->node,
		.peer_address = lockd__pool_text(pool, &peer->peer_address),
		.client_address = lockd__pool_text(pool, &peer->client_address),
		.store = hexadecimal(pool, &peer->store),
		.voter = peer->voter,
		.roles = peer->roles,
		.priority = peer->priority,
		.match = peer->match,
		.contact_ms = peer->contact_ms == UINT32_MAX ? -1 : (int64_t)peer->contact_ms,
		.rtt_us = peer->rtt_us,
		.caught_up = peer->caught_up,
		.unfit = peer->unfit,
		.snapshot = peer->snapshot,
	};
}

static void fill_peers(struct lockd__pool *pool, const Client__NodeStatus *status, struct lockd_node_info *info) {
	struct lockd_peer_info *peers = lockd__pool_alloc(pool, status->n_peers * sizeof *peers + 1);

	if (!peers)
		return;
	info->peers = peers;
	info->n_peers = status->n_peers;
	for (size_t i = 0; i < status->n_peers; i++)
		fill_peer(pool, status->peers[i], &peers[i]);
}

static void fill_candidates(struct lockd__pool *pool, const Client__NodeStatus *status, struct lockd_node_info *info) {
	struct lockd_candidate_info *candidates =
		lockd__pool_alloc(pool, status->n_candidates * sizeof *candidates + 1);

	if (!candidates)
		return;
	info->candidates = candidates;
	info->n_candidates = status->n_candidates;
	for (size_t i = 0; i < status->n_candidates; i++)
		candidates[i] = (struct lockd_candidate_info){
			.node = status->candidates[i]->node,
			.store = hexadecimal(pool, &status->candidates[i]->store),
			.peer_address = lockd__pool_text(pool, &status->candidates[i]->peer_address),
			.client_address = lockd__pool_text(pool, &status->candidates[i]->client_address),
			.age_ms = status->candidates[i]->age_ms,
		};
}

static void fill_times(const Client__NodeStatus *status, struct lockd_node_info *info) {
	info->promise_ms = status->promise_ms;
	info->drift_ppm = status->drift_ppm;
	info->heartbeat_ms = status->heartbeat_ms;
	info->election_ms_min = status->election_ms_min;
	info->election_ms_max = status->election_ms_max;
	info->ttl_ms_min = status->ttl_ms_min;
	info->lease_ms = status->lease_ms;
}

static void fill_disk(struct lockd__pool *pool, const Client__NodeStatus *status, struct lockd_node_info *info) {
	info->disk_full = status->disk_full;
	info->restoring = status->restoring;
	info->repairs = status->repairs;
	info->damage = lockd__pool_text(pool, &status->damage);
}

static void fill_node(struct lockd__pool *pool, const Client__NodeStatus *status, struct lockd_node_info *info) {
	info->node = status->node;
	info->leader = status->leader;
	info->group = status->group;
	info->epoch = status->epoch;
	info->role = lockd__pool_text(pool, &status->role);
	info->version = lockd__pool_text(pool, &status->version);
	info->incarnation = hexadecimal(pool, &status->incarnation);
	info->state_hash = hexadecimal(pool, &status->state_hash);
	info->term = status->term;
	info->commit = status->commit;
	info->applied = status->applied;
	info->log_first = status->log_first;
	info->log_last = status->log_last;
	info->log_bytes = status->log_bytes;
	info->checkpoint = status->checkpoint;
	info->sessions = status->sessions;
	info->locks = status->locks;
	info->seats = status->seats;
	info->pending = status->pending;
	info->uptime_ms = status->uptime_ms;
	info->configuration_index = status->configuration_index;
	info->joint = status->joint;
	info->transfer_to = status->transfer_to;
	info->fit = status->fit;
	info->machine_version = status->machine_version;
	info->machine_version_max = status->machine_version_max;
	fill_times(status, info);
	fill_disk(pool, status, info);
	fill_peers(pool, status, info);
	fill_candidates(pool, status, info);
}

static const char *join(struct lockd__pool *pool, const ProtobufCBinaryData *texts, size_t n) {
	size_t bytes = 1, at = 0;
	char *joined;

	for (size_t i = 0; i < n; i++)
		bytes += texts[i].len + 2;
	joined = lockd__pool_alloc(pool, bytes);
	if (!joined)
		return "";
	joined[0] = '\0';
	for (size_t i = 0; i < n; i++)
		at += (size_t)snprintf(joined + at, bytes - at, "%s%.*s", i > 0 ? ", " : "", (int)texts[i].len,
				       (const char *)texts[i].data);
	return joined;
}

static void fill_tls_files(struct lockd__pool *pool, const Client__TlsFiles *files, struct lockd_protection *ret) {
	struct lockd_expiring_client *clients = lockd__pool_alloc(pool, files->n_expiring * sizeof *clients + 1);
	const struct lockd_expiring_client **rows = lockd__pool_alloc(pool, files->n_expiring * sizeof *rows + 1);

	ret->now = (int64_t)files->now;
	ret->certificate_end = (int64_t)files->certificate_end;
	ret->ca_end = (int64_t)files->ca_end;
	ret->certificate_warning = (int64_t)files->certificate_warning;
	ret->ca_warning = (int64_t)files->ca_warning;
	ret->client_end = (int64_t)files->client_end;
	ret->revoked = files->revoked;
	ret->reload_failed = files->reload_failed;
	ret->ca_mismatch = files->ca_mismatch;
	ret->missing_revocations = files->missing_revocations;
	ret->expiring_connections = files->expiring_connections;
	ret->trusted_cas = files->trusted_cas;
	ret->issuer = files->issuer;
	ret->trusts_old_ca = files->trusts_old_ca;
	ret->old_ca_connections = files->old_ca_connections;
	ret->old_ca_client = lockd__pool_text(pool, &files->old_ca_client);
	ret->old_ca_address = lockd__pool_text(pool, &files->old_ca_address);
	ret->expiring = rows;
	ret->n_expiring = clients && rows ? files->n_expiring : 0;
	for (size_t i = 0; i < ret->n_expiring; i++) {
		clients[i] = (struct lockd_expiring_client){
			.principal = lockd__pool_text(pool, &files->expiring[i]->principal),
			.address = lockd__pool_text(pool, &files->expiring[i]->address),
			.end = (int64_t)files->expiring[i]->end,
		};
		rows[i] = &clients[i];
	}
}

static void fill_protection(struct lockd__pool *pool, const Client__Cover *cover, struct lockd_protection *ret) {
	ret->tls = lockd__pool_text(pool, &cover->tls);
	ret->open = cover->open;
	ret->join_only = cover->join_only;
	ret->backup_failed = cover->backup_failed;
	ret->long_iteration_ms = cover->long_iteration_ms;
	ret->long_iteration_work = lockd__pool_text(pool, &cover->long_iteration_work);
	ret->ignored_settings = lockd__pool_text(pool, &cover->ignored_settings);
	ret->plain_nodes = cover->plain_nodes;
	ret->plain_clients = cover->plain_clients;
	ret->plain = join(pool, cover->plain_addresses, cover->n_plain_addresses);
	if (cover->files)
		fill_tls_files(pool, cover->files, ret);
}

static void fill_groups(struct lockd__pool *pool, const Client__NodeStatus *status, struct beside *ret) {
	ret->groups = lockd__pool_alloc(pool, status->n_groups * sizeof *ret->groups + 1);
	ret->root_sessions = lockd__pool_alloc(pool, (1 + status->n_groups) * sizeof *ret->root_sessions);
	if (!ret->groups || !ret->root_sessions)
		return;
	ret->n_groups = status->n_groups;
	/* A node without this count is refused only once it knows a leader (transport/greeting.c). */
	ret->root_sessions[0] = status->root_sessions ? status->root_sessions - 1 : status->sessions;
	for (size_t i = 0; i < ret->n_groups; i++) {
		const Client__GroupStatus *group = status->groups[i];

		ret->root_sessions[1 + i] = group->root_sessions ? group->root_sessions - 1 : 0;
		ret->groups[i] = (struct lockd_group){.group = group->group,
						      .leader = group->leader,
						      .role = lockd__pool_text(pool, &group->role),
						      .term = group->term,
						      .commit = group->commit,
						      .applied = group->applied,
						      .log_first = group->log_first,
						      .log_last = group->log_last,
						      .log_bytes = group->log_bytes,
						      .checkpoint = group->checkpoint,
						      .sessions = group->sessions,
						      .locks = group->locks,
						      .seats = group->seats};
	}
}

static void fill_recoveries(struct lockd__pool *pool, const Client__NodeStatus *status, struct beside *ret) {
	ret->recoveries = lockd__pool_alloc(pool, status->n_recoveries * sizeof *ret->recoveries + 1);
	ret->n_recoveries = ret->recoveries ? status->n_recoveries : 0;
	for (size_t i = 0; i < ret->n_recoveries; i++)
		ret->recoveries[i] = (struct lockd_recovery){.group = status->recoveries[i]->group,
							     .running = status->recoveries[i]->running,
							     .wait_ms = status->recoveries[i]->wait_ms,
							     .blocked_by = status->recoveries[i]->blocked_by};
}

static void fill_replaced_voters(struct lockd__pool *pool, const Client__NodeStatus *status, struct beside *ret) {
	ret->replaced_voters = lockd__pool_alloc(pool, status->n_peers * sizeof *ret->replaced_voters + 1);
	for (size_t i = 0; ret->replaced_voters && i < status->n_peers; i++)
		ret->replaced_voters[i] = status->peers[i]->counterpart;
}

static void take_status(struct lockd__pool *pool, struct lockd__page *page, struct lockd_node_info *info,
			struct beside *beside) {
	info->status = lockd__page_decode(page);
	if (info->status == LOCKD_OK && page->reply->node) {
		fill_node(pool, page->reply->node, info);
		if (page->reply->node->cover)
			fill_protection(pool, page->reply->node->cover, &beside->protection);
		fill_groups(pool, page->reply->node, beside);
		fill_recoveries(pool, page->reply->node, beside);
		fill_replaced_voters(pool, page->reply->node, beside);
		lockd__node_health_fill(pool, page->reply->node, &beside->health);
	}
	lockd__page_deinit(page);
}

struct question {
	struct lockd__page page;
	struct lockd__request *request; /* NULL: no node has answered at the path, which is an endpoint */
	const struct lockd__path *path; /* NULL: the node advertises no address */
	const struct lockd__node *asked;
	uint32_t node;
	uint64_t process;
};

/* All nodes asked at once. */
struct survey {
	struct question questions[2 * LOCKD__PATHS_MAX];
	size_t n;
};

static const char *copy_text(struct lockd__pool *pool, const char *text) {
	return lockd__pool_text(pool, &(ProtobufCBinaryData){.len = strlen(text), .data = (uint8_t *)text});
}

/* Whether the path is an endpoint that no node's row describes. Another process with the ID of a member is such a case. */
static bool needs_own_row(struct lockd__transport *transport, const struct lockd__path *path) {
	const struct lockd__node *node = lockd__node_find(transport, path->node);

	return path->is_given && path->kind != LOCKD__PATH_GATEWAY &&
	       (!node || (path->is_refusing && path->process != 0 && path != lockd__node_find_path(transport, node)));
}

/* A node is asked again if another process has taken its place. */
static bool is_asked(struct lockd__transport *transport, struct survey *survey, const struct lockd__node *node) {
	for (struct question *q = survey->questions; q < survey->questions + survey->n; q++) {
		if (q->asked != node || q->node != node->id)
			continue;
		if (node->connection && (!q->page.waiter.done || (q->page.waiter.status == LOCKD_OK && q->process == 0))) {
			q->process = node->process;
			q->path = lockd__node_find_path(transport, node);
		}
		if (q->process == node->process || !node->connection)
			return true;
	}
	return false;
}

/* Nodes can become known during the survey. */
static void ask_new_nodes(struct lockd_client *client, struct lockd__pool *pool, struct survey *survey) {
	LOCKD__EACH_NODE (node, &client->transport) {
		const struct lockd__path *path = lockd__node_find_path(&client->transport, node);
		struct question *question = &survey->questions[survey->n];

		if (node->id == 0 || (node->has_left && !(path && path->is_given)) ||
		    is_asked(&client->transport, survey, node) || survey->n == LOCKD__PATHS_MAX)
			continue;
		*question = (struct question){.request = lockd__request_new(client, NULL, LOCKD__STATUS, NULL, NULL),
					      .path = path,
					      .asked = node,
					      .node = node->id,
					      .process = node->process};
		if (!question->request) {
			pool->failed = 1;
			return;
		}
		survey->n++;
		question->page.waiter.together = &client->handle.left;
		question->request->waiter = &question->page.waiter;
		question->request->pinned = node;
		lockd__request_submit(client, question->request);
	}
}

/* Returns when there is nothing left to wait for, or no time. A node that cannot be reached sets nobody a time: while
 * that is all that is known, the others are what the caller is here for. */
static void await_nodes(struct lockd_client *client, struct lockd__pool *pool, struct survey *survey,
			int64_t deadline_us) {
	int64_t until_us = deadline_us, now_us;
	size_t answers = 0, ok, pending;

	while (!client->handle.closing) {
		ask_new_nodes(client, pool, survey);
		now_us = lockd__clock_us();
		ok = pending = 0;
		for (const struct question *q = survey->questions; q < survey->questions + survey->n; q++) {
			pending += !q->page.waiter.done;
			ok += q->page.waiter.done && q->page.waiter.status == LOCKD_OK;
		}
		if (ok > answers)
			until_us = now_us + GRACE_US < deadline_us ? now_us + GRACE_US : deadline_us;
		answers = ok;
		if ((pending == 0 && lockd__paths_are_tried(&client->transport)) || now_us >= until_us)
			return;
		lockd__driver_wait(client, &client->handle.left, until_us);
	}
}

/* The rows follow the order of the endpoints. */
static int compare_questions(const void *a, const void *b) {
	const struct question *x = a, *y = b;

	if (x->path != y->path)
		return (uintptr_t)x->path > (uintptr_t)y->path ? 1 : -1;
	return (x->node > y->node) - (x->node < y->node);
}

static void end_survey(struct lockd_client *client, struct survey *survey) {
	for (struct question *q = survey->questions; q < survey->questions + survey->n; q++)
		(void)lockd__waiter_wait(client, &q->page.waiter, q->request, 0);
	LOCKD__EACH_PATH (path, &client->transport)
		if (needs_own_row(&client->transport, path))
			survey->questions[survey->n++] = (struct question){.page.waiter.status = LOCKD_UNREACHABLE,
									   .path = path,
									   .node = path->node,
									   .process = path->process};
	qsort(survey->questions, survey->n, sizeof *survey->questions, compare_questions);
}

static void fill_refusal(enum lockd__failure failure, struct lockd_protection *ret) {
	ret->other_cluster = failure == LOCKD__FAILURE_OTHER_CLUSTER || failure == LOCKD__FAILURE_FOREIGN;
	ret->uninitialised = failure == LOCKD__FAILURE_UNINITIALISED;
}

/* Why a node gave no answer. */
static const char *reason_of(const struct lockd__path *path, enum lockd_status status) {
	if (path && path->error[0])
		return path->error;
	return status == LOCKD_UNREACHABLE ? "no answer in time" : lockd_status_text((int)status);
}

/* Adds a row. Of two addresses that turn out to lead to one process the one that answered stands. Two processes are two machines
 * that go by one number: whoever looks for a mistake has to see both. */
static void add_node(struct lockd_node_info *nodes, struct beside *beside, size_t *n, const struct lockd_node_info *info,
		     const struct beside *its) {
	for (size_t i = 0; i < *n; i++) {
		if (info->node == 0 || nodes[i].node != info->node ||
		    (its->process != 0 && beside[i].process != 0 && its->process != beside[i].process))
			continue;
		if (nodes[i].status != LOCKD_OK) {
			nodes[i] = *info;
			beside[i] = *its;
		}
		return;
	}
	beside[*n] = *its;
	nodes[(*n)++] = *info;
}

static enum lockd_status collect(struct survey *survey, struct node_list *list) {
	struct lockd_node_info *nodes = lockd__pool_alloc(&list->pool, survey->n * sizeof *nodes + 1);
	enum lockd_status status = LOCKD_UNREACHABLE;

	list->beside = lockd__pool_alloc(&list->pool, survey->n * sizeof *list->beside + 1);
	list->list.nodes = nodes;
	for (size_t i = 0; i < survey->n; i++) {
		struct question *question = &survey->questions[i];
		struct lockd_node_info info = {.endpoint = copy_text(&list->pool, question->path ? question->path->address : ""),
					       .reason = "",
					       .role = "",
					       .damage = "",
					       .version = "",
					       .incarnation = "",
					       .state_hash = ""};
		struct beside beside = {.process = question->process, .protection = {.tls = "", .plain = ""}};

		info.node = question->node;
		take_status(&list->pool, &question->page, &info, &beside);
		if (info.status == LOCKD_DEADLINE)
			info.status = LOCKD_UNREACHABLE;
		if (info.status == LOCKD_OK)
			status = LOCKD_OK;
		else
			info.reason = copy_text(&list->pool, reason_of(question->path, info.status));
		if (info.status != LOCKD_OK && question->path)
			fill_refusal(question->path->failure, &beside.protection);
		if (nodes && list->beside)
			add_node(nodes, list->beside, &list->list.n, &info, &beside);
	}
	return list->pool.failed ? LOCKD_NO_MEMORY : status;
}

static enum lockd_status fetch_nodes(struct lockd_client *client, int64_t deadline_us, struct node_list *list) {
	struct survey *survey;
	enum lockd_status status;

	survey = calloc(1, sizeof *survey);
	if (!survey)
		return LOCKD_NO_MEMORY;
	LOCKD__EACH_PATH (path, &client->transport) {
		if (needs_own_row(&client->transport, path) ||
		    (path->kind == LOCKD__PATH_GATEWAY && !lockd__nodes_any_connected(&client->transport))) {
			path->is_tried = false;
			path->delay_us = 0;
			lockd__paths_hurry(&client->transport, path->node);
		}
	}
	await_nodes(client, &list->pool, survey, deadline_us);
	end_survey(client, survey);
	status = collect(survey, list);
	free(survey);
	return client->handle.closing ? LOCKD_CLOSED : status;
}

enum lockd_status lockd_nodes(struct lockd_client *client, int timeout_ms, struct lockd_node_list **ret) {
	int64_t deadline_us = lockd__clock_deadline_us(lockd__clock_us(), timeout_ms);
	struct node_list *list;
	enum lockd_status status;

	if (!client || !ret || timeout_ms < LOCKD_FOREVER)
		return LOCKD_MISUSE;
	status = lockd__client_enter_blocking(client);
	if (status != LOCKD_OK)
		return status;
	list = calloc(1, sizeof *list);
	status = list ? fetch_nodes(client, deadline_us, list) : LOCKD_NO_MEMORY;
	lockd__client_leave_blocking(client);
	if (status == LOCKD_OK)
		*ret = &list->list;
	else if (list)
		lockd_node_list_free(&list->list);
	return status;
}

/* Copies the members that the caller's struct has. Both structs begin with their size, and the caller's is kept. */
static enum lockd_status copy_sized(void *ret, const void *from, size_t size_known) {
	const size_t size = *(size_t *)ret;

	memcpy(ret, from, size < size_known ? size : size_known);
	*(size_t *)ret = size;
	return LOCKD_OK;
}

enum lockd_status lockd_node_protection(const struct lockd_node_list *list, size_t row, struct lockd_protection *ret) {
	const struct node_list *whole = (const struct node_list *)list;

	if (!list || row >= list->n || !ret || ret->size < sizeof ret->size)
		return LOCKD_MISUSE;
	return copy_sized(ret, &whole->beside[row].protection, sizeof *ret);
}

enum lockd_status lockd_node_group(const struct lockd_node_list *list, size_t row, size_t position,
				   struct lockd_group *ret) {
	const struct node_list *whole = (const struct node_list *)list;

	if (!list || row >= list->n || !ret || ret->size < sizeof ret->size)
		return LOCKD_MISUSE;
	if (position >= whole->beside[row].n_groups)
		return LOCKD_NOT_FOUND;
	return copy_sized(ret, &whole->beside[row].groups[position], sizeof *ret);
}

uint64_t lockd_node_sessions(const struct lockd_node_list *list, size_t row, uint32_t group) {
	const struct beside *beside = list && row < list->n ? &((const struct node_list *)list)->beside[row] : NULL;

	if (!beside || !beside->root_sessions || group < 1 || group > 1 + beside->n_groups)
		return 0;
	return beside->root_sessions[group - 1];
}

uint32_t lockd_node_replaced_voter(const struct lockd_node_list *list, size_t row, uint32_t voter) {
	const struct beside *beside = list && row < list->n ? &((const struct node_list *)list)->beside[row] : NULL;

	for (size_t i = 0; beside && beside->replaced_voters && i < list->nodes[row].n_peers; i++)
		if (list->nodes[row].peers[i].node == voter)
			return beside->replaced_voters[i];
	return 0;
}

const struct lockd__node_health *lockd__node_health_of(const struct lockd_node_list *list, size_t row) {
	return &((const struct node_list *)list)->beside[row].health;
}

void lockd_node_list_free(struct lockd_node_list *list) {
	struct node_list *whole = (struct node_list *)list;

	if (!whole)
		return;
	lockd__pool_deinit(&whole->pool);
	free(whole);
}

enum lockd_status lockd_node_recovery(const struct lockd_node_list *list, size_t row, uint32_t group,
				      struct lockd_recovery *ret) {
	const struct node_list *whole = (const struct node_list *)list;

	if (!list || row >= list->n || !ret || ret->size < sizeof ret->size)
		return LOCKD_MISUSE;
	for (size_t i = 0; i < whole->beside[row].n_recoveries; i++)
		if (whole->beside[row].recoveries[i].group == group)
			return copy_sized(ret, &whole->beside[row].recoveries[i], sizeof *ret);
	return LOCKD_NOT_FOUND;
}
