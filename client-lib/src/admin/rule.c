/* SPDX-License-Identifier: Apache-2.0 */
/* Access rules (ACLs): changing them, listing them and querying the permissions that they grant. */
#include "client-lib/src/base/clock.h"
#include "client-lib/src/base/pool.h"
#include "client-lib/src/base/sized_struct.h"
#include "client-lib/src/client.h"
#include "client-lib/src/rpc/page.h"

#include "api/text.h"

#include <lockd/admin.h>
#include <stdlib.h>
#include <string.h>

enum { RIGHTS_ALL = 2 * LOCKD_RULE_LOG - 1 };

static bool is_rule(const struct lockd_rule *rule) {
	return LOCKD__IS_SUPPORTED(rule, sizeof *rule) && text_fits(rule->prefix, LIMIT_NAME_BYTES_MAX) &&
	       rule->principal && *rule->principal && text_fits(rule->principal, LIMIT_PRINCIPAL_BYTES_MAX) &&
	       rule->rights <= RIGHTS_ALL;
}

/* A node of 0.9.0 refuses a flag as a permission that is out of range. Every node refuses the other faults. */
static bool is_valid_with_flag(const struct lockd_rule *rule) {
	return rule->rights >= LOCKD_RULE_RECURSIVE && strcmp(rule->principal, "*") != 0 &&
	       rule->hold_ms / (24 * 60 * 60 * 1000) < LIMIT_REST_DAYS_MAX &&
	       !(rule->prefix && *rule->prefix && (rule->sessions || rule->locks || rule->waiters));
}

static enum lockd_status send_change(struct lockd_client *client, const struct lockd_rule *rule, bool remove,
				     int64_t deadline_us) {
	struct lockd__request *request = lockd__request_new(client, NULL, LOCKD__ORDER, NULL, NULL);
	struct lockd__waiter waiter = {0};

	if (!request)
		return LOCKD_NO_MEMORY;
	request->group = LOCKD__GROUP_MEMBERS;
	request->command = lockd__command_set_rule(rule, remove);
	if (!request->command.body) {
		lockd__request_free(request);
		return LOCKD_NO_MEMORY;
	}
	request->waiter = &waiter;
	lockd__request_submit(client, request);
	return lockd__waiter_wait(client, &waiter, request, deadline_us);
}

static enum lockd_status change(struct lockd_client *client, const struct lockd_rule *rule, bool remove,
				int timeout_ms) {
	int64_t deadline_us = lockd__clock_deadline_us(lockd__clock_us(), timeout_ms);
	enum lockd_status status;

	if (!client || timeout_ms < LOCKD_FOREVER || !is_rule(rule))
		return LOCKD_MISUSE;
	status = lockd__client_enter_blocking(client);
	if (status != LOCKD_OK)
		return status;
	status = send_change(client, rule, remove, deadline_us);
	if (status == LOCKD_INVALID && is_valid_with_flag(rule))
		status = LOCKD_TOO_OLD;
	lockd__client_leave_blocking(client);
	return status;
}

enum lockd_status lockd_set_rule(struct lockd_client *client, const struct lockd_rule *rule, int timeout_ms) {
	return change(client, rule, false, timeout_ms);
}

enum lockd_status lockd_remove_rule(struct lockd_client *client, const char *prefix, const char *principal,
				    int timeout_ms) {
	const struct lockd_rule rule = {.size = sizeof rule, .prefix = prefix, .principal = principal};

	return change(client, &rule, true, timeout_ms);
}

/* ---- Reading ---------------------------------------------------------------------------------------------------- */

/* The storage behind the results of lockd_get_rules() and lockd_get_decision(). */
struct rule_list {
	union {
		struct lockd_rules rules; /* must be first: the caller gets a pointer to it */
		struct lockd_decision access;
	} seen;
	struct lockd__pool pool;
	const struct lockd_rule **rows;
	size_t n;
};

static void list_free(struct rule_list *list) {
	if (!list)
		return;
	lockd__pool_deinit(&list->pool);
	free(list->rows);
	free(list);
}

static enum lockd_status add(struct rule_list *list, const Client__Reply *reply) {
	const struct lockd_rule **rows = realloc(list->rows, (list->n + reply->n_rules + 1) * sizeof *rows);

