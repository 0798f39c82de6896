/* SPDX-License-Identifier: Apache-2.0 */
/* Server startup and shutdown: opens the store and the listeners, and starts and stops the threads. */
#include "address_check.h"
#include "api/limits.h"
#include "common/log/log.h"
#include "exposure.h"
#include "hostname_wait.h"
#include "lockd/io/logging/fatal.h"
#include "lockd/io/system/clock.h"
#include "lockd/io/system/local_user.h"
#include "lockd/io/system/notify.h"
#include "lockd/server/cluster_check.h"
#include "lockd/server/loop_state.h"
#include "lockd/server/superseded.h"
#include "lockd/server/tls_setup.h"
#include "lockd/store/folder.h"
#include "repair.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
	/* For peers, databases, snapshots, nng and metrics clients. */
	DESCRIPTORS_RESERVED = 256 + PAGE_SERVER_DESCRIPTORS_MAX,
};

int loop_fail(struct loop_error *error, const char *format, ...) {
	va_list args;

	va_start(args, format);
	vsnprintf(error->text, sizeof error->text, format, args);
	va_end(args);
	return -1;
}

static uint64_t random_seed(void) {
	uint64_t seed;

	if (getrandom(&seed, sizeof seed, 0) != sizeof seed)
		fatal_stop("reason=\"cannot obtain random numbers\"");
	return seed;
}

/* A socket file left by a killed process is replaced. */
static int bind_listener(struct loop *loop, struct listener *listener, const char *address, const char *key,
			 struct loop_error *error) {
	struct stat file;
	int r;

	/* nng would delete the file. */
	if (*address == '/' && stat(address, &file) == 0 && !S_ISSOCK(file.st_mode))
		return loop_fail(error,
				 "cannot listen on %s: the path exists and is not a socket; choose another path (%s)",
				 address, key);
	r = *address ? hostname_wait_listen(&loop->config, listener, address, &loop->inbox) : 0;
	if (r == 0 || r == -EINTR)
		return r;
	return loop_fail(error, "cannot listen on %s: %s; %s (%s)", address, error_text(r),
			 address_check_remedy(&loop->config, address, r), key);
}

static int open_web(struct loop *loop, struct loop_error *error) {
	struct web_config web = {.address = loop->config.listen_metrics,
				 .version = loop->config.node.version,
				 .data = loop->config.data,
				 .store = loop->store};
	const char *why;

	if (!*web.address || web_open(&web, &loop->web, &why) == 0)
		return 0;
	return loop_fail(error, "cannot listen on %s: %s; specify a free local address as host:port (listen-metrics)",
			 web.address, why);
}

static void start_web(struct loop *loop) {
	int r;

	if (!loop->web)
		return;
	loop_publish_survey(loop);
	r = web_start(loop->web);
	if (r < 0)
		fatal_stop("reason=\"the metrics could not be served\" error=\"%s\"", strerror(-r));
	log_info("listening metrics=%s", web_address(loop->web));
}

/* Without a peer list, the cluster consists of this node at its listening addresses. */
static void complete_addresses(struct loop *loop) {
	struct config *config = &loop->config;

	for (uint32_t i = 0; i < config->n_peers; i++)
		loop->addresses[i] = (struct node_address){.node = config->peers[i].node,
							   .peer_address = config->peers[i].peer_address,
							   .client_address = config->peers[i].client_address};
	if (config->n_peers == 0)
		loop->addresses[0] = (struct node_address){.node = config->node.node,
							   .peer_address = loop->peer_listener.address,
							   .client_address = loop->client_listener.address};
	config->node.addresses = loop->addresses;
	config->node.n_addresses = config->n_peers > 0 ? config->n_peers : 1;
}

/* An initialised node can start as a follower on a full disk. A new node must be able to write. */
static int check_disk_space(const struct loop *loop, struct loop_error *error) {
	if (store_has_reserve(loop->store) || !node_is_blank(loop->node))
		return 0;
	return loop_fail(error,
			 "the disk is full: a new node in %s must reserve %llu MiB of disk space; free some space, or "
			 "set a smaller reserve-mib",
			 loop->config.data, (unsigned long long)loop->config.reserve_bytes >> 20);
}

