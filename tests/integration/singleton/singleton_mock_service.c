/* SPDX-License-Identifier: Apache-2.0 */
/* A test service that must never run on two hosts at once. The test's hosts are containers on one kernel, so they share
 * FILE, its flock and the clock. Each start logs the time since an instance last ran, or that one is still running.
 *
 *   singleton FILE HOST   appends "HOST TOKEN MICROSECONDS" to FILE.log; ignores SIGTERM while FILE.stubborn exists */
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

enum { STAMP_NS = 500 * 1000 };

static char stubborn[4096];

static int64_t now_us(void) {
	struct timespec now;

	(void)clock_gettime(CLOCK_BOOTTIME, &now);
	return (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

static void on_term(int signal) {
	(void)signal;
	if (access(stubborn, F_OK) != 0)
		_exit(0);
}

int main(int argc, char **argv) {
	int64_t begin_us = now_us();
	const struct timespec pause = {.tv_nsec = STAMP_NS};
	_Atomic int64_t *seen_us;
	char path[4096];
	FILE *log;
	int fd;

	if (argc != 3)
		return 64;
	(void)snprintf(stubborn, sizeof stubborn, "%s.stubborn", argv[1]);
	(void)snprintf(path, sizeof path, "%s.log", argv[1]);
	fd = open(argv[1], O_RDWR | O_CLOEXEC);
	log = fopen(path, "ae");
	if (fd < 0 || !log)
		return 66;
	seen_us = mmap(NULL, sizeof *seen_us, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	if (seen_us == MAP_FAILED)
		return 66;

	if (flock(fd, LOCK_EX | LOCK_NB) < 0) {
		(void)fprintf(log, "%s %s BESIDE ANOTHER\n", argv[2], getenv("LOCKD_TOKEN"));
		return 1;
	}
	(void)signal(SIGTERM, on_term);
	(void)fprintf(log, "%s %s %" PRId64 "\n", argv[2], getenv("LOCKD_TOKEN"), begin_us - *seen_us);
	(void)fflush(log);
	for (;;) {
		*seen_us = now_us();
		(void)nanosleep(&pause, NULL);
	}
}
