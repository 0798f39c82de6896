/* SPDX-License-Identifier: Apache-2.0 */
/* A lock is acquired, downgraded and released while it moves through three groups. A live watch, and a watch resumed
 * from its start or any event, must report exactly that sequence, without a gap. */
#include "tests/integration/harness/expect.h"

#include <lockd/groups.h>

#include <stdatomic.h>
#include <stdbool.h>
#include <string.h>

enum { GROUPS = 3, ROUNDS = 6, EVENTS = 4 * ROUNDS };

static const char *const name = "ordered";
static struct lockd_client *client;

struct record {
	atomic_bool started;
	char start[128];
	atomic_int n;
	uint64_t tokens[EVENTS];
	char resumes[EVENTS][128];
};

static void on_event(void *user, const struct lockd_news *event) {
	struct record *record = user;

	CHECK(event->kind != LOCKD_NEWS_GAP);
	if (strcmp(event->name, name) != 0)
		return;
	CHECK(record->n < EVENTS);
	CHECK(event->kind == (record->n % 2 ? LOCKD_NEWS_RELEASED : LOCKD_NEWS_GRANTED));
	record->tokens[record->n] = event->token;
	(void)snprintf(record->resumes[record->n], sizeof *record->resumes, "%s", event->resume);
	record->n++;
}

static uint32_t group_of(uint32_t slot) {
	struct lockd_layout *layout;
	uint32_t group;

	OK(lockd_get_layout(client, PATIENCE_MS, &layout));
	group = layout->slots[slot]->group;
	lockd_layout_free(layout);
	return group;
}

static void move_by(uint32_t steps) {
	uint32_t slot = lockd_slot_of(name), group = (group_of(slot) - 1 + steps) % GROUPS + 1;

	OK(lockd_move(client, &slot, 1, group, PATIENCE_MS));
	AWAIT(group_of(slot) == group);
}

static void on_start(void *user, const char *resume) {
	struct record *record = user;

	(void)snprintf(record->start, sizeof record->start, "%s", resume);
	record->started = true;
}

int main(void) {
	const struct lockd_with with = {.size = sizeof with, .names = &name, .n_names = 1, .wait_ms = LOCKD_TRY};
	struct lockd_session *session;
	struct lockd_watcher *watcher;
	struct record live = {0};
	const struct lockd_watch_options options = {
		.size = sizeof options, .on_news = on_event, .on_start = on_start, .user = &live};
	uint64_t tokens[EVENTS];

	OK(lockd_open(NULL, &client));
	OK(lockd_session_open(client, NULL, PATIENCE_MS, &session));
	OK(lockd_watch_with(client, &options, &watcher));
	AWAIT(live.started);
	for (int i = 0; i < EVENTS; i += 4) {
		struct lockd_hold *hold;

		OK(lockd_acquire_with(session, &with, PATIENCE_MS, &hold));
		tokens[i] = tokens[i + 1] = lockd_hold_token(hold, NULL);
		move_by(1);
		OK(lockd_hold_share(hold, PATIENCE_MS));
		tokens[i + 2] = tokens[i + 3] = lockd_hold_token(hold, NULL);
		move_by(2);
		move_by(2);
		OK(lockd_hold_release(hold, 0, PATIENCE_MS));
	}
	AWAIT(live.n == EVENTS);
	lockd_watch_stop(watcher);
	CHECK(memcmp(live.tokens, tokens, sizeof tokens) == 0);

	for (int first = 0; first < EVENTS; first++) {
		struct record resumed = {.n = first};

		OK(lockd_watch(client, "", first > 0 ? live.resumes[first - 1] : live.start, on_event, &resumed,
			       &watcher));
		AWAIT(resumed.n == EVENTS);
		lockd_watch_stop(watcher);
		CHECK(memcmp(resumed.tokens + first, tokens + first, (size_t)(EVENTS - first) * sizeof *tokens) == 0);
	}
	OK(lockd_session_close(session, PATIENCE_MS));
	lockd_close(client);
	return 0;
}
