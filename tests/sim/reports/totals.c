/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/reports/totals.h"

#include <inttypes.h>
#include <stdio.h>

/* Fewer seeds may miss an event by chance. A rare one occurs less than about 15 times in 1,000 seeds. */
enum { COMMON = 1000, RARE = 20000 };

static const struct totals seeds_needed = {
	.declined_by_request = RARE,
	.declined_by_quorum = RARE,
	.deaths_at_grow = RARE,
	.deaths_at_begin = RARE,
	.deaths_at_prepare = RARE,
	.deaths_at_depart = RARE,
	.deaths_at_parcel = RARE,
	.deaths_at_discard = RARE,
	.deaths_at_end = RARE,
	.moves_concurrent = RARE,
	.outages_of_sources = RARE,
	.outages_of_targets = RARE,
	.stalled_renewals = RARE,
	.replaced_voters_promoted = RARE,
	.sites_lost = RARE,
	.roles_awaited = RARE,
	.swap_backs_delayed = RARE,
	.substitutes_replaced = UINT64_MAX, /* needs long runs, at which scripts/search.sh aims separately */
	.named_leases_claimed_early = RARE,
	.swaps_adopted = RARE,
	.handovers_repeated = RARE,
	.handovers_after_stalls = RARE,
	.handovers_among_slow_nodes = RARE,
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
	if (totals->name == 0 && totals->seeds >= (seeds_needed.name ? seeds_needed.name : COMMON))                    \
		return text;
	TOTALS_ALL(TOTALS_ZERO, TOTALS_NO_HEADING)
#undef TOTALS_ZERO
	return NULL;
}
