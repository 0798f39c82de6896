/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/reports/totals.h"

#include "tests/sim/reports/rare_events.h"

#include <inttypes.h>
#include <stdio.h>

/* Fewer seeds may miss even a common event by chance. */
enum { SEEDS_FOR_TOTALS = 1000 };

void totals_add(struct totals *sum, const struct totals *more) {
#define TOTALS_ADD(name, text) sum->name += more->name;
	TOTALS_ALL(TOTALS_ADD, TOTALS_NO_HEADING)
	TOTALS_STORE_MAP(TOTALS_ADD)
#undef TOTALS_ADD
	sum->seeds += more->seeds;
	sum->virtual_us += more->virtual_us;
}

void totals_print(const struct totals *totals) {
#define TOTALS_PRINT(name, text) printf("  %12" PRIu64 "  %s\n", totals->name, text);
#define TOTALS_HEADING(text) printf("  %s:\n", text);
	TOTALS_ALL(TOTALS_PRINT, TOTALS_HEADING)
#undef TOTALS_HEADING
	if (totals->store_boots) {
		printf("  on the store:\n");
		TOTALS_STORE_MAP(TOTALS_PRINT)
	}
#undef TOTALS_PRINT
}

const char *totals_find_zero(const struct totals *totals) {
	if (totals->seeds < SEEDS_FOR_TOTALS)
		return NULL;
#define TOTALS_ZERO(name, text)                                                                                        \
	if (totals->name == 0 && !rare_events_include(offsetof(struct totals, name)))                                  \
		return text;
	TOTALS_ALL(TOTALS_ZERO, TOTALS_NO_HEADING)
#undef TOTALS_ZERO
	return NULL;
}
