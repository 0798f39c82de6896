/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/redis/reachability.h"
#include "common/system/clock.h"
#include "gateways/base/cluster_contact.h"
#include "gateways/base/log.h"
#include "gateways/base/users.h"

#include <lockd/watch.h>
#include <stdio.h>

/* The nodes log denied reads, so those are repeated less often. */
enum { PROBE_MS = 2000, DENIED_PROBE_MS = 60 * 1000 };

bool status_is_unanswered(enum lockd_status status) {
	return status == LOCKD_UNREACHABLE || status == LOCKD_DEADLINE;
}

/* Returns whether a failure of this user's handle says nothing about the other users. */
static bool fails_alone(struct gateway *gateway, const struct user *user) {
	struct user *other;
	bool alone;

	if (!user_is_shut_out(user))
		return lockd_is_replaced(user->client);
	other = users_ref_for_polling(gateway->users);
	alone = !user_is_shut_out(other);
	user_unref(other);
	return alone;
}

static void note_failure(const struct user *user, enum lockd_status status) {
	char reason[512];

	lockd_last_error(user->client, reason, sizeof reason);
	cluster_contact_note(*reason ? reason : lockd_status_text(status));
}

/* Any answer counts, even a refusal. */
void reachability_note(struct gateway *gateway, const struct user *user, enum lockd_status status) {
	const bool answered = !status_is_unanswered(status);
	const bool cut_off = !answered && !lockd_is_rejected(user->client);

	if (!answered && fails_alone(gateway, user))
		return;
	if (answered)
		cluster_contact_note(NULL);
	else
		note_failure(user, status);
	if (cut_off && !gateway->cut_off)
		gateway_log(LOG_LEVEL_WARNING, "cannot reach the cluster; Sentinel clients are sent to other gateways");
	else if (!cut_off && gateway->cut_off)
		gateway_log(LOG_LEVEL_INFO, "serving Sentinel clients again");
	gateway->cut_off = cut_off;
	gateway->probe.due_ms = cut_off ? 0 : clock_ms() + PROBE_MS;
}

/* A user whose reads fail may lack a certificate or a permission, so the next probe tries another one. */
static void on_probed(void *arg, enum lockd_status status, const struct lockd_view *) {
	struct gateway *gateway = arg;
	struct user *user = gateway->probe.user;

	if (!user)
		return;
	reachability_note(gateway, user, status);
	if (status != LOCKD_OK && status != LOCKD_NOT_FOUND)
		gateway->probe.turn++;
	if (status == LOCKD_DENIED)
		gateway->probe.due_ms = clock_ms() + DENIED_PROBE_MS;
	user_unref(user);
	gateway->probe.user = NULL;
}

void reachability_probe(struct gateway *gateway) {
	char name[LIMIT_NAME_BYTES_MAX + 1];
	struct user *user;

	if (gateway->probe.user || clock_ms() < gateway->probe.due_ms)
		return;
	(void)snprintf(name, sizeof name, "%s0/", gateway->options->prefix);
	user = users_ref_in_turn(gateway->users, gateway->probe.turn);
	if (user_is_shut_out(user)) {
		user_unref(user);
		user = users_ref_for_polling(gateway->users);
	}
	if (lockd_look_async(user->client, name, gateway->options->common.timeout_ms, on_probed, gateway) == LOCKD_OK)
		gateway->probe.user = user;
	else
		user_unref(user);
}
