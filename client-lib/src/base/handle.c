/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/base/handle.h"

enum lockd_status lockd__client_enter(struct lockd_client *client) {
	if (lockd__driver_is_forked(client))
		return LOCKD_FORKED;
	lockd__driver_lock(client);
	if (!lockd__handle_of(client)->closing)
		return LOCKD_OK;
	lockd__driver_unlock(client);
	return LOCKD_CLOSED;
}

void lockd__client_leave(struct lockd_client *client) {
	lockd__driver_unlock(client);
}

enum lockd_status lockd__client_enter_blocking(struct lockd_client *client) {
	const enum lockd_status status = lockd__client_enter(client);

	if (status != LOCKD_OK)
		return status;
	if (lockd__client_is_caller(client)) {
		lockd__driver_unlock(client);
		return LOCKD_MISUSE;
	}
	lockd__handle_of(client)->callers++;
	return LOCKD_OK;
}

void lockd__client_leave_blocking(struct lockd_client *client) {
	lockd__handle_of(client)->callers--;
	if (lockd__handle_of(client)->closing)
		lockd__driver_signal(&lockd__handle_of(client)->left);
	lockd__driver_unlock(client);
}

int64_t lockd__client_jitter_us(struct lockd_client *client, int64_t max_us) {
	uint64_t z = lockd__handle_of(client)->seed += 0x9e3779b97f4a7c15; /* splitmix64 */

	z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9;
	z = (z ^ (z >> 27)) * 0x94d049bb133111eb;
	z ^= z >> 31;
	return max_us > 0 ? (int64_t)(z % (uint64_t)max_us) : 0;
}
