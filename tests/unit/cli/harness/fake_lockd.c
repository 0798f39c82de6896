/* SPDX-License-Identifier: Apache-2.0 */
/* A client library without a cluster: the public functions, each answering as the environment says, so that a test can
 * run the whole lockctl as a process of its own.
 *
 *   FAKE_<CALL>   the status that the call returns, by name (FAKE_ACQUIRE=HELD); OPEN, SESSION, ACQUIRE, CLOSE, LIST,
 * SHOW, SESSIONS, NODES, OBSERVE, CHANGE, TRANSFER, BACKUP, CHECK. FAKE_AGAIN: a backup breaks off once. PENDING leaves
 * an acquire without an answer. FAKE_ERROR    what lockd_last_error() says. FAKE_FIFO     a FIFO; each line written to
 * it changes the session: "SAFE", "JEOPARDY ms-left", "EXPIRED", "ENDED", "GRANT". FAKE_LOG      a file to which each call
 * appends a line with its arguments. FAKE_PID the pid of the holder of shown locks; FAKE_HOST its host. FAKE_EVENTS
 * events of an observation: "leader:REVISION:TOKEN:VALUE vacant:REVISION gap:REVISION" FAKE_EMPTY    lists are empty.
 * FAKE_LOG_MARGIN  the log also gets the declared margin.
 * FAKE_LOST     a file; once it exists the lease is over.
 * FAKE_LEADS    a file; while it exists the election has a leader, whose going is observed. FAKE_UPGRADE  node 1 runs a
 * later program than node 2. FAKE_RETURNING  node 6 is being given a new store. FAKE_DAMAGE  how often node 2 was
 * repaired; with it FAKE_RESTORING: it has not caught up, FAKE_DISK_FULL: node 1 has no space. */
#include <assert.h>
#include <fcntl.h>
#include <inttypes.h>
#include <lockd/admin.h>
#include <lockd/groups.h>
#include <poll.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/inotify.h>
#include <time.h>
#include <unistd.h>

struct lockd_client {
	struct lockd_call *call; /* the latest */
};

struct lockd_hold {
	const char *name;
};

struct lockd_session {
	uint32_t ttl_ms;
	enum lockd_session_state state;
	int64_t deadline_ms;
};

/* Of lockd_run_async() or lockd_lead_async(). Its thread reports the events. */
struct lockd_call {
	struct lockd_run_options options;
	const char *name;
	int wait_ms;
	lockd_run_event_fn *fn;
	void *user;
	pthread_t thread;
	int stop;
	bool is_granted;
	struct lockd_session session;
	struct lockd_hold hold;
};

struct lockd_observation {
	pthread_t thread;
	int stop;
	lockd_event_fn *on_event;
	void *user;
};

enum { TOKEN = 41, REVISION = 655360 };

static enum lockd_status answer(const char *call) {
	const char *name = getenv(call);

