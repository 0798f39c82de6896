/* SPDX-License-Identifier: Apache-2.0 */
/* When preloaded into a process, writes the number of allocated heap bytes to each reader of the FIFO named by
 * HEAP_PROBE. Unlike resident memory, this number falls when memory is freed. */
#include <fcntl.h>
#include <malloc.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static void *report(void *path) {
	for (int fd; (fd = open(path, O_WRONLY | O_CLOEXEC)) >= 0; usleep(10000)) {
		const struct mallinfo2 heap = mallinfo2();

		(void)dprintf(fd, "%zu\n", heap.uordblks + heap.hblkhd);
		(void)close(fd);
	}
	return NULL;
}

__attribute__((constructor)) static void start(void) {
	char *path = getenv("HEAP_PROBE");
	sigset_t all, previous;
	pthread_t thread;

	/* The thread must not receive the signals of the process. */
	(void)sigfillset(&all);
	(void)pthread_sigmask(SIG_SETMASK, &all, &previous);
	if (!path || pthread_create(&thread, NULL, report, path) != 0)
		abort();
	(void)pthread_sigmask(SIG_SETMASK, &previous, NULL);
}
