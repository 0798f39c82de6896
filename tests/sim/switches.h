/* SPDX-License-Identifier: Apache-2.0 */
/* The features, faults and sizes that a seed draws. Each switch sets the field of struct plan that has its name. */
#ifndef TESTS_SIM_SWITCHES_H
#define TESTS_SIM_SWITCHES_H

#include <stddef.h>
#include <stdint.h>

enum switch_kind {
	SWITCH_SIZE,
	SWITCH_FEATURE,
	SWITCH_FAULT,
	/* A fault whose checks need it to be the only one. A run below LEVEL_UNRESTRICTED has at most one. */
	SWITCH_TIMED_FAULT,
};

struct plan_switch {
	const char *name;
	size_t offset, size;
	enum switch_kind kind;
	uint32_t levels;   /* the fault levels at which it can be on */
	uint32_t percent;  /* the chance that it is on; otherwise its value is 0 */
	uint64_t min, max; /* of its value */
	const char *needs; /* an earlier switch that must be on, or NULL */
};

enum { SWITCHES_MAX = 128 };

/* The last element has no name. */
extern const struct plan_switch switches[];

#endif
