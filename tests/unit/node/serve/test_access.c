/* SPDX-License-Identifier: Apache-2.0 */
/* Tests every combination of client request, permission set and rule prefix. The requests are taken from the schema, so
 * a new request type fails this test until fill() specifies the permission that it needs, and a privileged one also
 * until it writes an audit record. */
#include "tests/unit/node/harness/cluster.h"

#include <stdio.h>
#include <string.h>

enum {
	ROOT = 5,
	HOLDER,
	PROBE,
	LEADER = 1,
	SESSIONS = 40, /* one per request of the probe, because some requests end their session */
};

static const char hidden[] = "hidden/", name[] = "hidden/secret";

struct scene {
	struct cluster cluster;
	uint64_t holder, token;
	uint64_t probes[SESSIONS];
	size_t n_used;
	uint64_t id; /* of the last request */
};

static void hello(struct cluster *cluster, node_connection connection, uint32_t status_max) {
	Client__Hello message = CLIENT__HELLO__INIT;
	uint8_t packed[32];

	message.protocol_min = message.protocol_max = 1;
	message.follows = true;
	message.status_max = status_max;
	cluster_send(cluster, LEADER, connection, FRAME_HELLO, 0, packed, client__hello__pack(&message, packed));
	cluster_settle(cluster);
}

static void meet(struct cluster *cluster, node_connection connection, const struct node_visitor *visitor) {
	cluster_post(cluster, LEADER,
		     &(struct node_event){.kind = NODE_CLIENT_MET, .connection = connection, .visitor = visitor});
	hello(cluster, connection, LOCKD_LOCKED_OUT);
}

static int ask(struct scene *scene, node_connection connection, const Client__Request *request) {
	cluster_request(&scene->cluster, LEADER, connection, ++scene->id, request);
	cluster_settle(&scene->cluster);
	return cluster_take_status(&scene->cluster, connection, scene->id);
}

static int set_rule(struct scene *scene, node_connection connection, const char *principal, uint32_t rights,
		    const char *prefix) {
	Client__Request request = CLIENT__REQUEST__INIT;
	Command__SetRule set = COMMAND__SET_RULE__INIT;
	Record__Rule rule = RECORD__RULE__INIT;

	rule.prefix = cluster_bytes(prefix);
	rule.principal = cluster_bytes(principal);
	rule.rights = rights;
	set.rule = &rule;
	request.body_case = CLIENT__REQUEST__BODY_SET_RULE;
	request.set_rule = &set;
	return ask(scene, connection, &request);
}

/* Gives the probe `rights` through a rule for `prefix`. Another user holds the hidden lock. */
static void begin(struct scene *scene, uint32_t rights, const char *prefix) {
	static const struct node_visitor root = {.principal = "user:root", .address = "a"},
					 holder = {.principal = "user:holder", .address = "b"},
					 probe = {.principal = "user:probe", .address = "c"};
	struct cluster *cluster = &scene->cluster;
	char nonce[24];

	*scene = (struct scene){0};
	cluster_init(cluster, 1);
	cluster_node(cluster, LEADER)->full = true; /* without a checkpoint, only the log has the rules */
	cluster_found(cluster);
	meet(cluster, ROOT, &root);
	meet(cluster, HOLDER, &holder);
	meet(cluster, PROBE, &probe);
	scene->holder = cluster_open(cluster, LEADER, HOLDER, "holder", 60000);
	scene->token = cluster_acquire(cluster, LEADER, HOLDER, scene->holder, 1, name);
	for (int i = 0; i < SESSIONS; i++) {
		(void)snprintf(nonce, sizeof nonce, "probe%d", i);
		scene->probes[i] = cluster_open(cluster, LEADER, PROBE, nonce, 60000);
	}
	assert_int_equal(set_rule(scene, ROOT, "user:root", STATE_MAY_ALL, ""), LOCKD_OK);
	assert_int_equal(set_rule(scene, ROOT, "user:holder", STATE_MAY_LOCK | STATE_MAY_SEE, hidden), LOCKD_OK);
	assert_int_equal(set_rule(scene, ROOT, "user:probe", rights, prefix), LOCKD_OK);
}

/* Storage for every message that a request can point to. */
struct body {
	Client__Request request;
	Client__SessionId session;
	Client__Open open;
	Client__KeepAlive keep_alive;
	Client__Close close;
	Client__Acquire acquire;
	Client__Cancel cancel;
	Client__Release release;
	Client__List list;
	Client__Show show;
	Client__Sessions sessions;
	Client__Status status;
	Client__Observe observe;
	Client__Unobserve unobserve;
	Client__ChangeMembers change;
	Client__MemberChange member, *members;
	Client__TransferLeader transfer;
	Client__Backup backup;
	Command__Take take;
	Command__Part part, *parts;
	Command__Give give;
	Command__Downgrade downgrade;
	Command__Draw draw;
	Command__Use use;
	Command__SetValue set_value;
	Command__Entrust entrust;
	Command__Detach detach;
	Command__Inherit inherit;
	Command__Open heir;
	Command__Order order;
	Command__Lease lease;
	Client__Attend attend;
	Client__Watch watch;
	Client__History history;
	Command__SetRule set_rule;
	Record__Rule rule;
	Client__Rules rules;
	Client__Access access;
	Client__Arrange arrange;
	Client__Recover recover;
	Client__Groups groups;
};

