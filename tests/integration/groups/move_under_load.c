/* SPDX-License-Identifier: Apache-2.0 */
/* move_under_load: checks that slot moves preserve locks and queues. Creates 1,000 held locks and 1,000 waiters in the
 * slots of {0} to {49}, and threads that contend for other locks in these slots. Prints a line when it is ready, and
 * one for each command that it reads:
 *
 *   move GROUP [PID…]   moves the slots to GROUP, and kills the processes when some have moved; prints how many had not
 *   tear GROUP [PID…]   the same, but kills when the large slot {0} has been exported and not yet imported
 *   check               verifies holders, tokens, values and queues; prints the longest calls since the last check
 *   drain               passes every lock through its queue, in order and to one holder at a time; then exits */
#include "tests/integration/harness/expect.h"

#include <lockd/groups.h>

#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

enum {
	LOCKS = 1000,
	TAGS = 50,
	HEAVY = 200, /* the first locks are in slot {0}; their values fill four log entries */
	HEAVY_BYTES = 4000,
	RANKS = 4,  /* the number of waiters for every fourth lock */
	TEAMS = 10, /* each covers a tenth of the locks, with one holding session and RANKS waiting sessions */
	FIGHTERS = 4,
	TTL_MS = 30000,
};

static struct lock {
	char name[32];
	_Atomic uint64_t token;
	atomic_int turn, granted; /* the rank that may hold the lock, and the number of grants so far */
	struct claim {
		struct lock *lock;
		struct lockd_session *session;
		int rank; /* 0: the first holder */
		char label[16];
	} claims[1 + RANKS];
} locks[LOCKS];

/* Two threads contend for each of these locks. One is in the large slot, the other in a small one. */
static struct prize {
	const char *name;
	atomic_bool held;
	_Atomic uint64_t token;
	atomic_long grants, longest_us;
} prizes[] = {{.name = "fight/{0}"}, {.name = "fight/{1}"}};

static struct lockd_client *client;
static char heavy_value[HEAVY_BYTES + 1];
static atomic_bool over;

static int waiters_of(int i) {
	return i % RANKS == 0 ? RANKS : 0;
}

static const char *value_of(int i) {
	return i < HEAVY ? heavy_value : locks[i].name;
}

static void on_grant(void *user, enum lockd_status status, const struct lockd_grant *grant) {
	const struct claim *claim = user;
	struct lock *lock = claim->lock;

	OK(status);
	CHECK(lock->turn == claim->rank);
	CHECK(atomic_exchange(&lock->token, grant->token) < grant->token);
	CHECK(lock->granted++ == claim->rank);
}

static void on_release(void *user, enum lockd_status status, const struct lockd_grant *grant) {
	(void)grant;
	OK(status);
	--*(atomic_int *)user;
}

static void time_call(struct prize *prize, int64_t began_us) {
	long took_us = now_us() - began_us, longest_us = prize->longest_us;

	while (took_us > longest_us && !atomic_compare_exchange_weak(&prize->longest_us, &longest_us, took_us)) {}
}

static void *fight(void *user) {
	struct prize *prize = user;
	struct lockd_session *session;
	struct lockd_client *own;

	OK(lockd_open(NULL, &own));
	OK(lockd_session_open(own, &(struct lockd_session_options){.ttl_ms = TTL_MS}, PATIENCE_MS, &session));
	for (int i = 0; !over; i = (i + 37) % LOCKS) {
		int64_t began_us = now_us();
		struct lockd_grant grant;

		OK(lockd_acquire(session, prize->name, NULL, LOCKD_FOREVER, PATIENCE_MS, &grant));
		time_call(prize, began_us);
		CHECK(!atomic_exchange(&prize->held, true));
		CHECK(atomic_exchange(&prize->token, grant.token) < grant.token);
		usleep(200);
		prize->held = false;
		began_us = now_us();
		OK(lockd_release(session, prize->name, grant.token, PATIENCE_MS));
		time_call(prize, began_us);
		prize->grants++;
		EXPECT(lockd_acquire(session, locks[i].name, NULL, LOCKD_TRY, PATIENCE_MS, &grant), LOCKD_HELD);
	}
	OK(lockd_session_close(session, PATIENCE_MS));
	lockd_close(own);
	return NULL;
}

