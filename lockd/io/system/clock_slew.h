/* SPDX-License-Identifier: Apache-2.0 */
/* A time daemon corrects an offset by changing the rate of CLOCK_MONOTONIC and CLOCK_BOOTTIME: chrony by up to 8.3%. The
 * node's clocks omit what these gain on CLOCK_MONOTONIC_RAW, so that no lease ends early. They do not simply follow that
 * clock, because the daemon also corrects an oscillator that is too fast. */
#ifndef LOCKD_IO_SYSTEM_CLOCK_SLEW_H
#define LOCKD_IO_SYSTEM_CLOCK_SLEW_H

#include <raft/raft.h>

enum { CLOCK_SLEW_ROUNDING_US = 2 };

struct clock_slew {
	int64_t offset;   /* of the monotonic clock from the raw one, as far as it is accounted for */
	raft_usec gained; /* the total, which never decreases */
	raft_usec boot;   /* the last result; 0: none */
};

/* Returns `clocks` without the gain. The thread can be suspended between any two readings, and that time is no gain.
 * The raw clock is therefore read before and after `clocks`, and only a certain change of the offset counts. */
static inline struct raft_clocks clock_slew_remove(struct clock_slew *slew, raft_usec raw_before,
						   struct raft_clocks clocks, raft_usec raw_after) {
	const int64_t least = (int64_t)(clocks.mono - raw_after);
	const int64_t most = (int64_t)(clocks.mono - raw_before) + CLOCK_SLEW_ROUNDING_US;

	if (slew->boot == 0 || most < slew->offset) {
		slew->offset = most;
	} else if (least > slew->offset) {
		slew->gained += (raft_usec)(least - slew->offset);
		slew->offset = least;
	}
	if (clocks.boot - slew->gained > slew->boot)
		slew->boot = clocks.boot - slew->gained;
	return (struct raft_clocks){.mono = clocks.mono - slew->gained, .boot = slew->boot};
}

#endif
