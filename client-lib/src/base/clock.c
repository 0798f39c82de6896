/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/base/clock.h"

enum {
	/* Taken off every lease: granularity of clocks and of the milliseconds that the holder is told. */
	LEASE_MARGIN_US = 10 * 1000,
	MILLION = 1000 * 1000,
};

int64_t lockd__clock_deadline_us(int64_t now_us, int timeout_ms) {
	return timeout_ms < 0 ? LOCKD__NEVER : now_us + (int64_t)timeout_ms * 1000;
}

int64_t lockd__clock_ttl_us(int64_t lease_us, uint32_t drift_ppm) {
	int64_t slow = drift_ppm < MILLION ? MILLION - (int64_t)drift_ppm : 1;

	return ((lease_us + LEASE_MARGIN_US) * (2 * MILLION - slow) + slow - 1) / slow;
}

int64_t lockd__clock_lease_us(int64_t sent_us, uint32_t ttl_ms, uint32_t drift_ppm) {
	int64_t ttl_us = (int64_t)ttl_ms * 1000;

	if (drift_ppm >= MILLION)
		return sent_us;
	return sent_us + ttl_us * (MILLION - (int64_t)drift_ppm) / (MILLION + (int64_t)drift_ppm) - LEASE_MARGIN_US;
}