enum need {
	NOTHING,     /* the request only releases something, or reveals nothing */
	SEE,         /* see the name */
	LOCK,        /* lock the name */
	LOCK_ANY,    /* lock at least one name */
	BREAK,       /* break the lock */
	RULE,        /* administer the name's prefix */
	SEE_ALL,     /* see all names */
	ADMINISTER,  /* administer all names */
	BE_SOMEBODY, /* be the principal that owns the session */
};

#define FILL(field, type, ...)                                                                                         \
	do {                                                                                                           \
		type##__init(&body->field);                                                                            \
		body->request.field = &body->field;                                                                    \
		__VA_ARGS__;                                                                                           \
	} while (0)

/* Builds the request with this field number in the schema, and returns the permission that it needs. A request that
 * takes a name refers to the hidden lock. */
static enum need fill(const struct scene *scene, unsigned number, uint64_t own, struct body *body) {
	const uint64_t target = 77;

	memset(body, 0, sizeof *body);
	client__request__init(&body->request);
	client__session_id__init(&body->session);
	body->session.epoch = scene->cluster.epoch;
	body->session.group = CLUSTER_GROUP;
	body->session.opened = own;
	body->request.body_case = (Client__Request__BodyCase)number;
	body->request.sequence = body->request.floor = 1;
	body->request.session = &body->session;
	switch (number) {
	case CLIENT__REQUEST__BODY_OPEN:
		FILL(open, client__open, body->open.nonce = cluster_bytes("0123456789abcdef"),
		     body->open.ttl_ms = 60000);
		return LOCK_ANY;
	case CLIENT__REQUEST__BODY_KEEP_ALIVE:
		FILL(keep_alive, client__keep_alive, body->keep_alive.epoch = scene->cluster.epoch,
		     body->keep_alive.group = CLUSTER_GROUP, body->keep_alive.n_sessions = 1,
		     body->keep_alive.sessions = (uint64_t *)&scene->holder);
		return NOTHING;
	case CLIENT__REQUEST__BODY_CLOSE: FILL(close, client__close, (void)0); return NOTHING;
	case CLIENT__REQUEST__BODY_ACQUIRE:
		FILL(acquire, client__acquire, body->acquire.name = cluster_bytes(name));
		return LOCK;
	case CLIENT__REQUEST__BODY_CANCEL: FILL(cancel, client__cancel, body->cancel.target = 2); return NOTHING;
	case CLIENT__REQUEST__BODY_RELEASE:
		FILL(release, client__release, body->release.name = cluster_bytes(name), body->release.token = target);
		return NOTHING;
	case CLIENT__REQUEST__BODY_LIST: FILL(list, client__list, (void)0); return NOTHING;
	case CLIENT__REQUEST__BODY_SHOW: FILL(show, client__show, body->show.name = cluster_bytes(name)); return SEE;
	case CLIENT__REQUEST__BODY_SESSIONS: FILL(sessions, client__sessions, (void)0); return SEE_ALL;
	case CLIENT__REQUEST__BODY_STATUS: FILL(status, client__status, (void)0); return NOTHING;
	case CLIENT__REQUEST__BODY_OBSERVE:
		FILL(observe, client__observe, body->observe.name = cluster_bytes(name));
		return SEE;
	case CLIENT__REQUEST__BODY_UNOBSERVE: FILL(unobserve, client__unobserve, (void)0); return NOTHING;
	case CLIENT__REQUEST__BODY_CHANGE_MEMBERS:
		client__member_change__init(&body->member);
		body->member.kind = CLIENT__MEMBER_CHANGE__KIND__SAME;
		body->member.node = LEADER;
		body->members = &body->member;
		client__change_members__init(&body->change);
		body->change.changes = &body->members;
		body->change.n_changes = 1;
		body->request.change_members = &body->change;
		return ADMINISTER;
	case CLIENT__REQUEST__BODY_TRANSFER_LEADER:
		client__transfer_leader__init(&body->transfer);
		body->request.transfer_leader = &body->transfer;
		return ADMINISTER;
	case CLIENT__REQUEST__BODY_BACKUP: FILL(backup, client__backup, (void)0); return ADMINISTER;
	case CLIENT__REQUEST__BODY_TAKE:
		command__part__init(&body->part);
		body->part.name = cluster_bytes(name);
		body->parts = &body->part;
		FILL(take, command__take, body->take.parts = &body->parts, body->take.n_parts = 1);
		return LOCK;
	case CLIENT__REQUEST__BODY_GIVE: FILL(give, command__give, body->give.target = target); return NOTHING;
	case CLIENT__REQUEST__BODY_DOWNGRADE:
		FILL(downgrade, command__downgrade, body->downgrade.target = target);
		return NOTHING;
	case CLIENT__REQUEST__BODY_DRAW: FILL(draw, command__draw, body->draw.target = target); return NOTHING;
	case CLIENT__REQUEST__BODY_USE: FILL(use, command__use, body->use.target = target); return NOTHING;
	case CLIENT__REQUEST__BODY_SET_VALUE:
		FILL(set_value, command__set_value, body->set_value.name = cluster_bytes(name),
		     body->set_value.token = scene->token);
		return NOTHING;
	case CLIENT__REQUEST__BODY_ENTRUST: FILL(entrust, command__entrust, (void)0); return NOTHING;
	case CLIENT__REQUEST__BODY_DETACH: FILL(detach, command__detach, (void)0); return NOTHING;
	case CLIENT__REQUEST__BODY_INHERIT:
		command__open__init(&body->heir);
		body->heir.nonce = cluster_bytes("fedcba9876543210");
		body->heir.ttl_ms = 60000;
		FILL(inherit, command__inherit, body->inherit.open = &body->heir, body->inherit.from = scene->holder,
		     body->inherit.secret = cluster_bytes("guess"));
		return LOCK_ANY;
	case CLIENT__REQUEST__BODY_ORDER:
		FILL(order, command__order, body->order.name = cluster_bytes(name), body->order.token = scene->token);
		return BREAK;
	case CLIENT__REQUEST__BODY_ATTEND:
		body->session.opened = scene->holder;
		FILL(attend, client__attend, (void)0);
		return BE_SOMEBODY;
	case CLIENT__REQUEST__BODY_WATCH: FILL(watch, client__watch, (void)0); return NOTHING;
	case CLIENT__REQUEST__BODY_HISTORY:
		FILL(history, client__history, body->history.name = cluster_bytes(name));
		return SEE;
	case CLIENT__REQUEST__BODY_SET_RULE:
		record__rule__init(&body->rule);
		body->rule.prefix = cluster_bytes(hidden);
		body->rule.principal = cluster_bytes("user:other");
		FILL(set_rule, command__set_rule, body->set_rule.rule = &body->rule);
		return RULE;
	case CLIENT__REQUEST__BODY_RULES: FILL(rules, client__rules, (void)0); return NOTHING;
	case CLIENT__REQUEST__BODY_ACCESS:
		FILL(access, client__access, body->access.name = cluster_bytes(name));
		return NOTHING;
	case CLIENT__REQUEST__BODY_ARRANGE: FILL(arrange, client__arrange, body->arrange.group = 1); return ADMINISTER;
	case CLIENT__REQUEST__BODY_RECOVER:
		FILL(recover, client__recover, body->recover.resume = true);
		return ADMINISTER;
	case CLIENT__REQUEST__BODY_LEASE:
		FILL(lease, command__lease, body->lease.name = cluster_bytes(name),
		     body->lease.nonce = cluster_bytes("0123456789abcdef"));
		return LOCK;
	case CLIENT__REQUEST__BODY_GROUPS: FILL(groups, client__groups, (void)0); return SEE_ALL;
	default: fail_msg("what does request %u take?", number);
	}
	return NOTHING;
}

