/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/reference_model/model_rule.h"

#include "lockd/state/state.h"
#include "tests/sim/reference_model/model_lease.h"
#include "tests/sim/reference_model/model_lock.h"
#include "tests/sim/sim.h"
#include "tests/sim/util/memory.h"

#include "api/admin_operation.h"

#include <assert.h>
#include <lockd/status.h>
#include <string.h>

const char *model_principal_of(const struct sim *sim, uint32_t owner) {
	static const char *const names[] = {"", "user:1", "user:2", "user:3"};

	if (!sim->plan.rules_every)
		return "";
	if (owner > SIM_PARTS_MAX)
		return "root";
	owner = sim->clients[owner - 1].program;
	return owner % 4 == 1 && sim->now < sim->plan.chaos / 3 ? "" : names[owner % 4];
}

const struct model_rules *model_rules(const struct model *model) {
	static const struct model_rules none;

	return model->n_rules > 0 ? &model->rules[model->n_rules - 1] : &none;
}

const struct model_rules *model_rules_at(const struct model *model, uint64_t index) {
	static const struct model_rules none;

	for (size_t i = model->n_rules; i > 0; i--)
		if (model->rules[i - 1].revision >> 16 <= index)
			return &model->rules[i - 1];
	return &none;
}

/* ---- Permissions ---- */

static bool is_meant(const char *meant, const char *principal) {
	size_t n = strlen(meant);

	if (strcmp(meant, "anybody") == 0)
		return true;
	return meant[n - 1] == '*' ? strncmp(meant, principal, n - 1) == 0 : strcmp(meant, principal) == 0;
}

/* Returns the length of the name's longest prefix that has rules and at most `most` bytes, or -1 if there is none. */
static int longest(const struct model_rules *rules, const char *name, int most) {
	int found = -1;

	for (size_t i = 0; i < rules->n; i++) {
		int n = (int)strlen(rules->rules[i].prefix);

		if (n <= most && n > found && strncmp(rules->rules[i].prefix, name, (size_t)n) == 0)
			found = n;
	}
	return found;
}

/* Combines the principal's rules for the first `n` bytes of the name into one rule. */
static struct model_rule sum(const struct model_rules *rules, const char *principal, const char *name, int n) {
	struct model_rule all = {0};

	for (size_t i = 0; i < rules->n; i++) {
		const struct model_rule *rule = &rules->rules[i];

		if ((int)strlen(rule->prefix) != n || strncmp(rule->prefix, name, (size_t)n) != 0 ||
		    !is_meant(rule->principal, principal))
			continue;
		all.rights |= rule->rights;
		all.sessions = rule->sessions > all.sessions ? rule->sessions : all.sessions;
		all.locks = rule->locks > all.locks ? rule->locks : all.locks;
		all.waiters = rule->waiters > all.waiters ? rule->waiters : all.waiters;
		all.hold_ms = rule->hold_ms > all.hold_ms ? rule->hold_ms : all.hold_ms;
	}
	return all;
}

/* Adds the recursive rules of shorter prefixes to those of the longest one. */
static struct model_rule effective(const struct model_rules *rules, const char *principal, const char *name) {
	int hold_length = longest(rules, name, (int)strlen(name));
	struct model_rule all = sum(rules, principal, name, hold_length);

	for (size_t i = 0; i < rules->n; i++) {
		const struct model_rule *rule = &rules->rules[i];
		int n = (int)strlen(rule->prefix);

		if (!(rule->rights & STATE_RECURSIVE) || strncmp(rule->prefix, name, (size_t)n) != 0 ||
		    !is_meant(rule->principal, principal))
			continue;
		all.rights |= rule->rights;
		if (rule->hold_ms > 0 &&
		    (all.hold_ms == 0 || n > hold_length || (n == hold_length && rule->hold_ms > all.hold_ms))) {
			all.hold_ms = rule->hold_ms;
			hold_length = n;
		}
	}
	return all;
}

bool model_may(const struct model_rules *rules, const char *principal, uint32_t right, const char *name) {
	return rules->n == 0 || (effective(rules, principal, name).rights & right);
}

