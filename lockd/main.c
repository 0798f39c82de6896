/* SPDX-License-Identifier: Apache-2.0 */
/* Set-up and reverse teardown of the daemon: configuration, signals, the loop. */
#include "common/log/log.h"
#include "common/log/log_queue.h"
#include "lockd/io/system/clock.h"
#include "lockd/io/system/notify.h"
#include "lockd/offline/check/examination.h"
#include "lockd/offline/owner.h"
#include "lockd/offline/recovery.h"
#include "lockd/offline/reset_command.h"
#include "lockd/offline/restoration.h"
#include "lockd/offline/service_data.h"
#include "lockd/peers/crl_exchange.h"
#include "lockd/peers/leader_probe.h"
#include "lockd/server/startup/address_check.h"
#include "lockd/server/startup/exposure.h"
#include "lockd/server/cluster_check.h"
#include "lockd/server/config/config.h"
#include "lockd/server/config/config_credentials.h"
#include "lockd/server/config/default_data.h"
#include "lockd/server/loop.h"
#include "lockd/server/reload.h"
#include "lockd/server/tls_setup.h"

#include <errno.h>
#include <lockd_version.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sysexits.h>
#include <unistd.h>

/* Blocked before any thread exists, so that await_stop() gets them and no other thread does. */
static void block_signals(sigset_t *ret_awaited) {
	sigemptyset(ret_awaited);
	sigaddset(ret_awaited, SIGTERM);
	sigaddset(ret_awaited, SIGINT);
	sigaddset(ret_awaited, SIGHUP);
	sigaddset(ret_awaited, CRL_EXCHANGE_SIGNAL);
	pthread_sigmask(SIG_BLOCK, ret_awaited, NULL);
	signal(SIGPIPE, SIG_IGN); /* a closed socket is an error of its own write */
}

/* Like sigwaitinfo(), but fails with EAGAIN at the monotonic time `deadline`. */
static int await_signal(const sigset_t *awaited, raft_usec deadline) {
	raft_usec now = clock_mono(), left = deadline > now ? deadline - now : 0;
	const struct timespec timeout = {.tv_sec = (time_t)(left / 1000000), .tv_nsec = (long)(left % 1000000) * 1000};

	return sigtimedwait(awaited, NULL, &timeout);
}

/* Handles SIGHUP and the CRLs of peers, and polls the TLS files. Returns the signal that stops the node. */
static int await_stop(const sigset_t *awaited, struct reload *reload, struct loop *loop, int argc, char *const argv[]) {
	const raft_usec interval = (raft_usec)RELOAD_POLL_SECONDS * 1000000;
	raft_usec poll_at = clock_mono() + interval;

	for (;;) {
		int number;

		loop_update_revocations(loop);
		number = reload_polls(reload) ? await_signal(awaited, poll_at) : sigwaitinfo(awaited, NULL);
		if (number == CRL_EXCHANGE_SIGNAL)
			continue;
		if (number == SIGHUP)
			reload_config(reload, argc, argv, loop);
		else if (number > 0)
			return number;
		else if (errno == EAGAIN)
			reload_poll(reload, loop);
		poll_at = clock_mono() + interval;
	}
}

/* Uses the log's queue, because a direct write could block forever while the stop signals are blocked. */
static int fail_to_start(const struct config *config, const struct loop_error *error) {
	char line[sizeof "lockd: \n" + sizeof error->text];

	if (config->log_format == LOG_FORMAT_JSON)
		log_error("%s", error->text);
	else
		log_queue_put(LOG_CLASS_ERROR, line, (size_t)snprintf(line, sizeof line, "lockd: %s\n", error->text));
	return EXIT_FAILURE;
}

static int serve(struct config *config, int argc, char *const argv[]) {
	struct loop_error error;
	struct reload reload;
	struct loop *loop;
	sigset_t awaited;
	int number, r;

	block_signals(&awaited);
	r = log_start_queue();
	if (r == 0)
		r = notify_start();
	if (r < 0) {
		(void)snprintf(error.text, sizeof error.text, "cannot start a thread: out of memory or threads (%s)",
			       strerror(-r));
		return fail_to_start(config, &error);
	}
	if (*config->warning)
		log_warning("%s", config->warning);
	config->node.version = LOCKD_VERSION;
	reload_init(&reload, config);
	r = loop_open(config, &loop, &error);
	if (r == -EINTR) {
		log_info("stopped");
		return EXIT_SUCCESS;
	}
	if (r < 0)
		return fail_to_start(config, &error);
	loop_start(loop);
	number = await_stop(&awaited, &reload, loop, argc, argv);
	log_info("stopping: signal=%d", number);
	loop_stop(loop);
	loop_close(loop);
	notify_flush();
	log_info("stopped");
	return EXIT_SUCCESS;
}

/* The time limit allows for an election, and for a leader without a quorum to step down. */
static struct leader_probe_config configure_probe(const struct config *config) {
	const raft_usec least = 3000000, elections = 2 * config->node.timing.election_max;

	return (struct leader_probe_config){.mode = config->tls,
					    .files = {.ca = *config->tls_ca ? config->tls_ca : NULL,
						      .certificate = *config->tls_cert ? config->tls_cert : NULL,
						      .key = *config->tls_key ? config->tls_key : NULL,
						      .crl = *config->tls_crl ? config->tls_crl : NULL},
					    .time_limit = elections > least ? elections : least};
}