	if (!rows)
		return LOCKD_NO_MEMORY;
	list->rows = rows;
	for (size_t i = 0; i < reply->n_rules; i++) {
		struct lockd_rule *rule = lockd__pool_alloc(&list->pool, sizeof *rule);
		const Record__Rule *from = reply->rules[i];

		if (!rule)
			return LOCKD_NO_MEMORY;
		*rule = (struct lockd_rule){
			.size = sizeof *rule,
			.prefix = lockd__pool_text(&list->pool, &from->prefix),
			.principal = lockd__pool_text(&list->pool, &from->principal),
			.rights = from->rights,
			.sessions = from->sessions,
			.locks = from->locks,
			.waiters = from->waiters,
			.hold_ms = from->hold_ms,
		};
		rows[list->n++] = rule;
	}
	return list->pool.failed ? LOCKD_NO_MEMORY : LOCKD_OK;
}

static enum lockd_status fetch(struct lockd_client *client, struct lockd__command command, int64_t deadline_us,
			       struct rule_list *list, struct lockd__page *page) {
	enum lockd_status status = lockd__page_query(client, NULL, command, deadline_us, page);

	return status == LOCKD_OK ? add(list, page->reply) : status;
}

static enum lockd_status fetch_rules(struct lockd_client *client, int64_t deadline_us, struct rule_list *list) {
	struct lockd__page page;
	enum lockd_status status;
	bool more;

	do {
		status = fetch(client, lockd__command_rules(list->n > 0 ? list->rows[list->n - 1] : NULL), deadline_us,
			       list, &page);
		more = status == LOCKD_OK && page.reply->more && page.reply->n_rules > 0;
		lockd__page_deinit(&page);
	} while (more);
	list->seen.rules = (struct lockd_rules){.n = list->n, .rules = list->rows};
	return status;
}

enum lockd_status lockd_get_rules(struct lockd_client *client, int timeout_ms, struct lockd_rules **ret) {
	int64_t deadline_us = lockd__clock_deadline_us(lockd__clock_us(), timeout_ms);
	struct rule_list *list;
	enum lockd_status status;

	if (!client || !ret || timeout_ms < LOCKD_FOREVER)
		return LOCKD_MISUSE;
	status = lockd__client_enter_blocking(client);
	if (status != LOCKD_OK)
		return status;
	list = calloc(1, sizeof *list);
	status = list ? fetch_rules(client, deadline_us, list) : LOCKD_NO_MEMORY;
	lockd__client_leave_blocking(client);
	if (status == LOCKD_OK)
		*ret = &list->seen.rules;
	else
		list_free(list);
	return status;
}

void lockd_rules_free(struct lockd_rules *rules) {
	list_free((struct rule_list *)rules);
}

static enum lockd_status fetch_access(struct lockd_client *client, const char *principal, const char *name,
				      int64_t deadline_us, struct rule_list *list) {
	struct lockd_decision *access = &list->seen.access;
	struct lockd__page page;
	enum lockd_status status = fetch(client, lockd__command_access(principal, name), deadline_us, list, &page);
	const Client__Decision *decision = status == LOCKD_OK ? page.reply->decision : NULL;

	if (decision) {
		*access = (struct lockd_decision){
			.principal = lockd__pool_text(&list->pool, &decision->principal),
			.rights = decision->rights,
			.ruled = decision->ruled,
			.prefix = lockd__pool_text(&list->pool, &decision->prefix),
			.rules = {.n = list->n, .rules = list->rows},
		};
		if (!*access->principal)
			access->principal = "anybody";
		status = list->pool.failed ? LOCKD_NO_MEMORY : LOCKD_OK;
	}
	lockd__page_deinit(&page);
	return status;
}

enum lockd_status lockd_get_decision(struct lockd_client *client, const char *principal, const char *name,
				     int timeout_ms, struct lockd_decision **ret) {
	int64_t deadline_us = lockd__clock_deadline_us(lockd__clock_us(), timeout_ms);
	struct rule_list *list;
	enum lockd_status status;

	if (!client || !ret || timeout_ms < LOCKD_FOREVER || !text_fits(principal, LIMIT_PRINCIPAL_BYTES_MAX) ||
	    !name || !text_fits(name, LIMIT_NAME_BYTES_MAX))
		return LOCKD_MISUSE;
	status = lockd__client_enter_blocking(client);
	if (status != LOCKD_OK)
		return status;
	list = calloc(1, sizeof *list);
	status = list ? fetch_access(client, principal, name, deadline_us, list) : LOCKD_NO_MEMORY;
	lockd__client_leave_blocking(client);
	if (status == LOCKD_OK)
		*ret = &list->seen.access;
	else
		list_free(list);
	return status;
}

void lockd_decision_free(struct lockd_decision *access) {
	list_free((struct rule_list *)access);
}
