/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/clients/rule_admin.h"

#include "lockd/state/state.h"
#include "tests/sim/reference_model/model_rule.h"
#include "tests/sim/sim.h"

#include <lockd/status.h>
#include <string.h>

enum { TICK_US = 100000 };

static ProtobufCBinaryData text(const char *bytes) {
	return (ProtobufCBinaryData){.len = strlen(bytes), .data = (uint8_t *)bytes};
}

static void send_change(struct sim *sim, struct rule_change change) {
	Client__Request request = CLIENT__REQUEST__INIT;
	Command__SetRule set = COMMAND__SET_RULE__INIT;
	Record__Rule *rule = &change.rule;

	request.group = sim->group == SIM_GROUP ? 0 : sim->group;
	request.admin_sequence = change.sequence;
	set.rule = rule;
	set.remove = change.remove;
	request.body_case = CLIENT__REQUEST__BODY_SET_RULE;
	request.set_rule = &set;
	TRACE("ruler > n%u %s \"%.*s\" %.*s rights=%u", sim->ruler.caller.node, change.remove ? "remove" : "set",
	      (int)rule->prefix.len, (const char *)rule->prefix.data, (int)rule->principal.len,
	      (const char *)rule->principal.data, rule->rights);
	caller_ask(sim, &sim->ruler.caller, &request);
}

/* The final changes are unconditional, like those of release 0.9.0. */
static void ask(struct sim *sim, const Record__Rule *rule, bool remove) {
	struct ruler *ruler = &sim->ruler;

	ruler->latest = (struct rule_change){.rule = *rule, .remove = remove, .sequence = sim->healed ? 0 : 1};
	if (ruler->delayed.sequence && !sim->healed)
		ruler->latest.rule.principal = ruler->delayed.rule.principal;
	send_change(sim, ruler->latest);
}

static void deliver_delayed(struct sim *sim) {
	struct ruler *ruler = &sim->ruler;

	send_change(sim, ruler->delayed);
	ruler->delayed_frame = ruler->caller.frame;
	ruler->delayed.sequence = 0;
	ruler->corrected = false;
}

static void follow_sequence(struct sim *sim, const Client__Reply *reply) {
	struct ruler *ruler = &sim->ruler;
	bool executed = reply->status == LOCKD_OK || reply->status == LOCKD_NOT_FOUND;

	if (ruler->caller.frame == ruler->delayed_frame) {
		sim->totals.rules_delayed += reply->admin_sequence > 0;
		if (executed)
			verdict_fail(VERDICT_SAFETY, "P15 correction-undone",
				     "n%u executes a delayed change of rules after a later one", ruler->caller.node);
		return;
	}
	ruler->corrected = ruler->corrected || (ruler->delayed.sequence && executed);
	if (reply->admin_sequence == 0)
		return;
	ruler->latest.sequence = reply->admin_sequence;
	if (!ruler->delayed.sequence && prng_chance(&ruler->caller.prng, 200000))
		ruler->delayed = ruler->latest;
	else
		send_change(sim, ruler->latest);
}

static uint32_t sometimes(struct prng *prng, uint32_t max) {
	return prng_chance(prng, 200000) ? (uint32_t)prng_range(prng, 1, max) : 0;
}

/* Most rules are permissive, because a client that is denied everything exercises no other fault. */
static void draw(struct sim *sim) {
	static const char *const prefixes[] = {"", "", "lock-", "lock-0", "lock-1", "lock-2", "lock-3"};
	static const char *const principals[] = {"anybody", "anybody", "user:*", "user:1", "user:2", "root"};
	struct prng *prng = &sim->ruler.caller.prng;
	Record__Rule rule = RECORD__RULE__INIT;

	rule.prefix = text(prefixes[prng_range(prng, 0, sizeof(prefixes) / sizeof(*prefixes) - 1)]);
	rule.principal = text(principals[prng_range(prng, 0, sizeof(principals) / sizeof(*principals) - 1)]);
	rule.rights = prng_chance(prng, 700000) ? STATE_MAY_ALL : (uint32_t)prng_range(prng, 0, STATE_MAY_ALL);
	rule.rights |= prng_chance(prng, 250000) ? STATE_RECURSIVE : 0;
	rule.rights |= prng_chance(prng, 400000) ? STATE_LOGGED : 0;
	rule.hold_ms = sometimes(prng, 2000);
	if (rule.prefix.len == 0) {
		rule.sessions = sometimes(prng, 4);
		rule.locks = sometimes(prng, 6);
		rule.waiters = sometimes(prng, 3);
	}
	ask(sim, &rule, prng_chance(prng, 300000));
}

static bool is_open(const struct model_rule *rule) {
	return !*rule->prefix && strcmp(rule->principal, "anybody") == 0 && rule->rights == STATE_MAY_ALL &&
	       !rule->sessions && !rule->locks && !rule->waiters && !rule->hold_ms;
}

static bool restricts_nobody(const struct model_rules *rules) {
	return rules->n == 0 || (rules->n == 1 && is_open(&rules->rules[0]));
}

/* Sets `anybody all`, or else removes one of the other rules. */
static void clear(struct sim *sim) {
	const struct model_rules *rules = model_rules(&sim->model);
	Record__Rule rule = RECORD__RULE__INIT;
	const struct model_rule *other = NULL;
	bool opened = false;

	for (size_t i = 0; i < rules->n; i++) {
		opened = opened || is_open(&rules->rules[i]);
		other = is_open(&rules->rules[i]) ? other : &rules->rules[i];
	}
	rule.prefix = text(opened && other ? other->prefix : "");
	rule.principal = text(opened && other ? other->principal : "anybody");
	rule.rights = opened ? 0 : STATE_MAY_ALL;
	ask(sim, &rule, opened);
}

static void tick(struct sim *sim, void *item) {
	struct ruler *ruler = &sim->ruler;

	(void)item;
	bool due = sim->healed ? !restricts_nobody(model_rules(&sim->model)) : sim->now >= ruler->next;
	if (due && sim->checker_raft.members.n > 0 && caller_is_ready(sim, &ruler->caller, CALLER_PATIENCE_US)) {
		if (sim->healed)
			clear(sim);
		else if (ruler->corrected)
			deliver_delayed(sim);
		else
			draw(sim);
		ruler->next = sim->now + prng_exponential(&ruler->caller.prng, sim->plan.rules_every);
	}
	queue_push(&sim->queue, sim->now + TICK_US, tick, NULL);
}

void ruler_start(struct sim *sim, struct prng prng) {
	sim->ruler.caller = (struct caller){.id = CALLER_RULER, .prng = prng};
	if (sim->plan.rules_every)
		tick(sim, NULL);
}

void ruler_answered(struct sim *sim, const Client__Reply *reply) {
	TRACE("ruler < n%u %s", sim->ruler.caller.node, lockd_status_name((int)reply->status));
	follow_sequence(sim, reply);
	if (reply->status == LOCKD_NOT_LEADER)
		caller_hang_up(sim, &sim->ruler.caller);
	if (reply->status == LOCKD_DENIED)
		verdict_fail(VERDICT_SAFETY, "P15 administrator-shut-out",
			     "n%u denies a change of rules to the only one who has made any", sim->ruler.caller.node);
}

bool ruler_is_done(const struct sim *sim) {
	return restricts_nobody(model_rules(&sim->model)) && !sim->ruler.caller.waiting;
}
