/* SPDX-License-Identifier: Apache-2.0 */
/* Makes lockd_lead() recover from losses. loss_reports.sh checks the lines on standard error. */
#include "tests/integration/harness/expect.h"

#include <lockd/admin.h>
#include <poll.h>
#include <pthread.h>

enum { TTL_MS = 600000, DONE = -1 };

static const enum lockd_order_kind orders[] = {LOCKD_ORDER_REVOKE_NOW, LOCKD_ORDER_RECALL, LOCKD_ORDER_REVOKE_NOW};
static const size_t n_orders = sizeof orders / sizeof *orders;
static const struct lockd_run_options options = {.size = sizeof options, .ttl_ms = TTL_MS};
static struct lockd_client *client;

/* Returns false if the lock is free. */
static bool give_order(enum lockd_order_kind kind, const char *name) {
	struct lockd_order order = {.size = sizeof order, .kind = kind, .name = name};
	struct lockd_lock_list *list;

	if (lockd_show(client, name, NULL, PATIENCE_MS, &list) != LOCKD_OK)
		return false;
	order.token = list->locks[0].token;
	OK(lockd_give_order(client, &order, PATIENCE_MS));
	lockd_lock_list_free(list);
	return true;
}

static int serve(void *user, struct lockd_hold *hold) {
	size_t *term = user;

	if (*term == n_orders)
		return DONE;
	CHECK(give_order(orders[(*term)++], "leader\u2028"));
	CHECK(lockd_hold_wait(hold, PATIENCE_MS) != LOCKD_SIGNAL_NONE);
	return 0;
}

static void lead(void) {
	CHECK(lockd_lead(client, "leader\u2028", &options, serve, &(size_t){0}) == DONE);
}

static void *lead_pair(void *user) {
	struct lockd_run_options pair = options;

	pair.more_names = (const char *[]){"{pair}b"};
	pair.n_more_names = 1;
	CHECK(lockd_lead(client, "{pair}a", &pair, serve, &(size_t){n_orders}) == DONE);
	return user;
}

static int revoke_first_of_pair(void *thread, struct lockd_hold *hold) {
	(void)hold;
	CHECK(pthread_create(thread, NULL, lead_pair, NULL) == 0);
	AWAIT(give_order(LOCKD_ORDER_REVOKE_NOW, "{pair}a"));
	return 0;
}

static void lead_with_a_full_and_a_closed_pipe(void) {
	static const char zeros[4096];
	int ends[2];

	CHECK(pipe(ends) == 0);
	while (poll(&(struct pollfd){.fd = ends[1], .events = POLLOUT}, 1, 0) == 1)
		CHECK(write(ends[1], zeros, sizeof zeros) > 0);
	CHECK(dup2(ends[1], STDERR_FILENO) >= 0);
	lead();
	(void)signal(SIGPIPE, SIG_DFL);
	(void)close(ends[0]);
	lead();
}

int main(void) {
	pthread_t thread;

	OK(lockd_open(NULL, &client));
	lead();
	/* A loss that the call returns is not logged. */
	CHECK(lockd_run(client, "leader\u2028", LOCKD_FOREVER, &options, serve, &(size_t){0}) == LOCKD_NOT_HOLDER);
	CHECK(lockd_run(client, "{pair}b", LOCKD_TRY, &options, revoke_first_of_pair, &thread) == 0);
	CHECK(pthread_join(thread, NULL) == 0);
	lead_with_a_full_and_a_closed_pipe();
	lockd_close(client);
	return 0;
}
