/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/serve/read.h"

#include "api/wire.h"
#include "lockd/node/serve/access.h"
#include "api/bytes.h"
#include "api/limits.h"
#include "api/slot.h"
#include "lockd/node/serve/lock_history.h"
#include "lockd/node/serve/tls_status.h"
#include "lockd/node/serve/routing.h"
#include "lockd/node/serve/field.h"
#include "lockd/node/base/memory.h"
#include "lockd/node/base/configuration.h"
#include "lockd/node/replica.h"
#include "lockd/node/members/recovery_request.h"
#include "lockd/node/serve/watch.h"

#include <assert.h>
#include <lockd/status.h>

enum { READ_WORK_PER_REQUEST = 200 };
enum { READ_WAITS_MAX = 16 }; /* names that a holder waits for */
enum { READ_WAIT_ROWS_MAX = 4096 }; /* waiting requests that one List examines */
/* The holders of a lock share one frame with a page of waiters and the lock itself. */
enum { READ_HOLDERS_BYTES_MAX = LIMIT_FRAME_BYTES_MAX - READ_PAGE_BYTES_MAX - (64 << 10) };

static void read_fill(const struct node *node, const struct state_session *from, struct read_session *ret) {
	struct state_session parent;

	client__session__init(&ret->session);
	client__session_id__init(&ret->id);
	ret->id.epoch = from->epoch;
	ret->id.group = from->group;
	ret->id.opened = from->id;
	ret->session.id = &ret->id;
	ret->session.ttl_ms = from->ttl_ms;
	ret->session.owner = read_text(from->owner);
	ret->session.host = read_text(from->host);
	ret->session.pid = from->pid;
	ret->session.label = read_text(from->label);
	ret->session.held = from->held;
	ret->session.waiting = from->waiting;
	ret->session.detached = from->detached;
	ret->session.entrusted = from->entrusted;
	ret->session.guest = from->guest;
	/* Every release of lockd-redis takes a holder with a version for the only owner of the lock. */
	ret->session.ttl_version = from->of == 0 ? from->ttl_version : 0;
	ret->session.principal = read_text(from->principal);
	if (from->parent == 0)
		return;
	client__session_id__init(&ret->parent);
	ret->parent.epoch = state_get_session(node->replicas[0]->state, from->parent, &parent) ? parent.epoch : node->epoch;
	ret->parent.group = NODE_GROUP_MEMBERS;
	ret->parent.opened = from->parent;
	ret->session.parent = &ret->parent;
}

Client__Session *read_fill_session(struct replica *replica, state_session_id id, struct read_session *ret) {
	struct state_session session;

	if (!state_get_session(replica->state, id, &session) && !state_get_past_session(replica->state, id, &session))
		session = (struct state_session){.id = id, .epoch = replica->node->epoch, .group = replica->group};
	read_fill(replica->node, &session, ret);
	return &ret->session;
}

static size_t read_limit(uint32_t asked) {
	return asked == 0 || asked > LIMIT_LIST_ROWS_MAX ? LIMIT_LIST_ROWS_MAX : asked;
}

/* How old the state may be: since the leader was heard of, or a quorum by the leader itself. By the clock that goes on
 * while the machine sleeps. */
static uint32_t read_age_ms(const struct replica *replica) {
	raft_usec age = (replica->node->clocks.boot - replica->contact) / 1000;

	if (queries_lease_left(replica) > 0)
		return 0;
	if (replica->contact == 0)
		return UINT32_MAX;
	return age < UINT32_MAX ? (uint32_t)age : UINT32_MAX - 1;
}

Client__Reply read_begin_reply(const struct replica *replica, Client__ReadLevel level) {
	Client__Reply reply = CLIENT__REPLY__INIT;

	reply.revision = replica_revision(replica);
	reply.read_level = level;
	reply.node_id = replica->node->id;
	if (level != CLIENT__READ_LEVEL__LINEARIZABLE)
		reply.age_ms = read_age_ms(replica);
	return reply;
}

/* Tells the client to try again if the read would use older rules than the node may have used before its restart. */
static bool read_lacks_rules(const struct replica *replica, const struct query *query) {
	if (query->proved || !access_rules_are_outdated(replica))
		return false;
	client_reply_status(replica->node, query->asker.connection, query->asker.id, LOCKD_BUSY,
			    "the node has restarted, and needs a quorum to confirm a change of the access rules");
	return true;
}

