/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/driver/canceller.h"

#include "client-lib/src/base/driver.h"

#include <errno.h>
#include <lockd/lockd.h>
#include <stdatomic.h>

static atomic_int shared_fd = -1;

int lockd__canceller_fd(void) {
	int fd = atomic_load(&shared_fd), first = -1;

	if (fd >= 0)
		return fd;
	fd = lockd__driver_event_open();
	if (fd < 0 || atomic_compare_exchange_strong(&shared_fd, &first, fd))
		return fd;
	lockd__driver_event_close(fd);
	return first;
}

void lockd__canceller_forget_fd(void) {
	int fd = atomic_exchange(&shared_fd, -1);

	if (fd >= 0)
		lockd__driver_event_close(fd);
}

/* A call creates the descriptor before it first reads the flag, so it sees either the flag or the event. */
void lockd_run_cancel(struct lockd_canceller *canceller) {
	int saved_errno = errno, fd;

	if (!canceller)
		return;
	__atomic_store_n(&canceller->cancelled, 1, __ATOMIC_SEQ_CST);
	fd = atomic_load(&shared_fd);
	if (fd >= 0)
		lockd__driver_event_post(fd);
	errno = saved_errno;
}