/* With `everywhere`, the probe's rule has the empty prefix. The holder's longer prefix then overrides it for the hidden
 * names. */
static bool is_allowed(enum need need, uint32_t rights, bool everywhere) {
	uint32_t here = everywhere ? 0 : rights, all = everywhere ? rights : 0;

	switch (need) {
	case SEE: return here & STATE_MAY_SEE;
	case LOCK: return here & STATE_MAY_LOCK;
	case LOCK_ANY: return rights & STATE_MAY_LOCK;
	case BREAK: return here & STATE_MAY_BREAK;
	case RULE: return rights & STATE_MAY_ADMINISTER;
	case SEE_ALL: return all & STATE_MAY_SEE;
	case ADMINISTER: return all & STATE_MAY_ADMINISTER;
	case BE_SOMEBODY: return false;
	default: return true;
	}
}

/* Whether any frame ever sent on the connection contains the hidden name. Replies do not echo the names in requests. */
static bool was_told(const struct cluster *cluster, node_connection connection) {
	for (size_t i = 0; i < cluster->n_frames; i++) {
		const struct cluster_frame *frame = &cluster->frames[i];

		if (frame->connection == connection && frame->n > 0 && memmem(frame->body, frame->n, "secret", 6))
			return true;
	}
	return false;
}

/* The holder releases and reacquires the lock, which produces events for any watch that the probe was allowed. */
static void use_lock(struct scene *scene) {
	struct cluster *cluster = &scene->cluster;

	cluster_send_release(cluster, LEADER, HOLDER, 900, scene->holder, 2, name, scene->token);
	cluster_settle(cluster);
	assert_int_equal(cluster_take_status(cluster, HOLDER, 900), LOCKD_OK);
	scene->token = cluster_acquire(cluster, LEADER, HOLDER, scene->holder, 3, name);
	assert_int_not_equal(scene->token, 0);
}

