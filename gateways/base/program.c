/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/base/program.h"
#include "api/share.h"
#include "cli/base/report.h"
#include "gateways/base/config_check.h"
#include "gateways/base/limit.h"
#include "gateways/base/log.h"

#include <lockd_version.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/resource.h>

enum { FILES_RESERVED = 1024 }; /* mainly for the users' connections to the nodes */

const char gateway_version[] = LOCKD_VERSION;

static int start(const struct options *options, int (*serve)(const struct options *options, const sigset_t *signals)) {
	sigset_t signals;
	int r;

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
	return options->check_config ? config_check(options) : serve(options, &signals);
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
	struct rlimit files;
	rlim_t reserve, spare;

	limit->max = wanted;
	if (getrlimit(RLIMIT_NOFILE, &files) < 0)
		return;
	files.rlim_cur = files.rlim_max;
	if (setrlimit(RLIMIT_NOFILE, &files) < 0)
		(void)getrlimit(RLIMIT_NOFILE, &files);
	if (files.rlim_cur < wanted + FILES_RESERVED) {
		limit->max = (unsigned)(files.rlim_cur / 2 > FILES_RESERVED ? files.rlim_cur - FILES_RESERVED
									    : files.rlim_cur / 2);
		gateway_log(LOG_LEVEL_WARNING,
			    "the open file limit (%u) allows only %u connections instead of %u; raise the limit to %u "
			    "(ulimit -n)",
			    (unsigned)files.rlim_cur, limit->max, wanted, wanted + FILES_RESERVED);
	}
	reserve = share_capacity(limit->max) - limit->max;
	spare = (files.rlim_cur - limit->max) / 4;
	limit->unavailable = (unsigned)(reserve - MIN(reserve, spare));
}