/* The data contains session secrets, and a copy may have lost its modes. The directory itself can be a shared volume. */
static void make_data_private(const char *path) {
	DIR *data = opendir(path);
	struct stat file;

	if (!data)
		return; /* the store creates it, or reports the error */
	for (const struct dirent *entry; (entry = readdir(data));)
		if ((folder_is_node_file(entry->d_name) || folder_is_previous(entry->d_name)) &&
		    fstatat(dirfd(data), entry->d_name, &file, AT_SYMLINK_NOFOLLOW) == 0 && !S_ISLNK(file.st_mode) &&
		    fchmodat(dirfd(data), entry->d_name, file.st_mode & 0700, 0) < 0 && (file.st_mode & 07))
			log_warning("all accounts have access to %s/%s; run 'chmod o=' on it", path, entry->d_name);
	(void)closedir(data);
}

static int open_store(struct loop *loop, struct loop_error *error) {
	struct store_error found;
	int r = store_open(loop->config.data, &loop->store, &found);

	if (r == -EBADMSG)
		return repair_folder(&loop->config, found.text, &loop->store, error);
	return r < 0 ? loop_fail(error, "%s", found.text) : 0;
}

/* Returns 0 or a negative value. -EBADMSG means that the data directory is corrupt. */
static int restore_node(struct loop *loop, struct loop_error *error) {
	const struct config *config = &loop->config;
	struct node_config node_config = config->node;
	struct store_error store_error;
	struct store_past past;
	int r;

	node_config.seed = random_seed();
	node_config.health_reports = true;
	if (config->is_service && *config->listen_local && config->tls == SECURITY_OFF && !config->sets_tls)
		user_name_principal(geteuid(), node_config.local_admin);
	write_time_load(&loop->write_time, store_get_directory(loop->store));
	node_config.log_written_by = loop->write_time.until;
	if (clock_wall() > clock_epoch_begins(1))
		node_config.epoch_clock_s = (clock_wall() - clock_epoch_begins(0)) / 1000000;
	store_get_uuid(loop->store, &node_config.store);
	store_get_past(loop->store, &past);
	node_config.past_incarnation = past.incarnation;
	node_config.join_only = past.join_only;
	node_config.repairs = past.repairs;
	node_config.damage = past.n > 0 ? past.reason : NULL;
	if (node_new(&node_config, &loop->node) < 0)
		return loop_fail(error, "not enough memory to start");
	r = store_keep_reserve(loop->store, config->reserve_bytes, &store_error);
	if (r == 0)
		r = store_load(loop->store, loop->node, &store_error);
	if (r < 0) {
		(void)loop_fail(error, "%s", store_error.text);
		return r;
	}
	clock_read(&loop->clocks);
	r = node_start(loop->node, &loop->clocks);
	if (r < 0) {
		(void)loop_fail(error, "data directory %s: %s", config->data, node_error(loop->node));
		return r;
	}
	loop->restoring = past.n > 0 && (node_is_blank(loop->node) || !fit_find_self(loop, NULL));
	return check_disk_space(loop, error);
}

static int restore(struct loop *loop, struct loop_error *error) {
	struct loop_error found;
	int r = restore_node(loop, error);

	if (r != -EBADMSG)
		return r;
	found = *error;
	loop->node = node_free(loop->node);
	loop->store = store_close(loop->store, false);
	r = repair_folder(&loop->config, found.text, &loop->store, error);
	return r == 0 ? restore_node(loop, error) : r;
}

/* Raises the file descriptor limit, sets the node's limits on connections, and returns the number of client sockets. The
 * reserve and the handshakes take at most a third of the descriptors above the limit. */
static uint32_t fit_connections(struct node_config *config) {
	struct rlimit files = {.rlim_cur = RLIM_INFINITY};
	rlim_t wanted = config->connections_max, max, extra;

	if (getrlimit(RLIMIT_NOFILE, &files) == 0) {
		files.rlim_cur = files.rlim_max;
		(void)setrlimit(RLIMIT_NOFILE, &files); /* The next line reads the effective limit. */
		(void)getrlimit(RLIMIT_NOFILE, &files);
	}
	max = MIN(MAX(files.rlim_cur, 2 * DESCRIPTORS_RESERVED) - DESCRIPTORS_RESERVED, wanted);
	extra = MIN((MAX(files.rlim_cur, max) - max) / 3, MAX(wanted / 4, 8 * LISTENER_ACCEPTS));
	if (max < wanted && wanted != LIMIT_CONNECTIONS_DEFAULT)
		log_warning("the limit on open files is too low for max-connections; raise it, for example with "
			    "LimitNOFILE: connections=%llu max-connections=%llu open_files=%llu",
			    (unsigned long long)max, (unsigned long long)wanted, (unsigned long long)files.rlim_cur);
	config->connections_max = (size_t)max;
	config->connections_reserve = (size_t)MIN(max / 8, extra / 2);
	return (uint32_t)(max + extra);
}

