/* SPDX-License-Identifier: Apache-2.0 */
/* Two sessions of one process hold the locks `one` and `two`, which are not in group 1. Listings, handover and
 * termination must tell the sessions apart and reach their sub-sessions. */
#include "tests/integration/harness/expect.h"

#include <lockd/admin.h>
#include <string.h>

static const char secret[] = "0123456789abcdef";
static const struct lockd_session_options options = {.ttl_ms = 600000};
static struct lockd_client *client;

static struct lockd_session *hold(const char *name) {
	struct lockd_session *session;
	struct lockd_grant grant;

	OK(lockd_session_open(client, &options, PATIENCE_MS, &session));
	OK(lockd_session_entrust(session, secret, options.ttl_ms, PATIENCE_MS));
	OK(lockd_acquire(session, name, NULL, LOCKD_TRY, PATIENCE_MS, &grant));
	return session;
}

static void expect_holder(const char *name, struct lockd_session *session) {
	struct lockd_lock_list *list;

	OK(lockd_show(client, name, NULL, PATIENCE_MS, &list));
	CHECK(strcmp(list->locks[0].holder.id, lockd_session_id(session)) == 0);
	lockd_lock_list_free(list);
}

int main(void) {
	struct lockd_order end = {.size = sizeof end, .kind = LOCKD_ORDER_END, .name = "one"};
	struct lockd_session *first, *second, *successor;
	struct lockd_session_list *list;
	char id[64];

	OK(lockd_open(NULL, &client));
	first = hold("one");
	second = hold("two");
	OK(lockd_sessions(client, NULL, PATIENCE_MS, &list));
	CHECK(list->n == 2 && list->sessions[0].held == 1 && list->sessions[1].held == 1);
	lockd_session_list_free(list);

	(void)snprintf(id, sizeof id, "%s", lockd_session_id(second));
	OK(lockd_session_detach(second, PATIENCE_MS));
	OK(lockd_session_inherit(client, &options, id, secret, PATIENCE_MS, &successor));
	expect_holder("two", successor);

	end.session = lockd_session_id(successor);
	OK(lockd_give_order(client, &end, PATIENCE_MS));
	second = hold("two");
	expect_holder("one", first);

	EXPECT(lockd_session_close(successor, PATIENCE_MS), LOCKD_SESSION_EXPIRED);
	OK(lockd_session_close(first, PATIENCE_MS));
	OK(lockd_session_close(second, PATIENCE_MS));
	lockd_close(client);
}
