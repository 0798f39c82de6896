/* SPDX-License-Identifier: Apache-2.0 */
#include "cuts.h"

#include "tests/fault/oracle/judge.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

static const char *const names[CUTS_ROWS] = {"lose", "keep", "prefix", "subset", "tear", "kill"};

struct cuts {
	const struct selection *selection;
	struct report_row *rows;
	struct judge judge;
	/* Taken during the call under way: the medium before each of its points. */
	struct moment {
		uint64_t point;
		struct medium *medium;
	} * moments;
	size_t n;
	/* Images that were judged by the present expectations already, by their hash. */
	uint64_t *seen;
	size_t n_seen;
};

static void cuts_take(struct cuts *cuts, uint64_t point, const struct medium *medium) {
	cuts->moments = realloc(cuts->moments, (cuts->n + 1) * sizeof *cuts->moments);
	assert(cuts->moments);
	cuts->moments[cuts->n++] = (struct moment){.point = point, .medium = medium_copy(medium)};
}

static void cuts_watch(void *context, struct medium *medium, const struct medium_operation *operation) {
	struct run *run = context;
	struct cuts *cuts = run->context;

	if (operation->point && selection_has_point(cuts->selection, run->story, operation->point))
		cuts_take(cuts, operation->point, medium);
}

static bool cuts_knows(struct cuts *cuts, uint64_t hash) {
	for (size_t i = 0; i < cuts->n_seen; i++)
		if (cuts->seen[i] == hash)
			return true;
	cuts->seen = realloc(cuts->seen, (cuts->n_seen + 1) * sizeof *cuts->seen);
	assert(cuts->seen);
	cuts->seen[cuts->n_seen++] = hash;
	return false;
}

static enum outcome cuts_outcome(const struct run *run, size_t matched) {
	if (matched + 1 == run->n_expected)
		return run->n_expected == 1 ? OUTCOME_BEFORE : OUTCOME_AFTER;
	return matched == 0 ? OUTCOME_BEFORE : OUTCOME_PARTLY;
}

/* What was seen after the end of a process must still be there when the power fails later: the judge looks once more. */
static struct medium *cuts_image(const struct moment *moment, size_t row, uint64_t seed) {
	return row == CUTS_KILL ? medium_copy(moment->medium)
				: medium_cut(moment->medium, (enum medium_policy)row, seed);
}

static void cuts_judge(struct run *run, const struct moment *moment, size_t at, uint64_t seed) {
	struct cuts *cuts = run->context;
	struct report_row *row = &cuts->rows[at];
	struct medium *image = cuts_image(moment, at, moment->point * 1000 + seed);
	char why[sizeof run->why];
	int matched;

	/* Equal files say nothing of what is durable of them. */
	if (at != CUTS_KILL && cuts_knows(cuts, medium_hash(image))) {
		medium_free(image);
		return;
	}
	row->images++;
	matched = judge_image(&cuts->judge, image, run->expected, run->n_expected, run->reserve,
			      moment->point * 1000 + seed + 1);
	if (matched >= 0) {
		row->outcomes[cuts_outcome(run, (size_t)matched)]++;
		return;
	}
	(void)snprintf(why, sizeof why, "%s during %s: %s", at == CUTS_KILL ? "end of the process" : "power cut",
		       run->call, cuts->judge.why);
	report_violation(row, moment->point, seed, why);
}

static void cuts_judge_moment(struct run *run, const struct moment *moment) {
	struct cuts *cuts = run->context;
	const struct selection *selection = cuts->selection;

	for (size_t at = 0; at < CUTS_ROWS; at++) {
		struct report_row *row = &cuts->rows[at];
		bool drawn = at != MEDIUM_LOSE_ALL && at != MEDIUM_KEEP_ALL && at != CUTS_KILL;
		uint64_t seeds = drawn ? selection->seeds : 1, again = cuts->judge.recoveries;

		if (!selection_has_policy(selection, names[at]))
			continue;
		row->points++;
		for (uint64_t seed = 0; seed < seeds; seed++)
			if (!selection->seed_given || seed == selection->seed)
				cuts_judge(run, moment, at, seed);
		row->recoveries += cuts->judge.recoveries - again;
	}
}

/* First what the call may have left while it was under way, then, with the result given, only what it says. */
static void cuts_called(struct run *run, int r) {
	struct cuts *cuts = run->context;
	struct moment end = {.point = medium_get_points(run->medium) + 1, .medium = run->medium};

	if (r != 0) {
		run_violation(run, "%s returns %d without a fault: %s", run->call, r, run->error.text);
		return;
	}
	cuts->n_seen = 0;
	for (size_t i = 0; i < cuts->n; i++) {
		cuts_judge_moment(run, &cuts->moments[i]);
		medium_free(cuts->moments[i].medium);
	}
	cuts->n = 0;
	cuts->n_seen = 0;
	run->expected[0] = run->now;
	run->n_expected = 1;
	if (selection_has_point(cuts->selection, run->story, end.point))
		cuts_judge_moment(run, &end);
}

static bool cuts_never(struct run *run) {
	(void)run;
	return false;
}

static bool cuts_loads_other(struct run *run, const struct ledger *loaded) {
	(void)run;
	(void)loaded;
	return false;
}

static const struct check cuts_check = {
	.name = "cuts",
	.called = cuts_called,
	.finds_full = cuts_never,
	.loads_other = cuts_loads_other,
};

void cuts_try(const struct run *prepared, const struct selection *selection, struct report_row rows[CUTS_ROWS]) {
	struct cuts cuts = {.selection = selection, .rows = rows};
	struct run run;

	for (size_t i = 0; i < CUTS_ROWS; i++)
		rows[i] = (struct report_row){.story = prepared->story->name, .policy = names[i]};
	run_init(&run, prepared, &cuts_check, &cuts);
	medium_set_watch(run.medium, cuts_watch, &run);
	run.story->tell(&run);
	if (run.violations)
		report_violation(&rows[0], 0, 0, run.why);
	medium_set_watch(run.medium, NULL, NULL);
	run_deinit(&run);
	free(cuts.moments);
	free(cuts.seen);
}
