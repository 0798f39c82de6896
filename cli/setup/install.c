/* SPDX-License-Identifier: Apache-2.0 */
/* setup install: installs one host's directory (see generate.h) and activates the services. */
#include "cli/base/report.h"
#include "cli/cert/directory.h"
#include "cli/setup/commands.h"
#include "cli/setup/config_check.h"
#include "cli/setup/conflicts.h"
#include "cli/setup/service.h"
#include "cli/setup/user_file.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static void print_status(const struct part *part, const char *status) {
	printf("%-12s %s\n", part->unit, status);
}

/* ---- Removing --------------------------------------------------------------------------------------------------- */

static int remove_installed(const char *path) {
	return managed_file_remove(&(struct managed_file){.path = path, .records = INSTALLED_RECORDS, .key = path});
}

/* The key goes first, because the certificate is needed to recognize it. */
static int remove_former_users(const struct delivery *delivery, const char *directory, bool is_installed) {
	char path[PATH_BYTES_MAX];
	struct listing listing __attribute__((cleanup(listing_free))) = {};
	int r = directory_list(directory, &listing);

	for (size_t i = listing.n; r == 0 && i > 0; i--) {
		const char *name = listing.entries[i - 1]->d_name;

		if (!part_is_user_file(name) || !delivery_withdraws(delivery, directory, name) ||
		    (r = files_path(path, directory, name, NULL)))
			continue;
		if (is_installed)
			r = remove_installed(path);
		else
			(void)unlink(path); /* The source can be read-only. */
	}
	return r;
}

/* A revoked gateway would go on serving with its users' keys. */
static int withdraw(const struct part *part) {
	char path[PATH_BYTES_MAX];
	struct listing listing __attribute__((cleanup(listing_free))) = {};
	bool was_disabled;
	int r = service_deactivate(part->unit, &was_disabled);

	/* The certificate's record stays, so that the next certificate does not enable what the operator has disabled. */
	if (r == 0 && was_disabled && (r = files_path(path, part->directory, part->certificate_name, NULL)) == 0 &&
	    unlink(path) < 0)
		r = setup_fail("remove", path);
	if (r == 0 && *part->settings)
		r = remove_installed(part->settings);
	if (r == 0)
		r = directory_list(part->directory, &listing);
	for (size_t i = listing.n; r == 0 && i > 0; i--)
		if (listing.entries[i - 1]->d_type != DT_DIR &&
		    (r = files_path(path, part->directory, listing.entries[i - 1]->d_name, NULL)) == 0)
			r = remove_installed(path);
	if (r == 0)
		print_status(part, "stopped and disabled, because its certificate is revoked");
	return r;
}

/* ---- Installing ------------------------------------------------------------------------------------------------- */

static int make_directories(const struct part *part) {
	char parent[PATH_BYTES_MAX];
	int r;

	(void)snprintf(parent, sizeof parent, "%.*s", (int)(strrchr(part->settings, '/') - part->settings),
		       part->settings);
	if ((r = directory_make(GATEWAYS_DIRECTORY, 0755)) || (r = directory_make(parent, 0755)))
		return r;
	if (part->kind == PART_NODE)
		return directory_make(CREDENTIALS, 0700);
	if ((r = directory_make(part->directory, part->kind == PART_ROOT ? 0700 : 0750)))
		return r;
	return chown(part->directory, 0, part->group) == 0 ? 0 : setup_fail("set the owner of", part->directory);
}

static int install_file(const struct delivery *delivery, const struct part_file *file) {
	bool changed;
	int r = file->state == MANAGED_ABSENT ? managed_file_replace(&file->file) : 0;

	if (r == 0 && part_file_is_kept(file) && strcmp(file->name, USER_FILE) == 0)
		r = user_file_correct(&file->file, &delivery->history);
	return r ? r : managed_file_write(&file->file, &changed);
}

/* A copy of NAME.new is deleted once it has been reported, because copying the directory again would not remove it. */
static int check_withheld_at_source(const struct delivery *delivery, const struct part_file *file) {
	char path[PATH_BYTES_MAX + sizeof MANAGED_NEW_SUFFIX];

	(void)snprintf(path, sizeof path, "%s" MANAGED_NEW_SUFFIX, file->source);
	if (!managed_file_grants_access(file->source) || !files_are_there(path))
		return 0;
	report("setup install: the original of %s was edited in the CA directory, and lacks the update in %s" MANAGED_NEW_SUFFIX
	       "; merge and delete that file there, and copy the directory again",
	       file->source, file->name);
	if (!files_are_in(delivery->directory, "../../ca.crt"))
		(void)unlink(path); /* The copy can be read-only. */
	return EXIT_OTHER;
}