/* ---- Locks --------------------------------------------------------------------------------------------------------
 */

struct read_lock {
	Client__Lock lock;
	struct read_session holder;
	Record__Terms terms;
};

static uint32_t read_rest_left_ms(const struct replica *replica, const struct state_rest *rest) {
	raft_usec max_ms = (raft_usec)rest->rest_ms * (STATE_REST_PARTS - rest->sixteenths) / STATE_REST_PARTS;
	raft_usec left_us = group_clock_left(replica, rest->timer, max_ms * 1000);

	/* Clients take 0 for a lock without a cooldown. */
	return left_us == 0 ? rest->rest_ms > 0 : (uint32_t)((left_us + 999) / 1000);
}

/* Returns the time since a grant or request of the lock `name`. A slot import gives both a new revision. */
static uint64_t read_elapsed_ms(const struct replica *replica, struct state_text name, state_revision revision,
				protobuf_c_boolean *ret_is_minimum) {
	const raft_usec now = replica->node->clocks.mono;
	const raft_index index = revision >> 16;

	*ret_is_minimum = index <= replica->replayed_to || index > replica->sightings.last ||
			  index <= state_get_place(replica->state, slot_of_name(name.bytes, name.n))->arrived >> 16;
	return (now - sightings_find(&replica->sightings, index, now)) / 1000;
}

static void read_fill_lock(struct replica *replica, const struct state_lock *from, struct read_lock *ret) {
	client__lock__init(&ret->lock);
	ret->lock.name = read_text(from->name);
	ret->lock.value = read_text(from->value);
	ret->lock.token = from->token;
	ret->lock.granted = from->granted;
	ret->lock.waiting = from->waiting;
	ret->lock.terms = read_fill_terms(&from->terms, &ret->terms);
	ret->lock.grants = from->grants > 1 ? from->grants : 0;
	ret->lock.taken = from->taken;
	ret->lock.rest_ms = from->rest.rest_ms;
	ret->lock.rest_left_ms = read_rest_left_ms(replica, &from->rest);
	if (from->holder == 0)
		return;
	ret->lock.holder = read_fill_session(replica, from->holder, &ret->holder);
	ret->lock.held_ms = read_elapsed_ms(replica, from->name, from->granted, &ret->lock.held_is_minimum);
}

static bool read_has_prefix(const struct state_lock *lock, const Client__List *list) {
	return lock->name.n >= list->prefix.len &&
	       (list->prefix.len == 0 || memcmp(lock->name.bytes, list->prefix.data, list->prefix.len) == 0);
}

/* First lock of the page: the prefix itself is a name, too. */
static bool read_first_lock(const struct state *state, struct state_text reader, const Client__List *list,
			    struct state_lock *ret) {
	const struct state_text prefix = {.bytes = list->prefix.data, .n = (uint32_t)list->prefix.len};

	if (field_compare(list->after, list->prefix) >= 0)
		return state_next_seen_lock(state, reader, list->resting, list->after.len > 0 ? list->after.data : NULL,
					    list->after.len, ret);
	return (state_may(state, reader, STATE_MAY_SEE, prefix) &&
		state_get_lock(state, list->prefix.data, list->prefix.len, ret)) ||
	       state_next_seen_lock(state, reader, list->resting, list->prefix.data, list->prefix.len, ret);
}

static void read_list(struct replica *replica, const struct query *query, const Client__List *list) {
	const struct state_text reader = access_principal(replica, query->asker.connection);
	Client__Reply reply = read_begin_reply(replica, query->level);
	struct node *node = replica->node;
	size_t max = read_limit(list->limit), bytes = 0;
	struct read_lock *rows = turn_scratch(&node->turn, max * (sizeof *rows + sizeof *reply.locks));
	struct state_lock lock;

	reply.locks = (Client__Lock **)(rows + max);
	for (bool found = read_first_lock(replica->state, reader, list, &lock); found && read_has_prefix(&lock, list);
	     found = state_next_seen_lock(replica->state, reader, list->resting, lock.name.bytes, lock.name.n, &lock)) {
		struct read_lock *row = &rows[reply.n_locks];

		/* A lock without a holder is listed only on request. */
		if (lock.holder == 0 && !(list->resting && lock.rest.rest_ms > 0))
			continue;
		if (reply.n_locks == max || bytes > READ_PAGE_BYTES_MAX) {
			reply.more = true;
			break;
		}
		read_fill_lock(replica, &lock, row);
		if (list->resting && row->lock.holder) { /* `ls` of older programs has no use for it */
			row->lock.holder->lease_ms = lease_left_ms(replica, lock.holder);
			row->lock.holder->connection_closed = lease_connection_is_closed(replica, lock.holder);
		}
		bytes += client__lock__get_packed_size(&row->lock);
		reply.locks[reply.n_locks++] = &row->lock;
	}
	client_reply(node, query->asker.connection, query->asker.id, &reply);
}

