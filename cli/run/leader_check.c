/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/run/leader_check.h"
#include "cli/args/arguments.h"
#include "cli/base/report.h"
#include "cli/output/document.h"
#include "cli/run/check_server.h"
#include "common/system/clock.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

struct leader_check {
	const char *name, *value;
	struct check_server *server;
	struct lockd_observation *observation;
	int64_t withdrawn_ms; /* when `leads` was last cleared */

	pthread_mutex_t mutex; /* protects the following members */
	bool leads;
	struct leadership leadership; /* the latest; its session is NULL once it has ended */
	uint64_t leader_token;        /* of the observed leader; 0: none is known */
	char leader_value[ARGUMENT_VALUE_BYTES_MAX + 1];
};

static bool is_leading(const struct leader_check *check) {
	const struct leadership *own = &check->leadership;

	return check->leads && lockd_session_remaining_ms(own->session) > own->margin_ms &&
	       !(own->held && lockd_hold_recall(own->held));
}

/* The observation can lag behind the start and the end of this candidate's own leadership. */
static json_t *describe_leader(const struct leader_check *check, bool leading) {
	const struct leadership *own = &check->leadership;
	uint64_t token = leading ? own->token : check->leader_token;

	if (token == 0 || (token == own->token && !own->session))
		return json_null();
	return json_pack("{s:o, s:o}", "value",
			 document_text(token == check->leader_token ? check->leader_value : check->value), "token",
			 document_id(token));
}

static bool answer(void *user, char **ret_body) {
	struct leader_check *check = user;
	json_t *body;
	bool leading;

	(void)pthread_mutex_lock(&check->mutex);
	leading = is_leading(check);
	body = json_pack("{s:o, s:b, s:o, s:o}", "name", document_text(check->name), "leading", leading, "token",
			 leading ? document_id(check->leadership.token) : json_null(), "leader",
			 describe_leader(check, leading));
	(void)pthread_mutex_unlock(&check->mutex);
	*ret_body = json_dumps(body, JSON_COMPACT);
	json_decref(body);
	return leading;
}

int leader_check_open(const struct arguments *arguments, struct leader_check **ret) {
	struct leader_check *check = malloc(sizeof *check);
	int r;

	if (!check)
		return report_resource_error("start the HTTP check", ENOMEM);
	*check = (struct leader_check){
		.name = arguments->operands[0], .value = arguments->operands[1], .mutex = PTHREAD_MUTEX_INITIALIZER};
	r = check_server_start(arguments->listen, answer, check, &check->server);
	if (r) {
		free(check);
		return r;
	}
	*ret = check;
	return 0;
}

void leader_check_close(struct leader_check *check) {
	if (!check)
		return;
	check_server_stop(check->server);
	free(check);
}

static void on_event(void *user, const struct lockd_event *event) {
	struct leader_check *check = user;

	(void)pthread_mutex_lock(&check->mutex);
	check->leader_token = event->kind == LOCKD_EVENT_LEADER ? event->token : 0;
	(void)snprintf(check->leader_value, sizeof check->leader_value, "%s", event->value);
	(void)pthread_mutex_unlock(&check->mutex);
}

void leader_check_observe(struct leader_check *check, struct lockd_client *client) {
	if (!check)
		return;
	lockd_observe_stop(check->observation);
	check->observation = NULL;
	on_event(check, &(struct lockd_event){.kind = LOCKD_EVENT_GAP, .value = ""});
	/* If this fails, the body only lacks the leader. */
	if (client)
		(void)lockd_observe(client, check->name, 0, on_event, check, &check->observation);
}

void leader_check_lead(struct leader_check *check, struct leadership leadership) {
	if (!check)
		return;
	(void)pthread_mutex_lock(&check->mutex);
	check->leadership = leadership;
	check->leads = true;
	(void)pthread_mutex_unlock(&check->mutex);
}

void leader_check_withdraw(struct leader_check *check) {
	if (!check)
		return;
	(void)pthread_mutex_lock(&check->mutex);
	if (check->leads)
		check->withdrawn_ms = clock_ms();
	check->leads = false;
	(void)pthread_mutex_unlock(&check->mutex);
}

void leader_check_resign(struct leader_check *check) {
	if (!check || !check->leadership.session)
		return;
	leader_check_withdraw(check);
	for (;;) {
		int64_t left_ms = check->withdrawn_ms + check->leadership.margin_ms - clock_ms();
		int64_t lease_ms = lockd_session_remaining_ms(check->leadership.session);

		if (left_ms <= 0 || lease_ms <= 0)
			break;
		(void)poll(NULL, 0, (int)(left_ms < lease_ms ? left_ms : lease_ms));
	}
	(void)pthread_mutex_lock(&check->mutex);
	check->leadership.session = NULL;
	(void)pthread_mutex_unlock(&check->mutex);
}
