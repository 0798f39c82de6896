/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/dev/environment.h"
#include "cli/base/report.h"
#include "common/text/endpoints.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Not REDIS_URL: a program that reads it usually keeps data there, which lockd-redis refuses. */
static const char *const names[] = {"LOCKD_ENDPOINTS",       "LOCKD_GATEWAYS", "LOCKD_REDIS_URL",
				    "LOCKD_REDIS_SENTINELS", "LOCKD_TLS_CA",   "LOCKD_BEARER_TOKEN",
				    "LOCKD_ALLOW_PLAINTEXT"};

/* The last five describe a lock of an enclosing `lockctl lock`, whose value `lockctl set-value` would change. */
static bool refers_to_cluster(const char *entry) {
	static const char *const prefixes[] = {"LOCKD_CONF_",  "LOCKD_TLS_",    "LOCKD_BEARER_TOKEN", "LOCKD_LOCK=",
					       "LOCKD_TOKEN=", "LOCKD_TOKENS=", "LOCKD_SESSION=",     "LOCKD_CONTROL="};

	for (size_t i = 0; i < sizeof prefixes / sizeof *prefixes; i++)
		if (strncmp(entry, prefixes[i], strlen(prefixes[i])) == 0)
			return true;
	return false;
}

void dev_environment_clear(void) {
	char **kept = environ;

	for (char **entry = environ; *entry; entry++)
		if (!refers_to_cluster(*entry))
			*kept++ = *entry;
	*kept = NULL;
}

/* LOCKD_TLS_CA=off overrides the TLS files in lockctl.conf. */
int dev_environment_set(const struct dev_service services[DEV_SERVICES], const char *token) {
	const char *sentinel = services[DEV_REDIS].address + strlen("redis://");
	char redis[2 * sizeof services->address];
	const char *values[] = {services[DEV_NODE].address, services[DEV_WEB].address, redis, sentinel, "off", token,
				*token ? "1" : ""};

	(void)snprintf(redis, sizeof redis, *token ? "redis://default:%s@%s" : "redis://%s%s", token, sentinel);
	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		if (*values[i] && setenv(names[i], values[i], 1) < 0)
			return report_resource_error("set the clients' environment", errno);
	return 0;
}

void dev_environment_print(void) {
	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		if (getenv(names[i]))
			printf("export %s=%s\n", names[i], getenv(names[i]));
}

void dev_environment_warn(const struct dev_service services[DEV_SERVICES]) {
	char *configured = NULL;

	if (endpoints_find(&configured) == 0 && configured && strcmp(configured, services[DEV_NODE].address) != 0)
		report("dev: warning: your clients are configured for %s; to use the temporary cluster, run the printed "
		       "commands in their shell first",
		       configured);
	free(configured);
}
