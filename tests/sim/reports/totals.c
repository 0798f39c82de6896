/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/reports/totals.h"

#include <inttypes.h>
#include <stdio.h>

/* Fewer seeds may miss an event by chance. */
enum { SEEDS_FOR_COMMON_EVENTS = 1000, SEEDS_FOR_RARE_EVENTS = 20000 };

/* The events that occur less than about 15 times in 1,000 seeds. */
static const struct totals rare = {
	.declined_by_request = 1,
	.declined_by_quorum = 1,
	.deaths_at_grow = 1,
	.deaths_at_begin = 1,
	.deaths_at_prepare = 1,
	.deaths_at_depart = 1,
	.deaths_at_parcel = 1,
	.deaths_at_discard = 1,
	.deaths_at_end = 1,
	.moves_concurrent = 1,
	.outages_of_sources = 1,
	.outages_of_targets = 1,
	.stalled_renewals = 1,
	.replaced_voters_promoted = 1,
	.sites_lost = 1,
	.roles_awaited = 1,
	.swap_backs_delayed = 1,
	.substitutes_replaced = 1,
	.swaps_adopted = 1,
	.handovers_repeated = 1,
	.handovers_after_stalls = 1,
	.handovers_among_slow_nodes = 1,
};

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
#define TOTALS_ZERO(name, text)                                                                                        \
	if (totals->name == 0 && totals->seeds >= (rare.name ? SEEDS_FOR_RARE_EVENTS : SEEDS_FOR_COMMON_EVENTS))       \
		return text;
	TOTALS_ALL(TOTALS_ZERO, TOTALS_NO_HEADING)
#undef TOTALS_ZERO
	return NULL;
}
