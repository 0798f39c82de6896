/* SPDX-License-Identifier: Apache-2.0 */
/* The failed seeds of a search, grouped by the name of the violation. */
#ifndef TESTS_SIM_FAILURES_H
#define TESTS_SIM_FAILURES_H

#include <stddef.h>
#include <stdint.h>

enum { FAILURE_NAME_BYTES = 64, FAILURE_SEEDS_MAX = 8 };

struct failures {
	struct failure_kind {
		char name[FAILURE_NAME_BYTES];
		uint64_t n, seeds[FAILURE_SEEDS_MAX]; /* the first ones */
	} *kinds;
	size_t n_kinds, kinds_size;
};

/* `violation` has the form "NAME: TEXT". */
void failures_add(struct failures *failures, uint64_t seed, const char *violation);
/* Prints one line for each kind, and frees them. */
void failures_finish(struct failures *failures);

#endif
