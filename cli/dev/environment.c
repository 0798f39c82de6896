/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/dev/environment.h"
#include "cli/base/endpoints.h"
#include "cli/base/report.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Not REDIS_URL: a program that reads it usually keeps data there, which lockd-redis refuses. */
static const char *const address_names[DEV_SERVICES] = {
	[DEV_NODE] = "LOCKD_ENDPOINTS", [DEV_WEB] = "LOCKD_GATEWAYS", [DEV_REDIS] = "LOCKD_REDIS_URL"};

/* The last five describe a lock of an enclosing `lockctl lock`, whose value `lockctl set-value` would change. */
static bool refers_to_cluster(const char *entry) {
	static const char *const prefixes[] = {
		"LOCKD_CONF_",  "LOCKD_TLS_",    "LOCKD_BEARER_TOKEN=", "LOCKD_LOCK=",
		"LOCKD_TOKEN=", "LOCKD_TOKENS=", "LOCKD_SESSION=",      "LOCKD_CONTROL="};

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

static const char *sentinel_address(const struct dev_service services[DEV_SERVICES]) {
	return services[DEV_REDIS].address + strlen("redis://");
}

/* LOCKD_TLS_CA=off overrides the TLS files in lockctl.conf. */
int dev_environment_set(const struct dev_service services[DEV_SERVICES]) {
	int r = setenv("LOCKD_TLS_CA", "off", 1);

	if (r == 0)
		r = setenv("LOCKD_REDIS_SENTINELS", sentinel_address(services), 1);
	for (int i = 0; r == 0 && i < DEV_SERVICES; i++)
		r = setenv(address_names[i], services[i].address, 1);
	return r < 0 ? report_resource_error("set the command's environment", errno) : 0;
}

void dev_environment_print(const struct dev_service services[DEV_SERVICES]) {
	for (int i = 0; i < DEV_SERVICES; i++)
		printf("export %s=%s\n", address_names[i], services[i].address);
	printf("export LOCKD_REDIS_SENTINELS=%s\n", sentinel_address(services));
	puts("export LOCKD_TLS_CA=off");
}

void dev_environment_warn(const struct dev_service services[DEV_SERVICES]) {
	char *configured = NULL;

	if (endpoints_find(&configured) == 0 && configured && strcmp(configured, services[DEV_NODE].address) != 0)
		report("dev: warning: your clients are configured for %s; to use the temporary cluster, run the printed "
		       "commands in their shell first",
		       configured);
	free(configured);
}