static Client__Session *read_fill_waiter(struct replica *replica, const struct state_seat *seat, struct read_session *ret) {
	Client__Session *waiter = read_fill_session(replica, seat->session, ret);
	uint64_t ms = read_elapsed_ms(replica, seat->name, seat->enqueued, &waiter->waited_is_minimum);

	waiter->waited_ms = ms > 0 ? ms : 1;
	waiter->connection_closed = lease_connection_is_closed(replica, seat->session);
	return waiter;
}

/* The oldest requests come first, so a deadlock is eventually listed even if the group has too many waiters. */
static void read_waits(struct replica *replica, const struct query *query, const Client__List *list) {
	const struct state_text reader = access_principal(replica, query->asker.connection);
	Client__Reply reply = read_begin_reply(replica, query->level);
	size_t max = list->limit > 0 && list->limit < READ_WAIT_ROWS_MAX ? list->limit : READ_WAIT_ROWS_MAX, bytes = 0;
	struct read_wait {
		Client__Lock lock;
		Client__Session *waiter;
		struct read_session session;
	} *row = turn_scratch(&replica->node->turn, max * (sizeof *row + sizeof *reply.locks));
	struct state_seat seat = {0};

	reply.locks = (Client__Lock **)(row + max);
	for (size_t i = 0; !reply.more && state_next_seat(replica->state, seat.enqueued, &seat); i++) {
		reply.more = i == max || bytes > READ_PAGE_BYTES_MAX;
		if (reply.more || !state_may(replica->state, reader, STATE_MAY_SEE, seat.name))
			continue;
		row->waiter = read_fill_waiter(replica, &seat, &row->session);
		client__lock__init(&row->lock);
		row->lock.name = read_text(seat.name);
		row->lock.waiters = &row->waiter;
		row->lock.n_waiters = 1;
		bytes += client__lock__get_packed_size(&row->lock);
		reply.locks[reply.n_locks++] = &row++->lock;
	}
	client_reply(replica->node, query->asker.connection, query->asker.id, &reply);
}

static void read_fill_waiters(struct replica *replica, const Client__Show *show, Client__Lock *lock) {
	struct turn *turn = &replica->node->turn;
	struct read_session *rows = turn_scratch(turn, LIMIT_LIST_ROWS_MAX * (sizeof *rows + sizeof *lock->waiters));
	struct state_seat seat = {0};
	size_t bytes = 0;

	lock->waiters = (Client__Session **)(rows + LIMIT_LIST_ROWS_MAX);
	while (lock->n_waiters < LIMIT_LIST_ROWS_MAX && bytes <= READ_PAGE_BYTES_MAX &&
	       state_next_waiter(replica->state, show->name.data, show->name.len, seat.enqueued, &seat)) {
		Client__Session *waiter = read_fill_waiter(replica, &seat, &rows[lock->n_waiters]);

		waiter->value = read_text(seat.value);
		bytes += client__session__get_packed_size(waiter) + seat.value.n;
		lock->waiters[lock->n_waiters++] = waiter;
	}
}

static void read_fill_lease(struct replica *replica, state_session_id id, Client__Session *holder) {
	struct state_session session;

	if (!state_get_session(replica->state, id, &session))
		return;
	holder->lease_ms = lease_left_ms(replica, id);
	holder->connection_closed = lease_connection_is_closed(replica, id);
	holder->barred = !session.renewable && !session.detached;
}