/* Returns the number of holders and waiters that the cluster lists. */
static size_t count_claims(void) {
	struct lockd_lock_list *list;
	size_t n;

	OK(lockd_list(client, "convoy/", NULL, PATIENCE_MS, &list));
	n = list->n;
	for (size_t i = 0; i < list->n; i++)
		n += list->locks[i].waiting;
	lockd_lock_list_free(list);
	return n;
}

static void line_up(struct lockd_session *sessions[TEAMS][1 + RANKS]) {
	size_t asked = 0;

	for (int rank = 0; rank <= RANKS; rank++) {
		for (int i = 0; i < LOCKS; i++) {
			/* Neighbouring queues have the same sessions in another order. */
			int team = i / (LOCKS / TEAMS), member = rank ? 1 + (rank + i / RANKS) % RANKS : 0;
			struct lockd_session **session = &sessions[team][member];
			struct claim *claim = &locks[i].claims[rank];
			const struct lockd_session_options options = {.ttl_ms = TTL_MS, .label = claim->label};

			if (rank > waiters_of(i))
				continue;
			*claim = (struct claim){.lock = &locks[i], .rank = rank};
			(void)snprintf(claim->label, sizeof claim->label, "%d.%d", team, member);
			if (!*session)
				OK(lockd_session_open(client, &options, PATIENCE_MS, session));
			claim->session = *session;
			OK(lockd_acquire_async(*session, locks[i].name, rank ? NULL : value_of(i), LOCKD_FOREVER,
					       on_grant, claim, NULL));
			asked++;
		}
		AWAIT(count_claims() == asked);
	}
	for (int i = 0; i < LOCKS; i++)
		AWAIT(locks[i].granted == 1);
}

static int count_elsewhere(const uint32_t slots[TAGS], uint32_t group) {
	struct lockd_layout *layout;
	int n = 0;

	OK(lockd_get_layout(client, PATIENCE_MS, &layout));
	for (int i = 0; i < TAGS; i++)
		n += layout->slots[slots[i]]->group != group;
	lockd_layout_free(layout);
	return n;
}

/* Between export and import, the slot has no locks in any group. */
static bool has_departed(uint32_t slot, uint32_t group, int *ret_on_its_way) {
	struct lockd_layout *layout;
	bool arrived;

	OK(lockd_get_layout(client, PATIENCE_MS, &layout));
	arrived = layout->slots[slot]->group == group;
	*ret_on_its_way = layout->slots[slot]->locks == 0;
	lockd_layout_free(layout);
	return arrived || *ret_on_its_way;
}

static void move(char *line) {
	char *words = strchr(line, ' ');
	uint32_t slots[TAGS], group = (uint32_t)strtoul(words, &words, 10);
	int left = TAGS;

	for (int i = 0; i < TAGS; i++) {
		char tag[16];

		(void)snprintf(tag, sizeof tag, "{%d}", i);
		slots[i] = lockd_slot_of(tag);
	}
	OK(lockd_move(client, slots, TAGS, group, PATIENCE_MS));
	if (!strncmp(line, "tear", 4))
		AWAIT(has_departed(slots[0], group, &left));
	else
		AWAIT((left = count_elsewhere(slots, group)) < TAGS * 3 / 4);
	for (long pid; (pid = strtol(words, &words, 10)) > 0;)
		CHECK(kill((pid_t)pid, SIGKILL) == 0);
	printf("%d\n", left);
}

