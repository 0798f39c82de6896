/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/setup/parts.h"

#include "api/settings.h"
#include "cli/base/report.h"
#include "cli/cert/crl.h"
#include "cli/cert/directory.h"
#include "cli/setup/service.h"
#include "cli/setup/user_list.h"
#include "common/discovery/client_file.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static int locate(struct part *part) {
	int r = 0;

	if (part->kind == PART_ROOT)
		(void)snprintf(part->settings, sizeof part->settings, "%s", CLIENT_FILE_SYSTEM);
	else
		r = service_settings_file(part->unit, part->settings);
	if (r || part->kind != PART_NODE)
		return r ? r : files_path(part->directory, GATEWAYS_DIRECTORY, part->name, NULL);
	if (!*part->settings) {
		report("setup: lockd.service is masked or not installed; install the package lockd");
		return EXIT_OTHER;
	}
	(void)snprintf(part->directory, sizeof part->directory, "%.*s",
		       (int)(strrchr(part->settings, '/') - part->settings), part->settings);
	return 0;
}

int parts_locate(struct part ret[N_PARTS]) {
	static const struct {
		const char *name, *unit, *settings, *certificate;
	} kinds[N_PARTS] = {
		[PART_NODE] = {"node", "lockd", "lockd.conf", "node.crt"},
		[PART_WEB] = {"web", "lockd-web", "options", "gateway.crt"},
		[PART_REDIS] = {"redis", "lockd-redis", "options", "gateway.crt"},
		[PART_ROOT] = {"host", "lockd-backup.timer", "lockctl.conf", "host.crt"},
	};
	int r = service_load_units();

	for (enum part_kind kind = PART_NODE; r == 0 && kind < N_PARTS; kind++) {
		ret[kind] = (struct part){.kind = kind,
					  .name = kinds[kind].name,
					  .unit = kinds[kind].unit,
					  .settings_name = kinds[kind].settings,
					  .certificate_name = kinds[kind].certificate};
		r = locate(&ret[kind]);
	}
	return r;
}

/* ---- Withdrawn certificates ------------------------------------------------------------------------------------- */

bool part_is_user_file(const char *name) {
	return strncmp(name, "user-", strlen("user-")) == 0 &&
	       (files_name_ends_with(name, ".crt") || files_name_ends_with(name, ".key"));
}

/* Only the history can show the revocation of a certificate whose CA has lost its key or has been replaced. */
static bool is_withdrawn(const struct delivery *delivery, X509 *cert) {
	const X509 *signer = certificate_find_signer(delivery->certificate, delivery->cas);
	const struct history *history = &delivery->history;
	char who[WHO_BYTES_MAX];

	if (crls_revoke(delivery->lists, cert))
		return true;
	if (!certificate_who(cert, who))
		return false;
	if (history_is(history, who, FEATURE_TOKEN, "off"))
		return true;
	if (signer && certificate_is_signed_by(cert, signer))
		return false;
	return history_get(history, who, "revoked") != NULL;
}

bool delivery_withdraws(const struct delivery *delivery, const char *directory, const char *name) {
	char cert_name[NAME_MAX + 1], path[PATH_BYTES_MAX];
	X509 *cert = NULL;
	bool withdrawn;

	(void)snprintf(cert_name, sizeof cert_name, "%.*s.crt", (int)(strlen(name) - strlen(".key")), name);
	withdrawn = files_path(path, directory, cert_name, NULL) == 0 && files_are_there(path) &&
		    files_read_certificate(path, &cert) == 0 && is_withdrawn(delivery, cert);
	X509_free(cert);
	return withdrawn;
}

/* ---- Reading a delivery ----------------------------------------------------------------------------------------- */

/* The packaged lockd.conf has only comments. */
static bool has_no_settings(const char *path) {
	struct settings settings;
	struct settings_pair pair;
	struct contents text;
	bool blank;

	if (contents_read(path, true, &text) != 0 || !text.bytes)
		return false;
	settings_init(&settings, text.bytes, text.n);
	blank = settings_next(&settings, &pair) == 0;
	free(text.bytes);
	return blank;
}

