/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/reports/totals.h"

#include <inttypes.h>
#include <stdio.h>

void totals_add(struct totals *sum, const struct totals *more) {
#define TOTALS_ADD(name, text) sum->name += more->name;
	TOTALS_MAP(TOTALS_ADD)
	TOTALS_MOVE_MAP(TOTALS_ADD)
	TOTALS_COPIES_MAP(TOTALS_ADD)
	TOTALS_RECOVERY_MAP(TOTALS_ADD)
	TOTALS_LIBRARY_MAP(TOTALS_ADD)
	TOTALS_LEASE_MAP(TOTALS_ADD)
	TOTALS_MODE_MAP(TOTALS_ADD)
	TOTALS_SWITCHOVER_MAP(TOTALS_ADD)
	TOTALS_SLOW_MAP(TOTALS_ADD)
	TOTALS_SLOW_LEADER_MAP(TOTALS_ADD)
	TOTALS_NOWAIT_MAP(TOTALS_ADD)
	TOTALS_SPARE_MAP(TOTALS_ADD)
	TOTALS_SETTLING_MAP(TOTALS_ADD)
	TOTALS_SITES_MAP(TOTALS_ADD)
	TOTALS_STORE_MAP(TOTALS_ADD)
#undef TOTALS_ADD
	sum->seeds += more->seeds;
	sum->seeds_of_groups += more->seeds_of_groups;
	sum->seeds_of_moves += more->seeds_of_moves;
	sum->seeds_of_copies += more->seeds_of_copies;
	sum->seeds_of_recovery += more->seeds_of_recovery;
	sum->seeds_of_library += more->seeds_of_library;
	sum->seeds_of_leases += more->seeds_of_leases;
	sum->seeds_of_modes += more->seeds_of_modes;
	sum->seeds_of_switchovers += more->seeds_of_switchovers;
	sum->seeds_of_slow_faults += more->seeds_of_slow_faults;
	sum->seeds_of_slow_leaders += more->seeds_of_slow_leaders;
	sum->seeds_of_nowait += more->seeds_of_nowait;
	sum->seeds_of_spares += more->seeds_of_spares;
	sum->seeds_of_settling += more->seeds_of_settling;
	sum->seeds_of_sites += more->seeds_of_sites;
	sum->virtual_us += more->virtual_us;
}

void totals_print(const struct totals *totals) {
#define TOTALS_PRINT(name, text) printf("  %12" PRIu64 "  %s\n", totals->name, text);
	TOTALS_MAP(TOTALS_PRINT)
	if (totals->seeds_of_moves) {
		printf("  of slots that move:\n");
		TOTALS_MOVE_MAP(TOTALS_PRINT)
	}
	if (totals->seeds_of_copies) {
		printf("  of groups on some of the voters:\n");
		TOTALS_COPIES_MAP(TOTALS_PRINT)
	}
	if (totals->seeds_of_recovery) {
		printf("  of up to eight groups:\n");
		TOTALS_RECOVERY_MAP(TOTALS_PRINT)
	}
	if (totals->seeds_of_library) {
		printf("  of programs that use the client library:\n");
		TOTALS_LIBRARY_MAP(TOTALS_PRINT)
	}
	if (totals->seeds_of_leases) {
		printf("  of leases by name:\n");
		TOTALS_LEASE_MAP(TOTALS_PRINT)
	}
	if (totals->seeds_of_modes) {
		printf("  of shared leases and permits:\n");
		TOTALS_MODE_MAP(TOTALS_PRINT)
	}
	if (totals->seeds_of_switchovers) {
		printf("  of switchovers:\n");
		TOTALS_SWITCHOVER_MAP(TOTALS_PRINT)
	}
	if (totals->seeds_of_slow_faults) {
		printf("  of slow disturbances:\n");
		TOTALS_SLOW_MAP(TOTALS_PRINT)
	}
	if (totals->seeds_of_slow_leaders) {
		printf("  of slow leaders:\n");
		TOTALS_SLOW_LEADER_MAP(TOTALS_PRINT)
	}
	if (totals->seeds_of_sites) {
		printf("  of three sites:\n");
		TOTALS_SITES_MAP(TOTALS_PRINT)
	}
	if (totals->seeds_of_nowait) {
		printf("  of releases without waiting:\n");
		TOTALS_NOWAIT_MAP(TOTALS_PRINT)
	}
	if (totals->seeds_of_spares) {
		printf("  of spares:\n");
		TOTALS_SPARE_MAP(TOTALS_PRINT)
	}
	if (totals->seeds_of_settling) {
		printf("  of settling:\n");
		TOTALS_SETTLING_MAP(TOTALS_PRINT)
	}
	if (totals->store_boots) {
		printf("  on the store:\n");
		TOTALS_STORE_MAP(TOTALS_PRINT)
	}
#undef TOTALS_PRINT
}

const char *totals_find_zero(const struct totals *totals) {
#define TOTALS_ZERO(name, text)                                                                                        \
	if (totals->name == 0)                                                                                         \
		return text;
	if (totals->seeds_of_settling == totals->seeds) {
		TOTALS_SPARE_MAP(TOTALS_ZERO)
		TOTALS_SETTLING_MAP(TOTALS_ZERO)
		return NULL;
	}
	if (totals->seeds_of_sites == totals->seeds) {
		TOTALS_SITES_MAP(TOTALS_ZERO)
		return NULL;
	}
	if (totals->seeds_of_slow_leaders == totals->seeds) {
		TOTALS_SLOW_LEADER_MAP(TOTALS_ZERO)
		return NULL;
	}
	if (totals->seeds_of_slow_faults == totals->seeds) {
		TOTALS_SLOW_MAP(TOTALS_ZERO)
		return NULL;
	}
	if (totals->seeds_of_spares == totals->seeds) {
		TOTALS_SPARE_MAP(TOTALS_ZERO)
		return NULL;
	}
	if (totals->seeds_of_nowait == totals->seeds) {
		TOTALS_NOWAIT_MAP(TOTALS_ZERO)
		return NULL;
	}
	if (totals->seeds_of_switchovers == totals->seeds) {
		TOTALS_SWITCHOVER_MAP(TOTALS_ZERO)
		return NULL;
	}
	if (totals->seeds_of_modes == totals->seeds) {
		TOTALS_MODE_MAP(TOTALS_ZERO)
	}
	if (totals->seeds_of_leases == totals->seeds) {
		TOTALS_LEASE_MAP(TOTALS_ZERO)
		return NULL;
	}
	if (totals->seeds_of_library == totals->seeds) {
		TOTALS_LIBRARY_MAP(TOTALS_ZERO)
		return NULL;
	}
	/* Clusters of several groups leave some faults out. */
	if (totals->seeds_of_groups < totals->seeds) {
		TOTALS_MAP(TOTALS_ZERO)
	}
	if (totals->seeds_of_recovery == totals->seeds) {
		TOTALS_RECOVERY_MAP(TOTALS_ZERO)
	} else if (totals->seeds_of_copies == totals->seeds) {
		TOTALS_COPIES_MAP(TOTALS_ZERO)
	} else if (totals->seeds_of_moves == totals->seeds) {
		TOTALS_MOVE_MAP(TOTALS_ZERO)
	}
#undef TOTALS_ZERO
	return NULL;
}
