/* SPDX-License-Identifier: Apache-2.0 */
/* model-moves: checks the slot migration protocol, first with all its rules and then with each rule omitted. */
#include "search.h"
#include "world.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct search_for search_for;

/* Assumes the worst clocks: a leader may expire a session in the same tick in which the client's lease ends. */
static bool tick(struct world *world, unsigned nobody) {
	(void)nobody;
	for (unsigned i = 0; i < PROGRAMS_MAX; i++) {
		world->programs[i].lease -= world->programs[i].lease > 0;
		world->programs[i].worth -= world->programs[i].worth > 0;
		for (unsigned g = 0; g < GROUPS_MAX; g++)
			world->groups[g].rows.stakes[i].left -= world->groups[g].rows.stakes[i].left > 0;
	}
	return search_for.bounds.ttl > 0;
}

static const struct {
	enum { OF_TIME, OF_MOVE, OF_PROGRAM } of;
	bool (*take)(struct world *world, unsigned which);
	const char *text;
} kinds[] = {
	{OF_TIME, tick, "time passes"},
	{OF_MOVE, move_begin, "BEGIN"},
	{OF_MOVE, move_depart, "DEPART"},
	{OF_MOVE, move_decline, "DEPART declines"},
	{OF_MOVE, move_first_parcel, "the first PARCEL"},
	{OF_MOVE, move_last_parcel, "the last PARCEL"},
	{OF_MOVE, move_discard, "DISCARD"},
	{OF_MOVE, move_end, "END"},
	{OF_PROGRAM, program_call, "sends"},
	{OF_PROGRAM, node_answer, "a leader answers"},
	{OF_PROGRAM, program_hear_answer, "hears the answer"},
	{OF_PROGRAM, program_hear_of_move, "hears of a move"},
	{OF_PROGRAM, program_release, "is done with the lock"},
	{OF_PROGRAM, program_close, "is done with its session"},
	{OF_PROGRAM, node_late_first_request, "a copy of its first request comes"},
	{OF_PROGRAM, node_late_request, "a copy of its guest's request comes"},
	{OF_PROGRAM, node_late_have, "a copy of its HAVE comes"},
	{OF_PROGRAM, lock_end_wait, "its wait ends"},
	{OF_PROGRAM, lock_expire, "a leader ends it for its silence"},
};

/* The number of steps of each kind: one for each client or move. */
enum { EACH = PROGRAMS_MAX };
static_assert((int)MOVES_MAX <= (int)EACH, "every move has its steps");

static bool take(unsigned step, void *world) {
	unsigned kind = step / EACH, which = step % EACH;

	switch (kinds[kind].of) {
	case OF_MOVE: return which < search_for.bounds.moves && kinds[kind].take(world, which + 1);
	case OF_PROGRAM: return which < search_for.bounds.programs && kinds[kind].take(world, which);
	default: return which == 0 && kinds[kind].take(world, 0);
	}
}

static const char *fault(const void *state) {
	static const char *const texts[] = {
		[TOKEN_NOT_GREATER] = "token not greater",
		[OVERTAKEN] = "overtaken",
		[DONE_TWICE] = "done twice",
		[DISOWNED] = "disowned",
		[LEFT_BEHIND] = "left behind",
	};
	const struct world *world = state;
	const struct group *group = &world->groups[group_of(world->departed)];

	for (unsigned i = 0; i < PROGRAMS_MAX; i++) {
		const struct program *program = &world->programs[i];

		if (program->phase == HAS && (program->lease || !search_for.bounds.ttl) && world->truth.line[i] != 1)
			return "false belief";
		if (group->serves && world->truth.line[i] && group->rows.stakes[i].state < WAITS)
			return "lost";
	}
	if (world->ended == world->begun && !world->groups[group_of(world->ended - world->declined)].serves)
		return "astray";
	return texts[world->truth.fault];
}

static unsigned distance(const void *world) {
	return move_distance(world);
}

static void begin(void *state) {
	struct world *world = state;

	world->groups[0].serves = 1;
}

static struct search_result search(const struct bounds *bounds, enum rule without) {
	static const struct search_model model = {
		.state_bytes = sizeof(struct world),
		.steps = sizeof kinds / sizeof kinds[0] * EACH,
		.begin = begin,
		.take = take,
		.fault = fault,
		.distance = distance,
	};

	assert(bounds->programs <= PROGRAMS_MAX);
	assert(bounds->groups <= GROUPS_MAX);
	assert(bounds->moves <= MOVES_MAX);
	assert(bounds->ttl <= 3); /* two bits */
	search_for = (struct search_for){.bounds = *bounds, .without = without};
	return search_run(&model);
}

static void tell(const struct search_result *result) {
	static const char *const calls[] = {
		[ASKS] = " its request", [HAS] = " a keep-alive", [RELEASES] = " a release", [CLOSES] = " CLOSE"};
	struct world world = {0};

	begin(&world);
	for (unsigned i = 0; i < result->n; i++) {
		unsigned kind = result->way[i] / EACH, which = result->way[i] % EACH;
		const struct program *program = &world.programs[which];
		const char *what = "";

		(void)take(result->way[i], &world);
		if (kinds[kind].take == program_call)
			what = program->seeks ? " an Open for its guest" : calls[program->phase];
		if (kinds[kind].of != OF_TIME)
			(void)printf("%s %u: ", kinds[kind].of == OF_MOVE ? "move" : "program", which + 1);
		(void)printf("%s%s\n", kinds[kind].text, what);
	}
}

