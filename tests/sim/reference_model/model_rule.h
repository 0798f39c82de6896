/* SPDX-License-Identifier: Apache-2.0 */
/* Access rules in the reference model. Each decision scans all rules. The model keeps every earlier rule set, so that a
 * read can be checked against the rules of its revision. */
#ifndef TESTS_SIM_MODEL_RULE_H
#define TESTS_SIM_MODEL_RULE_H

#include "api/command.pb-c.h"
#include "tests/sim/reference_model/model.h"

/* Returns the principal that the nodes see for a connection; "" is an anonymous client. Some clients authenticate only
 * after a certain time, as in a cluster that migrates to TLS. */
const char *model_principal_of(const struct sim *sim, uint32_t owner);

bool model_may(const struct model_rules *rules, const char *principal, uint32_t right, const char *name);
/* Whether the current rules allow the request to acquire all its locks. */
bool model_may_lock(const struct model *model, const struct model_seat *seat);
bool model_may_rule(const struct model_rules *rules, const char *principal, const char *prefix);
/* Return the current rules, and the rules that were in force after the entry at `index`. */
const struct model_rules *model_rules(const struct model *model);
const struct model_rules *model_rules_at(const struct model *model, uint64_t index);

/* These functions return the status with which the rules reject a command, or LOCKD_OK if it may run. */
int model_judge_open(const struct model *model, const char *principal, const Command__Open *open);
int model_judge_names(const struct model *model, const struct model_session *session, const struct model_want *wants,
		      uint32_t n, uint32_t wait_ms);
int model_judge_order(const struct model *model, const char *principal, const Command__Order *order);
int model_judge_heir(const struct model *model, const char *principal, const struct model_session *from);
/* Returns the shortest max-hold time that the rules impose on any of these locks, or 0 if there is no limit. */
uint32_t model_hold_ms(const struct model *model, const char *principal, const struct model_want *wants, uint32_t n);

enum { MODEL_ALL_NAMES = 1 << SIM_LOCKS_MAX }; /* in a set of locks: the empty prefix */

/* Records that the rules which hold at these log indexes are in use now. */
void model_use_rules(struct sim *sim, uint64_t first, uint64_t last);
/* Both look at the rules for the programs' principal that any node has used since that time. `locks` is a set. */
bool model_was_denied(const struct sim *sim, uint32_t right, uint32_t locks, sim_usec since);
bool model_was_limited(const struct sim *sim, sim_usec since);

/* Adds a record if the lock is under a logged prefix. */
void model_note_record(struct model *model, uint32_t lock, const struct model_grant *grant, bool ends);

/* Applies the rule of the bootstrap entry, if the plan has one. */
void model_found_rules(struct sim *sim);
void model_set_rule(struct sim *sim, const char *principal, const Command__SetRule *set);
void model_sync_rules(struct sim *sim, const Command__SyncRules *sync);

#endif