static bool needs_audit(enum need need, uint32_t rights, bool everywhere) {
	return (need == BREAK || need == RULE || need == ADMINISTER) && is_allowed(need, rights, everywhere);
}

static bool is_audited(struct scene *scene) {
	return strstr(cluster_node(&scene->cluster, LEADER)->traces, "event=audit who=\"user:probe\" from=c did=");
}

static void probe(uint32_t rights, bool everywhere) {
	const ProtobufCMessageDescriptor *schema = &client__request__descriptor;
	struct scene scene;
	unsigned asked = 0;

	begin(&scene, rights, everywhere ? "" : hidden);
	for (unsigned i = 0; i < schema->n_fields; i++) {
		unsigned number = schema->fields[i].id;
		struct body body;
		enum need need;
		int status;

		if (!(schema->fields[i].flags & PROTOBUF_C_FIELD_FLAG_ONEOF))
			continue;
		need = fill(&scene, number, scene.probes[scene.n_used++], &body);
		cluster_node(&scene.cluster, LEADER)->traces[0] = '\0';
		status = ask(&scene, PROBE, &body.request);
		/* An administrator's listing includes the rules of other principals. */
		if (is_audited(&scene) !=
		    needs_audit(number == CLIENT__REQUEST__BODY_RULES ? RULE : need, rights, everywhere))
			fail_msg("%s with rights %x: wrong audit log after %s", schema->fields[i].name, rights,
				 lockd_status_name(status));
		if ((status != LOCKD_DENIED) != is_allowed(need, rights, everywhere))
			fail_msg("%s with rights %x %s: %s", schema->fields[i].name, rights,
				 everywhere ? "everywhere" : "there", lockd_status_name(status));
		asked++;
	}
	assert_true(asked >= 30);
	use_lock(&scene);
	if (was_told(&scene.cluster, PROBE) != (!everywhere && (rights & STATE_MAY_SEE)))
		fail_msg("rights %x %s: the name is %s", rights, everywhere ? "everywhere" : "there",
			 was_told(&scene.cluster, PROBE) ? "told" : "not told");
	cluster_deinit(&scene.cluster);
}

static void test_access__every_request_takes_its_right(void **test) {
	(void)test;
	for (uint32_t rights = 0; rights <= STATE_MAY_ALL; rights++) {
		probe(rights, false);
		probe(rights, true);
	}
}

static void test_access__an_observation_ends_with_the_right_to_see(void **test) {
	struct scene scene;

	(void)test;
	begin(&scene, STATE_MAY_SEE, hidden);
	cluster_send_observe(&scene.cluster, LEADER, PROBE, 500, name, 0);
	cluster_settle(&scene.cluster);
	assert_int_equal(cluster_take_status(&scene.cluster, PROBE, 500), LOCKD_OK);
	assert_int_equal(set_rule(&scene, ROOT, "user:probe", 0, hidden), LOCKD_OK);
	assert_int_equal(cluster_take_status(&scene.cluster, PROBE, 500), LOCKD_DENIED);
	cluster_deinit(&scene.cluster);
}

static Client__SessionId probe_session(const struct scene *scene) {
	Client__SessionId session = CLIENT__SESSION_ID__INIT;

	session.epoch = scene->cluster.epoch;
	session.group = CLUSTER_GROUP;
	session.opened = scene->probes[0];
	return session;
}

static int take_cached(struct scene *scene, uint64_t sequence, const char *lock) {
	Client__Request request = CLIENT__REQUEST__INIT;
	Client__SessionId session = probe_session(scene);
	Command__Take take = COMMAND__TAKE__INIT;
	Command__Part part = COMMAND__PART__INIT, *parts = &part;

	part.name = cluster_bytes(lock);
	take.parts = &parts;
	take.n_parts = 1;
	take.keep = true;
	request.session = &session;
	request.sequence = sequence;
	request.body_case = CLIENT__REQUEST__BODY_TAKE;
	request.take = &take;
	return ask(scene, PROBE, &request);
}

/* Returns the frame ID of the subscription. */
static uint64_t subscribe(struct scene *scene) {
	Client__Request request = CLIENT__REQUEST__INIT;
	Client__SessionId session = probe_session(scene);
	Client__Attend attend = CLIENT__ATTEND__INIT;

	request.session = &session;
	request.body_case = CLIENT__REQUEST__BODY_ATTEND;
	request.attend = &attend;
	assert_int_equal(ask(scene, PROBE, &request), LOCKD_OK);
	return scene->id;
}

