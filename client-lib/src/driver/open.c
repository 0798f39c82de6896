/* SPDX-License-Identifier: Apache-2.0 */
/* lockd_open(): takes the defaults from the environment and lockctl.conf, and starts the driver. */
#include "client-lib/src/base/sized_struct.h"
#include "client-lib/src/client.h"
#include "client-lib/src/driver/threads.h"

#include "api/text.h"
#include "common/discovery/client_file.h"

#include <errno.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const char *user_name(char *buffer, size_t n) {
	struct passwd pwd, *found = NULL;

	if (getpwuid_r(geteuid(), &pwd, buffer, n, &found) == 0 && found)
		return pwd.pw_name;
	(void)snprintf(buffer, n, "%u", (unsigned)geteuid());
	return buffer;
}

enum lockd_status lockd_open(const struct lockd_options *options, struct lockd_client **ret) {
	struct lockd_access access = {.size = sizeof access};

	if (options) {
		access.endpoints = options->endpoints;
		access.owner = options->owner;
		access.host = options->host;
	}
	return lockd_open_with(&access, ret);
}

static const char *find_token_file(const struct lockd_access *access) {
	return access->size > offsetof(struct lockd_access, bearer_token_file) ? access->bearer_token_file : NULL;
}

static enum lockd_status open_at(const struct lockd_access *access, const char *endpoints, const char *file,
				 struct lockd_client **ret) {
	char user[4096], host[LIMIT_HOST_BYTES_MAX] = "";
	struct lockd__gateways *gateways;
	struct lockd_client *client;
	enum lockd_status status;

	(void)gethostname(host, sizeof host - 1); /* without a name the host shows as "" */
	status = lockd__client_new(endpoints, access->owner ? access->owner : user_name(user, sizeof user),
				   access->host ? access->host : host, (uint32_t)getpid(), &client);
	if (status != LOCKD_OK)
		return status;

	status = lockd__gateways_new(client, find_token_file(access), &gateways);
	if (status == LOCKD_OK && lockd__driver_start(client, access, gateways, file)) {
		*ret = client;
		return LOCKD_OK;
	}
	lockd__gateways_free(gateways);
	lockd__client_free(client);
	return status == LOCKD_OK ? LOCKD_NO_MEMORY : status;
}

/* A failed call returns no client for lockd_last_error(), so the cause goes to standard error. */
static enum lockd_status open_from_file(const struct lockd_access *access, struct lockd_client **ret) {
	struct client_file_endpoints *found = malloc(sizeof *found);
	int r = found ? client_file_find_endpoints(true, found) : -ENOMEM;
	enum lockd_status status = r == -ENOMEM ? LOCKD_NO_MEMORY : LOCKD_MISUSE;

	if (r == 0 && found->list)
		status = open_at(access, found->list, found->path, ret);
	else if (r == 0)
		status = open_at(access, LOCKD__LOCAL_ADDRESS, NULL, ret);
	if (r == 0 && status == LOCKD_MISUSE)
		(void)snprintf(found->fault, sizeof found->fault,
			       "%s: 'endpoints' is not a comma-separated list of HOST:PORT or of https:// URLs",
			       found->path);
	if (status == LOCKD_MISUSE)
		lockd__driver_warn("lockd: cannot open a client: %s; correct the file, or set LOCKD_ENDPOINTS\n",
				   found->fault);
	if (found)
		free(found->list);
	free(found);
	return status;
}

static enum lockd_status open_client(const struct lockd_access *access, struct lockd_client **ret) {
	const char *variable = getenv("LOCKD_ENDPOINTS");

	if (!ret || !LOCKD__IS_SUPPORTED(access, offsetof(struct lockd_access, bearer_token_file)) ||
	    !text_fits(access->owner, LIMIT_OWNER_BYTES_MAX) || !text_fits(access->host, LIMIT_HOST_BYTES_MAX))
		return LOCKD_MISUSE;
	if (access->endpoints)
		return open_at(access, access->endpoints, NULL, ret);
	return variable && *variable ? open_at(access, variable, NULL, ret) : open_from_file(access, ret);
}

enum lockd_status lockd_open_with(const struct lockd_access *access, struct lockd_client **ret) {
	int state = lockd__driver_defer_cancellation();
	enum lockd_status status = open_client(access, ret);

	lockd__driver_restore_cancellation(state);
	return status;
}