/* All who hold it, if there are several. */
static void read_fill_holders(struct replica *replica, const Client__Show *show, Client__Lock *lock) {
	size_t max = lock->grants < LIMIT_LIST_ROWS_MAX ? lock->grants : LIMIT_LIST_ROWS_MAX;
	struct read_session *rows = turn_alloc(&replica->node->turn, max * (sizeof *rows + sizeof *lock->holders));
	struct state_grant grant = {0};
	size_t bytes = 0;

	lock->holders = (Client__Session **)(rows + max);
	while (lock->n_holders < max && bytes <= READ_HOLDERS_BYTES_MAX &&
	       state_next_grant(replica->state, show->name.data, show->name.len, grant.session, grant.sequence, &grant)) {
		Client__Session *holder = read_fill_session(replica, grant.session, &rows[lock->n_holders]);

		read_fill_lease(replica, grant.session, holder);
		if (lock->n_holders == 0) {
			holder->waits_for = lock->holder->waits_for;
			holder->n_waits_for = lock->holder->n_waits_for;
		}
		holder->token = lock->terms && lock->terms->of != UINT32_MAX ? grant.token : 0;
		bytes += client__session__get_packed_size(holder);
		lock->holders[lock->n_holders++] = holder;
	}
}

/* What the holder waits for itself: whoever asks why a lock is not free goes on from there. */
static void read_fill_waits_for(struct replica *replica, state_session_id id, struct state_text reader,
				Client__Session *holder) {
	struct state_seat seat = {0};

	read_fill_lease(replica, id, holder);
	holder->waits_for = turn_alloc(&replica->node->turn, READ_WAITS_MAX * sizeof *holder->waits_for);
	while (holder->n_waits_for < READ_WAITS_MAX && state_next_seat_of(replica->state, id, seat.sequence, &seat))
		if (state_may(replica->state, reader, STATE_MAY_SEE, seat.name))
			holder->waits_for[holder->n_waits_for++] = read_text(seat.name);
}

static void read_show(struct replica *replica, const struct query *query, const Client__Show *show) {
	Client__Reply reply = read_begin_reply(replica, query->level);
	Client__Lock *locks[1];
	struct read_lock row;
	struct state_lock lock;

	if (!state_get_lock(replica->state, show->name.data, show->name.len, &lock) ||
	    (lock.holder == 0 && (!show->resting || lock.rest.rest_ms == 0))) {
		reply.status = LOCKD_NOT_FOUND;
		client_reply(replica->node, query->asker.connection, query->asker.id, &reply);
		return;
	}
	read_fill_lock(replica, &lock, &row);
	if (lock.holder > 0)
		read_fill_waits_for(replica, lock.holder, access_principal(replica, query->asker.connection),
				    row.lock.holder);
	if (lock.grants > 1)
		read_fill_holders(replica, show, &row.lock);
	read_fill_waiters(replica, show, &row.lock);
	locks[0] = &row.lock;
	reply.token = lock.token;
	reply.locks = locks;
	reply.n_locks = 1;
	client_reply(replica->node, query->asker.connection, query->asker.id, &reply);
}

/* ---- What happened ------------------------------------------------------------------------------------------------
 */

static Client__Event__Kind read_event_kind(enum state_event_kind kind) {
	return (Client__Event__Kind)(CLIENT__EVENT__KIND__GRANTED + (int)kind - (int)STATE_GRANTED);
}

_Static_assert(CLIENT__EVENT__KIND__WOKEN - CLIENT__EVENT__KIND__GRANTED == (int)STATE_WOKEN - (int)STATE_GRANTED,
	       "events have the same order here and there");

void read_fill_event(struct replica *replica, const struct state_event *event, Client__Event *ret,
		     struct read_session *holder) {
	client__event__init(ret);
	ret->kind = read_event_kind(event->kind);
	ret->revision = event->revision;
	ret->name = read_text(event->name);
	ret->value = read_text(event->value);
	ret->token = event->token;
	ret->cause = wire_text(state_cause_name(event->cause));
	ret->seized = event->cause >= STATE_CAUSE_REVOKED;
	if (event->name.n > 0) {
		ret->age_ms = (replica->node->clocks.boot - event->applied_us) / 1000;
		ret->age_is_minimum = event->revision >> 16 <= replica->replayed_to;
	}
	if (event->session > 0)
		ret->holder = read_fill_session(replica, event->session, holder);
}

static void read_history(struct replica *replica, const struct query *query, const Client__History *history) {
	Client__Reply reply = read_begin_reply(replica, query->level);
	state_revision arrived = state_get_place(replica->state, slot_of_name(history->name.data, history->name.len))->arrived;

	(void)state_find_event(replica->state, 0, &reply.revision);
	/* Events from before the slot's import have the revisions of other groups. */
	if (reply.revision < arrived)
		reply.revision = arrived;
	lock_history_fill(replica, history->name, read_limit(history->limit), &reply);
	client_reply(replica->node, query->asker.connection, query->asker.id, &reply);
}

