/* SPDX-License-Identifier: Apache-2.0 */
/* Event descriptors (base/driver.h). The C library's write() and close() are cancellation points, and the direct system
 * calls are not. Unlike pthread_setcancelstate(), these are also safe in a signal handler. */
#include "client-lib/src/base/driver.h"

#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <unistd.h>

int lockd__driver_event_open(void) {
	return eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
}

void lockd__driver_event_post(int fd) {
	const eventfd_t one = 1;

	(void)syscall(SYS_write, fd, &one, sizeof one); /* fails only if the descriptor is already readable */
}

void lockd__driver_event_close(int fd) {
	(void)syscall(SYS_close, fd);
}