static void expect_only_recall(struct scene *scene, uint64_t subscription, uint64_t sequence) {
	Client__Event *event = cluster_take_event(&scene->cluster, PROBE, subscription);

	assert_non_null(event);
	assert_int_equal(event->kind, CLIENT__EVENT__KIND__RECALLED);
	assert_int_equal(event->sequence, sequence);
	client__event__free_unpacked(event, NULL);
	assert_null(cluster_take_event(&scene->cluster, PROBE, subscription));
}

static void test_access__a_cached_lock_is_recalled_when_its_permission_ends(void **test) {
	struct scene scene;
	uint64_t subscription;

	(void)test;
	begin(&scene, STATE_MAY_LOCK, "");
	assert_int_equal(take_cached(&scene, 1, "a/cached"), LOCKD_OK);
	assert_int_equal(take_cached(&scene, 2, "b/cached"), LOCKD_OK);
	assert_int_not_equal(cluster_acquire(&scene.cluster, LEADER, PROBE, scene.probes[0], 3, "b/held"), 0);
	subscription = subscribe(&scene);
	assert_null(cluster_take_event(&scene.cluster, PROBE, subscription));
	assert_int_equal(set_rule(&scene, ROOT, "user:root", STATE_MAY_ALL, "b/"), LOCKD_OK);
	expect_only_recall(&scene, subscription, 2);
	/* A client that was disconnected during the change learns of it when it subscribes again. */
	expect_only_recall(&scene, subscribe(&scene), 2);
	cluster_deinit(&scene.cluster);
}

static void test_access__denials_are_logged_at_a_limited_rate(void **test) {
	struct scene scene;
	char *log;

	(void)test;
	begin(&scene, 0, hidden);
	log = cluster_node(&scene.cluster, LEADER)->traces;
	*log = '\0';
	for (uint64_t i = 1; i <= 10; i++)
		assert_int_equal(take_cached(&scene, i, "a\"b"), LOCKD_DENIED);
	assert_int_equal(set_rule(&scene, HOLDER, "user:holder", STATE_MAY_ALL, ""), LOCKD_DENIED);
	assert_string_equal(log, "event=denied who=\"user:probe\" from=c verb=take lock=\"a\\\"b\" unreported=0\n"
				 "event=denied who=\"user:probe\" from=c verb=take lock=\"a\\\"b\" unreported=0\n"
				 "event=denied who=\"user:probe\" from=c verb=take lock=\"a\\\"b\" unreported=0\n"
				 "event=denied who=\"user:holder\" from=b verb=set_rule unreported=7\n");
	for (node_connection connection = 100; connection < 130; connection++) {
		hello(&scene.cluster, connection, LOCKD_LOCKED_OUT);
		cluster_send_show(&scene.cluster, LEADER, connection, 1, name);
		cluster_settle(&scene.cluster);
	}
	cluster_advance(&scene.cluster, 10000 * CLUSTER_MS);
	*log = '\0';
	assert_int_equal(cluster_acquire(&scene.cluster, LEADER, PROBE, scene.probes[0], 11, "x"), 0);
	assert_string_equal(log, "event=denied who=\"user:probe\" from=c verb=acquire lock=\"x\" unreported=14\n");
	cluster_deinit(&scene.cluster);
}

/* The holder of a lock that the probe may see waits for a lock that the probe may not see. */
static void test_access__a_circle_hides_what_one_may_not_see(void **test) {
	Client__Request request = CLIENT__REQUEST__INIT;
	Client__List list = CLIENT__LIST__INIT;
	Client__Reply *reply;
	struct scene scene;

	(void)test;
	begin(&scene, STATE_MAY_SEE, "");
	assert_int_equal(set_rule(&scene, ROOT, "user:holder", STATE_MAY_LOCK, ""), LOCKD_OK);
	assert_int_not_equal(cluster_acquire(&scene.cluster, LEADER, HOLDER, scene.holder, 2, "open"), 0);
	cluster_send_acquire(&scene.cluster, LEADER, HOLDER, 901, scene.holder, 3, name, 60000);
	cluster_send_acquire(&scene.cluster, LEADER, HOLDER, 902, scene.holder, 4, "open", 60000);
	cluster_advance(&scene.cluster, 100 * CLUSTER_MS);
	cluster_send_show(&scene.cluster, LEADER, PROBE, 903, "open");
	cluster_settle(&scene.cluster);
	reply = cluster_take_reply(&scene.cluster, PROBE, 903);
	assert_non_null(reply);
	assert_int_equal(reply->locks[0]->holder->n_waits_for, 1);
	client__reply__free_unpacked(reply, NULL);
	list.waits = true;
	request.body_case = CLIENT__REQUEST__BODY_LIST;
	request.list = &list;
	cluster_request(&scene.cluster, LEADER, PROBE, 904, &request);
	cluster_settle(&scene.cluster);
	reply = cluster_take_reply(&scene.cluster, PROBE, 904);
	assert_non_null(reply);
	assert_int_equal(reply->n_locks, 1);
	assert_int_equal(reply->locks[0]->n_waiters, 1);
	assert_false(was_told(&scene.cluster, PROBE));
	client__reply__free_unpacked(reply, NULL);
	cluster_deinit(&scene.cluster);
}