/* ---- Sessions -----------------------------------------------------------------------------------------------------
 */

static void read_sessions(struct replica *replica, const struct query *query, const Client__Sessions *sessions) {
	Client__Reply reply = read_begin_reply(replica, query->level);
	struct turn *turn = &replica->node->turn;
	size_t max = read_limit(sessions->limit), bytes = 0;
	struct read_session *rows = turn_scratch(turn, max * (sizeof *rows + sizeof *reply.sessions));
	struct state_session session = {.id = sessions->after};

	reply.sessions = (Client__Session **)(rows + max);
	while (state_next_session(replica->state, session.id, &session)) {
		struct read_session *row = &rows[reply.n_sessions];

		if (reply.n_sessions == max || bytes > READ_PAGE_BYTES_MAX) {
			reply.more = true;
			break;
		}
		read_fill(replica->node, &session, row);
		bytes += client__session__get_packed_size(&row->session);
		reply.sessions[reply.n_sessions++] = &row->session;
	}
	client_reply(replica->node, query->asker.connection, query->asker.id, &reply);
}

static void read_answer(struct replica *replica, const struct query *query, const Client__Request *request) {
	struct client *client = client_find(replica->node, query->asker.connection);
	uint32_t stay;
	int status = destination_check(replica, request, &stay);

	if (status != LOCKD_OK) {
		client_reply_status(replica->node, client->connection, query->asker.id, status, NULL);
		return;
	}
	switch (request->body_case) {
	case CLIENT__REQUEST__BODY_LIST:
		if (request->list->waits)
			read_waits(replica, query, request->list);
		else
			read_list(replica, query, request->list);
		break;
	case CLIENT__REQUEST__BODY_SHOW: read_show(replica, query, request->show); break;
	case CLIENT__REQUEST__BODY_SESSIONS: read_sessions(replica, query, request->sessions); break;
	case CLIENT__REQUEST__BODY_OBSERVE: watch_observe(replica, &query->asker, request->observe); break;
	case CLIENT__REQUEST__BODY_ATTEND: attend_begin(replica, &query->asker, request); break;
	case CLIENT__REQUEST__BODY_WATCH: stream_begin(replica, &query->asker, request->watch); break;
	case CLIENT__REQUEST__BODY_HISTORY: read_history(replica, query, request->history); break;
	case CLIENT__REQUEST__BODY_BACKUP:
		audit_log_action(replica, client, "backup");
		backup_begin(replica, query);
		break;
	case CLIENT__REQUEST__BODY_GROUPS: controller_tell(replica, query); break;
	case CLIENT__REQUEST__BODY_RULES: access_list_rules(replica, query, request->rules); break;
	case CLIENT__REQUEST__BODY_ACCESS: access_decide(replica, query, request); break;
	default: assert(!"a request that is no read waits to be served");
	}
}

bool read_serve(struct replica *replica, const struct query *query) {
	const Client__Request *request = node_unpack_request(replica->node, query->body, query->n);

	assert(request);
	replica->node->reads.examined += READ_WORK_PER_REQUEST;
	if (request->body_case == CLIENT__REQUEST__BODY_STATUS) {
		read_status(replica, query->asker.connection, query->asker.id);
		return true;
	}
	if (read_lacks_rules(replica, query))
		return true;
	if (access_check_read(replica, query->asker.connection, request) == LOCKD_OK)
		read_answer(replica, query, request);
	else if (query->proved || !group_is_available(replica))
		access_deny(replica, query->asker.connection, query->asker.id, request);
	else
		return false;
	return true;
}

/* ---- The node itself ----------------------------------------------------------------------------------------------
 */

static const char *read_role(const struct replica *replica) {
	static const char *const names[] = {
		[RAFT_FOLLOWER] = "follower",
		[RAFT_PRECANDIDATE] = "pre-candidate",
		[RAFT_CANDIDATE] = "candidate",
		[RAFT_LEADER] = "leader",
	};

	if (replica->bystander.is)
		return "bystander";
	return replica_is_blank(replica) ? "blank" : names[replica->status.role];
}

static uint32_t read_since_ms(const struct replica *replica, raft_usec at) {
	raft_usec ms = (replica->node->clocks.mono - at) / 1000;

	return ms < UINT32_MAX ? (uint32_t)ms : UINT32_MAX - 1;
}