int loop_open(const struct config *config, struct loop **ret, struct loop_error *error) {
	struct loop *loop = fatal_alloc(sizeof *loop);
	struct store_sizes sizes;
	char why[TLS_SETUP_REASON_BYTES_MAX];
	int r = 0;

	loop->config = *config;
	loop->stop.kind = INBOX_STOP;
	STAILQ_INIT(&loop->items);
	STAILQ_INIT(&loop->deferred);
	pthread_mutex_init(&loop->state_db, NULL);
	inbox_init(&loop->inbox, LIMIT_INBOX_BYTES_MAX);
	security_init(&loop->security);
	shared_revocations_init(&loop->revocations, loop->config.data, config->share_revocations);
	client_connections_init(&loop->clients, &loop->inbox, &loop->security, fit_connections(&loop->config.node));
	founding_init(&loop->founding, config->promise_ms, config->drift_ppm);
	loop->founding.groups = config->groups;
	loop->founding.rules = (struct node_bytes){loop->config.first_rules, config->first_rules_bytes};
	ignored_settings_init(&loop->ignored_settings, config);

	if (tls_setup_start(config, &loop->security, &loop->revocations, why) < 0) {
		(void)loop_fail(error, "%s", why);
		goto fail;
	}
	make_data_private(config->data);
	if (open_store(loop, error) < 0)
		goto fail;
	exposure_record(config);
	r = bind_listener(loop, &loop->peer_listener, config->listen_peer, "listen-peer", error);
	if (r == 0)
		r = bind_listener(loop, &loop->client_listener, config->listen_client, "listen-client", error);
	if (r == 0)
		r = bind_listener(loop, &loop->local_listener, config->listen_local, "listen-local", error);
	if (r < 0)
		goto fail;
	complete_addresses(loop);
	if (restore(loop, error) < 0 || fit_identity(loop, error) < 0 || fit_timing(loop, error) < 0)
		goto fail;
	if (address_check_advertised(config, loop->node, error) < 0 || open_web(loop, error) < 0)
		goto fail;

	store_get_sizes(loop->store, &sizes);
	log_info("opened: node=%u data=%s boot=%llu log_bytes=%llu state_bytes=%llu", config->node.node, config->data,
		 (unsigned long long)store_get_boot_count(loop->store), (unsigned long long)sizes.log_bytes,
		 (unsigned long long)sizes.state_bytes);
	*ret = loop;
	return 0;
fail:
	loop_close(loop);
	return r == -EINTR ? r : -1;
}

/* Logs the address that a host name resolved to. Many systems map their own host name to a loopback address. */
static void log_resolved_address(const struct listener *listener, const char *key) {
	if (strcmp(listener->address, listener->bound) == 0 || listener->address[0] == '*')
		return;
	log_info("%s %s is %s", key, listener->address, listener->bound);
	if (listener_is_loopback(listener) && strncmp(listener->address, "localhost", strlen("localhost")) != 0)
		log_warning("%s %s resolves to a loopback address, which other hosts cannot reach; specify an IP "
			    "address, or correct /etc/hosts",
			    key, listener->address);
}