static int check_withheld(const struct delivery *delivery, const struct part *part) {
	int r = 0;

	for (const struct part_file *file = part->files; file < part->files + part->n_files; file++)
		if (check_withheld_at_source(delivery, file) != 0 ||
		    managed_file_check_withheld(file->path, file->source) != 0)
			r = EXIT_OTHER;
	return r;
}

/* Only the installation that gives a unit its certificate enables it, so that the operator can disable it later. */
static int activate(const struct part *part) {
	const struct part_file *settings = part_find(part, part->settings_name);
	const struct part_file *certificate = part_find(part, part->certificate_name);
	const bool enables = part->kind == PART_NODE || (certificate && !certificate->was_provided);
	const bool lacks_data = part->kind == PART_NODE && !files_are_there(NODE_DATA "/raft.db");
	enum service_activation done;
	int r = service_activate(part->unit, enables, &done);

	if (r)
		return r;
	print_status(part, service_activation_text(done));
	if (lacks_data && done == SERVICE_STARTED)
		printf("%-12s " NODE_DATA " had no data. To replace a lost cluster, restore one host\n"
		       "%-12s first: follow " RESTORE_PROCEDURE ".\n",
		       "", "");
	if (part->kind != PART_ROOT && (done == SERVICE_RELOADED || done == SERVICE_RELOADED_BUT_DISABLED) &&
	    settings && (settings->state == MANAGED_OUTDATED || settings->state == MANAGED_ABSENT))
		printf("%-12s %s has changed; it takes full effect at the next restart\n", "", part->settings);
	return 0;
}

static int install_part(const struct delivery *delivery, const struct part *part) {
	int r, withheld;

	if (part->kind != PART_NODE && (r = remove_former_users(delivery, part->source, false)))
		return r;
	if (part->n_files == 0 && delivery_withdraws(delivery, part->directory, part->certificate_name))
		return withdraw(part);
	if (part->n_files == 0) {
		if (part->kind != PART_ROOT)
			print_status(part, *part->settings ? "skipped: the directory has no valid files for it"
							   : "skipped: its unit is masked or not installed");
		return part->kind == PART_ROOT ? 0 : remove_former_users(delivery, part->directory, true);
	}
	if ((part->kind != PART_ROOT && (r = config_check(part, &delivery->history))) || (r = make_directories(part)))
		return r;
	for (size_t i = 0; r == 0 && i < part->n_files; i++)
		r = install_file(delivery, &part->files[i]);
	if (r)
		return r;
	withheld = check_withheld(delivery, part);
	r = activate(part);
	if (part->kind != PART_NODE && remove_former_users(delivery, part->directory, true) != 0)
		r = EXIT_OTHER;
	return r ? r : withheld;
}

static int install_history(const struct delivery *delivery) {
	char path[PATH_BYTES_MAX];
	struct managed_file file = {.path = INSTALLED_HISTORY, .mode = MODE_PRIVATE_FILE};
	int r;

	if ((r = files_path(path, delivery->directory, HISTORY_FILE, NULL)) ||
	    (r = contents_read(path, true, &file.contents)))
		return r;
	if (!file.contents.bytes) {
		(void)unlink(INSTALLED_HISTORY); /* It exists only if --force replaces the files with those of 0.4.0. */
		return 0;
	}
	r = directory_make(GATEWAYS_DIRECTORY, 0755);
	if (r == 0)
		r = managed_file_replace(&file);
	free(file.contents.bytes);
	return r;
}

static int install_all(const struct delivery *delivery) {
	int r = install_history(delivery);

	if (r)
		return r;
	/* One service that fails must not keep a revocation from the others. */
	for (size_t i = 0; i < N_PARTS; i++)
		if (install_part(delivery, &delivery->parts[i]) != 0)
			r = EXIT_OTHER;
	return r;
}

int setup_install(const struct arguments *arguments) {
	const char *directory = arguments->operands[0];
	char path[PATH_BYTES_MAX];
	struct delivery delivery __attribute__((cleanup(delivery_free))) = {};
	int r = files_path(path, directory, "node", "lockd.conf");

	if (r)
		return r;
	if (geteuid() != 0) {
		report("setup install: only root can install the files and start the services; use sudo");
		return EXIT_DENIED;
	}
	if (!files_are_there(path)) {
		report("setup install: %s does not exist; give a copy of one host's directory, such as "
		       "lockd-certs/hosts/HOST",
		       path);
		return EXIT_USAGE;
	}
	(void)setvbuf(stdout, NULL, _IOLBF, 0); /* Errors then appear beside the service that they concern. */
	if ((r = delivery_read(directory, &delivery)) ||
	    (r = conflicts_check(&delivery, arguments_given(arguments, OPTION_FORCE))))
		return r;
	return install_all(&delivery);
}
