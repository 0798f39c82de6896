/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/args/connection.h"
#include "api/settings.h"
#include "cli/args/arguments.h"
#include "cli/args/token_command.h"
#include "common/discovery/credential_sources.h"
#include "common/text/endpoints.h"
#include "cli/base/report.h"
#include "common/net/ipv6_hint.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define SERVICE_SOCKET "/run/lockd/socket"

static int copy(const char *text, char **ret) {
	*ret = strdup(text);
	if (*ret)
		return 0;
	return report_resource_error("store the list of endpoints", ENOMEM);
}

/* The library finds it there, and so does a lockctl in the command, wherever that runs. */
static int name_file(const char *variable, const char *path) {
	char *folder = NULL, *whole = NULL;
	int r = EXIT_OTHER;

	if (!path)
		return 0;
	if (*path != '/' && strcmp(path, "off"))
		folder = get_current_dir_name();
	if (asprintf(&whole, "%s%s%s", folder ? folder : "", folder ? "/" : "", path) >= 0 &&
	    setenv(variable, whole, 1) == 0)
		r = 0;
	else
		(void)report_resource_error("store the path of a TLS file", ENOMEM);
	free(whole);
	free(folder);
	return r;
}

/* The default node of lockd.service can be administered only on its Unix socket, by root and by the socket's owner.
 * Other commands stay anonymous, as the library is, so that they share leases with programs. */
static bool administers_service(const struct verb *verb) {
	static const char *const names[] = {"backup", "cluster", "recall", "resign", "revoke", "rule", "session", "wake"};
	struct credential_paths paths = {};
	bool administers = false;
	struct stat file;

	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		administers = administers || strncmp(verb->name, names[i], strlen(names[i])) == 0;
	administers = administers && stat(SERVICE_SOCKET, &file) == 0 && (geteuid() == 0 || geteuid() == file.st_uid) &&
		      credential_paths_init(&paths, &(struct lockd_access){.size = sizeof(struct lockd_access)}) == 0 &&
		      !paths.certificate;
	credential_paths_deinit(&paths);
	return administers;
}

int connection_open(const struct arguments *arguments, struct lockd_client **ret) {
	struct lockd_access options = {.size = sizeof options};
	char *found = NULL;
	enum lockd_status status;
	int r;

	if ((r = name_file("LOCKD_TLS_CA", arguments->tls_ca)) || (r = name_file("LOCKD_TLS_CERT", arguments->tls_cert)) ||
	    (r = name_file("LOCKD_TLS_KEY", arguments->tls_key)) || (r = name_file("LOCKD_TLS_CRL", arguments->tls_crl)))
		return r;
	r = arguments->endpoints ? copy(arguments->endpoints, &found) : endpoints_find(&found);
	if (r == 0 && !found && administers_service(arguments->verb))
		r = copy(SERVICE_SOCKET, &found);
	if (r)
		return r;
	if (found) {
		endpoints_trim(found);
		options.endpoints = found;
		/* For a lockctl in the command. No thread reads the environment yet. */
		(void)setenv("LOCKD_ENDPOINTS", found, 1);
	}
	if (found && strncasecmp(found, "https://", strlen("https://")) == 0)
		r = token_command_start(arguments, &options.bearer_token_file);

	status = r ? LOCKD_OK : lockd_open_with(&options, ret);
	if (status == LOCKD_MISUSE) {
		const char *list = options.endpoints ? options.endpoints : "";
		const char *stray = settings_find_stray_text(list);
		char hint[IPV6_HINT_BYTES];

		if (stray)
			report("%s '%s': %s", arguments->endpoints ? "--endpoints" : "LOCKD_ENDPOINTS", list, stray);
		else if (strstr(list, "://"))
			report("endpoints '%s': omit the scheme for nodes, or list only URLs of lockd-web, in the form "
			       "https://HOST[:PORT][/PATH]", list);
		else
			report("endpoints '%s': expected a comma-separated list of HOST:PORT or absolute socket paths%s", list,
			       ipv6_hint(list, hint));
		r = EXIT_USAGE;
	} else if (status) {
		r = report_status(NULL, "client", status);
	} else if (!r) {
		(void)lockd_set_async_timeout(*ret, LOCKD_FOREVER); /* lockctl applies --timeout itself */
	}
	free(found);
	return r;
}