void loop_start(struct loop *loop) {
	struct peers_config peers_config = {.inbox = &loop->inbox,
					    .security = &loop->security,
					    .node = loop->node,
					    .crls = &loop->revocations.exchange,
					    .self = loop->config.node.node,
					    .addresses = loop->config.node.addresses,
					    .n_addresses = loop->config.node.n_addresses};
	int r;

	loop->storage = storage_start(loop->store, &loop->inbox, &loop->state_db);
	storage_track_write_time(loop->storage, &loop->write_time);
	loop->disk_probe = disk_probe_start(loop->store, &loop->inbox);
	loop->checkpointer =
		checkpointer_start(loop->store, loop->storage, loop->disk_probe, &loop->inbox, &loop->state_db);
	backup_files_init(&loop->backups, loop->checkpointer);
	store_get_uuid(loop->store, &peers_config.store);
	store_get_past(loop->store, &peers_config.past);
	peers_config.boot_count = store_get_boot_count(loop->store);
	peers_config.checkpointer = loop->checkpointer;
	peers_init(&loop->peers, &peers_config);
	superseded_resume(loop);
	loop->watchdog.allowed = notify_watchdog();
	listener_start(&loop->peer_listener);
	listener_start(&loop->client_listener);
	log_info("listening client=%s peer=%s", loop->client_listener.address, loop->peer_listener.address);
	log_resolved_address(&loop->client_listener, "listen-client");
	log_resolved_address(&loop->peer_listener, "listen-peer");
	loop->reachable = !listener_is_loopback(&loop->client_listener) || !listener_is_loopback(&loop->peer_listener);
	if (loop->reachable && loop->config.tls != SECURITY_REQUIRE)
		log_warning("TLS is not required, so any host that can reach these ports can acquire locks and "
			    "change the membership: see SECURITY in lockd(8)");
	if (loop->local_listener.listener) {
		listener_start(&loop->local_listener);
		log_info("listening local=%s", loop->local_listener.address);
	}
	start_web(loop);

	r = pthread_create(&loop->thread, NULL, loop_run, loop);
	if (r != 0)
		fatal_stop("reason=\"the loop thread could not be started\" error=\"%s\"", strerror(r));
	loop->started = true;
}

static void post_secured(struct loop *loop) {
	struct inbox_item *item = fatal_alloc(sizeof *item);

	item->kind = INBOX_SECURED;
	inbox_post(&loop->inbox, item);
}

int loop_secure(struct loop *loop, const struct config *config, struct loop_error *error) {
	char why[TLS_SETUP_REASON_BYTES_MAX];
	uintptr_t before = (uintptr_t)loop->security.identity;
	int r = tls_setup_reload(config, &loop->security, &loop->revocations, why);

	loop->security.reload_failed = r < 0;
	if (r == 0 || (uintptr_t)loop->security.identity != before)
		post_secured(loop);
	return r < 0 ? loop_fail(error, "%s", why) : 0;
}

/* The write comes last, because a slow disk must not delay the enforcement. */
void loop_update_revocations(struct loop *loop) {
	if (shared_revocations_update(&loop->revocations, &loop->security))
		post_secured(loop);
	shared_revocations_store(&loop->revocations);
}

void loop_stop(struct loop *loop) {
	inbox_post(&loop->inbox, &loop->stop);
}

/* Frees the reports that worker threads posted after the last loop iteration. */
static void drop_reports(struct loop *loop) {
	struct inbox_item *item;

	while ((item = STAILQ_FIRST(&loop->inbox.list))) {
		STAILQ_REMOVE_HEAD(&loop->inbox.list, next);
		if (item->kind == INBOX_SECURED || item->kind == INBOX_DISK_PROBED)
			free(item);
		else if (item->kind == INBOX_SAVED)
			free(storage_report_of(item));
		else if (item->kind == INBOX_CHECKPOINTED)
			free(checkpointer_job_of(item));
		else if (item->kind == INBOX_BACKUP_CUT || item->kind == INBOX_BACKUP_READ)
			backup_files_drop(checkpointer_job_of(item));
	}
}

void loop_close(struct loop *loop) {
	bool clean = false;

	if (loop->started) {
		pthread_join(loop->thread, NULL);
		checkpointer_stop(loop->checkpointer);
		disk_probe_stop(loop->disk_probe);
		clean = storage_stop(loop->storage);
		drop_reports(loop);
		backup_files_deinit(&loop->backups);
		peers_deinit(&loop->peers);
	}
	listener_deinit(&loop->peer_listener);
	listener_deinit(&loop->client_listener);
	listener_deinit(&loop->local_listener);
	nng_fini();                       /* Joins nng's threads, which may still be in inbox_serve(). */
	security_deinit(&loop->security); /* The TLS threads also call inbox_serve(). */
	shared_revocations_deinit(&loop->revocations);
	web_close(loop->web);
	founding_deinit(&loop->founding);
	ignored_settings_deinit(&loop->ignored_settings);
	client_connections_deinit(&loop->clients);
	events_deinit(&loop->events);
	inbox_deinit(&loop->inbox);
	loop->node = node_free(loop->node);
	if (loop->store)
		store_close(loop->store, clean);
	pthread_mutex_destroy(&loop->state_db);
	free(loop);
}
