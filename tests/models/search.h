/* SPDX-License-Identifier: Apache-2.0 */
/* Breadth-first search of all states of a model. The first violation found therefore has a shortest path. */
#ifndef TESTS_MODELS_SEARCH_H
#define TESTS_MODELS_SEARCH_H

#include <stddef.h>
#include <stdint.h>

enum { SEARCH_WAY_MAX = 256 };

struct search_model {
	size_t state_bytes;         /* a state is plain bytes; padding stays zero */
	unsigned steps;             /* number of steps, numbered from 0; at most 256 */
	void (*begin)(void *state); /* initialises a zeroed state */
	/* Applies the step to the state. Returns false, and leaves the state unchanged, if the step is not enabled. */
	bool (*take)(unsigned step, void *state);
	const char *(*fault)(const void *state); /* returns the violation, or NULL */
	/* Progress measure. A state with a distance above 0 must have a step that reduces it, so that an operation in
	 * progress can always finish. */
	unsigned (*distance)(const void *state);
};

struct search_result {
	const char *fault; /* NULL: no violation was found */
	size_t states;
	unsigned n;
	uint8_t way[SEARCH_WAY_MAX]; /* the steps that lead to the violation */
};

struct search_result search_run(const struct search_model *model);

#endif
