/* SPDX-License-Identifier: Apache-2.0 */
#include "reload.h"

#include "common/log/log.h"
#include "lockd/io/system/clock.h"
#include "lockd/server/startup/exposure.h"
#include "lockd/server/tls_setup.h"
#include "loop_state.h"

#include <stdlib.h>
#include <string.h>

/* Rejected files are tried again even if they do not change: a certificate becomes valid as time passes. */
enum { RETRY_POLLS = 10 };

/* stat() follows symbolic links, so it also detects a secret volume whose link was replaced. */
static void stat_files(const struct config *config, struct stat ret[RELOAD_FILES]) {
	const char *const paths[RELOAD_FILES] = {config->tls_ca, config->tls_cert, config->tls_key, config->tls_crl};

	for (int i = 0; i < RELOAD_FILES; i++)
		if (stat(paths[i], &ret[i]) < 0)
			ret[i] = (struct stat){0};
}

static bool are_unchanged(const struct stat a[RELOAD_FILES], const struct stat b[RELOAD_FILES]) {
	for (int i = 0; i < RELOAD_FILES; i++)
		if (a[i].st_dev != b[i].st_dev || a[i].st_ino != b[i].st_ino || a[i].st_size != b[i].st_size ||
		    a[i].st_ctim.tv_sec != b[i].st_ctim.tv_sec || a[i].st_ctim.tv_nsec != b[i].st_ctim.tv_nsec)
			return false;
	return true;
}

static void copy_tls(struct config *to, const struct config *from) {
	to->tls = from->tls;
	memcpy(to->tls_ca, from->tls_ca, sizeof to->tls_ca);
	memcpy(to->tls_cert, from->tls_cert, sizeof to->tls_cert);
	memcpy(to->tls_key, from->tls_key, sizeof to->tls_key);
	memcpy(to->tls_crl, from->tls_crl, sizeof to->tls_crl);
	memcpy(to->node_principals, from->node_principals, sizeof to->node_principals);
}

/* Any client can read the status, so the details are only in the log. */
static const char *find_restart_obstacle(const struct reload *reload) {
	const struct config *running = reload->running, *next = &reload->next;
	char why[TLS_SETUP_REASON_BYTES_MAX];

	if (reload->rejected)
		return "its configuration is invalid; correct the error that its log shows, and reload the node";
	/* A certificate for a changed peer line is rejected until the restart, and valid afterwards. */
	if (*reload->error.text && tls_setup_check(next, why) < 0)
		return "its TLS settings or files are invalid; correct the error that its log shows, and reload the node";
	if (next->node.node != running->node.node && strcmp(next->data, running->data) == 0)
		return "its configuration has another node ID than its data directory; correct the ID, and reload the node";
	return NULL;
}

static void report_result(const struct reload *reload, struct loop *loop) {
	const char *obstacle = find_restart_obstacle(reload);

	loop->config_rejected = reload->rejected;
	ignored_settings_set_obstacle(&loop->ignored_settings, obstacle);
}

/* A retry logs an error only if its cause has changed. */
static void load_tls(struct reload *reload, struct loop *loop, const char *trigger, bool retry) {
	struct loop_error error = {0};

	stat_files(&reload->wanted, reload->loaded);
	reload->polls = 0;
	if (loop_secure(loop, &reload->wanted, &error) == 0) {
		copy_tls(reload->running, &reload->wanted);
		exposure_record(reload->running);
		log_info("TLS: mode=%s trigger=%s%s", config_tls_name(reload->wanted.tls), trigger,
			 *reload->wanted.node_principals ? " nodes=restricted" : "");
	} else if (!retry || strcmp(error.text, reload->error.text) != 0) {
		log_error("cannot reload TLS, keeping the previous certificate: reason=\"%s\"", error.text);
	}
	reload->error = error;
	report_result(reload, loop);
}

/* systemd copies credentials once, at the start. The shipped unit's ExecReload= provides newer copies elsewhere. */
static void warn_of_credentials(const struct config *config) {
	const char *const paths[RELOAD_FILES] = {config->tls_ca, config->tls_cert, config->tls_key, config->tls_crl};
	const char *directory = getenv("CREDENTIALS_DIRECTORY");
	size_t n = directory ? strlen(directory) : 0;

	for (int i = 0; n > 0 && config->tls != SECURITY_OFF && i < RELOAD_FILES; i++)
		if (strncmp(paths[i], directory, n) == 0 && paths[i][n] == '/')
			log_warning("changes to this TLS file take effect only after a restart, because systemd "
				    "copies the file at startup: file=%s",
				    paths[i]);
}

/* Logged under the more verbose of the two levels, so that the log shows that the signal arrived. */
static void change_log_level(enum log_level from, enum log_level to) {
	log_set_level(from > to ? from : to);
	log_info("the configuration was reloaded: log-level=%s", log_level_name(to));
	log_set_level(to);
}

void reload_init(struct reload *reload, struct config *running) {
	*reload = (struct reload){.running = running, .wanted = *running, .next = *running};
	stat_files(running, reload->loaded);
}

void reload_config(struct reload *reload, int argc, char *const argv[], struct loop *loop) {
	struct config config, *running = reload->running;
	struct config_error error;
	char keys[512];

	reload->rejected = config_parse(argc, argv, &config, &error) != 0 || exposure_check(&config, &error) < 0;
	if (reload->rejected) {
		log_error("cannot reload the configuration, keeping the previous settings: reason=\"%s\"", error.text);
		report_result(reload, loop);
		return;
	}
	reload->next = config;
	change_log_level(running->log_level, config.log_level);
	running->log_level = config.log_level;
	/* Sharing starts after the files are loaded, so that a CRL file that is being replaced is not shared. */
	if (!config.share_revocations)
		shared_revocations_enable(&loop->revocations, &loop->security, false);
	if (config.tls != SECURITY_OFF || reload_polls(reload)) {
		copy_tls(&reload->wanted, &config);
		load_tls(reload, loop, "signal", false);
		warn_of_credentials(&config);
		copy_tls(&config, running); /* a restart is not the remedy for rejected TLS settings */
	}
	shared_revocations_enable(&loop->revocations, &loop->security, config.share_revocations);
	running->share_revocations = config.share_revocations;
	if (ignored_settings_reload(&loop->ignored_settings, &config)) { /* a restart would not apply them either */
		running->promise_ms = config.promise_ms;
		running->drift_ppm = config.drift_ppm;
		running->groups = config.groups;
	}
	if (config_list_changes(running, &config, keys, sizeof keys) > 0)
		log_warning("changes to these keys require a restart: keys=\"%s\"", keys);
	report_result(reload, loop);
}

bool reload_polls(const struct reload *reload) {
	return reload->running->tls != SECURITY_OFF || reload->wanted.tls != SECURITY_OFF;
}

/* Files are loaded only after they have been unchanged for one interval. A file that is still being written could lack
 * a CA or a CRL and yet be valid. */
void reload_poll(struct reload *reload, struct loop *loop) {
	struct stat files[RELOAD_FILES];
	struct tls_validity validity;

	stat_files(&reload->wanted, files);
	if (are_unchanged(files, reload->seen)) {
		if (!are_unchanged(files, reload->loaded))
			load_tls(reload, loop, "files", false);
		else if (*reload->error.text && ++reload->polls >= RETRY_POLLS)
			load_tls(reload, loop, "retry", true);
	}
	memcpy(reload->seen, files, sizeof files);
	if (security_get_validity(&loop->security, &validity))
		tls_expiry_warn(&reload->expiry, reload->running, &validity, (int64_t)(clock_wall() / 1000000));
}