/* An older client could not tell from an unknown status whether its request took effect. */
static void test_access__an_older_program_hears_invalid(void **test) {
	struct scene scene;

	(void)test;
	begin(&scene, 0, hidden);
	hello(&scene.cluster, 9, 0);
	cluster_send_show(&scene.cluster, LEADER, 9, 1, name);
	cluster_send_open(&scene.cluster, LEADER, 9, 2, "older", 60000);
	cluster_settle(&scene.cluster);
	assert_int_equal(cluster_take_status(&scene.cluster, 9, 1), LOCKD_INVALID);
	assert_int_equal(cluster_take_status(&scene.cluster, 9, 2), LOCKD_INVALID);
	cluster_deinit(&scene.cluster);
}

static uint32_t keep_alive(struct scene *scene, node_connection connection, uint64_t session) {
	Client__Reply *reply;
	uint32_t status;

	cluster_send_keep_alive(&scene->cluster, LEADER, connection, ++scene->id, session);
	cluster_settle(&scene->cluster);
	reply = cluster_take_reply(&scene->cluster, connection, scene->id);
	assert_non_null(reply);
	status = reply->keep_alives[0];
	client__reply__free_unpacked(reply, NULL);
	return status;
}

static void test_access__a_session_is_kept_by_its_own_principal(void **test) {
	struct scene scene;

	(void)test;
	begin(&scene, STATE_MAY_ALL, "");
	assert_int_equal(keep_alive(&scene, HOLDER, scene.holder), LOCKD_OK);
	assert_int_equal(keep_alive(&scene, PROBE, scene.holder), LOCKD_SESSION_EXPIRED);
	cluster_send_release(&scene.cluster, LEADER, PROBE, 900, scene.holder, 2, name, scene.token);
	cluster_settle(&scene.cluster);
	assert_int_equal(cluster_take_status(&scene.cluster, PROBE, 900), LOCKD_SESSION_EXPIRED);
	cluster_deinit(&scene.cluster);
}

/* As in a migration to TLS: an anonymous client starts to authenticate, and keeps its session. */
static void test_access__a_session_of_anybody_goes_on_when_its_program_is_known(void **test) {
	static const struct node_visitor later = {.principal = "user:later", .address = "d"};
	struct state_session session;
	struct scene scene;
	uint64_t id;

	(void)test;
	begin(&scene, 0, hidden);
	assert_int_equal(set_rule(&scene, ROOT, "anybody", STATE_MAY_LOCK, ""), LOCKD_OK);
	hello(&scene.cluster, 9, LOCKD_LOCKED_OUT);
	id = cluster_open(&scene.cluster, LEADER, 9, "later", 60000);
	assert_int_equal(set_rule(&scene, ROOT, "anybody", 0, ""), LOCKD_OK);
	assert_int_equal(set_rule(&scene, ROOT, "user:later", STATE_MAY_LOCK, ""), LOCKD_OK);
	assert_int_equal(cluster_acquire(&scene.cluster, LEADER, 9, id, 1, "a"), 0);
	meet(&scene.cluster, 10, &later);
	assert_int_not_equal(cluster_acquire(&scene.cluster, LEADER, 10, id, 2, "a"), 0);
	assert_true(
		state_get_session(node_state(cluster_node(&scene.cluster, LEADER)->node, CLUSTER_GROUP), id, &session));
	assert_int_equal(session.principal.n, strlen(later.principal));
	assert_int_equal(keep_alive(&scene, 9, id), LOCKD_SESSION_EXPIRED);
	cluster_deinit(&scene.cluster);
}

/* The caller frees the reply. */
static Client__Reply *read_status(struct scene *scene, node_connection connection) {
	Client__Request request = CLIENT__REQUEST__INIT;
	Client__Status status = CLIENT__STATUS__INIT;

	request.body_case = CLIENT__REQUEST__BODY_STATUS;
	request.status = &status;
	cluster_request(&scene->cluster, LEADER, connection, ++scene->id, &request);
	cluster_settle(&scene->cluster);
	return cluster_take_reply(&scene->cluster, connection, scene->id);
}

/* Connection i belongs to user i % 10 and expires at 200 - i. The last 20 are expiring. The others have short-lived
 * certificates, which expire earlier but need no warning. */