/* Recover or restore. Under which address the node is reached: its own entry in the list, or what it listens on. */
static int recover(const struct config *config) {
	const struct leader_probe_config probe = configure_probe(config);
	struct node_address peers[LIMIT_NODES_MAX];
	struct recovery_config recovery_config = {.node = config->node.node,
						  .data = config->data,
						  .peer_address = config->listen_peer,
						  .client_address = config->listen_client,
						  .timing = config->node.timing,
						  .epoch = config->recovery_epoch,
						  .drill = config->recovery_drill,
						  .confirmed = config->recovery_confirmed,
						  .probe = config->recovery_supersedes ? NULL : &probe,
						  .address_is_default = config->peer_address_is_default,
						  .peers = peers,
						  .n_peers = config->n_peers};
	struct recovery_error error;
	int r;

	for (uint32_t i = 0; i < config->n_peers; i++) {
		peers[i] = (struct node_address){.node = config->peers[i].node,
						 .peer_address = config->peers[i].peer_address,
						 .client_address = config->peers[i].client_address};
		if (config->peers[i].node != config->node.node)
			continue;
		recovery_config.peer_address = config->peers[i].peer_address;
		recovery_config.client_address = config->peers[i].client_address;
	}
	r = config->backup ? restoration_run(&recovery_config, config->backup, stdout, &error)
			   : recovery_run(&recovery_config, stdout, &error);
	if (r == 0 && config->backup)
		exposure_record(config);
	(void)fflush(stdout); /* before the reason on stderr */
	if (r != 0)
		fprintf(stderr, "lockd: %s\n", error.text);
	return r;
}

static int run_offline(int command, struct config *config) {
	const struct service_data_query query = {.root = "",
						 .config = config->file,
						 .is_default = config->data_is_default,
						 .creates = command == CONFIG_RESTORE && !config->recovery_drill,
						 .notes = stderr};
	struct config_error refusal;
	struct store_error error;

	if (service_data_resolve(&query, config->data, sizeof config->data, &error) < 0) {
		fprintf(stderr, "lockd: %s\n", error.text);
		return EX_USAGE;
	}
	if (default_data_prepare(config, config->recovery_confirmed, &refusal) < 0) {
		fprintf(stderr, "lockd: %s\n", refusal.text);
		return EX_USAGE;
	}
	/* In the wrong mode, the search for the old cluster's leader would find none. */
	if (command == CONFIG_RECOVER && !config->sets_tls && config->tls != SECURITY_OFF &&
	    exposure_check(config, &refusal) < 0) {
		fprintf(stderr, "lockd: %s\n", refusal.text);
		return EX_USAGE;
	}
	if (command == CONFIG_EXAMINE)
		return examination_main(config->data, config->examination_json);
	if (owner_adopt(config->data, &error) < 0) {
		fprintf(stderr, "lockd: %s\n", error.text);
		return EX_IOERR;
	}
	if (command == CONFIG_RESET)
		return reset_command_run(config->data, config->recovery_confirmed, config->reset_starts_over);
	return recover(config);
}

static int check(struct config *config) {
	const struct service_data_query query = {
		.root = "", .config = config->file, .is_default = config->data_is_default};
	struct config_error refusal;
	struct store_error unused;
	struct loop_error error;
	char why[TLS_SETUP_REASON_BYTES_MAX];

	if (tls_setup_check(config, why) < 0) {
		fprintf(stderr, "lockd: %s\n", why);
		return EX_USAGE;
	}
	(void)service_data_resolve(&query, config->data, sizeof config->data, &unused); /* or else the default stays */
	if (exposure_check(config, &refusal) < 0 || default_data_prepare(config, false, &refusal) < 0 ||
	    fit_stored_timing(config, &error) < 0) {
		fprintf(stderr, "lockd: %s\n", *refusal.text ? refusal.text : error.text);
		return EX_USAGE;
	}
	if (address_check_peer_lines(config, &error) < 0)
		fprintf(stderr,
			"lockd: warning: %s\n"
			"lockd: warning: until then, a node of a multi-node cluster cannot start with an empty data "
			"directory\n",
			error.text);
	printf("the configuration is valid\n");
	return EXIT_SUCCESS;
}

/* A check or an offline command for lockd.service runs in a shell, but must see the configuration as the service does. */
static int configure(int argc, char *const argv[], struct config *config, struct config_error *error) {
	int r = config_parse(argc, argv, config, error);

	if (r == 0)
		return exposure_check(config, error) < 0 ? -1 : default_data_prepare(config, true, error);
	if (r < CONFIG_CHECK || !service_data_is_configured_by(config->file))
		return r;
	if (access(CONFIG_CREDENTIAL_STORE, X_OK) == 0 && setenv("CREDENTIALS_DIRECTORY", CONFIG_CREDENTIAL_STORE, 0) == 0)
		r = config_parse(argc, argv, config, error);
	config->is_service = true;
	return r;
}

int main(int argc, char *argv[]) {
	struct config config;
	struct config_error error;
	int r = configure(argc, argv, &config, &error);

	if (r < 0) {
		fprintf(stderr, "lockd: %s\n", error.text);
		return EX_USAGE;
	}
	if (r != CONFIG_HELP && r != CONFIG_VERSION && r != 0 && *config.warning)
		fprintf(stderr, "lockd: warning: %s\n", config.warning);
	switch (r) {
	case CONFIG_HELP: config_print_help(); return EXIT_SUCCESS;
	case CONFIG_VERSION: printf("lockd " LOCKD_VERSION "\n"); return EXIT_SUCCESS;
	case CONFIG_CHECK: return check(&config);
	default: break;
	}
	(void)umask(0077); /* SQLite would create its files readable by all */
	log_init(config.log_level);
	log_set_format(config.log_format);
	return r == 0 ? serve(&config, argc, argv) : run_offline(r, &config);
}
