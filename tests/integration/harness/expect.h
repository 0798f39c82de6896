/* SPDX-License-Identifier: Apache-2.0 */
/* Assertions for programs that use a real cluster. A failure in any thread exits the process with status 1. */
#ifndef TESTS_INTEGRATION_EXPECT_H
#define TESTS_INTEGRATION_EXPECT_H

#include <lockd/lockd.h>

#include <glob.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

/* Long enough that only a hang reaches it. */
enum { PATIENCE_MS = 60000 };

#define EXPECT(call, wanted) expect(call, wanted, #call, __FILE__, __LINE__)
#define OK(call) expect(call, LOCKD_OK, #call, __FILE__, __LINE__)
#define CHECK(condition) ((condition) ? (void)0 : expect_failed(#condition, "is not so", __FILE__, __LINE__))
#define AWAIT(condition)                                                                                               \
	for (int64_t end_us = now_us() + (int64_t)PATIENCE_MS * 1000; !(condition); usleep(1000))                      \
	(now_us() < end_us ? (void)0 : expect_failed(#condition, "does not come true", __FILE__, __LINE__))

static inline _Noreturn void expect_failed(const char *what, const char *how, const char *file, int line) {
	(void)fprintf(stderr, "%s:%d: %s: %s\n", file, line, what, how);
	_exit(1);
}

static inline void expect(enum lockd_status got, enum lockd_status wanted, const char *what, const char *file,
			  int line) {
	if (got != wanted)
		expect_failed(what, lockd_status_name(got), file, line);
}

static inline int64_t now_us(void) {
	struct timespec now;

	(void)clock_gettime(CLOCK_MONOTONIC, &now);
	return (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

static inline bool is_frozen(pid_t pid) {
	char pattern[64];
	bool frozen = true;
	glob_t threads;

	(void)snprintf(pattern, sizeof pattern, "/proc/%d/task/*/stat", (int)pid);
	CHECK(glob(pattern, 0, NULL, &threads) == 0);
	for (size_t i = 0; frozen && i < threads.gl_pathc; i++) {
		FILE *file = fopen(threads.gl_pathv[i], "re");
		char state = 0;

		frozen = file && fscanf(file, "%*d (%*[^)]) %c", &state) == 1 && state == 'T';
		if (file)
			(void)fclose(file);
	}
	globfree(&threads);
	return frozen;
}

/* Stops a process. kill() alone returns while its threads may still run. */
static inline void freeze(pid_t pid) {
	CHECK(kill(pid, SIGSTOP) == 0);
	AWAIT(is_frozen(pid));
}

#endif
