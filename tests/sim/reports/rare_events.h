/* SPDX-License-Identifier: Apache-2.0 */
/* The counted events that occur in less than 2% of all seeds, so that 1,000 seeds could miss one by chance. */
#ifndef TESTS_SIM_RARE_EVENTS_H
#define TESTS_SIM_RARE_EVENTS_H

#include "tests/sim/reports/totals.h"

#include <stddef.h>

struct rare_event {
	const char *name;
	size_t offset;        /* of its counter in struct totals */
	const char *switches; /* for --set; they make the event common */
	const char *seconds;  /* for --seconds; NULL: the seed decides */
};

/* Ends with a row that has no name. */
extern const struct rare_event rare_events[];

bool rare_events_include(size_t offset);
bool rare_event_has_occurred(const struct rare_event *event, const struct totals *totals);

#endif