	if (!name)
		return LOCKD_OK;
#define CASE(status, number, outcome, text)                                                                            \
	if (!strcmp(name, #status))                                                                                    \
		return LOCKD_##status;
	LOCKD_STATUS_MAP(CASE)
#undef CASE
	fprintf(stderr, "%s=%s: no such status\n", call, name);
	abort();
}

static void note(const char *format, ...) __attribute__((format(printf, 1, 2)));

static void note(const char *format, ...) {
	const char *path = getenv("FAKE_LOG");
	va_list arguments;
	FILE *stream;

	if (!path)
		return;
	stream = fopen(path, "ae");
	assert(stream);
	va_start(arguments, format);
	vfprintf(stream, format, arguments);
	va_end(arguments);
	fputc('\n', stream);
	fclose(stream);
}

static int64_t now_ms(void) {
	struct timespec now;

	clock_gettime(CLOCK_BOOTTIME, &now);
	return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static void notify(int fd) {
	uint64_t one = 1;

	assert(write(fd, &one, sizeof one) == sizeof one);
}

static const char *or_null(const char *text) {
	return text ? text : "NULL";
}

/* ---- Client -------------------------------------------------------------------------------------------------------
 */

enum lockd_status lockd_open_with(const struct lockd_access *options, struct lockd_client **ret) {
	enum lockd_status status = answer("FAKE_OPEN");

	note("open %s", or_null(options->endpoints));
	if (status == LOCKD_OK)
		*ret = calloc(1, sizeof **ret);
	return status;
}

static void free_call(struct lockd_client *client) {
	if (!client || !client->call)
		return;
	notify(client->call->stop);
	pthread_join(client->call->thread, NULL);
	close(client->call->stop);
	free(client->call);
}

void lockd_close(struct lockd_client *client) {
	free_call(client);
	note("close");
	free(client);
}

int lockd_is_rejected(struct lockd_client *client) {
	(void)client;
	return 0;
}

int lockd_is_replaced(struct lockd_client *client) {
	(void)client;
	return 0;
}

void lockd_session_last_error(struct lockd_session *session, char *text, size_t n) {
	(void)session;
	lockd_last_error(NULL, text, n);
}

void lockd_last_error(struct lockd_client *client, char *text, size_t n) {
	const char *error = getenv("FAKE_ERROR");

	(void)client;
	snprintf(text, n, "%s", error ? error : "");
}

/* ---- Sessions -----------------------------------------------------------------------------------------------------
 */

static pthread_mutex_t session_mutex = PTHREAD_MUTEX_INITIALIZER;

static void set_state(struct lockd_session *session, enum lockd_session_state state, int64_t left_ms) {
	pthread_mutex_lock(&session_mutex);
	session->state = state;
	session->deadline_ms = now_ms() + left_ms;
	pthread_mutex_unlock(&session_mutex);
}

enum lockd_session_state lockd_session_get_state(struct lockd_session *session) {
	enum lockd_session_state state;

	pthread_mutex_lock(&session_mutex);
	state = session->state;
	pthread_mutex_unlock(&session_mutex);
	return state;
}

int64_t lockd_session_remaining_ms(struct lockd_session *session) {
	const char *lost = getenv("FAKE_LOST");
	int64_t left;

	if (lost && access(lost, F_OK) == 0)
		return 0;
	pthread_mutex_lock(&session_mutex);
	left = session->deadline_ms - now_ms();
	pthread_mutex_unlock(&session_mutex);
	return left > 0 ? left : 0;
}

enum lockd_status lockd_session_set_margin(struct lockd_session *session, uint32_t margin_ms) {
	(void)session;
	if (getenv("FAKE_LOG_MARGIN"))
		note("margin %" PRIu32, margin_ms);
	return LOCKD_OK;
}

uint32_t lockd_session_ttl_ms(struct lockd_session *session) {
	return session->ttl_ms;
}

const char *lockd_session_id(struct lockd_session *session) {
	(void)session;
	return "1.1.65536";
}

/* ---- Locks --------------------------------------------------------------------------------------------------------
 */

static void tell(struct lockd_call *call, enum lockd_run_event_kind kind) {
	call->is_granted |= kind == LOCKD_RUN_GRANTED;
	call->fn(call->user, &(struct lockd_run_event){.kind = kind,
						       .call = call,
						       .session = &call->session,
						       .hold = call->is_granted ? &call->hold : NULL});
}

/* Returns OK if the call holds the lock or waits for it. */
static enum lockd_status begin_attempt(struct lockd_call *call) {
	const char *acquired = getenv("FAKE_ACQUIRE");
	enum lockd_status status = answer("FAKE_SESSION");

	note("session ttl %" PRIu32 " label %s", call->session.ttl_ms, or_null(call->options.label));
	if (status)
		return status;
	set_state(&call->session, LOCKD_SAFE, call->session.ttl_ms);
	tell(call, LOCKD_RUN_WAITING);
	/* Some milliseconds of the wait have passed before. */
	note("acquire %s value %s wait %d", call->name, or_null(call->options.value),
	     call->wait_ms > 0 ? (call->wait_ms + 99) / 100 * 100 : call->wait_ms);
	if (acquired && !strcmp(acquired, "PENDING"))
		return LOCKD_OK;
	status = answer("FAKE_ACQUIRE");
	if (status)
		note("session close");
	else
		tell(call, LOCKD_RUN_GRANTED);
	return status;
}

static void obey(struct lockd_call *call, const char *line) {
	const bool is_ended = !strcmp(line, "ENDED");
	long ms;

	if (!strcmp(line, "GRANT")) {
		tell(call, LOCKD_RUN_GRANTED);
		return;
	}
	if (!strcmp(line, "SAFE")) {
		set_state(&call->session, LOCKD_SAFE, call->session.ttl_ms);
	} else if (sscanf(line, "JEOPARDY %ld", &ms) == 1) {
		set_state(&call->session, LOCKD_JEOPARDY, ms);
	} else {
		assert(is_ended || !strcmp(line, "EXPIRED"));
		set_state(&call->session, LOCKD_EXPIRED, 0);
	}
	if (call->is_granted || call->session.state != LOCKD_EXPIRED) {
		tell(call, LOCKD_RUN_SESSION_STATE);
		return;
	}
	note("session close");
	call->fn(call->user, &(struct lockd_run_event){.kind = LOCKD_RUN_RETRYING,
						       .call = call,
						       .status = LOCKD_SESSION_EXPIRED,
						       .error = "lost its place in the queue",
						       .signal = is_ended ? LOCKD_SIGNAL_REVOKED : LOCKD_SIGNAL_NONE});
	(void)begin_attempt(call);
}

/* Returns when the program ends the call. */
static void follow_fifo(struct lockd_call *call, int fifo) {
	struct pollfd fds[] = {{.fd = fifo, .events = POLLIN}, {.fd = call->stop, .events = POLLIN}};
	char text[256];
	size_t n = 0;

	while (poll(fds, 2, -1) > 0 && !fds[1].revents) {
		ssize_t got = read(fifo, text + n, sizeof text - 1 - n);
		char *line = text, *end;

		assert(got > 0);
		n += (size_t)got;
		text[n] = '\0';
		for (; (end = strchr(line, '\n')); line = end + 1) {
			*end = '\0';
			obey(call, line);
		}
		n = strlen(line);
		memmove(text, line, n);
	}
}

static void *run_call(void *user) {
	struct lockd_call *call = user;
	/* Open for writing too, so that the end of a writer is no end of the file. */
	const int fifo = getenv("FAKE_FIFO") ? open(getenv("FAKE_FIFO"), O_RDWR | O_CLOEXEC) : -1;
	struct lockd_run_event end = {.kind = LOCKD_RUN_ENDED, .call = call, .status = begin_attempt(call)};

	if (end.status == LOCKD_OK) {
		follow_fifo(call, fifo);
		note("session close");
		end.status = call->is_granted ? LOCKD_OK : LOCKD_CANCELLED;
		end.release_status = answer("FAKE_CLOSE");
	}
	if (fifo >= 0)
		close(fifo);
	call->fn(call->user, &end);
	return NULL;
}

/* It borrows the name and the value, which are arguments of lockctl. */
enum lockd_status lockd_run_async(struct lockd_client *client, const char *name, int wait_ms,
				  const struct lockd_run_options *options, lockd_run_event_fn *fn, void *user,
				  struct lockd_call **ret) {
	static char label[1024];
	struct lockd_call *call = malloc(sizeof *call);

	free_call(client);
	*call = (struct lockd_call){.options = *options,
				    .name = name,
				    .wait_ms = wait_ms,
				    .fn = fn,
				    .user = user,
				    .stop = eventfd(0, EFD_CLOEXEC),
				    .session.ttl_ms = options->ttl_ms ? options->ttl_ms : 10000,
				    .hold.name = name};
	snprintf(label, sizeof label, "%s", or_null(options->label));
	call->options.label = label;
	*ret = client->call = call;
	pthread_create(&call->thread, NULL, run_call, call);
	return LOCKD_OK;
}

enum lockd_status lockd_lead_async(struct lockd_client *client, const char *name,
				   const struct lockd_run_options *options, lockd_run_event_fn *fn, void *user,
				   struct lockd_call **ret) {
	return lockd_run_async(client, name, LOCKD_FOREVER, options, fn, user, ret);
}

enum lockd_status lockd_run_end(struct lockd_call *call, enum lockd_end how, uint32_t cooldown_ms) {
	(void)how;
	(void)cooldown_ms;
	notify(call->stop);
	return LOCKD_OK;
}

/* ---- Stubs: tests/integration/lockctl/lockctl_lock_options.sh covers these calls with real processes -------------- */

enum lockd_status lockd_set_value_async(struct lockd_session *session, const char *name, uint64_t token,
					const char *value, lockd_grant_fn *done, void *user) {
	(void)session;
	(void)name;
	(void)token;
	(void)value;
	(void)done;
	(void)user;
	return LOCKD_TOO_OLD;
}

const char *lockd_hold_name(struct lockd_hold *hold, size_t i) {
	return i == 0 ? hold->name : NULL;
}

uint64_t lockd_hold_token(struct lockd_hold *hold, const char *name) {
	(void)hold;
	(void)name;
	return TOKEN;
}

uint64_t lockd_hold_revision(struct lockd_hold *hold) {
	(void)hold;
	return REVISION;
}

uint64_t lockd_hold_age_ms(struct lockd_hold *hold) {
	(void)hold;
	return 0;
}

enum lockd_signal lockd_hold_signal(struct lockd_hold *hold) {
	(void)hold;
	return LOCKD_SIGNAL_NONE;
}

int lockd_hold_is_revoked(struct lockd_hold *hold) {
	(void)hold;
	return 0;
}

int64_t lockd_hold_remaining_ms(struct lockd_hold *hold) {
	(void)hold;
	return 0;
}

int lockd_hold_recall(struct lockd_hold *hold) {
	(void)hold;
	return 0;
}

enum lockd_status lockd_get_history(struct lockd_client *client, const char *name, size_t max, int timeout_ms,
				    struct lockd_history **ret) {
	(void)client;
	(void)name;
	(void)max;
	(void)timeout_ms;
	(void)ret;
	return LOCKD_TOO_OLD;
}

void lockd_history_free(struct lockd_history *history) {
	(void)history;
}

enum lockd_status lockd_give_order(struct lockd_client *client, const struct lockd_order *order, int timeout_ms) {
	(void)client;
	(void)order;
	(void)timeout_ms;
	return LOCKD_TOO_OLD;
}

const char *lockd_session_principal(const struct lockd_session_info *session) {
	return strcmp(session->owner, "carol") ? "" : "user:carol";
}

enum lockd_status lockd_set_rule(struct lockd_client *client, const struct lockd_rule *rule, int timeout_ms) {
	(void)client;
	(void)rule;
	(void)timeout_ms;
	return LOCKD_TOO_OLD;
}

enum lockd_status lockd_remove_rule(struct lockd_client *client, const char *prefix, const char *principal,
				    int timeout_ms) {
	(void)client;
	(void)prefix;
	(void)principal;
	(void)timeout_ms;
	return LOCKD_TOO_OLD;
}

enum lockd_status lockd_get_rules(struct lockd_client *client, int timeout_ms, struct lockd_rules **ret) {
	(void)client;
	(void)timeout_ms;
	(void)ret;
	return LOCKD_TOO_OLD;
}

void lockd_rules_free(struct lockd_rules *rules) {
	(void)rules;
}

enum lockd_status lockd_get_decision(struct lockd_client *client, const char *principal, const char *name,
				   int timeout_ms, struct lockd_decision **ret) {
	(void)client;
	(void)principal;
	(void)name;
	(void)timeout_ms;
	(void)ret;
	return LOCKD_TOO_OLD;
}

void lockd_decision_free(struct lockd_decision *access) {
	(void)access;
}

enum lockd_status lockd_watch_with(struct lockd_client *client, const struct lockd_watch_options *options,
				   struct lockd_watcher **ret) {
	(void)client;
	(void)options;
	(void)ret;
	return LOCKD_TOO_OLD;
}

void lockd_watch_stop(struct lockd_watcher *watch) {
	(void)watch;
}

/* ---- Elections ----------------------------------------------------------------------------------------------------
 */

static void play(struct lockd_observation *observation, char *script) {
	char *rest, *word;

	for (word = strtok_r(script, " ", &rest); word; word = strtok_r(NULL, " ", &rest)) {
		struct lockd_event event = {.value = "", .owner = "", .host = ""};
		char *fields, *kind = strtok_r(word, ":", &fields);

		event.revision = strtoull(strtok_r(NULL, ":", &fields), NULL, 10);
		if (!strcmp(kind, "leader")) {
			event.kind = LOCKD_EVENT_LEADER;
			event.token = strtoull(strtok_r(NULL, ":", &fields), NULL, 10);
			event.value = fields;
			event.owner = "alice";
			event.host = "build1";
			event.pid = 4242;
		} else {
			event.kind = strcmp(kind, "gap") ? LOCKD_EVENT_VACANT : LOCKD_EVENT_GAP;
		}
		observation->on_event(observation->user, &event);
	}
}

/* Waits for the file's end, which stands for the leader's. */
static void watch_leader(struct lockd_observation *observation, const char *path) {
	struct pollfd fds[] = {{.fd = inotify_init1(IN_CLOEXEC), .events = POLLIN},
			       {.fd = observation->stop, .events = POLLIN}};
	struct lockd_event leader = {.kind = LOCKD_EVENT_LEADER, .revision = REVISION, .token = TOKEN, .value = ""};
	struct lockd_event vacant = {.kind = LOCKD_EVENT_VACANT, .revision = REVISION + 1, .value = ""};

	observation->on_event(observation->user, &leader);
	if (inotify_add_watch(fds[0].fd, path, IN_DELETE_SELF | IN_ATTRIB) >= 0)
		poll(fds, 2, -1);
	if (access(path, F_OK) != 0)
		observation->on_event(observation->user, &vacant);
	close(fds[0].fd);
}

static void *run_observation(void *user) {
	struct lockd_observation *observation = user;
	const char *events = getenv("FAKE_EVENTS"), *leads = getenv("FAKE_LEADS");
	char *script;

	if (events) {
		script = strdup(events);
		play(observation, script);
		free(script);
	}
	if (leads)
		watch_leader(observation, leads);
	return NULL;
}

enum lockd_status lockd_observe(struct lockd_client *client, const char *election, uint64_t after_revision,
				lockd_event_fn *on_event, void *user, struct lockd_observation **ret) {
	enum lockd_status status = answer("FAKE_OBSERVE");
	struct lockd_observation *observation;

	assert(client);
	note("observe %s after %" PRIu64, election, after_revision);
	if (status)
		return status;
	observation = calloc(1, sizeof *observation);
	observation->on_event = on_event;
	observation->user = user;
	observation->stop = eventfd(0, EFD_CLOEXEC);
	pthread_create(&observation->thread, NULL, run_observation, observation);
	*ret = observation;
	return LOCKD_OK;
}

enum lockd_status lockd_observe_with(struct lockd_client *client, const struct lockd_observer *observer,
				     struct lockd_observation **ret) {
	return lockd_observe(client, observer->election, observer->after_revision, observer->on_event, observer->user, ret);
}

void lockd_observe_stop(struct lockd_observation *observation) {
	note("observe stop");
	notify(observation->stop);
	pthread_join(observation->thread, NULL);
	close(observation->stop);
	free(observation);
}

/* ---- Looking ------------------------------------------------------------------------------------------------------
 */

static const struct lockd_session_info waiters[] = {
	{"1.1.131072", "bob", "build2", "", 77, 10000, 0, 1},
	{"1.1.196608", "carol", "build3", "nightly", 1234567, 3000, 1, 1},
};

static struct lockd_lock_info locks[] = {
	{
		.name = "batch/import",
		.token = UINT64_MAX / 2,
		.granted_revision = REVISION,
		.held_ms = 192000,
		.holder = {"1.1.65536", "alice", "build1", "make \"all\"", 4242, 10000, 2, 0},
	},
	{
		.name = "db/primary",
		.value = "10.0.0.1:5432",
		.token = TOKEN,
		.granted_revision = REVISION,
		.held_ms = 850,
		.waiting = 2,
		.holder = {"1.1.65536", "alice", "build1", "make \"all\"", 4242, 10000, 2, 0},
		.waiters = waiters,
		.n_waiters = 2,
	},
};

static struct lockd_peer_info peers[] = {
	{.node = 1,
	 .peer_address = "10.0.0.1:7601",
	 .client_address = "10.0.0.1:7600",
	 .store = "aa",
	 .voter = 1,
	 .roles = LOCKD_ROLE_VOTER | LOCKD_ROLE_OUTGOING,
	 .priority = 9,
	 .contact_ms = -1},
	{.node = 2,
	 .peer_address = "10.0.0.2:7601",
	 .client_address = "10.0.0.2:7600",
	 .store = "bb",
	 .voter = 1,
	 .roles = LOCKD_ROLE_VOTER,
	 .match = 1203,
	 .contact_ms = 12,
	 .rtt_us = 850,
	 .caught_up = 1},
	{.node = 3,
	 .peer_address = "10.0.0.3:7601",
	 .client_address = "10.0.0.3:7600",
	 .store = "cc",
	 .roles = LOCKD_ROLE_OUTGOING,
	 .contact_ms = 700,
	 .match = 204,
	 .rtt_us = 12345,
	 .unfit = 1},
	{.node = 4,
	 .peer_address = "10.0.0.4:7601",
	 .client_address = "10.0.0.4:7600",
	 .store = "dd",
	 .roles = LOCKD_ROLE_LEARNER,
	 .contact_ms = -1,
	 .snapshot = 1},
	{.node = 6,
	 .peer_address = "10.0.0.6:7601",
	 .client_address = "10.0.0.6:7600",
	 .store = "ff",
	 .roles = LOCKD_ROLE_LEARNER,
	 .match = 1204,
	 .contact_ms = 7000,
	 .rtt_us = 900,
	 .caught_up = 1},
};

static const struct lockd_candidate_info candidates[] = {
	{.node = 5, .store = "ee", .peer_address = "10.0.0.5:7601", .client_address = "10.0.0.5:7600", .age_ms = 400},
};

static struct lockd_node_info nodes[] = {
	{.endpoint = "10.0.0.1:7600",
	 .reason = "",
	 .node = 1,
	 .leader = 1,
	 .group = 1,
	 .epoch = 1,
	 .role = "leader",
	 .version = "0.9.0",
	 .incarnation = "00ff",
	 .state_hash = "abcd",
	 .term = 7,
	 .commit = 1203,
	 .applied = 1203,
	 .log_first = 1001,
	 .log_last = 1204,
	 .log_bytes = 40000,
	 .checkpoint = 1000,
	 .sessions = 3,
	 .locks = 2,
	 .uptime_ms = 3 * 3600 * 1000,
	 .configuration_index = 1100,
	 .joint = 1,
	 .fit = 1,
	 .heartbeat_ms = 50,
	 .promise_ms = 200,
	 .drift_ppm = 100000,
	 .election_ms_min = 400,
	 .election_ms_max = 800,
	 .ttl_ms_min = 3000,
	 .machine_version = 2,
	 .machine_version_max = 2,
	 .damage = "",
	 .peers = peers,
	 .n_peers = sizeof peers / sizeof *peers,
	 .candidates = candidates,
	 .n_candidates = 1},
	{.endpoint = "10.0.0.2:7600",
	 .reason = "",
	 .node = 2,
	 .leader = 1,
	 .role = "follower",
	 .version = "",
	 .incarnation = "",
	 .term = 7,
	 .commit = 1203,
	 .applied = 1202,
	 .log_first = 1,
	 .log_last = 1203,
	 .fit = 1,
	 .machine_version = 2,
	 .machine_version_max = 2,
	 .damage = "",
	 .peers = peers,
	 .n_peers = sizeof peers / sizeof *peers},
	{.endpoint = "10.0.0.3:7600",
	 .status = LOCKD_UNREACHABLE,
	 .reason = "cannot connect: Connection refused",
	 .damage = ""},
};

static struct lockd_answer give_answer(const struct lockd_read *read) {
	struct lockd_answer answer = {.node = 1, .revision = REVISION};

	if (!read)
		return answer;
	answer.level = read->level;
	if (read->node)
		answer.node = read->node;
	if (read->level == LOCKD_READ_STALE)
		answer.age_ms = read->node == 9 ? -1 : 1500;
	return answer;
}

static enum lockd_status give_locks(const char *call, size_t first, size_t n, const struct lockd_read *read,
				    struct lockd_lock_list **ret) {
	enum lockd_status status = answer(call);
	struct lockd_lock_list *list;

	if (status)
		return status;
	if (getenv("FAKE_PID"))
		locks[1].holder.pid = (uint32_t)strtoul(getenv("FAKE_PID"), NULL, 10);
	if (getenv("FAKE_HOST"))
		locks[1].holder.host = getenv("FAKE_HOST");
	list = calloc(1, sizeof *list);
	list->locks = locks + first;
	list->n = getenv("FAKE_EMPTY") ? 0 : n;
	list->answer = give_answer(read);
	*ret = list;
	return LOCKD_OK;
}

static void note_read(const struct lockd_read *read) {
	if (read && (read->level || read->at_least || read->node))
		note("read %d at least %" PRIu64 " node %" PRIu32, (int)read->level, read->at_least, read->node);
}

/* The same locks, as lockd_look_below() tells them. */
enum lockd_status lockd_look_below(struct lockd_client *client, const char *prefix, const struct lockd_read *read,
				   int timeout_ms, struct lockd_views **ret) {
	static struct lockd_person persons[2];
	static const struct lockd_person *holders[2];
	static struct lockd_view views[2];
	static const struct lockd_view *rows[2] = {&views[0], &views[1]};
	struct lockd_lock_list *list;
	enum lockd_status status;

	assert(client);
	note("list %s timeout %d", or_null(prefix), timeout_ms);
	note_read(read);
	status = give_locks("FAKE_LIST", 0, 2, read, &list);
	if (status)
		return status;
	*ret = calloc(1, sizeof **ret);
	**ret = (struct lockd_views){.n = list->n, .views = rows, .answer = list->answer};
	for (size_t i = 0; i < list->n; i++) {
		const struct lockd_lock_info *lock = &list->locks[i];

		persons[i] = (struct lockd_person){.session = lock->holder.id,
						   .owner = lock->holder.owner,
						   .host = lock->holder.host,
						   .label = lock->holder.label,
						   .pid = lock->holder.pid};
		holders[i] = &persons[i];
		views[i] = (struct lockd_view){.name = lock->name,
					       .value = lock->value,
					       .token = lock->token,
					       .held_ms = lock->held_ms,
					       .grants = 1,
					       .n_holders = 1,
					       .holders = &holders[i],
					       .waiting = lock->waiting,
					       .revision = lock->granted_revision};
	}
	if (getenv("FAKE_SHARED")) {
		views[0].shared = true;
		views[0].grants = 3;
		views[1].taken = 2;
		views[1].of = 5;
	}
	if (getenv("FAKE_NAME"))
		views[0].name = getenv("FAKE_NAME");
	if (getenv("FAKE_RESTING"))
		views[0].n_holders = 0;
	free(list);
	return LOCKD_OK;
}

/* FAKE_MANY: this many locks, named many/00000 and so on, in pages of 1000. */
enum lockd_status lockd_look_next(struct lockd_client *client, struct lockd_cursor *cursor, int timeout_ms,
				  struct lockd_views **ret) {
	enum { PAGE = 1000 };
	static struct lockd_view views[PAGE];
	static const struct lockd_view *rows[PAGE];
	static char names[PAGE][32];
	enum lockd_status status = lockd_look_below(client, cursor->prefix, cursor->read, timeout_ms, ret);
	const char *many = getenv("FAKE_MANY");
	size_t n = 0;

	if (status)
		return status;
	cursor->answer = (*ret)->answer;
	cursor->done = 1;
	if (!many)
		return LOCKD_OK;
	if (cursor->after[0] && (status = answer("FAKE_NEXT"))) {
		free(*ret);
		return status;
	}
	for (unsigned long i = 0; i < strtoul(many, NULL, 10) && n < PAGE; i++) {
		(void)snprintf(names[n], sizeof names[n], "many/%05lu", i);
		if (strcmp(names[n], cursor->after) <= 0)
			continue;
		views[n] = *(*ret)->views[1];
		views[n].name = names[n];
		rows[n] = &views[n];
		n++;
	}
	(*ret)->views = rows;
	(*ret)->n = n;
	cursor->done = n < PAGE;
	if (n > 0)
		(void)snprintf(cursor->after, sizeof cursor->after, "%s", names[n - 1]);
	return LOCKD_OK;
}

/* Only `show` and `leader` pass a read level. With FAKE_SHARED, the waiters are further holders. */
enum lockd_status lockd_look(struct lockd_client *client, const char *name, const struct lockd_read *read,
			     int timeout_ms, struct lockd_views **ret) {
	static struct lockd_person persons[3];
	static const struct lockd_person *const people[] = {&persons[0], &persons[1], &persons[2]};
	static struct lockd_view view;
	static const struct lockd_view *const rows[] = {&view};
	bool shared = getenv("FAKE_SHARED") != NULL;
	struct lockd_lock_list *list;
	enum lockd_status status = read ? lockd_show(client, name, read, timeout_ms, &list) : LOCKD_TOO_OLD;

	if (status)
		return status;
	for (size_t i = 0; i < 3; i++) {
		const struct lockd_session_info *from = i == 0 ? &list->locks->holder : &waiters[i - 1];

		persons[i] = (struct lockd_person){.session = from->id,
						   .owner = from->owner,
						   .host = from->host,
						   .label = from->label,
						   .pid = from->pid,
						   .ttl_ms = from->ttl_ms};
	}
	view = (struct lockd_view){.name = list->locks->name,
				   .value = list->locks->value,
				   .token = list->locks->token,
				   .held_ms = list->locks->held_ms,
				   .revision = list->locks->granted_revision,
				   .shared = shared,
				   .grants = shared ? 3 : 1,
				   .n_holders = shared ? 3 : 1,
				   .holders = people,
				   .waiting = shared ? 0 : 2,
				   .n_waiters = shared ? 0 : 2,
				   .waiters = people + 1};
	*ret = calloc(1, sizeof **ret);
	**ret = (struct lockd_views){.n = 1, .views = rows, .answer = list->answer};
	free(list);
	return LOCKD_OK;
}

enum lockd_status lockd_look_waits(struct lockd_client *client, int timeout_ms, struct lockd_views **ret,
				   int *ret_incomplete) {
	(void)client, (void)timeout_ms, (void)ret, (void)ret_incomplete;
	return LOCKD_TOO_OLD;
}

void lockd_views_free(struct lockd_views *views) {
	free(views);
}

enum lockd_status lockd_show(struct lockd_client *client, const char *name, const struct lockd_read *read,
			     int timeout_ms, struct lockd_lock_list **ret) {
	assert(client);
	note("show %s timeout %d", name, timeout_ms);
	note_read(read);
	return give_locks("FAKE_SHOW", 1, 1, read, ret);
}

void lockd_lock_list_free(struct lockd_lock_list *list) {
	free(list);
}

enum lockd_status lockd_sessions(struct lockd_client *client, const struct lockd_read *read, int timeout_ms,
				 struct lockd_session_list **ret) {
	enum lockd_status status = answer("FAKE_SESSIONS");

	assert(client && timeout_ms > 0);
	note_read(read);
	if (status)
		return status;
	*ret = calloc(1, sizeof **ret);
	(*ret)->sessions = waiters;
	(*ret)->answer = give_answer(read);
	(*ret)->n = getenv("FAKE_EMPTY") ? 0 : 2;
	return LOCKD_OK;
}

enum lockd_status lockd_sessions_partial(struct lockd_client *client, const struct lockd_read *read, int wait_ms,
					 int timeout_ms, struct lockd_session_list **ret, uint64_t *ret_missing) {
	(void)wait_ms;
	*ret_missing = 0;
	return lockd_sessions(client, read, timeout_ms, ret);
}

enum lockd_status lockd_look_below_partial(struct lockd_client *client, const char *prefix,
					   const struct lockd_read *read, int wait_ms, int timeout_ms,
					   struct lockd_views **ret, uint64_t *ret_missing) {
	(void)wait_ms;
	*ret_missing = 0;
	return lockd_look_below(client, prefix, read, timeout_ms, ret);
}

void lockd_session_list_free(struct lockd_session_list *list) {
	free(list);
}

enum lockd_status lockd_nodes(struct lockd_client *client, int timeout_ms, struct lockd_node_list **ret) {
	enum lockd_status status = answer("FAKE_NODES");

	assert(client && timeout_ms > 0);
	if (status)
		return status;
	*ret = calloc(1, sizeof **ret);
	if (getenv("FAKE_RETURNING"))
		peers[4].roles = LOCKD_ROLE_VOTER | LOCKD_ROLE_OUTGOING | LOCKD_ROLE_LOST;
	if (getenv("FAKE_UPGRADE"))
		nodes[0].machine_version = nodes[1].machine_version = nodes[1].machine_version_max = 1;
	if (getenv("FAKE_REASON")) {
		nodes[2].reason = getenv("FAKE_REASON");
		peers[2].voter = 1;
	}
	if (getenv("FAKE_VERSION"))
		nodes[1].version = getenv("FAKE_VERSION");
	if (getenv("FAKE_DAMAGE")) {
		nodes[0].disk_full = getenv("FAKE_DISK_FULL") != NULL;
		nodes[1].restoring = getenv("FAKE_RESTORING") != NULL;
		nodes[1].repairs = (uint32_t)strtoul(getenv("FAKE_DAMAGE"), NULL, 10);
		nodes[1].damage = "raft.db is damaged";
	}
	if (getenv("FAKE_OVERLOADED"))
		nodes[0].leader = nodes[1].leader = 0;
	if (getenv("FAKE_PEER_ADDRESS"))
		peers[1].peer_address = getenv("FAKE_PEER_ADDRESS");
	if (getenv("FAKE_CLIENT_ADDRESS"))
		peers[1].client_address = getenv("FAKE_CLIENT_ADDRESS");
	for (size_t i = 0; getenv("FAKE_CLIENT_ADDRESSES") && i < sizeof peers / sizeof *peers; i++)
		peers[i].client_address = getenv("FAKE_CLIENT_ADDRESSES");
	if (getenv("FAKE_CLUSTER"))
		nodes[1].incarnation = getenv("FAKE_CLUSTER");
	/* Without the leader; the leader alone; all. */
	/* The only node of its cluster. */
	nodes[0].lease_ms = getenv("FAKE_EMPTY") ? UINT32_MAX : 140;
	(*ret)->nodes = getenv("FAKE_LEADERLESS") ? nodes + 1 : nodes;
	(*ret)->n = getenv("FAKE_LEADERLESS") ? 2 : getenv("FAKE_EMPTY") ? 1 : 3;
	return LOCKD_OK;
}

enum lockd_status lockd_node_protection(const struct lockd_node_list *list, size_t row, struct lockd_protection *ret) {
	ret->long_iteration_ms = getenv("FAKE_OVERLOADED") ? 564 : 0;
	ret->long_iteration_work = "reads";
	return row < list->n ? LOCKD_OK : LOCKD_MISUSE;
}

enum lockd_status lockd_node_group(const struct lockd_node_list *list, size_t row, size_t position,
				   struct lockd_group *ret) {
	(void)position;
	(void)ret;
	return row < list->n ? LOCKD_NOT_FOUND : LOCKD_MISUSE;
}

uint64_t lockd_node_sessions(const struct lockd_node_list *list, size_t row, uint32_t group) {
	return group == 1 ? list->nodes[row].sessions : 0;
}

uint32_t lockd_node_replaced_voter(const struct lockd_node_list *list, size_t row, uint32_t voter) {
	assert(row < list->n && voter > 0);
	return 0;
}

enum lockd_status lockd_group_quorum(const struct lockd_node_list *list, uint32_t group, struct lockd_quorum *ret) {
	if (group != 1 || list->nodes[0].leader != list->nodes[0].node)
		return LOCKD_NOT_FOUND;
	ret->tolerance = 0;
	return LOCKD_OK;
}

int lockd_group_can_stop(const struct lockd_node_list *list, uint32_t group, uint32_t node, uint32_t within_ms) {
	(void)list;
	(void)group;
	(void)node;
	(void)within_ms;
	return 0;
}

const char *lockd_condition_name(enum lockd_condition condition) {
	return condition == LOCKD_CONDITION_OK ? "ok" : "unknown";
}

void lockd_node_list_free(struct lockd_node_list *list) {
	free(list);
}

/* ---- Changing the cluster -----------------------------------------------------------------------------------------
 */

enum lockd_status lockd_change_members(struct lockd_client *client, const struct lockd_member_change *changes, size_t n,
				       int timeout_ms) {
	static const char *const kinds[] = {"voter", "learner", "absent", "same", "spare"};

	assert(client);
	note("change %zu timeout %d", n, timeout_ms);
	for (size_t i = 0; i < n; i++) {
		note("%s %" PRIu32 " peer %s client %s", kinds[changes[i].kind], changes[i].node,
		     or_null(changes[i].peer_address), or_null(changes[i].client_address));
		if (changes[i].set_priority)
			note("priority %" PRIu32, changes[i].priority);
	}
	return answer("FAKE_CHANGE");
}

enum lockd_status lockd_transfer_leader(struct lockd_client *client, uint32_t node, int timeout_ms) {
	assert(client);
	note("transfer %" PRIu32 " timeout %d", node, timeout_ms);
	return answer("FAKE_TRANSFER");
}

static uint32_t copies_set;

/* Two groups; all slots lie in the first. FAKE_UNSETTLED: for so many looks slot 0 shall move, and with FAKE_PROGRESS a move begins
 * at each. FAKE_IN_TRANSIT: that slot has left its group. FAKE_HINDRANCE: of slots 1 and 2. */
enum lockd_status lockd_get_layout(struct lockd_client *client, int timeout_ms, struct lockd_layout **ret) {
	static const uint32_t leaders[] = {3, 0}, ids[] = {1, 2, 3, 4, 0};
	static const uint32_t *voters[] = {ids, ids};
	static struct lockd_slot slots[LOCKD_SLOTS];
	static const struct lockd_slot *pointers[LOCKD_SLOTS];
	static struct lockd_layout layout = {.groups = 2, .leaders = leaders, .slots = pointers, .voters = voters};
	static int looks;
	const char *unsettled = getenv("FAKE_UNSETTLED"), *hindrance = getenv("FAKE_HINDRANCE");

	assert(client);
	assert(timeout_ms > 0);
	layout.copies = copies_set;
	voters[1] = ids + (copies_set > 0);
	for (size_t i = 0; i < LOCKD_SLOTS; i++) {
		slots[i] = (struct lockd_slot){.group = 1, .locks = 2, .load = 3};
		pointers[i] = &slots[i];
	}
	layout.settled = !unsettled || looks++ >= strtol(unsettled, NULL, 10);
	layout.moves += getenv("FAKE_PROGRESS") != NULL;
	slots[0].aim = layout.settled ? 0 : 2;
	slots[0].group += getenv("FAKE_IN_TRANSIT") != NULL;
	if (getenv("FAKE_NO_QUORUM"))
		slots[0].hindrance = LOCKD_HINDERED_BY_QUORUM;
	slots[1].hindrance = slots[2].hindrance = (enum lockd_hindrance)(hindrance ? strtol(hindrance, NULL, 10) : 0);
	*ret = &layout;
	return answer("FAKE_LAYOUT");
}

void lockd_layout_free(struct lockd_layout *layout) {
	(void)layout;
}

uint32_t lockd_slot_of(const char *name) {
	return (uint32_t)strlen(name);
}

uint32_t lockd_group_of(struct lockd_client *client, const char *name) {
	assert(client && name);
	return 1;
}

enum lockd_status lockd_grow(struct lockd_client *client, uint32_t groups, int timeout_ms) {
	assert(client);
	note("grow %" PRIu32 " timeout %d", groups, timeout_ms);
	return answer("FAKE_ARRANGE");
}

enum lockd_status lockd_move(struct lockd_client *client, const uint32_t *slots, size_t n, uint32_t group, int timeout_ms) {
	assert(client);
	note("move %zu slots, %" PRIu32 " to %" PRIu32 ", to %" PRIu32 " timeout %d", n, slots[0], slots[n - 1], group, timeout_ms);
	return answer("FAKE_ARRANGE");
}

enum lockd_status lockd_force_move(struct lockd_client *client, const uint32_t *slots, size_t n, uint32_t group,
				   int timeout_ms) {
	note("forced move");
	return lockd_move(client, slots, n, group, timeout_ms);
}

enum lockd_status lockd_force_balance(struct lockd_client *client, int timeout_ms) {
	note("forced balance");
	return lockd_balance(client, timeout_ms);
}

enum lockd_status lockd_set_copies(struct lockd_client *client, uint32_t copies, int timeout_ms) {
	assert(client);
	assert(timeout_ms > 0);
	copies_set = copies;
	return answer("FAKE_ARRANGE");
}

enum lockd_status lockd_recover_group(struct lockd_client *client, uint32_t group, int timeout_ms) {
	assert(client);
	note("recover %u timeout %d", group, timeout_ms);
	return answer("FAKE_ARRANGE");
}

enum lockd_status lockd_resume_grants(struct lockd_client *client, uint32_t group, int timeout_ms) {
	assert(client);
	note("resume %u timeout %d", group, timeout_ms);
	return answer("FAKE_ARRANGE");
}

/* FAKE_BLOCKED_BY: group 2 is being recovered, and waits for that group unless it is 0. */
enum lockd_status lockd_node_recovery(const struct lockd_node_list *list, size_t row, uint32_t group,
				      struct lockd_recovery *ret) {
	const char *blocker = getenv("FAKE_BLOCKED_BY");

	if (row >= list->n || group != 2 || !blocker)
		return LOCKD_NOT_FOUND;
	ret->running = 1;
	ret->blocked_by = (uint32_t)strtoul(blocker, NULL, 10);
	return LOCKD_OK;
}

enum lockd_status lockd_balance(struct lockd_client *client, int timeout_ms) {
	assert(client);
	note("balance timeout %d", timeout_ms);
	return answer("FAKE_ARRANGE");
}

/* ---- Backups -------------------------------------------------------------------------------------------------------
 */

static const struct lockd_backup_info backup_info = {.index = 10,
						     .revision = 720895,
						     .rows = 3,
						     .bytes = 6,
						     .made_ms = UINT64_C(1763800000000),
						     .epoch = 7,
						     .machine_version = 3,
						     .node = 2,
						     .incarnation = "000102030405060708090a0b0c0d0e0f",
						     .digest = "f0e0d0c0b0a090807060504030201000"};

enum lockd_status lockd_backup(struct lockd_client *client, uint32_t node, lockd_backup_fn *write_part, void *user,
			       int timeout_ms, struct lockd_backup_info *ret) {
	const struct lockd_backup_part parts[] = {{.offset = 0, .total = 6, .bytes = "abc", .n = 3},
						  {.offset = 3, .total = 6, .bytes = "def", .n = 3}};

	assert(client);
	note("backup node %" PRIu32 " timeout %d", node, timeout_ms);
	if ((getenv("FAKE_AGAIN") && write_part(user, &parts[0])) || write_part(user, &parts[0]) ||
	    write_part(user, &parts[1]))
		return LOCKD_CANCELLED;
	*ret = backup_info;
	return answer("FAKE_BACKUP");
}

enum lockd_status lockd_backup_check(int fd, struct lockd_backup_info *ret, const char **ret_fault) {
	char bytes[16];
	ssize_t n = read(fd, bytes, sizeof bytes);

	note("check %.*s", (int)n, bytes);
	*ret = backup_info;
	ret->node = 0;
	*ret_fault = "the file is truncated";
	return answer("FAKE_CHECK");
}
