/* SPDX-License-Identifier: Apache-2.0 */
/* recall, revoke, wake, session end: admin operations on other clients' locks and sessions. */
#include "cli/args/arguments.h"
#include "cli/base/report.h"
#include "cli/base/scoped.h"
#include "cli/format/holder_text.h"
#include "cli/verbs/switchover.h"
#include "common/text/duration.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static bool may_mean_certificate(const struct arguments *arguments) {
	static const char *const kinds[] = {"user:", "node:", "gateway:"};

	for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
		if (strncmp(arguments->operands[0], kinds[i], strlen(kinds[i])) == 0)
			return arguments->verb->run_with_client == verb_break;
	return false;
}

/* Gets the fencing token of the current holder. Returns 0, or prints an error and returns an exit status. */
static int find_token(struct lockd_client *client, const struct arguments *arguments, uint64_t *ret_token,
		      bool *ret_has_waiters) {
	const char *verb = arguments->verb->name, *name = arguments->operands[0];
	enum lockd_status status;
	SCOPED(lockd_views, views);

	status = lockd_look(client, name, NULL, arguments->timeout_ms, &views);
	if (status && status != LOCKD_NOT_FOUND)
		return report_status(client, verb, status);
	*ret_token = status ? 0 : views->views[0]->token;
	*ret_has_waiters = !status && views->views[0]->waiting > 0;
	if (!status && views->views[0]->grants > 1 && !views->views[0]->shared)
		report("%s: %s: this command affects only the first of the semaphore's %" PRIu32 " holders; to "
		       "remove another holder, use 'lockctl session end'",
		       verb, name, views->views[0]->grants);
	if (*ret_token)
		return 0;
	report("%s: %s: not held%s", verb, name,
	       may_mean_certificate(arguments) ? "; to revoke a certificate, use 'lockctl cert revoke'" : "");
	return EXIT_NOTHING;
}

/* A revoked lock stays held until its holder releases it, which the holder of a lease by name may never do. */
static void report_revocation(struct lockd_client *client, const struct lockd_order *order, const char *what) {
	enum { LOOK_MS = 1000 };
	char holder[HOLDER_TEXT_BYTES] = "", left[16] = "";
	SCOPED(lockd_views, views);
	enum lockd_status status = lockd_look(client, order->name, NULL, LOOK_MS, &views);
	const struct lockd_view *lock = views && views->n > 0 ? views->views[0] : NULL;
	uint32_t left_ms = 0;

	if (status == LOCKD_NOT_FOUND || (lock && (lock->n_holders == 0 || lock->token != order->token))) {
		report("%s: revoked; the holder no longer has the lock", what);
		return;
	}
	if (lock) {
		/* Only the first holder of a semaphore is affected. */
		size_t n = lock->shared ? lock->n_holders : 1;

		for (size_t i = 0; i < n; i++) {
			const struct lockd_person *person = lock->holders[i];
			uint32_t ms = person->lease_ms > 0 ? person->lease_ms : person->ttl_ms;

			left_ms = ms > left_ms ? ms : left_ms;
		}
		duration_format(left_ms, left, sizeof left);
		if (lock->shared || lock->grants == 1)
			(void)holder_text(lock, holder);
	}
	report("%s: revoked, but still held until it is released or the lease expires%s%s; if the holder%s%s%s has "
	       "stopped, --now frees the lock immediately",
	       what, *left ? " in about " : "", left, *holder ? " (" : "", holder, *holder ? ")" : "");
}

/* An operation that takes effect later says so everywhere. The others are confirmed only on a terminal. */
static void report_result(struct lockd_client *client, const struct lockd_order *order, const char *what) {
	if (order->kind == LOCKD_ORDER_REVOKE)
		report_revocation(client, order, what);
	else if (order->kind == LOCKD_ORDER_EVICT)
		report("%s: renewal is blocked, but the session keeps its locks until its lease expires; if its client "
		       "has stopped, --now ends the session immediately",
		       what);
	else if (!isatty(STDERR_FILENO))
		return;
	else if (order->kind == LOCKD_ORDER_RECALL)
		report("%s: the holder was asked to release the lock and may refuse; 'lockctl revoke' forces it", what);
	else if (order->kind == LOCKD_ORDER_REVOKE_NOW)
		report("%s: revoked immediately; the former holder may still be working", what);
	else
		report("%s: the %s has ended", what,
		       order->kind == LOCKD_ORDER_WAKE ? "cooldown or lock-delay" : "session");
}

static int give(struct lockd_client *client, const struct arguments *arguments, enum lockd_order_kind kind) {
	const char *target = arguments->operands[0];
	struct lockd_order order = {.size = sizeof order, .kind = kind};
	bool of_session = kind == LOCKD_ORDER_EVICT || kind == LOCKD_ORDER_END;
	bool has_waiters = false;
	enum lockd_status status;
	char what[ARGUMENT_NAME_BYTES_MAX + 64];
	int r = 0;

	*(of_session ? &order.session : &order.name) = target;
	if (!of_session && kind != LOCKD_ORDER_WAKE)
		r = find_token(client, arguments, &order.token, &has_waiters);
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
		} else {
			report_result(client, &order, what);
			if (kind == LOCKD_ORDER_RECALL && !has_waiters)
				report("%s: no standby is waiting to take over the lock", what);
		}
	}
	return r;
}

int verb_recall(struct lockd_client *client, const struct arguments *arguments) {
	return arguments->to_value ? switchover_run(client, arguments) : give(client, arguments, LOCKD_ORDER_RECALL);
}

int verb_break(struct lockd_client *client, const struct arguments *arguments) {
	return give(client, arguments,
		    arguments_given(arguments, OPTION_NOW) ? LOCKD_ORDER_REVOKE_NOW : LOCKD_ORDER_REVOKE);
}

int verb_wake(struct lockd_client *client, const struct arguments *arguments) {
	return give(client, arguments, LOCKD_ORDER_WAKE);
}

int verb_session_end(struct lockd_client *client, const struct arguments *arguments) {
	return give(client, arguments, arguments_given(arguments, OPTION_NOW) ? LOCKD_ORDER_END : LOCKD_ORDER_EVICT);
}
