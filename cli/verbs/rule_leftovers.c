/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/verbs/rule_leftovers.h"

#include "cli/base/report.h"
#include "common/system/clock.h"
#include "common/text/escape.h"

#include <lockd/admin.h>
#include <lockd/groups.h>
#include <stdlib.h>
#include <string.h>

enum {
	SHOWN_MAX = 10,  /* of the rules, and of the leases and sessions */
	STEP_MS = 3000,  /* for each of the three lists */
	GROUP_MS = 1000, /* for a group that does not respond */
};

/* A lease by name or a session. */
struct holder {
	const struct lockd_session_info *session;
	char *lock; /* the first lock that it holds; NULL: not found */
};

/* ---- Rules ------------------------------------------------------------------------------------------------------ */

static bool is_alone_at_prefix(const struct lockd_rule *rule, const struct lockd_rules *rules) {
	for (size_t i = 0; i < rules->n; i++)
		if (rules->rules[i] != rule && rules->rules[i]->prefix &&
		    strcmp(rules->rules[i]->prefix, rule->prefix) == 0)
			return false;
	return true;
}

static void warn_of_rule(const struct lockd_rule *rule, const struct lockd_rules *rules) {
	char *operands = NULL;
	size_t n;
	FILE *stream = open_memstream(&operands, &n);

	if (!stream)
		return;
	(void)fputs(*rule->principal == '-' || *rule->prefix == '-' ? "-- " : "", stream);
	shell_word_print(stream, rule->principal);
	(void)fputc(' ', stream);
	shell_word_print(stream, rule->prefix);
	if (fclose(stream) == 0)
		report("rule remove: warning: %s still has a rule for the prefix %s; to remove it%s, run: "
		       "lockctl rule remove %s",
		       rule->principal, rule->prefix,
		       is_alone_at_prefix(rule, rules) ? " and let the rules for shorter prefixes apply there" : "",
		       operands);
	free(operands);
}

/* Returns the number of rules that remain. */
static size_t warn_of_rules(struct lockd_client *client, const char *principal, int timeout_ms) {
	struct lockd_rules *rules;
	enum lockd_status status = lockd_get_rules(client, timeout_ms, &rules);
	size_t n = 0;

	if (status) {
		report("rule remove: warning: cannot check whether %s has other rules (%s); see 'lockctl rule ls'",
		       principal, lockd_status_text(status));
		return 0;
	}
	for (size_t i = 0; i < rules->n; i++) {
		const struct lockd_rule *rule = rules->rules[i];

		if (rule->prefix && *rule->prefix && strcmp(rule->principal, principal) == 0 && n++ < SHOWN_MAX)
			warn_of_rule(rule, rules);
	}
	if (n > SHOWN_MAX)
		report("rule remove: warning: %s has %zu rules in all; see 'lockctl rule ls'", principal, n);
	lockd_rules_free(rules);
	return n;
}

/* ---- Leases and sessions ---------------------------------------------------------------------------------------- */

static bool is_lease(const struct lockd_session_info *session) {
	return session->pid == 0;
}

/* Leases come first, because a session ends soon after its client. Returns the number of all, including those that
 * were not stored. */
static size_t find_holders(const struct lockd_session_list *list, const char *principal, struct holder ret[SHOWN_MAX]) {
	size_t n = 0;

	for (int pass = 0; pass < 2; pass++)
		for (const struct lockd_session_info *s = list->sessions; s < list->sessions + list->n; s++) {
			if (is_lease(s) != (pass == 0) || strcmp(lockd_session_principal(s), principal) != 0)
				continue;
			if (n < SHOWN_MAX)
				ret[n] = (struct holder){.session = s};
			n++;
		}
	return n;
}

static bool lacks_lock(const struct holder *holders, size_t n) {
	for (size_t i = 0; i < n; i++)
		if (holders[i].session->held > 0 && !holders[i].lock)
			return true;
	return false;
}

/* A listing has only the first holder of each lock, and only the locks that the caller may see. */
static void find_locks(struct lockd_client *client, struct holder *holders, size_t n, int timeout_ms) {
	const int64_t deadline_ms = clock_ms() + timeout_ms;
	struct lockd_cursor cursor = {.size = sizeof cursor};
	struct lockd_views *page;

	while (!cursor.done && lacks_lock(holders, n) && timeout_ms > 0 &&
	       lockd_look_next(client, &cursor, timeout_ms, &page) == LOCKD_OK) {
		for (const struct lockd_view *const *view = page->views; view < page->views + page->n; view++)
			for (size_t i = 0; i < n && (*view)->n_holders > 0; i++)
				if (!holders[i].lock && !strcmp((*view)->holders[0]->session, holders[i].session->id))
					holders[i].lock = strdup((*view)->name);
		lockd_views_free(page);
		timeout_ms = (int)(deadline_ms - clock_ms());
	}
}

static void warn_of_holder(const char *principal, const struct holder *holder) {
	const bool lease = is_lease(holder->session);

	report("rule remove: warning: %s still has a %s%s%s; to end it when its TTL expires (or at once, with --now), "
	       "run: lockctl session end %s",
	       principal, lease ? "lease" : "session",
	       !holder->lock ? ""
	       : lease       ? " on "
			     : " that holds ",
	       holder->lock ? holder->lock : "", holder->session->id);
}

/* Returns the number of leases and sessions that remain. */
static size_t warn_of_holders(struct lockd_client *client, const char *principal, int timeout_ms) {
	struct holder holders[SHOWN_MAX];
	struct lockd_session_list *list;
	uint64_t missing = 0;
	enum lockd_status status = lockd_sessions_partial(client, NULL, GROUP_MS, timeout_ms, &list, &missing);
	size_t n, shown;

	if (status || missing)
		report("rule remove: warning: cannot list all leases and sessions of %s (%s); see 'lockctl session ls'",
		       principal, status ? lockd_status_text(status) : "a group has not responded in time");
	if (status)
		return 0;
	n = find_holders(list, principal, holders);
	shown = n < SHOWN_MAX ? n : SHOWN_MAX;
	find_locks(client, holders, shown, timeout_ms);
	for (size_t i = 0; i < shown; i++) {
		warn_of_holder(principal, &holders[i]);
		free(holders[i].lock);
	}
	if (n > shown)
		report("rule remove: warning: %s has %zu leases and sessions in all; see 'lockctl session ls'",
		       principal, n);
	lockd_session_list_free(list);
	return n;
}

void rule_leftovers_warn(struct lockd_client *client, const char *principal, int timeout_ms) {
	const bool is_one_client = strcmp(principal, "anybody") != 0 && !strchr(principal, '*');
	size_t n;

	if (timeout_ms == LOCKD_FOREVER || timeout_ms > STEP_MS)
		timeout_ms = STEP_MS;
	n = warn_of_rules(client, principal, timeout_ms);
	if (is_one_client && n + warn_of_holders(client, principal, timeout_ms) > 0)
		report("rule remove: warning: a later client with the identity %s would inherit these", principal);
}
