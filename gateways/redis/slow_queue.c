/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/redis/slow_queue.h"
#include "common/system/clock.h"
#include "gateways/redis/protocol/usage.h"

void slow_queue_add(struct execution *execution) {
	execution->pending++;
	limit_add(&gateway_limits[USAGE_SLOW_SCRIPTS], execution->user);
	TAILQ_INSERT_TAIL(&execution->origin->gateway->slow.waiting, execution, in_paused);
}

static void resume(struct execution *execution) {
	TAILQ_REMOVE(&execution->origin->gateway->slow.waiting, execution, in_paused);
	execution->pending--;
	limit_release(&gateway_limits[USAGE_SLOW_SCRIPTS], execution->user);
	execution->origin->resume(execution->origin);
}

void slow_queue_advance(struct gateway *gateway, int64_t now_ms) {
	/* The rest of the timeout is needed to confirm a change. */
	const int64_t wait_ms_max = gateway->options->common.timeout_ms * 4 / 5;
	struct execution *execution;

	while ((execution = TAILQ_FIRST(&gateway->slow.waiting)) && now_ms - execution->started_ms > wait_ms_max) {
		limit_note_reached(&gateway_limits[USAGE_SLOW_SCRIPTS], execution->user, NULL);
		transaction_refuse(&execution->transaction,
				   "TRYAGAIN too many slow scripts are waiting, so this one has changed nothing; "
				   "repeat it, or shorten the script");
		resume(execution);
	}
	if (execution && now_ms >= gateway->slow.due_ms) {
		for (struct execution *other = execution; other; other = TAILQ_NEXT(other, in_paused))
			if (other->user->slow_turn < execution->user->slow_turn)
				execution = other;
		execution->user->slow_turn = ++gateway->slow.n_turns;
		execution->has_slow_turn = true;
		resume(execution);
	}
}

int64_t slow_queue_due_ms(const struct gateway *gateway) {
	return TAILQ_EMPTY(&gateway->slow.waiting) ? INT64_MAX : gateway->slow.due_ms;
}

void slow_queue_end_turn(struct gateway *gateway, int64_t began_ms) {
	const int64_t now_ms = clock_ms(), took_ms = now_ms - began_ms;

	/* If the process itself was paused, the turn has not used that time. */
	gateway->slow.due_ms = now_ms + (took_ms < 2 * REDIS_SCRIPT_CPU_MS_MAX ? took_ms : 2 * REDIS_SCRIPT_CPU_MS_MAX);
}
