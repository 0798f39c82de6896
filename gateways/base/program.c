/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/base/program.h"
#include "api/limits.h"
#include "api/share.h"
#include "common/report.h"
#include "gateways/base/config_check.h"
#include "gateways/base/limit.h"
#include "gateways/base/listen_socket.h"
#include "gateways/base/log.h"

#include <lockd_version.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/resource.h>

enum { OWN_FILES_MIN = 1024, FILES_PER_USER = 8 + LIMIT_NODES_MAX }; /* mainly the connections to the nodes */

const char gateway_version[] = LOCKD_VERSION;

static int start(const struct options *options, int (*serve)(const struct options *options, const sigset_t *signals)) {
	struct rlimit files;
	sigset_t signals;
	int r;

	/* The users' client handles alone can exceed the usual soft limit. */
	if (getrlimit(RLIMIT_NOFILE, &files) == 0)
		(void)setrlimit(RLIMIT_NOFILE, &(struct rlimit){files.rlim_max, files.rlim_max});
	/* Block the signals before starting threads, so that only the main thread receives them. */
	(void)sigemptyset(&signals);
	(void)sigaddset(&signals, SIGTERM);
	(void)sigaddset(&signals, SIGINT);
	(void)sigaddset(&signals, SIGHUP);
	(void)pthread_sigmask(SIG_BLOCK, &signals, NULL);
	(void)signal(SIGPIPE, SIG_IGN); /* a write to a closed socket then fails with EPIPE */

	r = log_start_queue();
	if (r < 0) {
		report("cannot start the log thread: %s", strerror(-r));
		return EXIT_OTHER;
	}
	if (*options->warning)
		gateway_log(LOG_LEVEL_WARNING, "%s", options->warning);
	if (options->check_config)
		return config_check(options);
	return listen_socket_check_plaintext(options) ? EXIT_USAGE : serve(options, &signals);
}

int program_run(int argc, char **argv, struct options *options,
		int (*serve)(const struct options *options, const sigset_t *signals)) {
	int r;

	gateway_log_start(LOG_FORMAT_PLAIN); /* for usage errors */
	r = options_parse(argc, argv, options);
	if (r)
		return r;
	gateway_log_start(options->log_format);
	if (options->version)
		printf("%s %s\n", program.name, gateway_version);
	else if (options->help)
		options_print_help();
	else if (program.check && (r = program.check(options)))
		return r;
	else
		return start(options, serve);
	return fflush(stdout) == 0 ? 0 : EXIT_OTHER;
}

void program_limit_connections(struct limit *limit, unsigned wanted) {
	const unsigned own = MAX(OWN_FILES_MIN, FILES_PER_USER * limits_n_users);
	struct rlimit files;
	rlim_t reserve, spare;

	limit->max = wanted;
	if (getrlimit(RLIMIT_NOFILE, &files) < 0)
		return;
	if (files.rlim_cur < wanted + own) {
		limit->max = (unsigned)(files.rlim_cur / 2 > own ? files.rlim_cur - own : files.rlim_cur / 2);
		gateway_log(LOG_LEVEL_WARNING,
			    "the open file limit (%u) allows only %u connections instead of %u; raise the limit to %u "
			    "(ulimit -n)",
			    (unsigned)files.rlim_cur, limit->max, wanted, wanted + own);
	}
	reserve = share_capacity(limit->max) - limit->max;
	spare = (files.rlim_cur - limit->max) / 4;
	limit->unavailable = (unsigned)(reserve - MIN(reserve, spare));
}
