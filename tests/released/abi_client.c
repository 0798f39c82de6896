/* SPDX-License-Identifier: Apache-2.0 */
/* A user's program that makes every call of the library and reads every field of its structs. Compiled with the headers
 * of the first release it is kept as a binary: the sizes and offsets in it are those that later libraries must serve.
 *
 *   calls      against the cluster of LOCKD_ENDPOINTS, which nobody else uses
 *
 * What is handed to the library ends where readable memory ends, so that a struct that has grown is not read or written
 * by luck. Prints the first thing that is wrong and ends with status 1. */
#include <lockd/admin.h>
#include <lockd/fence.h>
#include <lockd/lockd.h>

#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

enum { ANSWER_MS = 20000, TTL_MS = 60000 };

#define MUST(what)                                                                                                     \
	do {                                                                                                           \
		if (!(what))                                                                                           \
			give_up(__LINE__, #what);                                                                      \
	} while (0)

static struct lockd_client *client;

static void give_up(int line, const char *what) {
	char reason[512] = "";

	if (client)
		lockd_last_error(client, reason, sizeof reason);
	fprintf(stderr, "abi_client.c:%d: not so: %s (%s)\n", line, what, reason);
	_exit(1);
}

/* `n` bytes like those at `from`, and behind them a page that nobody may touch. Never freed. */
static void *at_the_edge(const void *from, size_t n) {
	size_t page = (size_t)sysconf(_SC_PAGESIZE);
	char *pages = mmap(NULL, 2 * page, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

	MUST(pages != MAP_FAILED);
	MUST(mprotect(pages + page, page, PROT_NONE) == 0);
	return memcpy(pages + page - n, from, n);
}

#define EDGE(type, ...) ((type *)at_the_edge(&(type){__VA_ARGS__}, sizeof(type)))

/* What callbacks have brought. */
static struct {
	pthread_mutex_t mutex;
	pthread_cond_t changed;
	int grants, leaders, vacancies;
	enum lockd_status status; /* of the last grant */
	struct lockd_grant grant;
	char value[64], owner[64];
	uint64_t revision;
	uint32_t pid;
} news = {.mutex = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER};

static void on_grant(void *user, enum lockd_status status, const struct lockd_grant *grant) {
	pthread_mutex_lock(&news.mutex);
	MUST(user == &news);
	news.grants++;
	news.status = status;
	if (grant)
		news.grant = *grant;
	pthread_cond_signal(&news.changed);
	pthread_mutex_unlock(&news.mutex);
}

static void on_event(void *user, const struct lockd_event *event) {
	pthread_mutex_lock(&news.mutex);
	MUST(user == &news);
	if (event->kind == LOCKD_EVENT_LEADER) {
		news.leaders++;
		news.grant.token = event->token;
		snprintf(news.value, sizeof news.value, "%s", event->value);
		snprintf(news.owner, sizeof news.owner, "%s", event->owner);
		news.pid = event->pid;
		MUST(event->host[0] != '\0');
	} else if (event->kind == LOCKD_EVENT_VACANT) {
		news.vacancies++;
	}
	news.revision = event->revision;
	pthread_cond_signal(&news.changed);
	pthread_mutex_unlock(&news.mutex);
}

static void on_state(void *user, struct lockd_session *session, enum lockd_session_state state) {
	(void)session;
	MUST(user == &news);
	MUST(state != LOCKD_EXPIRED);
}

/* Until `counter`, which a callback raises, is `wanted`. The test's own time-out ends a wait that is in vain. */
static void await(const int *counter, int wanted) {
	pthread_mutex_lock(&news.mutex);
	while (*counter < wanted)
		pthread_cond_wait(&news.changed, &news.mutex);
	pthread_mutex_unlock(&news.mutex);
}

static struct lockd_session *open_session(const char *label) {
	struct lockd_session *session = NULL;

	MUST(lockd_session_open(client,
				EDGE(struct lockd_session_options, .ttl_ms = TTL_MS, .label = label,
				     .on_state = on_state, .user = &news),
				ANSWER_MS, &session) == LOCKD_OK);
	MUST(lockd_session_get_state(session) == LOCKD_SAFE);
	MUST(lockd_session_remaining_ms(session) > 0 && lockd_session_remaining_ms(session) <= TTL_MS);
	MUST(strchr(lockd_session_id(session), '.'));
	return session;
}

static void check_holder(const struct lockd_session_info *info, struct lockd_session *session, const char *label) {
	MUST(strcmp(info->id, lockd_session_id(session)) == 0);
	MUST(strcmp(info->owner, "calls") == 0 && strcmp(info->host, "here") == 0 && strcmp(info->label, label) == 0);
	MUST(info->pid == (uint32_t)getpid() && info->ttl_ms == TTL_MS);
}

static void check_answer(const struct lockd_answer *answer, enum lockd_read_level level, uint64_t revision) {
	MUST(answer->level == level && answer->node > 0 && answer->revision >= revision);
	MUST(level == LOCKD_READ_LINEARIZABLE ? answer->age_ms == 0 : answer->age_ms >= -1);
}

/* Two locks are held by `first`; `second` and `third` wait for one of them. */
static void check_lists(struct lockd_session *first, struct lockd_session *second, struct lockd_session *third,
			const struct lockd_grant *one, const struct lockd_grant *two) {
	const enum lockd_read_level levels[] = {LOCKD_READ_LINEARIZABLE, LOCKD_READ_SESSION, LOCKD_READ_STALE};
	struct lockd_session_list *sessions;
	struct lockd_lock_list *locks;
	int seen = 0;

	for (int i = 0; i < 3; i++) {
		const struct lockd_read *read = EDGE(struct lockd_read, .level = levels[i],
						     .at_least = levels[i] == LOCKD_READ_SESSION ? two->revision : 0);

		MUST(lockd_list(client, "calls/", read, ANSWER_MS, &locks) == LOCKD_OK);
		check_answer(&locks->answer, levels[i], levels[i] == LOCKD_READ_STALE ? 0 : two->revision);
		if (levels[i] != LOCKD_READ_STALE) {
			MUST(locks->n == 2);
			MUST(strcmp(locks->locks[0].name, "calls/one") == 0);
			MUST(strcmp(locks->locks[1].name, "calls/two") == 0);
			MUST(strcmp(locks->locks[1].value, "second value") == 0);
			MUST(locks->locks[0].token == one->token && locks->locks[1].token == two->token);
			MUST(locks->locks[1].granted_revision == two->revision);
			MUST(locks->locks[0].waiting == 2 && locks->locks[1].waiting == 0);
			check_holder(&locks->locks[1].holder, first, "first");
		}
		lockd_lock_list_free(locks);
	}

	MUST(lockd_show(client, "calls/one", NULL, ANSWER_MS, &locks) == LOCKD_OK);
	MUST(locks->n == 1 && locks->locks[0].n_waiters == 2 && locks->locks[0].held_ms < 3600000);
	check_holder(&locks->locks[0].waiters[0], second, "second");
	check_holder(&locks->locks[0].waiters[1], third, "third");
	lockd_lock_list_free(locks);
	MUST(lockd_show(client, "calls/none", NULL, ANSWER_MS, &locks) == LOCKD_NOT_FOUND);

	MUST(lockd_sessions(client, NULL, ANSWER_MS, &sessions) == LOCKD_OK);
	check_answer(&sessions->answer, LOCKD_READ_LINEARIZABLE, two->revision);
	for (size_t i = 0; i < sessions->n; i++) {
		const struct lockd_session_info *info = &sessions->sessions[i];

		if (strcmp(info->id, lockd_session_id(first)) == 0)
			seen += info->held == 2 && info->waiting == 0;
		else if (strcmp(info->id, lockd_session_id(third)) == 0)
			seen += info->held == 0 && info->waiting == 1;
	}
	MUST(seen == 2);
	lockd_session_list_free(sessions);
}

static void check_locks(void) {
	struct lockd_session *first = open_session("first"), *second = open_session("second"),
			     *third = open_session("third");
	struct lockd_grant *one = EDGE(struct lockd_grant, 0), *two = EDGE(struct lockd_grant, 0),
			   *refused = EDGE(struct lockd_grant, 0);
	struct lockd_fence *fence = EDGE(struct lockd_fence, 0);
	uint64_t given_up = 0, sequence = 0;

	MUST(lockd_acquire(first, "calls/one", NULL, LOCKD_FOREVER, ANSWER_MS, one) == LOCKD_OK);
	MUST(lockd_acquire(first, "calls/two", "second value", 1000, ANSWER_MS, two) == LOCKD_OK);
	MUST(one->token > 0 && one->sequence > 0 && two->revision > one->revision);
	MUST(lockd_acquire(second, "calls/one", NULL, LOCKD_TRY, ANSWER_MS, refused) == LOCKD_HELD);
	MUST(lockd_acquire(second, "calls/one", NULL, 1, ANSWER_MS, refused) == LOCKD_WAIT_EXPIRED);
	MUST(lockd_acquire_async(second, "calls/one", NULL, LOCKD_FOREVER, on_grant, &news, &given_up) == LOCKD_OK);
	/* Its place is behind the one before: that one must stand in the queue first. */
	for (struct lockd_lock_list *locks; given_up > 0;) {
		uint32_t waiting;

		MUST(lockd_show(client, "calls/one", NULL, ANSWER_MS, &locks) == LOCKD_OK);
		waiting = locks->locks[0].waiting;
		lockd_lock_list_free(locks);
		if (waiting == 2)
			break;
		if (waiting == 1 && sequence == 0)
			MUST(lockd_acquire_async(third, "calls/one", NULL, 60000, on_grant, &news, &sequence) ==
			     LOCKD_OK);
	}
	check_lists(first, second, third, one, two);

	MUST(lockd_cancel(second, given_up) == LOCKD_OK);
	await(&news.grants, 1);
	MUST(news.status == LOCKD_CANCELLED);
	MUST(lockd_resolve(second, given_up, ANSWER_MS, refused) == LOCKD_CANCELLED);
	MUST(lockd_release(first, "calls/one", one->token, ANSWER_MS) == LOCKD_OK);
	await(&news.grants, 2);
	MUST(news.status == LOCKD_OK && news.grant.token > one->token && news.grant.sequence == sequence);
	MUST(lockd_fence_admit(fence, one->token) && lockd_fence_admit(fence, news.grant.token));
	MUST(!lockd_fence_admit(fence, one->token));
	MUST(lockd_release(first, "calls/one", one->token, ANSWER_MS) == LOCKD_NOT_HOLDER);
	MUST(lockd_release_async(third, "calls/one", news.grant.token, on_grant, &news, &sequence) == LOCKD_OK);
	await(&news.grants, 3);
	MUST(news.status == LOCKD_OK);

	MUST(lockd_session_close(first, ANSWER_MS) == LOCKD_OK); /* with a lock */
	MUST(lockd_acquire(second, "calls/two", NULL, LOCKD_TRY, ANSWER_MS, refused) == LOCKD_OK);
	MUST(refused->token > two->token);
	MUST(lockd_session_close(second, ANSWER_MS) == LOCKD_OK);
	MUST(lockd_session_close(third, ANSWER_MS) == LOCKD_OK);
}

static void check_elections(void) {
	struct lockd_session *session = open_session("candidate");
	struct lockd_grant *grant = EDGE(struct lockd_grant, 0);
	struct lockd_observation *observation = NULL;

	MUST(lockd_observe(client, "calls/leader", 0, on_event, &news, &observation) == LOCKD_OK);
	await(&news.vacancies, 1);
	MUST(lockd_campaign(session, "calls/leader", "10.0.0.1:80", LOCKD_FOREVER, ANSWER_MS, grant) == LOCKD_OK);
	await(&news.leaders, 1);
	MUST(news.grant.token == grant->token && news.revision >= grant->revision);
	MUST(strcmp(news.value, "10.0.0.1:80") == 0 && strcmp(news.owner, "calls") == 0);
	MUST(news.pid == (uint32_t)getpid());
	MUST(lockd_resign(session, "calls/leader", grant->token, ANSWER_MS) == LOCKD_OK);
	await(&news.vacancies, 2);
	lockd_observe_stop(observation);
	MUST(lockd_session_close(session, ANSWER_MS) == LOCKD_OK);
}

static void check_member(const struct lockd_peer_info *peer, size_t n_peers) {
	MUST(peer->node >= 1 && peer->node <= n_peers && peer->voter && peer->roles == LOCKD_ROLE_VOTER);
	MUST(strchr(peer->peer_address, ':') && strchr(peer->client_address, ':') && strlen(peer->store) == 32);
	MUST(peer->priority == 0 && !peer->snapshot);
}

/* The node that leads, and how many there are. */
static uint32_t check_nodes(size_t *ret_n) {
	struct lockd_node_list *list;
	uint32_t leader = 0;

	MUST(lockd_nodes(client, ANSWER_MS, &list) == LOCKD_OK);
	MUST(list->n > 0);
	for (size_t i = 0; i < list->n; i++) {
		const struct lockd_node_info *node = &list->nodes[i];

		MUST(node->status == LOCKD_OK && node->reason[0] == '\0' && strchr(node->endpoint, ':'));
		MUST(node->node >= 1 && node->group > 0 && node->epoch > 0 && node->term > 0);
		MUST(node->version[0] != '\0' && strlen(node->incarnation) == 32 && node->state_hash[0] != '\0');
		MUST(node->applied > 0 && node->commit >= node->applied && node->log_last >= node->applied);
		MUST(!node->joint && node->transfer_to == 0 && node->fit && !node->disk_full && !node->restoring);
		MUST(node->machine_version > 0 && node->machine_version_max >= node->machine_version);
		MUST(node->heartbeat_ms > 0 && node->promise_ms > 0 && node->drift_ppm > 0 && node->ttl_ms_min > 0);
		MUST(node->election_ms_max > node->election_ms_min && node->repairs == 0 && node->damage[0] == '\0');
		MUST(node->n_peers == list->n && node->n_candidates == 0);
		for (size_t j = 0; j < node->n_peers; j++)
			check_member(&node->peers[j], node->n_peers);
		if (strcmp(node->role, "leader") == 0)
			leader = node->node;
	}
	MUST(leader > 0);
	*ret_n = list->n;
	lockd_node_list_free(list);
	return leader;
}

static int on_part(void *user, const struct lockd_backup_part *part) {
	MUST(part->n > 0 && part->offset + part->n <= part->total);
	return pwrite(*(int *)user, part->bytes, part->n, (off_t)part->offset) == (ssize_t)part->n ? 0 : -1;
}

static void check_backup(void) {
	struct lockd_backup_info *made = EDGE(struct lockd_backup_info, 0), *read = EDGE(struct lockd_backup_info, 0);
	FILE *file = tmpfile();
	const char *fault = "";
	int fd = file ? fileno(file) : -1;

	MUST(file);
	MUST(lockd_backup(client, 0, on_part, &fd, ANSWER_MS, made) == LOCKD_OK);
	MUST(lockd_backup_check(fd, read, &fault) == LOCKD_OK);
	MUST(made->index > 0 && made->revision > 0 && made->bytes > 0 && made->made_ms > 0 && made->node > 0);
	MUST(read->index == made->index && read->revision == made->revision && read->rows == made->rows);
	MUST(read->bytes == made->bytes && read->made_ms == made->made_ms && read->node == 0);
	MUST(read->epoch == made->epoch && read->machine_version == made->machine_version);
	MUST(strlen(made->incarnation) == 32 && strcmp(read->incarnation, made->incarnation) == 0);
	MUST(strlen(made->digest) == 32 && strcmp(read->digest, made->digest) == 0);
	MUST(ftruncate(fd, 100) == 0 && lseek(fd, 0, SEEK_SET) == 0);
	MUST(lockd_backup_check(fd, read, &fault) == LOCKD_DAMAGED && fault[0] != '\0');
	(void)fclose(file);
}

/* A priority of its own and back, which two changes of members are. Then another leader, where there is a choice. */
static void check_cluster(void) {
	size_t n;
	uint32_t leader = check_nodes(&n);
	const struct lockd_member_change *changes = EDGE(struct lockd_member_change, .kind = LOCKD_MEMBER_SAME,
							 .node = leader, .set_priority = 1, .priority = 7);

	MUST(lockd_change_members(client, changes, 1, ANSWER_MS) == LOCKD_OK);
	changes = EDGE(struct lockd_member_change, .kind = LOCKD_MEMBER_SAME, .node = leader, .set_priority = 1);
	MUST(lockd_change_members(client, changes, 1, ANSWER_MS) == LOCKD_OK);
	if (n > 1) {
		MUST(lockd_transfer_leader(client, leader % (uint32_t)n + 1, ANSWER_MS) == LOCKD_OK);
		MUST(lockd_transfer_leader(client, leader, ANSWER_MS) == LOCKD_OK);
	}
}

int main(void) {
	const struct lockd_options *options =
		EDGE(struct lockd_options, .endpoints = getenv("LOCKD_ENDPOINTS"), .owner = "calls", .host = "here");

	MUST(strcmp(lockd_status_name(LOCKD_WAIT_EXPIRED), "WAIT_EXPIRED") == 0);
	MUST(lockd_status_text(LOCKD_HELD)[0] != '\0');
	MUST(lockd_status_outcome(LOCKD_DEADLINE) == LOCKD_OUTCOME_UNKNOWN);
	MUST(lockd_open(options, &client) == LOCKD_OK);
	check_locks();
	check_elections();
	check_cluster();
	check_backup();
	lockd_close(client);
	puts("every call did what it says");
	return 0;
}