bool model_may_lock(const struct model *model, const struct model_seat *seat) {
	char name[16] = {0};

	for (uint32_t i = 0; i < seat->n_wants; i++) {
		(void)model_name_of(seat->wants[i].lock, name, sizeof(name));
		if (!model_may(model_rules(model), seat->session->principal, STATE_MAY_LOCK, name))
			return false;
	}
	return true;
}

bool model_may_rule(const struct model_rules *rules, const char *principal, const char *prefix) {
	for (int n = (int)strlen(prefix); n >= 0 && rules->n > 0; n--)
		if (sum(rules, principal, prefix, n).rights & STATE_MAY_ADMINISTER)
			return true;
	return rules->n == 0;
}

/* ---- Checking commands ---- */

int model_judge_open(const struct model *model, const char *principal, const Command__Open *open) {
	const struct model_rules *rules = model_rules(model);
	uint32_t most = sum(rules, principal, "", 0).sessions, n = 0;
	bool may = rules->n == 0;

	for (size_t i = 0; i < rules->n; i++)
		may = may ||
		      ((rules->rules[i].rights & STATE_MAY_LOCK) && is_meant(rules->rules[i].principal, principal));
	for (size_t i = 0; i < model->n_sessions; i++)
		n += model->sessions[i]->live && strcmp(model->sessions[i]->principal, principal) == 0 &&
		     (model_is_lease(model->sessions[i]) ||
		      (!model->sessions[i]->guest.is && !model->sessions[i]->parent));
	if (!may)
		return LOCKD_DENIED;
	if (open->guest || open->parent)
		return LOCKD_OK;
	return most > 0 && n >= most ? LOCKD_LIMIT : LOCKD_OK;
}

static void count(const struct model *model, const char *principal, uint32_t *ret_names, uint32_t *ret_waiting) {
	*ret_names = *ret_waiting = 0;
	for (uint32_t l = 0; l < SIM_LOCKS_MAX; l++) {
		const struct model_lock *lock = &model->locks[l];

		for (size_t i = 0; i < lock->n_grants; i++)
			*ret_names += strcmp(lock->grants[i].session->principal, principal) == 0;
		for (size_t i = 0; i < lock->n_queue; i++) {
			if (strcmp(lock->queue[i].session->principal, principal) != 0)
				continue;
			*ret_names += lock->queue[i].n_wants - lock->queue[i].at;
			++*ret_waiting;
		}
	}
}

int model_judge_names(const struct model *model, const struct model_session *session, const struct model_want *wants,
		      uint32_t n, uint32_t wait_ms) {
	const struct model_rules *rules = model_rules(model);
	struct model_rule most = sum(rules, session->principal, "", 0);
	uint32_t names, waiting;
	bool waits = false;
	char name[16] = {0};

	if (session->evicted && model->version >= STATE_MACHINE_VERSION_CLOSED)
		return LOCKD_CANCELLED;
	for (uint32_t i = 0; i < n; i++) {
		(void)model_name_of(wants[i].lock, name, sizeof(name));
		if (!model_may(rules, session->principal, STATE_MAY_LOCK, name))
			return LOCKD_DENIED;
		waits = waits || model_lock_waits(&model->locks[wants[i].lock], &wants[i]);
	}
	count(model, session->principal, &names, &waiting);
	if (most.locks > 0 && names + n > most.locks)
		return LOCKD_LIMIT;
	return wait_ms > 0 && waits && most.waiters > 0 && waiting >= most.waiters ? LOCKD_LIMIT : LOCKD_OK;
}

int model_judge_order(const struct model *model, const char *principal, const Command__Order *order) {
	const struct model_rules *rules = model_rules(model);
	const struct model_session *session = model_find(model, order->session);
	char name[16] = {0};

	if (!admin_operation_ends_session(order->kind)) {
		(void)model_name_of(model_lock_of(order->name.data, order->name.len), name, sizeof(name));
		return model_may(rules, principal, STATE_MAY_BREAK, name) ? LOCKD_OK : LOCKD_DENIED;
	}
	if (session && session->live && *principal && strcmp(session->principal, principal) == 0)
		return LOCKD_OK;
	return model_may_rule(rules, principal, "") ? LOCKD_OK : LOCKD_DENIED;
}