static const struct bounds everyday[] = {
	{.programs = 1, .groups = 2, .moves = 3, .ttl = 3, .closes = true, .declines = true},
	{.programs = 1, .groups = 3, .moves = 3, .ttl = 2, .closes = true},
	{.programs = 2, .groups = 2, .moves = 1, .ttl = 1},
	{.programs = 2, .groups = 2, .moves = 2, .closes = true, .waits_end = true},
	{.programs = 3, .groups = 2, .moves = 1},
};

static const struct bounds longer[] = {
	{.programs = 2, .groups = 2, .moves = 2, .ttl = 1, .closes = true, .waits_end = true},
	{.programs = 2, .groups = 2, .moves = 1, .ttl = 2, .closes = true},
	{.programs = 2, .groups = 3, .moves = 3, .closes = true, .waits_end = true, .declines = true},
	{.programs = 3, .groups = 2, .moves = 1, .closes = true, .waits_end = true},
};

/* For each rule, the violation that its omission causes, and bounds that are large enough to show it. */
static const struct {
	const char *name, *fault;
	struct bounds bounds;
} rules[] = {
	[RULE_AT_ONCE] = {"at-once", "lost", {.programs = 1, .groups = 2, .moves = 1}},
	[RULE_SEQUENCE] = {"sequence", "lost", {.programs = 1, .groups = 2, .moves = 1}},
	[RULE_WHOLE] = {"whole", "lost", {.programs = 2, .groups = 2, .moves = 1}},
	[RULE_KEPT] = {"kept", "stuck", {.programs = 1, .groups = 2, .moves = 1}},
	[RULE_CLEAN] = {"clean", "stuck", {.programs = 1, .groups = 2, .moves = 2}},
	[RULE_NUMBER] = {"number", "lost", {.programs = 1, .groups = 2, .moves = 1}},
	[RULE_DECLINED] = {"declined", "astray", {.programs = 1, .groups = 2, .moves = 1, .declines = true}},
	[RULE_COUNTER] = {"counter", "token not greater", {.programs = 2, .groups = 2, .moves = 1}},
	[RULE_RESULTS] = {"results", "done twice", {.programs = 2, .groups = 2, .moves = 1, .waits_end = true}},
	[RULE_ORDER] = {"order", "overtaken", {.programs = 3, .groups = 2, .moves = 1}},
	[RULE_FULL_TTL] = {"full-ttl", "false belief", {.programs = 1, .groups = 2, .moves = 1, .ttl = 1}},
	[RULE_NAME] = {"name", "disowned", {.programs = 1, .groups = 2, .moves = 2}},
	[RULE_EMPTY] = {"empty", "false belief", {.programs = 1, .groups = 2, .moves = 2, .ttl = 1}},
	[RULE_APPLIED] = {"applied", "false belief", {.programs = 1, .groups = 2, .moves = 1, .ttl = 1}},
	[RULE_TELL] = {"tell", "false belief", {.programs = 1, .groups = 2, .moves = 1, .ttl = 1}},
	[RULE_FORGET] = {"forget", "false belief", {.programs = 1, .groups = 2, .moves = 1, .ttl = 1}},
	[RULE_SAME_LEASE] = {"same-lease", "false belief", {.programs = 1, .groups = 2, .moves = 1, .ttl = 2}},
	[RULE_FIND] = {"find", "false belief", {.programs = 1, .groups = 2, .moves = 1, .ttl = 1}},
	[RULE_ARRIVED] = {"arrived", "disowned", {.programs = 1, .groups = 2, .moves = 1}},
	[RULE_STAY] = {"stay", "done twice", {.programs = 1, .groups = 2, .moves = 2}},
	[RULE_CLOSE] = {"close", "left behind", {.programs = 1, .groups = 2, .moves = 1, .closes = true}},
};

static bool search_whole(const struct bounds *bounds, size_t n) {
	bool sound = true;

	for (size_t i = 0; i < n; i++) {
		struct search_result result = search(&bounds[i], RULES);

		tell(&result);
		(void)printf("programs %u, groups %u, moves %u, ttl %u: %zu states, %s\n", bounds[i].programs,
			     bounds[i].groups, bounds[i].moves, bounds[i].ttl, result.states,
			     result.fault ? result.fault : "sound");
		(void)fflush(stdout);
		sound = sound && !result.fault;
	}
	return sound;
}

static bool search_without(enum rule rule, bool tells) {
	struct search_result result = search(&rules[rule].bounds, rule);
	bool expected = result.fault && strcmp(result.fault, rules[rule].fault) == 0;

	if (tells)
		tell(&result);
	(void)printf("without %s: %s%s%s\n", rules[rule].name, result.fault ? result.fault : "sound",
		     expected ? "" : ", expected ", expected ? "" : rules[rule].fault);
	return expected;
}

static int usage(void) {
	(void)fputs("usage: model-moves [--long | --without RULE]\nrules:", stderr);
	for (unsigned i = 0; i < RULES; i++)
		(void)fprintf(stderr, " %s", rules[i].name);
	(void)fputc('\n', stderr);
	return 64;
}

int main(int argc, char **argv) {
	bool sound = true;

	if (argc == 3 && strcmp(argv[1], "--without") == 0) {
		for (unsigned i = 0; i < RULES; i++)
			if (strcmp(argv[2], rules[i].name) == 0)
				return search_without(i, true) ? EXIT_SUCCESS : EXIT_FAILURE;
		return usage();
	}
	if (argc == 2 && strcmp(argv[1], "--long") == 0)
		return search_whole(longer, sizeof longer / sizeof longer[0]) ? EXIT_SUCCESS : EXIT_FAILURE;
	if (argc != 1)
		return usage();
	sound = search_whole(everyday, sizeof everyday / sizeof everyday[0]);
	for (unsigned i = 0; i < RULES; i++)
		sound = search_without(i, false) && sound;
	return sound ? EXIT_SUCCESS : EXIT_FAILURE;
}
