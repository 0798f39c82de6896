/* SPDX-License-Identifier: Apache-2.0 */
/* A slot moves while its locks are held. */
#include "api/slot.h"
#include "lockd/state/shard/move.h"
#include "tests/scenarios/runner/scenario.h"
#include "tests/scenarios/runner/story.h"
#include "tests/scenarios/service/harness/slots_harness.h"

#include <inttypes.h>
#include <lockd/status.h>
#include <stdio.h>

enum { WAIT_MS = 600000, LARGE_SEATS = 50, LARGE_CLIENTS = 5 };

static const char *const STEPS[] = {[MODEL_BEGUN] = "BEGIN",
				    [MODEL_DEPARTED] = "DEPART",
				    [MODEL_ARRIVED] = "PARCEL",
				    [MODEL_DISCARDED] = "DISCARD",
				    [MODEL_ENDED] = "END"};
static const enum model_stage STAGES[] = {MODEL_BEGUN, MODEL_DEPARTED, MODEL_ARRIVED, MODEL_DISCARDED, MODEL_ENDED};

static uint32_t group_at(const struct model_moves *moves, enum model_stage stage) {
	if (stage == MODEL_BEGUN || stage == MODEL_ENDED)
		return SIM_GROUP;
	return stage == MODEL_ARRIVED ? moves->open[0].to : moves->open[0].from;
}

static uint64_t await_token(struct program *program, uint64_t frame) {
	const struct program_answer *answer = program_settle(program, frame, 5 * SECOND);

	world_expect(answer->status == LOCKD_OK, "a grant", "c%u hears %s", program->client->id,
		     lockd_status_name(answer->status));
	return answer->token;
}

static void expect_moved(const struct program *program, uint64_t frame) {
	const struct program_answer *answer = program_answer(program, frame);

	world_expect(answer && answer->status == LOCKD_MOVED, "word of the move", "c%u waits where the lock is not",
		     program->client->id);
}

/* Returns a cluster in which group 2 owns lock-0 and has a session of each client. */
static struct world *prepare(uint32_t clients) {
	struct world *world = world_new(
		&(struct world_setup){.nodes = 3, .programs = clients + 1, .groups = 3, .seed = 229, .ttl_ms = 60000});

	world_run(world, 20 * SECOND); /* let the leaders spread over the nodes */
	slots_arrange(world, CLIENT__ARRANGE__KIND__MOVE, 2, model_slot_of(0));
	slots_settle(world);
	for (uint32_t i = 0; i < clients; i++)
		slots_open_session(&world->programs[i], 0);
	return world;
}

static void q22i_held_lock(void) {
	struct world *world = prepare(3);
	struct program *c1 = &world->programs[0], *c2 = &world->programs[1], *c3 = &world->programs[2];
	sim_usec at[MODEL_DISCARDED + 1];
	uint64_t token, second, third;

	story_act("In group 2 c1 holds lock-0; c2 waits, and c3 behind it.");
	world->tell = WORLD_TELL_REQUESTS;
	token = await_token(c1, program_acquire(c1, 0, 0));
	second = program_acquire(c2, 0, WAIT_MS);
	world_run(world, 50 * MS);
	(void)program_acquire(c3, 0, WAIT_MS);
	world_run(world, 50 * MS);

	story_act("Its slot is sent to group 3. The operator has his answer before the first step.");
	slots_move_to_next_group(world, 0);
	for (size_t i = 0; i < sizeof(STAGES) / sizeof(*STAGES); i++) {
		slots_await_stage(world, STAGES[i]);
		at[STAGES[i]] = world->sim->now;
		story_event(world->sim->now, "group %u applies %s", group_at(&world->sim->moves, STAGES[i]),
			    STEPS[STAGES[i]]);
	}
	story_say("No group served the slot for %.1f ms.", (double)(at[MODEL_ARRIVED] - at[MODEL_DEPARTED]) / MS);
	world_expect(at[MODEL_ARRIVED] - at[MODEL_DEPARTED] < 10 * MS, "a short pause", "a commit takes 3 ms");
	expect_moved(c2, second);

	story_act(
		"Each client finds its migrated session and repeats its request: c3 first, and c1 as if its answer had been lost.");
	slots_follow_move(c3);
	third = program_repeat(c3);
	slots_follow_move(c2);
	second = program_repeat(c2);
	slots_follow_move(c1);
	world_expect(await_token(c1, program_repeat(c1)) == token, "the same token", "c1 is granted again");

	story_act("c1 releases.");
	(void)program_release(c1, 0, token);
	world_expect(await_token(c2, second) > token, "a greater token", "the counter has not come along");
	world_expect(!program_answer(c3, third), "the old order", "c3 waits no more");
	story_answer(
		"both. The operator does not wait, nor does any other slot. The slot itself changes hands through both logs, and pauses between DEPART and the last PARCEL. Holder, queue, results and counter go along.");
	world_free(world);
}