static int read_file(const struct part *part, const char *name, struct part_file *ret) {
	const bool is_settings = strcmp(name, part->settings_name) == 0, is_key = files_name_ends_with(name, ".key");
	struct managed_file *file = &ret->file;
	int r;

	*file = (struct managed_file){.path = ret->path,
				      .records = INSTALLED_RECORDS,
				      .key = ret->path,
				      .mode = MODE_PUBLIC_FILE,
				      .sets_owner = true};
	(void)snprintf(ret->name, sizeof ret->name, "%s", name);
	if ((r = files_path(ret->source, part->source, name, NULL)) ||
	    (r = files_path(ret->path, part->directory, name, NULL)) ||
	    (r = contents_read(ret->source, false, &file->contents)))
		return r;
	if (is_settings)
		memcpy(ret->path, part->settings, sizeof ret->path);
	else if (part->kind == PART_NODE && strcmp(name, "node.key") == 0)
		(void)snprintf(ret->path, sizeof ret->path, CREDENTIALS "/" NODE_KEY_CREDENTIAL);
	if (part->kind == PART_ROOT || (part->kind == PART_NODE && is_key)) {
		file->mode = MODE_PRIVATE_FILE;
	} else if (part->kind != PART_NODE && !is_settings) {
		file->mode = MODE_GROUP_FILE;
		file->group = part->group;
	}
	r = managed_file_state(file, &ret->state, &ret->was_provided);
	if (r == 0 && is_settings && ret->state == MANAGED_FOREIGN && has_no_settings(ret->path))
		ret->state = MANAGED_ABSENT;
	return r;
}

/* A directory that was copied over an earlier one still has the files of removed users. */
static bool is_wanted(const struct delivery *delivery, const struct part *part, const char *name) {
	char path[PATH_BYTES_MAX];
	struct stat status;

	return !files_name_ends_with(name, MANAGED_NEW_SUFFIX) && !files_name_ends_with(name, "~") &&
	       files_path(path, part->source, name, NULL) == 0 &&
	       (stat(path, &status) < 0 || S_ISREG(status.st_mode)) &&
	       !(part_is_user_file(name) && delivery_withdraws(delivery, part->source, name));
}

static int read_part(const struct delivery *delivery, struct part *part) {
	char path[PATH_BYTES_MAX];
	struct listing listing __attribute__((cleanup(listing_free))) = {};
	int r = files_path(part->source, delivery->directory, part->name, NULL);

	/* Edited settings outlast the other files of a revoked part. */
	if (r || !*part->settings ||
	    (part->kind != PART_NODE && (!files_are_in(part->source, part->certificate_name) ||
					 delivery_withdraws(delivery, part->source, part->certificate_name))) ||
	    (r = files_path(path, part->source, part->settings_name, NULL)))
		return r;
	if (access(path, R_OK) < 0)
		return setup_fail("read", path);
	if (part->kind == PART_WEB || part->kind == PART_REDIS)
		r = service_group(part->unit, &part->group);
	if (r == 0 && (r = directory_list(part->source, &listing)) == 0 &&
	    !(part->files = calloc(listing.n + 1, sizeof *part->files)))
		r = setup_fail("list", part->source);
	for (size_t i = 0; r == 0 && part->files && i < listing.n; i++)
		if (is_wanted(delivery, part, listing.entries[i]->d_name))
			r = read_file(part, listing.entries[i]->d_name, &part->files[part->n_files++]);
	return r;
}

int delivery_read(const char *directory, struct delivery *ret) {
	char path[PATH_BYTES_MAX];
	int r;

	*ret = (struct delivery){.directory = directory};
	if ((r = parts_locate(ret->parts)) || (r = files_path(path, directory, HISTORY_FILE, NULL)) ||
	    (r = history_read(path, &ret->history)) || (r = files_path(path, directory, "node", "node.crt")) ||
	    (r = files_read_certificate(path, &ret->certificate)) ||
	    (r = files_path(path, directory, "node", "ca.crt")) || (r = files_read_certificates(path, &ret->cas)) ||
	    (r = files_path(path, directory, "node", "ca.crl")) || (r = files_read_lists(path, &ret->lists)))
		return r;
	for (size_t i = 0; r == 0 && i < N_PARTS; i++)
		r = read_part(ret, &ret->parts[i]);
	return r;
}

void delivery_free(struct delivery *delivery) {
	for (struct part *part = delivery->parts; part < delivery->parts + N_PARTS; part++) {
		for (size_t i = 0; i < part->n_files; i++)
			free(part->files[i].file.contents.bytes);
		free(part->files);
	}
	history_free(&delivery->history);
	X509_free(delivery->certificate);
	sk_X509_pop_free(delivery->cas, X509_free);
	sk_X509_CRL_pop_free(delivery->lists, X509_CRL_free);
}

const struct part_file *part_find(const struct part *part, const char *name) {
	for (size_t i = 0; i < part->n_files; i++)
		if (strcmp(part->files[i].name, name) == 0)
			return &part->files[i];
	return NULL;
}

bool part_file_is_kept(const struct part_file *file) {
	return file->state == MANAGED_EDITED || file->state == MANAGED_FOREIGN;
}
