/* SPDX-License-Identifier: Apache-2.0 */
/* The calls of <lockd/direct.h>, as the Python package makes them. A result that arrives in time goes to `finished`, and
 * a later one to the callback `done`. */
#include "tests/sim/library/hold_checker.h"
#include "tests/sim/library/program.h"
#include "tests/sim/sim.h"

#include <lockd/direct.h>

/* Other threads run, and may close the session, before the request is made. */
static void *unlock_interpreter(void) {
	process_sleep(100);
	return NULL;
}

static void relock_interpreter(void *state) {
	(void)state;
}

static bool draw_call(struct claim *claim, struct lockd_direct *ret) {
	struct program *program = claim->session->program;

	if (!program_is_working(program) || !program_chance(program, 20))
		return false;
	*ret = (struct lockd_direct){
		.size = sizeof *ret, .timeout_ms = (int)program_draw(program, 0, 50), .user = claim};
	if (program_chance(program, 50)) {
		ret->unlock = unlock_interpreter;
		ret->relock = relock_interpreter;
	}
	program->library->sim->totals.library_direct_calls++;
	return true;
}

static void finish(struct claim *claim, const struct lockd_direct *call, lockd_grant_fn *finished) {
	if (call->state == LOCKD_DIRECT_FINISHED)
		finished(claim, call->status, &(struct lockd_grant){.token = call->token, .revision = call->revision});
}

enum lockd_status direct_acquire(struct claim *claim, const char *name, lockd_grant_fn *done,
				 lockd_grant_fn *finished) {
	struct lockd_session *handle = claim->session->handle;
	struct lockd_direct call;

	if (!draw_call(claim, &call))
		return lockd_acquire_async(handle, name, claim->value, claim->wait_ms, done, claim, &claim->sequence);
	call.done = done;
	if (!lockd_direct_acquire(handle, name, claim->value, claim->wait_ms, &claim->sequence, &call))
		return LOCKD_CLOSED;
	finish(claim, &call, finished);
	return LOCKD_OK;
}

enum lockd_status direct_acquire_with(struct claim *claim, const struct lockd_with *with, lockd_hold_fn *done,
				      lockd_hold_fn *finished) {
	struct lockd_session *handle = claim->session->handle;
	struct lockd_direct call;

	if (!draw_call(claim, &call)) {
		enum lockd_status status = lockd_acquire_with_async(handle, with, done, claim, &claim->sequence);

		if (status == LOCKD_OK)
			hold_checker_accepted(claim);
		return status;
	}
	call.hold_done = done;
	if (!lockd_direct_acquire_with(handle, with, &claim->sequence, &call))
		return LOCKD_CLOSED;
	if (call.state == LOCKD_DIRECT_FINISHED)
		finished(claim, call.status, call.hold);
	return LOCKD_OK;
}

bool direct_release(struct claim *claim, lockd_grant_fn *done, lockd_grant_fn *finished) {
	uint32_t lock = (uint32_t)__builtin_ctz(claim->locks);
	const char *name = claim->session->program->library->names[lock];
	struct lockd_hold *hold = claim->hold;
	struct lockd_direct call;
	int used;

	if (!draw_call(claim, &call))
		return false;
	call.done = done;
	claim->session->n_delayed += call.unlock != NULL;
	used = hold ? lockd_direct_hold_release(&hold, &call)
		    : lockd_direct_release(claim->session->handle, name, claim->tokens[lock], &call);
	claim->session->n_delayed -= call.unlock != NULL;
	if (!used)
		return false;
	finish(claim, &call, finished);
	return true;
}
