/* SPDX-License-Identifier: Apache-2.0 */
/* lockd-web: a status page and a JSON API for a lockd cluster. It talks to the cluster through the public client
 * library, and shares endpoint discovery and parsing code with lockctl. */
#include "common/report.h"
#include "common/system/clock.h"
#include "gateways/base/log.h"
#include "gateways/base/metrics_server.h"
#include "gateways/base/program.h"
#include "gateways/http/base/options.h"
#include "gateways/http/cache/election_feed.h"
#include "gateways/http/cache/lock_cache.h"
#include "gateways/http/cache/node_poller.h"
#include "gateways/http/cache/session_cache.h"
#include "gateways/http/handlers/session.h"
#include "gateways/http/protocol/connections.h"
#include "gateways/http/protocol/user_auth.h"
#include "gateways/http/scheduler.h"
#include "gateways/http/server.h"
#include "gateways/http/tunnel/tunnels.h"

#include <curl/curl.h>
#include <unistd.h>

static bool attach_viewer(void *, struct user *user) {
	user->data = lock_viewer_new(user->client, user->has_two_principals ? LOCK_VIEWER_PRIVATE : LOCK_VIEWER_SHARED);
	return user->data != NULL;
}

static void detach_user(struct user *user) {
	for (int i = 0; i < 2; i++)
		if (user->tunnel_fds[i] > 0)
			(void)close(user->tunnel_fds[i]);
	lock_viewer_free(user->data);
}

static void invalidate_caches(struct user *) {
	lock_cache_invalidate();
	session_cache_clear();
}

static void reload(struct web *web) {
	bool users = users_reload(web->users);

	users_report_reload(server_reload() && users);
}

/* Returns whether the gateway must stop. The first SIGTERM begins the drain, if there is one. */
static bool must_stop(struct web *web, int number) {
	if (number == SIGTERM && !web->drain.began_ms && web_options_of(web->options)->drain_ms > 0) {
		drain_begin(web);
		gateway_log(LOG_LEVEL_INFO, "moving the clients to other gateways; a second SIGTERM stops at once");
		number = 0;
	}
	return number == SIGTERM || number == SIGINT || (web->drain.began_ms && drain_is_over(web));
}

static void handle_signals(struct web *web, const sigset_t *awaited) {
	const struct timespec poll_interval = {.tv_nsec = 500 * 1000 * 1000};
	int number;

	do {
		const int64_t due_ms = clock_ms() + poll_interval.tv_nsec / 1000000;

		number = sigtimedwait(awaited, NULL, &poll_interval);
		gateway_log_pause(clock_ms() - due_ms);
		if (number == SIGHUP)
			reload(web);
		session_cache_sweep();
		server_poll_files();
		users_poll_files(web->users);
		users_follow_cluster(web->users);
		node_poller_use(users_ref_for_polling(web->users));
		connections_sweep();
		users_sweep(web->users);
	} while (!must_stop(web, number));
}

static bool start_components(struct web *web) {
	const bool has_tunnels = web_options_of(web->options)->tunnels;

	return (!has_tunnels || tunnels_start()) && http_sessions_start() && connections_start(has_tunnels) &&
	       scheduler_start() && suspensions_start() &&
	       node_poller_start(users_ref_for_polling(web->users), has_tunnels);
}

/* On shutdown, pending requests get a response. Sessions are left to expire, because clients rely on their leases. */
static int serve(struct web *web, const sigset_t *awaited) {
	struct page_server *metrics = NULL;
	int r = EXIT_OTHER;

	user_offer_page_token(web);
	if (start_components(web))
		r = metrics_server_start(web->options->listen_metrics, web->users, &metrics);
	else
		report("cannot start the background threads: out of memory or threads");
	if (r == 0)
		r = server_start(web);
	if (r == 0)
		handle_signals(web, awaited);
	server_stop();
	page_server_stop(metrics);
	tunnels_stop();
	election_feeds_assert_empty();
	http_sessions_stop();
	node_poller_stop();
	scheduler_stop();
	connections_stop();
	return r;
}

static int run(const struct options *options, const sigset_t *signals) {
	const struct user_hooks hooks = {attach_viewer, detach_user, invalidate_caches, NULL};
	struct web web = {.options = options};
	int r;

	if (!lock_cache_start()) {
		report("cannot start the lock cache: out of memory or threads");
		return EXIT_OTHER;
	}
	r = users_open(options, &hooks, &web.users);
	if (r == 0)
		r = serve(&web, signals);
	users_close(web.users);
	lock_cache_stop();
	http_sessions_free();
	suspensions_stop();
	return r;
}

int main(int argc, char **argv) {
	struct web_options options = {0};

	(void)curl_global_init(CURL_GLOBAL_DEFAULT); /* before there are threads; after a failure, downloads fail */
	return program_run(argc, argv, &options.common, run);
}