int model_judge_heir(const struct model *model, const char *principal, const struct model_session *from) {
	const struct model_rules *rules = model_rules(model);
	uint32_t most = sum(rules, principal, "", 0).locks, names, waiting, n = 0;
	char name[16] = {0};

	for (uint32_t l = 0; l < SIM_LOCKS_MAX; l++) {
		for (size_t i = 0; i < model->locks[l].n_grants; i++) {
			if (model->locks[l].grants[i].session != from)
				continue;
			(void)model_name_of(l, name, sizeof(name));
			if (!model_may(rules, principal, STATE_MAY_LOCK, name))
				return LOCKD_DENIED;
			n++;
		}
	}
	count(model, principal, &names, &waiting);
	return most > 0 && strcmp(from->principal, principal) != 0 && names + n > most ? LOCKD_LIMIT : LOCKD_OK;
}

uint32_t model_hold_ms(const struct model *model, const char *principal, const struct model_want *wants, uint32_t n) {
	const struct model_rules *rules = model_rules(model);
	uint32_t shortest = 0;
	char name[16] = {0};

	for (uint32_t i = 0; i < n; i++) {
		(void)model_name_of(wants[i].lock, name, sizeof(name));
		uint32_t hold_ms = effective(rules, principal, name).hold_ms;
		if (hold_ms > 0 && (shortest == 0 || hold_ms < shortest))
			shortest = hold_ms;
	}
	return shortest;
}

void model_use_rules(struct sim *sim, uint64_t first, uint64_t last) {
	for (size_t i = sim->model.n_rules; i > 0; i--) {
		struct model_rules *rules = &sim->model.rules[i - 1];

		if (rules->revision >> 16 <= last)
			rules->used_at = sim->now;
		if (rules->revision >> 16 <= first)
			return;
	}
}

/* A `right` of 0 asks for quotas. */
static bool restricts(const struct model_rules *rules, uint32_t right, uint32_t locks) {
	struct model_rule most = sum(rules, "root", "", 0);
	char name[16] = {0};

	for (uint32_t lock = 0; lock < SIM_LOCKS_MAX; lock++) {
		(void)model_name_of(lock, name, sizeof(name));
		if ((locks >> lock & 1) && !model_may(rules, "root", right, name))
			return true;
	}
	if (locks & MODEL_ALL_NAMES)
		return !model_may(rules, "root", right, "");
	return right == 0 && (most.sessions || most.locks || most.waiters);
}

bool model_was_denied(const struct sim *sim, uint32_t right, uint32_t locks, sim_usec since) {
	for (uint32_t group = 1; group <= plan_groups(&sim->plan); group++) {
		const struct model *model = groups_model(sim, group);

		for (size_t i = 0; i < model->n_rules; i++)
			if ((i + 1 == model->n_rules || model->rules[i].used_at >= since) &&
			    restricts(&model->rules[i], right, locks))
				return true;
	}
	return false;
}

bool model_was_limited(const struct sim *sim, sim_usec since) {
	return model_was_denied(sim, 0, 0, since);
}

void model_note_record(struct model *model, uint32_t lock, const struct model_grant *grant, bool ends) {
	const struct model_rules *rules = model_rules(model);
	const struct model_session *session = grant->session;
	char name[64] = {0};

	for (size_t i = 0; i < rules->n; i++) {
		if (!(rules->rules[i].rights & STATE_LOGGED))
			continue;
		(void)model_name_of(lock, name, sizeof name);
		if (strncmp(name, rules->rules[i].prefix, strlen(rules->rules[i].prefix)) != 0)
			continue;
		model->records =
			memory_fit(model->records, &model->records_size, model->n_records + 1, sizeof(*model->records));
		model->records[model->n_records++] =
			(struct model_record){.revision = model->revision,
					      .token = grant->token,
					      .session = session->parent ? session->parent : session->id,
					      .lock = lock,
					      .ends = ends};
		return;
	}
}

