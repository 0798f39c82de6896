/* SPDX-License-Identifier: Apache-2.0 */
/* The fake library does not support leases by name. tests/integration/locks/named_lease.sh tests them on real nodes. */
#include <lockd/lease.h>

enum lockd_status lockd_poll_fd(struct lockd_client *client, int *ret_fd) {
	(void)client;
	*ret_fd = 0;
	return LOCKD_OK;
}

enum lockd_status lockd_dispatch(struct lockd_client *client) {
	(void)client;
	return LOCKD_OK;
}

enum lockd_status lockd_lease_acquire_async(struct lockd_client *client, const struct lockd_lease_request *request,
					    int timeout_ms, lockd_lease_fn *done, void *user, uint64_t *ret_call) {
	(void)client;
	(void)request;
	(void)timeout_ms;
	(void)done;
	(void)user;
	*ret_call = 0;
	return LOCKD_TOO_OLD;
}

enum lockd_status lockd_lease_abandon(struct lockd_client *client, const char *name, const char *request_id,
				      uint64_t call) {
	(void)name;
	(void)request_id;
	return lockd_lease_cancel(client, call);
}

enum lockd_status lockd_lease_cancel(struct lockd_client *client, uint64_t call) {
	(void)client;
	(void)call;
	return LOCKD_TOO_OLD;
}

enum lockd_status lockd_lease_update_async(struct lockd_client *client, const struct lockd_lease_change *change,
					   int timeout_ms, lockd_lease_fn *done, void *user) {
	(void)client;
	(void)change;
	(void)timeout_ms;
	(void)done;
	(void)user;
	return LOCKD_TOO_OLD;
}

enum lockd_status lockd_lease_update(struct lockd_client *client, const struct lockd_lease_change *change,
				     int timeout_ms, struct lockd_lease *ret) {
	(void)ret;
	return lockd_lease_update_async(client, change, timeout_ms, NULL, NULL);
}

uint64_t lockd_lease_ttl_version(const struct lockd_lease *lease) {
	(void)lease;
	return 0;
}

enum lockd_status lockd_lease_withdraw(struct lockd_client *client, const char *name, const char *request_id,
				       uint32_t rest_ms, int timeout_ms) {
	(void)client;
	(void)name;
	(void)request_id;
	(void)rest_ms;
	(void)timeout_ms;
	return LOCKD_TOO_OLD;
}

enum lockd_status lockd_set_async_timeout(struct lockd_client *client, int timeout_ms) {
	(void)client;
	(void)timeout_ms;
	return LOCKD_OK;
}