static void q22i_listeners(void) {
	struct world *world = prepare(3);
	struct program *c1 = &world->programs[0], *c2 = &world->programs[1], *c3 = &world->programs[2];
	const struct model_lock *arrived = &groups_model(world->sim, 3)->locks[0];
	uint64_t attends, observes;

	story_act(
		"c1 holds lock-0 and subscribes to recalls, c2 observes the lock, c3 waits for one second. After half of that the slot moves.");
	(void)await_token(c1, program_acquire(c1, 0, 0));
	attends = program_listen(c1, CLIENT_ATTEND);
	observes = program_listen(c2, CLIENT_OBSERVE);
	(void)program_acquire(c3, 0, 1000);
	world_run(world, SECOND / 2);
	world->tell = WORLD_TELL_REQUESTS;
	slots_move_to_next_group(world, 0);
	slots_settle(world);
	expect_moved(c1, attends);
	expect_moved(c2, observes);

	story_act("c3 does not follow.");
	for (sim_usec until = world->sim->now + 2 * SECOND; arrived->n_queue > 0; world_step(world))
		world_expect(world->sim->now < until, "an end of the wait", "no node measures it");
	story_event(world->sim->now, "group 3 ends its wait");
	story_answer(
		"each receives MOVED when the slot is exported. Waits start again in the target, as under a new leader.");
	world_free(world);
}

static void q22i_lost_holder(void) {
	struct world *world = prepare(3);
	struct program *c1 = &world->programs[0], *c2 = &world->programs[1];
	uint64_t token = await_token(c1, program_acquire(c1, 0, 0));
	sim_usec deadline = program_deadline(c1), acked_at = c1->client->acked_at;

	story_act(
		"c1 holds lock-0 under a TTL of 60 s. The slot moves, and half a TTL later c1 keeps its session alive in the source.");
	slots_move_to_next_group(world, 0);
	world_run(world, (sim_usec)30 * SECOND);
	world->tell = WORLD_TELL_REQUESTS;
	(void)await_token(c1, program_keep_alive(c1));
	world_expect(c1->stay > c1->client->places[0].stay, "word of the move",
		     "c1 takes the answer for a renewal of lock-0");
	story_say("Before that answer it was told of the move: its lock is safe until %" PRIu64 " ms, as before.",
		  deadline / MS);
	c1->client->acked_at = acked_at;

	story_act("It never reaches the target. c2 waits there.");
	slots_open_session(c2, 0);
	const struct program_answer *granted =
		program_await(c2, program_acquire(c2, 0, WAIT_MS), (sim_usec)40 * SECOND);
	world_expect(granted && granted->token > token && granted->given > deadline, "a grant in its time",
		     "c2 has none, or has it too early");
	story_answer(
		"it loses the lock a TTL after the slot import, although its session lives on in the source. It knows that beforehand.");
	world_free(world);
}

/* Makes c1 hold lock-0, and queues more waiters than fit into one log entry. Returns c1's token. */
static uint64_t crowd(struct world *world, uint32_t clients) {
	uint64_t token = await_token(&world->programs[0], program_acquire(&world->programs[0], 0, 0));

	world->sim->plan.value_bytes = LIMIT_VALUE_BYTES_MAX;
	for (uint32_t i = 0; i < clients * LARGE_SEATS; i++) {
		(void)program_acquire(&world->programs[1 + i % clients], 0, WAIT_MS);
		world_run(world, 20 * MS);
	}
	world->sim->plan.value_bytes = 0;
	return token;
}

static bool has_some_parcels(struct world *world) {
	return world->sim->moves.open[0].parcels > 0;
}

/* Crashes the group's leader at `stage`, and returns how long the rest of the move takes. With `halfway`, the crash
 * comes after some of the chunks have arrived. */
static sim_usec crash_at(enum model_stage stage, bool halfway, uint32_t group) {
	struct world *world = prepare(1 + LARGE_CLIENTS);
	struct program *c1 = &world->programs[0];
	uint64_t token = crowd(world, LARGE_CLIENTS);
	sim_usec took;

	slots_move_to_next_group(world, 0);
	slots_await_stage(world, stage);
	if (halfway)
		world_expect(world_run_until(world, has_some_parcels, SECOND) &&
				     world->sim->moves.open[0].stage == stage,
			     "several entries", "all chunks come at once, or none does");
	world_crash(world, slots_leader(world, group), WORLD_LOST);
	took = world->sim->now;
	slots_await_stage(world, MODEL_ENDED);
	took = world->sim->now - took;
	world_run(world, 2 * SECOND);
	slots_follow_move(c1);
	world_expect(await_token(c1, program_repeat(c1)) == token, "the same token", "c1 is granted again");
	world_expect(groups_model(world->sim, 3)->locks[0].n_queue == (size_t)LARGE_CLIENTS * LARGE_SEATS,
		     "all waiters", "some are lost");
	world_free(world);
	return took;
}

