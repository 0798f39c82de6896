/* SPDX-License-Identifier: Apache-2.0 */
/* For LD_PRELOAD: adds CLOCK_SHIFT_S seconds to the wall clock, so that a test can let certificates age. */
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

__attribute__((visibility("default"))) int clock_gettime(clockid_t clock_id, struct timespec *tp) {
	const char *shift = getenv("CLOCK_SHIFT_S");
	const int r = (int)syscall(SYS_clock_gettime, clock_id, tp);

	if (r == 0 && clock_id == CLOCK_REALTIME && shift)
		tp->tv_sec += strtol(shift, NULL, 10);
	return r;
}

__attribute__((visibility("default"))) time_t time(time_t *timer) {
	struct timespec now = {0};

	(void)clock_gettime(CLOCK_REALTIME, &now);
	if (timer)
		*timer = now.tv_sec;
	return now.tv_sec;
}