/* ---- Changes ---- */

static void copy_text(char ret[MODEL_PRINCIPAL_BYTES], ProtobufCBinaryData text) {
	assert(text.len < MODEL_PRINCIPAL_BYTES);
	memset(ret, 0, MODEL_PRINCIPAL_BYTES);
	if (text.len > 0)
		memcpy(ret, text.data, text.len);
}

void model_set_rule(struct sim *sim, const char *principal, const Command__SetRule *set) {
	struct model *model = &sim->model;
	struct model_rules next = *model_rules(model);
	struct model_rule rule = {.rights = set->rule->rights,
				  .sessions = set->rule->sessions,
				  .locks = set->rule->locks,
				  .waiters = set->rule->waiters,
				  .hold_ms = set->rule->hold_ms};
	bool administered = false;
	size_t at = 0;

	copy_text(rule.prefix, set->rule->prefix);
	copy_text(rule.principal, set->rule->principal);
	if (!model_may_rule(&next, principal, rule.prefix) || (sim->group != SIM_GROUP && next.version > 0))
		return;
	while (at < next.n && (strcmp(next.rules[at].prefix, rule.prefix) != 0 ||
			       strcmp(next.rules[at].principal, rule.principal) != 0))
		at++;
	if (set->remove && at == next.n)
		return;
	if (set->remove) {
		next.rules[at] = next.rules[--next.n];
	} else {
		assert(at < MODEL_RULES_MAX);
		next.rules[at] = rule;
		next.n += at == next.n;
	}
	for (size_t i = 0; i < next.n; i++)
		administered =
			administered || (!*next.rules[i].prefix && (next.rules[i].rights & STATE_MAY_ADMINISTER));
	if (next.n > 0 ? !administered || !model_may_rule(&next, principal, rule.prefix)
		       : model->version >= STATE_MACHINE_VERSION_CLOSED) {
		sim->totals.rules_refused++;
		return;
	}
	if (sim->group == SIM_GROUP)
		next.version = next.version ? next.version + 1 : 2;
	next.revision = model->revision;
	model_use_rules(sim, UINT64_MAX, UINT64_MAX);
	model->rules = memory_fit(model->rules, &model->rules_size, model->n_rules + 1, sizeof(*model->rules));
	model->rules[model->n_rules++] = next;
	sim->totals.rules++;
}

void model_found_rules(struct sim *sim) {
	struct model *model = &sim->model;
	struct model_rules first = {.n = 1, .version = sim->group == SIM_GROUP, .revision = 1 << 16};

	if (!sim->plan.first_rule || sim->group > plan_founded_groups(&sim->plan))
		return;
	first.rules[0] = (struct model_rule){.principal = "root", .rights = STATE_MAY_ALL | STATE_RECURSIVE};
	model->rules = memory_fit(model->rules, &model->rules_size, 1, sizeof(*model->rules));
	model->rules[model->n_rules++] = first;
}

/* The model takes the rules from group 1's history, not from the command, so a wrong copy leads to different answers. */
void model_sync_rules(struct sim *sim, const Command__SyncRules *sync) {
	const struct model *first = groups_model(sim, SIM_GROUP);
	struct model *model = &sim->model;
	struct model_rules next = {0};

	if (sync->version < model_rules(model)->version)
		return;
	for (size_t i = 0; i < first->n_rules && first->rules[i].version <= sync->version; i++)
		next = first->rules[i];
	if (next.n != sync->n_rules)
		verdict_fail(VERDICT_SAFETY, "P15 rules-differ", "group %u copies %zu rules, but group 1 had %zu",
			     sim->group, sync->n_rules, next.n);
	next.version = sync->version;
	next.revision = model->revision;
	model_use_rules(sim, UINT64_MAX, UINT64_MAX);
	model->rules = memory_fit(model->rules, &model->rules_size, model->n_rules + 1, sizeof(*model->rules));
	model->rules[model->n_rules++] = next;
}