static void crash_each(const char *when, enum model_stage stage, bool halfway) {
	sim_usec took[3];

	for (uint32_t group = 1; group <= 3; group++)
		took[group - 1] = crash_at(stage, halfway, group) / MS;
	story_say("after %s: %" PRIu64 ", %" PRIu64 " and %" PRIu64 " ms", when, took[0], took[1], took[2]);
}

static void q22i_crashes(void) {
	story_act(
		"A slot with a holder and %d waiters of 4 KiB each moves from group 2 to group 3. The leader of the controller, of the source or of the target fails permanently. From then until END it takes",
		LARGE_CLIENTS * LARGE_SEATS);
	crash_each("BEGIN", MODEL_BEGUN, false);
	crash_each("DEPART", MODEL_DEPARTED, false);
	crash_each("some of the chunks", MODEL_DEPARTED, true);
	crash_each("the last chunk", MODEL_ARRIVED, false);
	crash_each("DISCARD", MODEL_DISCARDED, false);
	story_answer(
		"the next leader reads in the rows how far the move has come, and goes on. Each time holder, token and queue arrive as they left.");
}

static void apply(struct state *state, const struct node_entry *entry) {
	uint64_t term = entry->term > state_applied_term(state) ? entry->term : state_applied_term(state);
	const struct state_outcome *outcomes;
	size_t n;

	if (entry->type == RAFT_ENTRY_COMMANDS)
		world_expect(state_apply(state, state_applied(state) + 1, term, entry->data, entry->n, &outcomes, &n) ==
				     0,
			     "an entry", "%" PRIu64 " is refused", entry->index);
	else
		state_skip(state, state_applied(state) + 1, term);
}

/* Whether the entry contains only move steps. */
static bool is_step(const struct node_entry *entry) {
	Command__Batch *batch =
		entry->type == RAFT_ENTRY_COMMANDS ? command__batch__unpack(NULL, entry->n, entry->data) : NULL;
	bool is = batch != NULL;

	for (size_t i = 0; is && i < batch->n_commands; i++)
		is = batch->commands[i]->body_case == COMMAND__COMMAND__BODY_MOVE &&
		     batch->commands[i]->move->step >= COMMAND__MOVE__STEP__BEGIN;
	if (batch)
		command__batch__free_unpacked(batch, NULL);
	return is;
}

/* Applies the first n entries of the log, then applies the move steps among them again. Returns the number of
 * repeats. */
static uint32_t repeat_steps(const struct sim *sim, const struct node_entry *entries, size_t n) {
	struct state *state = state_new(&(struct state_config){.group = sim->group, .epoch = sim->epoch});
	uint32_t repeated = 0;
	uint64_t hash;

	for (size_t i = 0; i < n; i++)
		apply(state, &entries[i]);
	hash = state_get_hash(state).low;
	for (size_t i = 0; i < n; i++) {
		if (!is_step(&entries[i]))
			continue;
		apply(state, &entries[i]);
		repeated++;
		world_expect(state_get_hash(state).low == hash, "no effect",
			     "group %u: entry %zu, repeated behind entry %zu", sim->group, i + 1, n);
	}
	(void)state_free(state);
	return repeated;
}

static void repeat_in_group(struct sim *sim, uint32_t node) {
	const struct disk *disk = sim_disk(sim, node);
	uint32_t repeated = 0;

	for (size_t n = 1; n <= disk->n; n++)
		repeated += repeat_steps(sim, disk->entries, n);
	story_say("group %u: %u late duplicates, and no row has changed.", sim->group, repeated);
}

static void q22i_late_steps(void) {
	struct world *world = prepare(3);

	story_act(
		"A slot with a holder and waiters goes round three groups twice. Then each log is applied again, up to each of its entries, and every earlier step is repeated there.");
	(void)crowd(world, 2);
	for (uint32_t i = 0; i < 6; i++) {
		slots_move_to_next_group(world, 0);
		slots_settle(world);
	}
	groups_each(world->sim, repeat_in_group, 1);
	story_answer("nothing: each step names its move, and each group remembers the last one that it took part in.");
	world_free(world);
}