static void check(void) {
	struct lockd_lock_list *list, *one;
	long longest_us[2];

	/* Wait for the calls that the last move delayed, so that their latency is attributed to that move. */
	for (int i = 0; i < 2; i++) {
		long grants = prizes[i].grants;

		AWAIT(prizes[i].grants > grants + FIGHTERS);
		longest_us[i] = prizes[i].longest_us;
	}
	OK(lockd_list(client, "convoy/", NULL, PATIENCE_MS, &list));
	CHECK(list->n == LOCKS);
	for (int i = 0; i < LOCKS; i++) {
		CHECK(!strcmp(list->locks[i].name, locks[i].name));
		CHECK(!strcmp(list->locks[i].value, value_of(i)));
		CHECK(!strcmp(list->locks[i].holder.label, locks[i].claims[0].label));
		CHECK(list->locks[i].token == locks[i].token);
		CHECK((int)list->locks[i].waiting == waiters_of(i));
		if (!waiters_of(i))
			continue;
		OK(lockd_show(client, locks[i].name, NULL, PATIENCE_MS, &one));
		CHECK(one->locks->n_waiters == RANKS);
		for (int rank = 1; rank <= RANKS; rank++)
			CHECK(!strcmp(one->locks->waiters[rank - 1].label, locks[i].claims[rank].label));
		lockd_lock_list_free(one);
	}
	lockd_lock_list_free(list);
	prizes[0].longest_us = prizes[1].longest_us = 0;
	printf("a slot of %d locks paused for at most %.1f ms, that of %d locks and %d kB for %.1f ms\n",
	       (LOCKS - HEAVY) / (TAGS - 1), (double)longest_us[1] / 1000, HEAVY, HEAVY * HEAVY_BYTES / 1000,
	       (double)longest_us[0] / 1000);
}

static void drain(void) {
	static atomic_int releasing;

	for (int rank = 0; rank <= RANKS; rank++) {
		for (int i = 0; i < LOCKS; i++) {
			struct lock *lock = &locks[i];

			if (rank > waiters_of(i))
				continue;
			AWAIT(lock->granted == rank + 1);
			releasing++;
			lock->turn++;
			OK(lockd_release_async(lock->claims[rank].session, lock->name, lock->token, on_release,
					       &releasing, NULL));
		}
	}
	AWAIT(releasing == 0);
	CHECK(count_claims() == 0);
}

int main(void) {
	struct lockd_session *sessions[TEAMS][1 + RANKS] = {0};
	pthread_t fighters[FIGHTERS];
	char line[128];

	(void)setvbuf(stdout, NULL, _IOLBF, 0);
	memset(heavy_value, 'v', HEAVY_BYTES);
	for (int i = 0; i < LOCKS; i++)
		(void)snprintf(locks[i].name, sizeof locks[i].name, "convoy/%03d{%d}", i,
			       i < HEAVY ? 0 : 1 + i % (TAGS - 1));
	OK(lockd_open(NULL, &client));
	line_up(sessions);
	for (int i = 0; i < FIGHTERS; i++)
		CHECK(pthread_create(&fighters[i], NULL, fight, &prizes[i % 2]) == 0);
	puts("ready");

	while (fgets(line, sizeof line, stdin) && strcmp(line, "drain\n") != 0) {
		if (strchr(line, ' '))
			move(line);
		else
			check();
	}

	over = true;
	for (int i = 0; i < FIGHTERS; i++)
		CHECK(pthread_join(fighters[i], NULL) == 0);
	drain();
	for (int team = 0; team < TEAMS; team++)
		for (int member = 0; member <= RANKS; member++)
			OK(lockd_session_close(sessions[team][member], PATIENCE_MS));
	lockd_close(client);
	printf("%d locks and %d waiters: none lost, none granted twice, all in order; %ld other grants meanwhile\n",
	       LOCKS, LOCKS / RANKS * RANKS, prizes[0].grants + prizes[1].grants);
	return 0;
}
