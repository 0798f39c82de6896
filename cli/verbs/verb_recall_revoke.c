/* SPDX-License-Identifier: Apache-2.0 */
/* recall, break, wake, session end: admin operations on other clients' locks and sessions. */
#include "cli/args/arguments.h"
#include "cli/args/connection.h"
#include "cli/base/report.h"

#include <inttypes.h>
#include <stdio.h>

/* Gets the fencing token of the current holder. Returns 0, or prints an error and returns an exit status. */
static int find_token(struct lockd_client *client, const struct arguments *arguments, uint64_t *ret_token) {
	const char *verb = arguments->verb->name, *name = arguments->operands[0];
	enum lockd_status status;
	struct lockd_views *views;

	status = lockd_look(client, name, NULL, arguments->timeout_ms, &views);
	if (status && status != LOCKD_NOT_FOUND)
		return report_status(client, verb, status);
	*ret_token = status ? 0 : views->views[0]->token;
	if (!status && views->views[0]->grants > 1 && !views->views[0]->shared)
		report("%s: %s: this command affects only the first of the semaphore's %" PRIu32 " holders; to "
		       "remove another holder, use 'lockctl session end'",
		       verb, name, views->views[0]->grants);
	if (!status)
		lockd_views_free(views);
	if (*ret_token)
		return 0;
	report("%s: %s: not held", verb, name);
	return EXIT_NOTHING;
}

static int give(const struct arguments *arguments, enum lockd_order_kind kind) {
	const char *target = arguments->operands[0];
	struct lockd_order order = {.size = sizeof order, .kind = kind};
	bool of_session = kind == LOCKD_ORDER_EVICT || kind == LOCKD_ORDER_END;
	struct lockd_client *client;
	enum lockd_status status;
	char what[ARGUMENT_NAME_BYTES_MAX + 64];
	int r = connection_open(arguments, &client);

	if (r)
		return r;
	*(of_session ? &order.session : &order.name) = target;
	if (!of_session && kind != LOCKD_ORDER_WAKE)
		r = find_token(client, arguments, &order.token);
	if (r == 0) {
		status = lockd_give_order(client, &order, arguments->timeout_ms);
		(void)snprintf(what, sizeof what, "%s: %s", arguments->verb->name, target);
		if (status == LOCKD_NOT_FOUND) {
			report("%s: not in cooldown", what);
			r = EXIT_NOTHING;
		} else if (status == LOCKD_NOT_HOLDER || (status == LOCKD_SESSION_EXPIRED && of_session)) {
			report("%s: %s", what,
			       of_session ? "no such session; see 'lockctl session ls'"
					  : "already released by its holder");
			r = EXIT_NOTHING;
		} else if (status == LOCKD_MISUSE && of_session) {
			report("%s: invalid session ID; use an ID from 'lockctl session ls'", what);
			r = exit_status_of(status);
		} else if (status) {
			r = report_status(client, what, status);
		}
	}
	lockd_close(client);
	return r;
}

int verb_recall(const struct arguments *arguments) {
	return give(arguments, LOCKD_ORDER_RECALL);
}

int verb_break(const struct arguments *arguments) {
	return give(arguments, arguments_given(arguments, OPTION_NOW) ? LOCKD_ORDER_BREAK : LOCKD_ORDER_SEIZE);
}

int verb_wake(const struct arguments *arguments) {
	return give(arguments, LOCKD_ORDER_WAKE);
}

int verb_session_end(const struct arguments *arguments) {
	return give(arguments, arguments_given(arguments, OPTION_NOW) ? LOCKD_ORDER_END : LOCKD_ORDER_EVICT);
}
