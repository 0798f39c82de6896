/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/clients/shard_admin.h"

#include "api/record.pb-c.h"
#include "tests/sim/checkers/checker_recovery.h"
#include "tests/sim/checkers/checker_replication_factor.h"
#include "tests/sim/faults/outage.h"
#include "tests/sim/sim.h"

#include <lockd/status.h>

enum { TICK_US = 50000, SLOTS_MAX = 3 };

static void ask(struct sim *sim) {
	struct prng *prng = &sim->mover.caller.prng;
	Client__Request request = CLIENT__REQUEST__INIT;
	Client__Arrange arrange = CLIENT__ARRANGE__INIT;
	uint32_t slots[SLOTS_MAX], groups = sim->moves.groups;

	if (sim->plan.copies && !sim->healed && prng_chance(prng, sim->model.copies == 0 ? 800000 : 100000)) {
		static const uint32_t copies[] = {3, 3, 3, 4, 0};

		arrange.kind = CLIENT__ARRANGE__KIND__COPIES;
		arrange.group = copies[prng_range(prng, 0, sizeof(copies) / sizeof(*copies) - 1)];
	} else if (groups < plan_groups(&sim->plan) && (sim->healed || prng_chance(prng, 500000))) {
		arrange.kind = CLIENT__ARRANGE__KIND__GROW;
		arrange.group = (uint32_t)prng_range(prng, groups + 1, plan_groups(&sim->plan));
	} else {
		arrange.group = (uint32_t)prng_range(prng, 1, groups);
		arrange.slots = slots;
		arrange.n_slots = prng_range(prng, 1, SLOTS_MAX);
		for (size_t i = 0; i < arrange.n_slots; i++)
			slots[i] = model_slot_of((uint32_t)prng_range(prng, 0, sim->plan.locks - 1));
		if (sim->plan.covered && prng_chance(prng, 300000))
			slots[0] = model_slot_of((uint32_t)prng_range(prng, SIM_GATEWAY_LOCK, SIM_SHARED_LOCK));
	}
	request.body_case = CLIENT__REQUEST__BODY_ARRANGE;
	request.arrange = &arrange;
	TRACE("mover > n%u: %s %u, %zu slots", sim->mover.caller.node,
	      arrange.kind == CLIENT__ARRANGE__KIND__COPIES ? "copies" : "group", arrange.group, arrange.n_slots);
	caller_ask(sim, &sim->mover.caller, &request);
}

static void tick(struct sim *sim, void *item) {
	struct mover *mover = &sim->mover;
	bool due = sim->healed ? sim->moves.groups < plan_groups(&sim->plan) : sim->now >= mover->next;

	(void)item;
	outage_check(sim);
	if (due && sim->checker_raft.members.n > 0 && caller_is_ready(sim, &mover->caller, CALLER_PATIENCE_US)) {
		ask(sim);
		mover->next = sim->now + prng_exponential(&mover->caller.prng, sim->plan.move_every);
	}
	queue_push(&sim->queue, sim->now + TICK_US, tick, NULL);
}

void mover_start(struct sim *sim, struct prng prng) {
	sim->mover.caller = (struct caller){.id = CALLER_MOVER, .prng = prng};
	if (sim->plan.move_every)
		tick(sim, NULL);
}

void mover_answered(struct sim *sim, const Client__Reply *reply) {
	TRACE("mover < n%u %s %.*s", sim->mover.caller.node, lockd_status_name((int)reply->status),
	      (int)reply->text.len, (const char *)reply->text.data);
	if (reply->status != LOCKD_OK)
		sim->mover.next = sim->now;
	if (reply->status == LOCKD_NOT_LEADER)
		caller_hang_up(sim, &sim->mover.caller);
}

static bool has_parcel(struct arena *arena, const struct node_save *save) {
	for (size_t i = 0; i < save->n_rows && arena_reset(arena, save->rows[i].n) == 0; i++) {
		const Record__Record *record =
			record__record__unpack(&arena->allocator, save->rows[i].n, save->rows[i].bytes);

		if (record && record->row_case == RECORD__RECORD__ROW_PARCEL)
			return true;
	}
	return false;
}

void mover_see_save(struct sim *sim, uint32_t node, const struct node_save *save) {
	struct totals *totals = &sim->totals;
	uint64_t *deaths[] = {&totals->deaths_at_aim,    &totals->deaths_at_grow,   &totals->deaths_at_begin,
			      &totals->deaths_at_depart, &totals->deaths_at_parcel, &totals->deaths_at_discard,
			      &totals->deaths_at_end,    &totals->deaths_at_prepare};
	struct arena *arena = &sim->model_arena;
	struct prng *prng = &sim->mover.caller.prng;

	if (sim->plan.moves && save->install)
		totals->snapshots_with_parcels += has_parcel(arena, save);
	totals->snapshots_of_bystanders += save->install && checker_copies_stands_by(sim, node);
	if ((!sim->plan.crash_on_move_ppm && !sim->plan.recover_ppm && !sim->plan.outage) ||
	    !host_leads(sim_host(sim, node)))
		return;
	for (size_t i = 0; i < save->n_entries; i++) {
		const struct node_entry *entry = &save->entries[i];

		if (entry->type != RAFT_ENTRY_COMMANDS || arena_reset(arena, entry->n + 4096) < 0)
			continue;
		const Command__Batch *batch = command__batch__unpack(&arena->allocator, entry->n, entry->data);
		for (size_t k = 0; batch && k < batch->n_commands; k++) {
			if (batch->commands[k]->body_case != COMMAND__COMMAND__BODY_MOVE)
				continue;
			nemesis_tempt_move(sim, node, deaths[batch->commands[k]->move->step]);
			outage_consider(sim, prng);
			if (sim->plan.recover_ppm && prng_chance(prng, sim->plan.recover_ppm))
				checker_recovery_force(sim, (uint32_t)prng_range(prng, 1, sim->plan.nodes));
		}
	}
}
