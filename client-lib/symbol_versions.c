/* SPDX-License-Identifier: Apache-2.0 */
/* The earlier symbol versions of functions whose input struct has grown. Only the shared library contains this file.
 *
 * A library without LOCKD_0.17 can ignore the members that it does not know. liblockd.map therefore gives these
 * functions that version, and the loader refuses to run a newly linked program with such a library. Existing programs
 * reach the same code through the functions below. */
#include <lockd/lease.h>
#include <lockd/lockd.h>

/* GCC's link-time optimization supports only the attribute, and Clang only the directive. */
#if __has_attribute(symver)
#define EXPORT_AS(name, version) LOCKD_PUBLIC __typeof__(name) earlier_##name __attribute__((symver(#name "@" version)))
#else
#define EXPORT_AS(name, version)                                                                                       \
	LOCKD_PUBLIC __typeof__(name) earlier_##name;                                                                  \
	__asm__(".symver earlier_" #name ", " #name "@" version)
#endif

EXPORT_AS(lockd_open_with, "LOCKD_0.4");
EXPORT_AS(lockd_lease_update, "LOCKD_0.14");
EXPORT_AS(lockd_lease_update_async, "LOCKD_0.14");
EXPORT_AS(lockd_run, "LOCKD_0.15");
EXPORT_AS(lockd_lead, "LOCKD_0.15");

enum lockd_status earlier_lockd_open_with(const struct lockd_access *access, struct lockd_client **ret) {
	return lockd_open_with(access, ret);
}

enum lockd_status earlier_lockd_lease_update(struct lockd_client *client, const struct lockd_lease_change *change,
					     int timeout_ms, struct lockd_lease *ret) {
	return lockd_lease_update(client, change, timeout_ms, ret);
}

enum lockd_status earlier_lockd_lease_update_async(struct lockd_client *client, const struct lockd_lease_change *change,
						   int timeout_ms, lockd_lease_fn *done, void *user) {
	return lockd_lease_update_async(client, change, timeout_ms, done, user);
}

int earlier_lockd_run(struct lockd_client *client, const char *name, int wait_ms,
		      const struct lockd_run_options *options, lockd_run_fn *fn, void *user) {
	return lockd_run(client, name, wait_ms, options, fn, user);
}

int earlier_lockd_lead(struct lockd_client *client, const char *name, const struct lockd_run_options *options,
		       lockd_run_fn *fn, void *user) {
	return lockd_lead(client, name, options, fn, user);
}
