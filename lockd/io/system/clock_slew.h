/* SPDX-License-Identifier: Apache-2.0 */
/* A time daemon corrects an offset by changing the rate of CLOCK_MONOTONIC and CLOCK_BOOTTIME: chrony by up to 8.3%. The
 * node's clocks omit what these gain on CLOCK_MONOTONIC_RAW, so that no lease ends early. They do not simply follow that
 * clock, because the daemon also corrects an oscillator that is too fast. */
#ifndef LOCKD_IO_SYSTEM_CLOCK_SLEW_H
#define LOCKD_IO_SYSTEM_CLOCK_SLEW_H

#include <raft/raft.h>

/* The two clocks cannot be read at the same instant. Differences up to this size therefore do not add up. */
enum { CLOCK_SLEW_TOLERANCE_US = 1000 };

struct clock_slew {
	bool started;
	int64_t offset_max; /* of the monotonic clock from the raw one; anything beyond it is a gain */
	raft_usec gained;   /* the total, which never decreases */
};

/* Returns `clocks` without the gain. `raw` must have been read after them. */
static inline struct raft_clocks clock_slew_remove(struct clock_slew *slew, struct raft_clocks clocks, raft_usec raw) {
	const int64_t offset = (int64_t)(clocks.mono - raw);

	if (!slew->started || offset < slew->offset_max - CLOCK_SLEW_TOLERANCE_US) {
		slew->offset_max = offset + CLOCK_SLEW_TOLERANCE_US;
	} else if (offset > slew->offset_max) {
		slew->gained += (raft_usec)(offset - slew->offset_max);
		slew->offset_max = offset;
	}
	slew->started = true;
	return (struct raft_clocks){.mono = clocks.mono - slew->gained, .boot = clocks.boot - slew->gained};
}

#endif
