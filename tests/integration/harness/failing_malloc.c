/* SPDX-License-Identifier: Apache-2.0 */
/* An LD_PRELOAD library that makes allocations fail. The first SCARCE_AFTER allocations succeed, counted from the start
 * or, if SCARCE_ON_SIGNAL is set, from SIGUSR1 (from SIGURG if it is "URG"). The next SCARCE_TIMES allocations fail
 * (default: all). If SCARCE_CALLOC_ONLY is set, only calloc() is counted and fails. */
#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

/* These functions belong to the C library, whose headers use reserved names for the parameters. */
/* NOLINTBEGIN(*-reserved-identifier,readability-inconsistent-declaration-parameter-name) */
extern void *__libc_malloc(size_t bytes);
extern void *__libc_calloc(size_t n, size_t bytes);
extern void *__libc_realloc(void *p, size_t bytes);

static atomic_bool counting;
static atomic_long count;
static long after, times;
static bool calloc_only;

static long number(const char *name, long standard) {
	const char *text = getenv(name);

	return text ? strtol(text, NULL, 10) : standard;
}

static void begin(int signal_number) {
	(void)signal_number;
	atomic_store(&counting, true);
}

__attribute__((constructor)) static void set_up(void) {
	const char *on_signal = getenv("SCARCE_ON_SIGNAL");

	after = number("SCARCE_AFTER", 0);
	times = number("SCARCE_TIMES", LONG_MAX);
	calloc_only = getenv("SCARCE_CALLOC_ONLY") != NULL;
	if (on_signal)
		signal(strcmp(on_signal, "URG") == 0 ? SIGURG : SIGUSR1, begin);
	else
		begin(0);
}

static bool fails(void) {
	long n = atomic_load(&counting) ? atomic_fetch_add(&count, 1) - after : -1;

	if (n < 0 || n >= times)
		return false;
	errno = ENOMEM;
	return true;
}

#pragma GCC visibility push(default)

void *malloc(size_t bytes) {
	return !calloc_only && fails() ? NULL : __libc_malloc(bytes);
}

void *calloc(size_t n, size_t bytes) {
	return fails() ? NULL : __libc_calloc(n, bytes);
}

void *realloc(void *p, size_t bytes) {
	return !calloc_only && fails() ? NULL : __libc_realloc(p, bytes);
}
/* NOLINTEND(*-reserved-identifier,readability-inconsistent-declaration-parameter-name) */
