/* SPDX-License-Identifier: Apache-2.0 */
/* Programs change the values of their locks. A change that has succeeded must never be replaced by an earlier one. */
#include "tests/sim/library/checker.h"
#include "tests/sim/library/nowait_checker.h"
#include "tests/sim/library/program.h"
#include "tests/sim/sim.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { VALUE_BYTES = 40 };

static const char *format_value(const struct claim *claim, uint32_t change, char ret[VALUE_BYTES]) {
	(void)snprintf(ret, VALUE_BYTES, "%" PRIu64 "-%u", claim->value_prefix, change);
	return ret;
}

void values_check(const struct claim *claim, uint32_t at_least, uint64_t value, const char *source) {
	char text[VALUE_BYTES];

	if (at_least == 0)
		return;
	for (uint32_t change = at_least; change <= claim->last_change; change++)
		if (model_value(text, strlen(format_value(claim, change, text))) == value)
			return;
	verdict_fail(VERDICT_SAFETY, "P16 stale-value",
		     "s%u has changed the value of lock-%u to %s, but %s an older one", claim->session->number,
		     claim->value_lock, format_value(claim, at_least, text), source);
}

static void end_change(struct claim *claim, enum lockd_status status) {
	struct totals *totals = &claim->session->program->library->sim->totals;
	bool may_be_refused = claim->state != CLAIM_HELD || claim->of > 0 || checker_is_revoked(claim) ||
			      claim->released >> claim->value_lock & 1;

	totals->library_value_changes += status == LOCKD_OK;
	totals->library_value_changes_timed_out += status == LOCKD_DEADLINE;
	checker_session_status(claim->session, "set value", status,
			       STATUS_NO_REPLY | (may_be_refused ? STATUS(NOT_HOLDER) : 0));
}

static void on_changed(void *user, enum lockd_status status, const struct lockd_grant *grant) {
	(void)grant;
	end_change(user, status);
}

static void change_once(struct claim *claim) {
	struct program *program = claim->session->program;
	struct lockd_session *handle = claim->session->handle;
	const char *name = program->library->names[claim->value_lock];
	uint64_t token = claim->tokens[claim->value_lock];
	uint32_t change = ++claim->last_change;
	uint64_t n_nowait = program->library->n_nowait;
	enum lockd_status status;
	char value[VALUE_BYTES];

	(void)format_value(claim, change, value);
	TRACE("p%u sets the value of %s to %s", program->process.id, name, value);
	if (program_chance(program, 40)) {
		status = lockd_set_value_async(handle, name, token, value, on_changed, claim);
		if (status != LOCKD_OK)
			end_change(claim, status);
		return;
	}
	if (claim->hold && program_chance(program, 50))
		status = lockd_hold_set_value(claim->hold, name, value, program_draw_timeout_ms(program));
	else
		status = lockd_set_value(handle, name, token, value, program_draw_timeout_ms(program));
	end_change(claim, status);
	if (status != LOCKD_OK)
		return;
	claim->confirmed_change = change;
	nowait_checker_answered(claim->session, n_nowait, "a value change");
}

void values_change(struct claim *claim) {
	struct program *program = claim->session->program;

	if (claim->last_change == 0) {
		claim->value_prefix = ++program->library->n_value_prefixes;
		FOR_EACH_LOCK(lock, claim->locks)
		if (!(claim->locks >> claim->value_lock & 1) || program_chance(program, 50))
			claim->value_lock = lock;
	}
	claim->busy = true;
	do
		change_once(claim);
	while (claim->session->handle && program_is_working(program) && program_chance(program, 60));
	claim->busy = false;
}
