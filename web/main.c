/* SPDX-License-Identifier: Apache-2.0 */
/* lockd-web: a status page and a JSON API for a lockd cluster. It talks to the cluster through the public client
 * library, and shares endpoint discovery and parsing code with lockctl. */
#include "cli/base/endpoints.h"
#include "cli/base/report.h"
#include "web/base/log.h"
#include "web/base/options.h"
#include "web/base/version.h"
#include "web/cache/node_poller.h"
#include "web/handlers/session.h"
#include "web/http/connections.h"
#include "web/http/user_auth.h"
#include "web/scheduler.h"
#include "web/server.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

static int open_users(struct web *web) {
	const struct options *options = web->options;
	char *endpoints = options->endpoints ? strdup(options->endpoints) : NULL;
	int r = options->endpoints ? 0 : endpoints_find(&endpoints);

	if (r)
		return r;
	if (endpoints)
		endpoints_trim(endpoints);
	r = users_open(options, endpoints, &web->users);
	free(endpoints);
	return r;
}

static void reload(struct web *web, struct server *server) {
	bool users = users_reload(web->users), https = server_reload(server);

	if (users && https)
		web_log(LOG_LEVEL_INFO, "reloaded users and certificates");
	else
		report("reload incomplete: files with errors were ignored; fix them and reload again");
}

/* Returns on SIGTERM or SIGINT. */
static void handle_signals(struct web *web, struct server *server, const sigset_t *awaited) {
	const struct timespec poll_interval = {.tv_nsec = 500 * 1000 * 1000};
	int number;

	do {
		number = sigtimedwait(awaited, NULL, &poll_interval);
		if (number == SIGHUP)
			reload(web, server);
		server_poll_files(server);
		users_poll_certificates(web->users);
		if (users_follow_cluster(web->users))
			node_poller_restart(web->poller, users_anonymous(web->users)->client);
		server_sweep(server);
		users_sweep(web->users);
	} while (number != SIGTERM && number != SIGINT);
}

static bool start_components(struct web *web) {
	web->connections = connections_new();
	web->scheduler = web->connections ? scheduler_new(connections_max(web->connections)) : NULL;
	web->suspensions = suspensions_start();
	web->poller = node_poller_start(users_anonymous(web->users)->client);
	web->sessions = http_sessions_start();
	return web->scheduler && web->suspensions && web->poller && web->sessions;
}

/* On shutdown, pending requests get a response. Sessions are left to expire, because clients rely on their leases. */
static int serve(struct web *web, const sigset_t *awaited) {
	struct server *server;
	int r = EXIT_OTHER;

	if (start_components(web))
		r = server_start(web, &server);
	else
		report("cannot start the background threads: out of memory or threads");
	if (r == 0) {
		web_log(LOG_LEVEL_INFO, "listening on %s", server_address(server));
		handle_signals(web, server, awaited);
		server_stop(server);
	}
	http_sessions_stop(web->sessions);
	node_poller_stop(web->poller);
	scheduler_free(web->scheduler);
	connections_free(web->connections);
	return r;
}

static int run(const struct options *options) {
	struct web web = {.options = options};
	sigset_t awaited;
	int r;

	/* Block the signals before starting threads, so that only the main thread receives them. */
	(void)sigemptyset(&awaited);
	(void)sigaddset(&awaited, SIGTERM);
	(void)sigaddset(&awaited, SIGINT);
	(void)sigaddset(&awaited, SIGHUP);
	(void)pthread_sigmask(SIG_BLOCK, &awaited, NULL);
	(void)signal(SIGPIPE, SIG_IGN); /* a write to a closed socket then fails with EPIPE */

	r = log_start_queue();
	if (r < 0) {
		report("cannot start the log thread: %s", strerror(-r));
		return EXIT_OTHER;
	}
	if (*options->warning)
		web_log(LOG_LEVEL_WARNING, "%s", options->warning);
	r = open_users(&web);
	if (r == 0)
		r = serve(&web, &awaited);
	users_close(web.users);
	http_sessions_free(web.sessions);
	suspensions_free(web.suspensions);
	return r;
}

int main(int argc, char **argv) {
	struct options options;
	int r;

	web_log_start(LOG_FORMAT_PLAIN); /* for usage errors */
	r = options_parse(argc, argv, &options);
	if (r)
		return r;
	web_log_start(options.log_format);
	if (options.version)
		printf("lockd-web %s\n", web_version);
	else if (options.help)
		options_print_help();
	else
		return run(&options);
	return fflush(stdout) == 0 ? 0 : EXIT_OTHER;
}