static void test_access__status_names_expiring_clients_only_to_those_that_see_sessions(void **unused) {
	enum { CONNECTIONS = 30, FIRST = 100 };
	static const struct node_tls_files files = {.now = 100};
	struct node_visitor visitors[CONNECTIONS];
	char principals[CONNECTIONS][8];
	const Client__TlsFiles *reported;
	Client__Reply *reply;
	struct scene scene;

	(void)unused;
	begin(&scene, STATE_MAY_SEE, hidden);
	node_set_cover(cluster_node(&scene.cluster, LEADER)->node,
		       &(struct node_cover){.tls = "require", .files = &files});
	for (unsigned i = 0; i < CONNECTIONS; i++) {
		(void)snprintf(principals[i], sizeof principals[i], "u%u", i % 10);
		visitors[i] =
			(struct node_visitor){.principal = principals[i], .address = "a", .certificate_end = 200 - i};
		visitors[i].certificate_warning = 110 - i;
		if (i < 10)
			visitors[i].certificate_end = 120;
		meet(&scene.cluster, FIRST + i, &visitors[i]);
	}

	reply = read_status(&scene, ROOT);
	reported = reply->node->cover->files;
	assert_int_equal(reported->n_expiring, 8);
	for (unsigned i = 0; i < 8; i++) {
		assert_int_equal(reported->expiring[i]->end, 171 + i);
		assert_memory_equal(reported->expiring[i]->principal.data, principals[9 - i], 2);
	}
	client__reply__free_unpacked(reply, NULL);

	reply = read_status(&scene, PROBE);
	reported = reply->node->cover->files;
	assert_int_equal(reported->n_expiring, 0);
	assert_int_equal(reported->expiring_connections, 20);
	assert_int_equal(reported->client_end, 171);
	client__reply__free_unpacked(reply, NULL);
	cluster_deinit(&scene.cluster);
}

/* The node has no checkpoint, so its state is empty from its election until its first commit. */
static void test_access__a_restarted_leader_waits_for_its_rules(void **unused) {
	static const struct node_visitor probe = {.principal = "user:probe", .address = "c"},
					 holder = {.principal = "user:holder", .address = "b"};
	const struct cluster_change change = {CLIENT__MEMBER_CHANGE__KIND__SAME, LEADER, 7};
	struct scene scene;
	struct cluster *cluster = &scene.cluster;
	struct cluster_node *node;

	(void)unused;
	begin(&scene, STATE_MAY_SEE, "");
	node = cluster_node(cluster, LEADER);
	cluster_stop(cluster, LEADER);
	cluster_restart(cluster, LEADER);
	node->hold_saves = true;
	while (node->n_saves == 0)
		cluster_advance(cluster, CLUSTER_MS);
	cluster_post(cluster, LEADER,
		     &(struct node_event){.kind = NODE_SAVED, .group = CLUSTER_GROUP, .seq = node->saves[0].save.seq});
	cluster_write_save(cluster, LEADER);
	meet(cluster, PROBE, &probe);
	meet(cluster, HOLDER, &holder);
	assert_int_equal(cluster_leader(cluster), LEADER);
	assert_false(state_has_rules(node_state(node->node, CLUSTER_GROUP)));

	cluster_send_change(cluster, LEADER, PROBE, 101, &change, 1);
	cluster_send_release(cluster, LEADER, PROBE, 102, scene.holder, 2, name, scene.token);
	cluster_send_open(cluster, LEADER, HOLDER, 103, "second", 60000);
	cluster_settle(cluster);
	node->hold_saves = false;
	cluster_advance(cluster, 100 * CLUSTER_MS);
	assert_int_equal(cluster_take_status(cluster, PROBE, 101), LOCKD_DENIED);
	assert_int_equal(cluster_take_status(cluster, PROBE, 102), LOCKD_SESSION_EXPIRED);
	assert_int_equal(cluster_take_status(cluster, HOLDER, 103), LOCKD_OK);
	cluster_deinit(cluster);
}

static void test_access__reading_the_permissions_of_others_is_audited_once(void **test) {
	struct scene scene;
	struct body body;

	(void)test;
	begin(&scene, STATE_MAY_ADMINISTER, "");
	(void)fill(&scene, CLIENT__REQUEST__BODY_ACCESS, scene.probes[0], &body);
	for (int i = 0; i < 3; i++) {
		body.access.principal = cluster_bytes(i == 0 ? "user:probe" : "user:holder");
		cluster_node(&scene.cluster, LEADER)->traces[0] = '\0';
		assert_int_equal(ask(&scene, PROBE, &body.request), LOCKD_OK);
		assert_int_equal(is_audited(&scene), i == 1);
	}
	cluster_deinit(&scene.cluster);
}

/* The gateway of 0.9.0 would share the locks that a recursive rule shows with other users. */
static void test_access__old_gateway_cannot_share_a_recursive_view(void **test) {
	(void)test;
	for (int recursive = 0; recursive < 2; recursive++) {
		struct scene scene;
		struct body body;

		begin(&scene, STATE_MAY_SEE | (recursive ? STATE_RECURSIVE : 0), "");
		(void)fill(&scene, CLIENT__REQUEST__BODY_ACCESS, scene.probes[0], &body);
		assert_int_equal(ask(&scene, PROBE, &body.request), LOCKD_OK);
		body.access.name.len = 0;
		assert_int_equal(ask(&scene, PROBE, &body.request), recursive ? LOCKD_INVALID : LOCKD_OK);
		body.request.admin_sequence = 1;
		assert_int_equal(ask(&scene, PROBE, &body.request), LOCKD_OK);
		cluster_deinit(&scene.cluster);
	}
}

