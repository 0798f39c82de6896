/* SPDX-License-Identifier: Apache-2.0 */
/* For LD_PRELOAD: adds CLOCK_SHIFT_S seconds to the wall clock, so that a test can let certificates age. With
 * CLOCK_SLEW_PERCENT, the clocks that a time daemon adjusts run faster by that much. */
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static long long start_ns;

__attribute__((constructor)) static void note_start(void) {
	struct timespec now = {0};

	(void)syscall(SYS_clock_gettime, CLOCK_MONOTONIC, &now);
	start_ns = now.tv_sec * 1000000000LL + now.tv_nsec;
}

__attribute__((visibility("default"))) int clock_gettime(clockid_t clock_id, struct timespec *tp) {
	const char *shift = getenv("CLOCK_SHIFT_S"), *slew = getenv("CLOCK_SLEW_PERCENT");
	const int r = (int)syscall(SYS_clock_gettime, clock_id, tp);

	if (r == 0 && clock_id == CLOCK_REALTIME && shift)
		tp->tv_sec += strtol(shift, NULL, 10);
	if (r == 0 && (clock_id == CLOCK_MONOTONIC || clock_id == CLOCK_BOOTTIME) && slew) {
		const long long ns = tp->tv_sec * 1000000000LL + tp->tv_nsec;
		const long long slewed = ns + (ns - start_ns) / 100 * strtol(slew, NULL, 10);

		*tp = (struct timespec){.tv_sec = slewed / 1000000000, .tv_nsec = slewed % 1000000000};
	}
	return r;
}

__attribute__((visibility("default"))) time_t time(time_t *timer) {
	struct timespec now = {0};

	(void)clock_gettime(CLOCK_REALTIME, &now);
	if (timer)
		*timer = now.tv_sec;
	return now.tv_sec;
}