static void read_fill_progress(const struct replica *replica, Client__Peer *ret) {
	raft_usec indirect_since = route_indirect_since(replica->node, ret->node);
	struct raft_peer peer;

	ret->contact_ms = UINT32_MAX;
	if (!raft_get_peer(replica->raft, ret->node, &peer))
		return;
	ret->match = peer.match;
	/* Only direct contact is reported: a member behind a relay does not count towards a quorum if the relay fails. */
	if (peer.contact > indirect_since)
		peer.contact = indirect_since;
	if (peer.contact > 0)
		ret->contact_ms = read_since_ms(replica, peer.contact);
	ret->rtt_us = peer.rtt < UINT32_MAX ? (uint32_t)peer.rtt : UINT32_MAX;
	ret->caught_up = peer.caught_up;
	ret->unfit = peer.unfit;
	ret->snapshot = peer.snapshot;
}

/* The flags that enum lockd_role adds to the roles of Raft. */
enum { READ_ROLE_SPARE = 16, READ_ROLE_REPLACED = 32 };

static void read_fill_peer(const struct replica *replica, const struct raft_member *member, Client__Peer *ret) {
	const struct node_address *address = members_find_address(replica->node, member->node);

	client__peer__init(ret);
	ret->node = member->node;
	ret->voter = (member->roles & RAFT_ROLE_VOTER) != 0;
	ret->roles = member->roles | (member->tag != CONFIGURATION_UNMARKED ? READ_ROLE_SPARE : 0) |
		     (member->tag == CONFIGURATION_REPLACED ? READ_ROLE_REPLACED : 0);
	ret->counterpart = ret->voter ? member->counterpart : 0;
	ret->priority = member->priority;
	ret->store = (ProtobufCBinaryData){.len = sizeof member->store.bytes, .data = (uint8_t *)member->store.bytes};
	if (address) {
		ret->peer_address = wire_text(address->peer_address);
		ret->client_address = wire_text(address->client_address);
	}
	read_fill_progress(replica, ret);
}

static void read_fill_members(const struct replica *replica, Client__NodeStatus *ret) {
	raft_index index;
	const struct raft_configuration *members = raft_members(replica->raft, &index);
	struct turn *turn = &replica->node->turn;
	Client__Peer *peers;

	ret->transfer_to = replica->status.transfer_to;
	if (!members)
		return;
	ret->configuration_index = index;
	ret->joint = raft_configuration_is_joint(members);
	ret->promise_ms = members->promise_ms;
	ret->drift_ppm = members->drift_ppm;
	peers = turn_alloc(turn, members->n * sizeof *peers);
	ret->peers = turn_alloc(turn, members->n * sizeof *ret->peers);
	for (uint16_t i = 0; i < members->n; i++) {
		read_fill_peer(replica, &members->members[i], &peers[i]);
		ret->peers[ret->n_peers++] = &peers[i];
	}
}

static void read_fill_candidates(const struct replica *replica, Client__NodeStatus *ret) {
	const struct candidates *candidates = &replica->node->candidates;
	struct turn *turn = &replica->node->turn;
	Client__Candidate *rows = turn_alloc(turn, candidates->n * sizeof *rows);

	ret->candidates = turn_alloc(turn, candidates->n * sizeof *ret->candidates);
	for (size_t i = 0; i < candidates->n; i++) {
		const struct candidate *candidate = &candidates->items[i];
		Client__Candidate *row = &rows[i];

		if (candidate_is_learner(candidate, raft_members(replica->raft, NULL)))
			continue;
		client__candidate__init(row);
		row->node = candidate->address.node;
		row->store = (ProtobufCBinaryData){.len = sizeof candidate->store.bytes,
						   .data = (uint8_t *)candidate->store.bytes};
		row->peer_address = wire_text(candidate->address.peer_address);
		row->client_address = wire_text(candidate->address.client_address);
		row->age_ms = read_since_ms(replica, candidate->met);
		ret->candidates[ret->n_candidates++] = row;
	}
}

static void read_fill_times(const struct replica *replica, Client__NodeStatus *ret) {
	raft_usec lease_ms = queries_lease_left(replica) / 1000;

	ret->lease_ms = lease_ms < UINT32_MAX ? (uint32_t)lease_ms : UINT32_MAX;
	ret->ttl_ms_min = field_ttl_ms_min(&replica->node->config.timing);
	ret->heartbeat_ms = (uint32_t)(replica->node->config.timing.heartbeat / 1000);
	ret->election_ms_min = (uint32_t)(replica->node->config.timing.election_min / 1000);
	ret->election_ms_max = (uint32_t)(replica->node->config.timing.election_max / 1000);
}