static void apply_command(struct state *state, Command__Command *command) {
	Command__Batch batch = COMMAND__BATCH__INIT;
	uint8_t packed[LIMIT_VALUE_BYTES_MAX + 256];

	batch.n_commands = 1;
	batch.commands = &command;
	apply(state, &(struct node_entry){.type = RAFT_ENTRY_COMMANDS,
					  .term = 1,
					  .data = packed,
					  .n = command__batch__pack(&batch, packed)});
}

/* Opens one session that holds `locks` locks in the slot of "a". */
static void fill(struct state *state, uint32_t locks, size_t value_bytes) {
	static uint8_t value[LIMIT_VALUE_BYTES_MAX];
	Command__Command command = COMMAND__COMMAND__INIT;
	Command__SessionId session = COMMAND__SESSION_ID__INIT;
	Command__Acquire acquire = COMMAND__ACQUIRE__INIT;
	Command__Open open = COMMAND__OPEN__INIT;
	uint8_t nonce[LIMIT_NONCE_BYTES] = {0};
	char name[32];

	slot_mark_nonce(nonce);
	open.nonce = (ProtobufCBinaryData){sizeof(nonce), nonce};
	open.ttl_ms = LIMIT_TTL_MS_MIN;
	command.body_case = COMMAND__COMMAND__BODY_OPEN;
	command.open = &open;
	apply_command(state, &command);

	session.epoch = session.group = 1;
	session.opened = state_applied(state) << 16; /* the revision of the OPEN */
	acquire.value = (ProtobufCBinaryData){value_bytes, value};
	command.session = &session;
	command.body_case = COMMAND__COMMAND__BODY_ACQUIRE;
	command.acquire = &acquire;
	for (uint32_t i = 1; i <= locks; i++) {
		acquire.name = (ProtobufCBinaryData){(size_t)snprintf(name, sizeof(name), "{a}%u", i), (uint8_t *)name};
		command.sequence = command.floor = i;
		apply_command(state, &command);
	}
}

static void decline(uint32_t locks, size_t value_bytes, enum state_hindrance seen) {
	struct state *state = state_new(&(struct state_config){.group = 1, .epoch = 1});
	Command__Command command = COMMAND__COMMAND__INIT;
	Command__Version version = COMMAND__VERSION__INIT;
	Command__Move move = COMMAND__MOVE__INIT;

	version.term = 1;
	version.version = STATE_MACHINE_VERSION_MOVES;
	command.body_case = COMMAND__COMMAND__BODY_VERSION;
	command.version = &version;
	apply_command(state, &command);
	fill(state, locks, value_bytes);

	move.step = COMMAND__MOVE__STEP__DEPART;
	move.number = 1;
	move.slot = slot_of_name("a", 1);
	move.to = 2;
	move.hindrance = seen;
	command.body_case = COMMAND__COMMAND__BODY_MOVE;
	command.move = &move;
	apply_command(state, &command);
	world_expect(state_get_moves(state)->hindrance == (seen ? seen : STATE_MOVE_BLOCKED_BY_SIZE) &&
			     state_get_counts(state).locks == locks && state_count_move_chunks(state) == 0,
		     "a slot that stays", "%" PRIu64 " of %u locks do", state_get_counts(state).locks, locks);
	story_say("DEPART declines, and all %u locks stay.", locks);
	(void)state_free(state);
}

static void q22i_declined(void) {
	story_act("The slot has too many rows.");
	decline(LIMIT_MOVE_ROWS_MAX, 0, STATE_UNHINDERED);
	story_act("It has too many bytes.");
	decline(LIMIT_MOVE_BYTES_MAX / LIMIT_VALUE_BYTES_MAX, LIMIT_VALUE_BYTES_MAX, STATE_UNHINDERED);
	story_act("The leader of the source has seen that the target has no room.");
	decline(10, 0, STATE_MOVE_BLOCKED_BY_TARGET);
	story_answer(
		"the slot stays, and the reason is written down. That is decided before anything has left, since there is no way back.");
}

const struct scenario move_scenarios[] = {
	{"q22i_held_lock", "Is a shard moved synchronously or asynchronously?", q22i_held_lock},
	{"q22i_listeners", "What do observers and waiters receive when a lock moves?", q22i_listeners},
	{"q22i_declined", "What if a slot is too large to move?", q22i_declined},
	{"q22i_lost_holder", "What if a holder cannot follow its lock?", q22i_lost_holder},
	{"q22i_crashes", "What if a leader dies in the middle of a move?", q22i_crashes},
	{"q22i_late_steps", "What does a late copy of a step of a move do?", q22i_late_steps},
	{0},
};