static void test_access__only_the_first_admin_changes_a_cluster_without_rules(void **test) {
	static const struct node_visitor root = {.principal = "user:root", .address = "a"},
					 probe = {.principal = "user:root2", .address = "c"};
	struct scene scene = {.holder = 1, .token = 1};
	struct cluster *cluster = &scene.cluster;
	struct body body;

	(void)test;
	cluster_init_with(cluster, 1, &(struct node_config){.first_admin = "user:root"});
	cluster_found(cluster);
	cluster_advance(cluster, 2000 * CLUSTER_MS);
	meet(cluster, ROOT, &root);
	meet(cluster, PROBE, &probe);
	hello(cluster, HOLDER, LOCKD_LOCKED_OUT);
	for (unsigned i = 0; i < client__request__descriptor.n_fields; i++) {
		const ProtobufCFieldDescriptor *field = &client__request__descriptor.fields[i];
		enum need need =
			field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF ? fill(&scene, field->id, 1, &body) : NOTHING;

		if (need != NOTHING && need != SEE && need != SEE_ALL && need != BE_SOMEBODY)
			assert_int_equal(ask(&scene, PROBE, &body.request),
					 field->id == CLIENT__REQUEST__BODY_LEASE ? LOCKD_MOVED : LOCKD_BUSY);
	}
	assert_int_equal(set_rule(&scene, ROOT, "user:root", STATE_MAY_ALL, ""), LOCKD_OK);
	assert_int_equal(set_rule(&scene, HOLDER, "anybody", STATE_MAY_ALL, ""), LOCKD_DENIED);
	assert_int_equal(set_rule(&scene, ROOT, "anybody", STATE_MAY_ALL, ""), LOCKD_OK);
	assert_int_equal(set_rule(&scene, PROBE, "user:root2", STATE_MAY_ALL, ""), LOCKD_OK);
	cluster_deinit(cluster);
}

static void test_access__only_local_admins_administer_a_cluster_without_rules(void **test) {
	static const struct node_visitor own = {.principal = "user:lockd", .address = "a"},
					 probe = {.principal = "user:root2", .address = "c"};
	struct scene scene = {.holder = 1, .token = 1};
	struct cluster *cluster = &scene.cluster;
	struct body body;

	(void)test;
	cluster_init_with(cluster, 1, &(struct node_config){.local_admin = "user:lockd"});
	cluster_found(cluster);
	cluster_advance(cluster, 2000 * CLUSTER_MS);
	meet(cluster, ROOT, &own);
	meet(cluster, PROBE, &probe);
	hello(cluster, HOLDER, LOCKD_LOCKED_OUT);
	for (unsigned i = 0; i < client__request__descriptor.n_fields; i++) {
		const ProtobufCFieldDescriptor *field = &client__request__descriptor.fields[i];
		enum need need =
			field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF ? fill(&scene, field->id, 1, &body) : NOTHING;

		if (need == BREAK || need == RULE || need == ADMINISTER) {
			assert_int_equal(ask(&scene, PROBE, &body.request), LOCKD_DENIED);
			assert_int_equal(ask(&scene, HOLDER, &body.request), LOCKD_DENIED);
		} else if (need == SEE || need == SEE_ALL) {
			assert_int_not_equal(ask(&scene, HOLDER, &body.request), LOCKD_DENIED);
		}
	}
	assert_int_equal(set_rule(&scene, ROOT, "anybody", STATE_MAY_ALL, ""), LOCKD_OK);
	assert_int_equal(set_rule(&scene, PROBE, "user:root2", STATE_MAY_ALL, ""), LOCKD_OK);
	cluster_deinit(cluster);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_access__every_request_takes_its_right),
		cmocka_unit_test(test_access__reading_the_permissions_of_others_is_audited_once),
		cmocka_unit_test(test_access__old_gateway_cannot_share_a_recursive_view),
		cmocka_unit_test(test_access__only_the_first_admin_changes_a_cluster_without_rules),
		cmocka_unit_test(test_access__only_local_admins_administer_a_cluster_without_rules),
		cmocka_unit_test(test_access__a_restarted_leader_waits_for_its_rules),
		cmocka_unit_test(test_access__an_observation_ends_with_the_right_to_see),
		cmocka_unit_test(test_access__a_cached_lock_is_recalled_when_its_permission_ends),
		cmocka_unit_test(test_access__denials_are_logged_at_a_limited_rate),
		cmocka_unit_test(test_access__a_circle_hides_what_one_may_not_see),
		cmocka_unit_test(test_access__an_older_program_hears_invalid),
		cmocka_unit_test(test_access__a_session_is_kept_by_its_own_principal),
		cmocka_unit_test(test_access__a_session_of_anybody_goes_on_when_its_program_is_known),
		cmocka_unit_test(test_access__status_names_expiring_clients_only_to_those_that_see_sessions),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