static void read_fill_log(const struct replica *replica, Client__NodeStatus *ret) {
	const struct raft_status *status = &replica->status;

	ret->term = status->term;
	ret->leader = bystander_find_leader(replica);
	ret->commit = status->commit;
	ret->applied = state_applied(replica->state);
	ret->log_first = status->first;
	ret->log_last = status->last;
	ret->log_bytes = replica->cache.bytes;
	ret->checkpoint = replica->checkpoint.durable;
}

static void read_fill_counts(const struct replica *replica, Client__NodeStatus *ret) {
	struct state_counts counts = state_get_counts(replica->state);

	ret->sessions = counts.sessions;
	ret->root_sessions = 1 + counts.root_sessions;
	ret->locks = counts.locks;
	ret->seats = counts.seats;
	ret->pending = replica->node->usages.used[USAGE_REQUESTS] + replica->seats.asked;
}

static void read_fill_storage(const struct replica *replica, Client__NodeStatus *ret) {
	ret->disk_full = replica->node->blocked;
	ret->repairs = replica->node->config.repairs;
	ret->damage = wire_text(replica->node->config.damage);
	ret->restoring = read_is_restoring(replica);
}

static void read_fill_group(const struct replica *replica, Client__GroupStatus *ret) {
	struct node_part part;

	(void)node_get_part(replica->node, replica->group, &part);
	client__group_status__init(ret);
	ret->group = part.group;
	ret->role = wire_text(read_role(replica));
	ret->term = part.raft.term;
	ret->leader = part.raft.leader;
	ret->commit = part.raft.commit;
	ret->applied = part.applied;
	ret->log_first = part.raft.first;
	ret->log_last = part.raft.last;
	ret->log_bytes = part.log_bytes;
	ret->checkpoint = part.checkpoint;
	ret->sessions = part.sessions;
	ret->root_sessions = 1 + state_get_counts(replica->state).root_sessions;
	ret->locks = part.locks;
	ret->seats = part.seats;
}

static void read_fill_groups(struct node *node, Client__NodeStatus *ret) {
	Client__GroupStatus *rows = turn_alloc(&node->turn, node->n_replicas * sizeof *rows);

	ret->groups = turn_alloc(&node->turn, node->n_replicas * sizeof *ret->groups);
	for (size_t i = 1; i < node->n_replicas; i++) {
		read_fill_group(node->replicas[i], &rows[i]);
		ret->groups[ret->n_groups++] = &rows[i];
	}
}

void read_status(struct replica *replica, node_connection connection, uint64_t id) {
	struct node *node = replica->node;
	Client__Reply reply = CLIENT__REPLY__INIT;
	Client__NodeStatus status = CLIENT__NODE_STATUS__INIT;
	uint8_t hash[16];

	replica_pack_hash(state_get_hash(replica->state), hash);
	status.node = node->id;
	status.group = replica->group;
	status.epoch = node->epoch;
	status.role = wire_text(read_role(replica));
	status.version = wire_text(node->config.version);
	status.uptime_ms = (node->clocks.mono - node->started) / 1000;
	status.state_hash = (ProtobufCBinaryData){.len = sizeof hash, .data = hash};
	if (!node_is_blank(node))
		status.incarnation =
			(ProtobufCBinaryData){.len = sizeof node->incarnation, .data = node->incarnation.bytes};
	read_fill_log(replica, &status);
	read_fill_times(replica, &status);
	read_fill_counts(replica, &status);
	read_fill_members(replica, &status);
	read_fill_candidates(replica, &status);
	status.fit = leadership_is_fit(replica);
	if (replica->group == NODE_GROUP_MEMBERS)
		read_fill_groups(node, &status);
	read_fill_storage(replica, &status);
	recovery_request_fill_status(node, &status);
	cover_fill(node, !access_rules_are_outdated(replica) && access_may_see(replica, connection, (ProtobufCBinaryData){0}),
		   &status);
	assessment_fill_status(node, &status);
	status.machine_version = state_get_version(replica->state).current;
	status.machine_version_max = node->config.machine_version_max;
	reply.node = &status;
	client_reply(node, connection, id, &reply);
}
