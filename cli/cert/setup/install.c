/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cert/setup/install.h"

#include "api/settings.h"
#include "cli/base/report.h"
#include "cli/cert/certificate.h"
#include "cli/cert/setup/managed_file.h"
#include "cli/cert/setup/service.h"
#include "cli/cert/setup/templates.h"

#include <dirent.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define RECORDS GATEWAYS_DIRECTORY "/.installed"
#define CREDENTIALS "/etc/credstore"
#define DATA "/var/lib/lockd"

/* One subdirectory of the host's directory, and its place on this host. */
struct part {
	const char *name, *unit;
	const char *settings_name;
	char source[PATH_BYTES_MAX];
	char settings[PATH_BYTES_MAX];  /* the place of the file `settings_name`; empty if the part is skipped */
	char directory[PATH_BYTES_MAX]; /* the place of the other files */
	gid_t group;
	bool settings_changed;
};

enum { PART_NODE, N_PARTS = 3 };

typedef int visit_fn(struct part *part, const char *name, const struct managed_file *file);

static bool is_node(const struct part *part) {
	return strcmp(part->name, "node") == 0;
}

static bool ends_with(const char *text, const char *end) {
	return strlen(text) >= strlen(end) && strcmp(text + strlen(text) - strlen(end), end) == 0;
}

static void parent_of(const char *path, char ret[PATH_BYTES_MAX]) {
	(void)snprintf(ret, PATH_BYTES_MAX, "%.*s", (int)(strrchr(path, '/') - path), path);
}

/* ---- The place of each file ------------------------------------------------------------------------------------- */

static int locate(struct part *part, const char *directory) {
	char path[PATH_BYTES_MAX];
	int r;

	if ((r = files_path(part->source, directory, part->name, NULL)) ||
	    (r = files_path(path, part->source, part->settings_name, NULL)) || !files_are_there(part->source))
		return r;
	if (access(path, R_OK) < 0)
		return setup_fail("read", path);
	if ((r = service_settings_file(part->unit, part->settings)) || !*part->settings)
		return r;
	if (is_node(part)) {
		parent_of(part->settings, part->directory);
		return 0;
	}
	r = files_path(part->directory, GATEWAYS_DIRECTORY, part->name, NULL);
	return r ? r : service_group(part->unit, &part->group);
}

static int visit_file(struct part *part, const char *name, visit_fn *visit) {
	char source[PATH_BYTES_MAX], path[PATH_BYTES_MAX];
	struct managed_file file = {.path = path, .records = RECORDS, .mode = MODE_PUBLIC_FILE, .sets_owner = true};
	int r;

	if ((r = files_path(source, part->source, name, NULL)) || (r = files_path(path, part->directory, name, NULL)) ||
	    (r = contents_read(source, false, &file.contents)))
		return r;
	if (strcmp(name, part->settings_name) == 0) {
		file.path = part->settings;
	} else if (!is_node(part)) {
		file.mode = MODE_GROUP_FILE;
		file.group = part->group;
	} else if (ends_with(name, ".key")) {
		file.mode = MODE_PRIVATE_FILE;
		if (strcmp(name, "node.key") == 0)
			file.path = CREDENTIALS "/lockd.node.key";
	}
	file.key = file.path;
	r = visit(part, name, &file);
	free(file.contents.bytes);
	return r;
}

static int is_wanted(const struct dirent *entry) {
	return entry->d_name[0] != '.' && !ends_with(entry->d_name, MANAGED_NEW_SUFFIX) &&
	       !ends_with(entry->d_name, "~");
}

static int visit_files(struct part *part, visit_fn *visit) {
	struct dirent **entries;
	int r = 0, n = scandir(part->source, &entries, is_wanted, alphasort);

	if (n < 0)
		return setup_fail("list", part->source);
	for (int i = 0; i < n; i++) {
		if (r == 0)
			r = visit_file(part, entries[i]->d_name, visit);
		free(entries[i]);
	}
	free(entries);
	return r;
}

/* ---- Checks before the first change ----------------------------------------------------------------------------- */

/* The packaged lockd.conf has only comments. */
static bool is_blank_settings(const struct part *part, const struct managed_file *file) {
	struct settings settings;
	struct settings_pair pair;
	struct contents text;
	bool blank;

	if (file->path != part->settings || contents_read(file->path, true, &text) != 0 || !text.bytes)
		return false;
	settings_init(&settings, text.bytes, text.n);
	blank = settings_next(&settings, &pair) == 0;
	free(text.bytes);
	return blank;
}

/* Whether the new CRL lists the installed certificate of the key `name`. */
static bool is_revoked(const struct part *part, const char *name) {
	char cert_name[NAME_MAX + 1], cert_path[PATH_BYTES_MAX], list_path[PATH_BYTES_MAX];
	X509_REVOKED *entry;
	X509_CRL *list = NULL;
	X509 *cert = NULL;
	bool revoked;

	(void)snprintf(cert_name, sizeof cert_name, "%.*s.crt", (int)(strlen(name) - strlen(".key")), name);
	revoked = files_path(cert_path, part->directory, cert_name, NULL) == 0 &&
		  files_path(list_path, part->source, "ca.crl", NULL) == 0 &&
		  files_read_certificate(cert_path, &cert) == 0 && files_read_list(list_path, &list) == 0 && list &&
		  X509_CRL_get0_by_cert(list, &entry, cert) == 1;
	X509_free(cert);
	X509_CRL_free(list);
	return revoked;
}

static int check_file(struct part *part, const char *name, const struct managed_file *file) {
	enum managed_state state;
	int r = managed_file_state(file, &state);

	if (r)
		return r;
	if (state == MANAGED_FOREIGN && !is_blank_settings(part, file)) {
		report("setup install: %s exists and does not come from 'lockctl setup', so nothing was installed; "
		       "move it away, and repeat the command",
		       file->path);
		return EXIT_USAGE;
	}
	if (state == MANAGED_OUTDATED && ends_with(name, ".key") && !is_revoked(part, name)) {
		report("setup install: %s is another key whose certificate is not revoked, so nothing was installed; "
		       "check that %s is for this host and cluster, and if so, move that key away",
		       file->path, part->source);
		return EXIT_USAGE;
	}
	/* The node would ignore the new peer list, and go on as a separate cluster that grants the same locks. */
	if (is_node(part) && file->path == part->settings && (state == MANAGED_ABSENT || state == MANAGED_FOREIGN) &&
	    !files_are_there(CREDENTIALS "/lockd.node.key") && files_are_there(DATA "/raft.db")) {
		report("setup install: " DATA " has the data of an earlier node, so nothing was installed; to set it "
		       "aside, run 'systemctl stop lockd' and 'lockd reset --data " DATA " --yes'");
		return EXIT_USAGE;
	}
	return 0;
}

/* ---- Installing ------------------------------------------------------------------------------------------------- */

static int install_file(struct part *part, const char *name, const struct managed_file *file) {
	enum managed_state state;
	bool changed = false;
	int r = managed_file_state(file, &state);

	(void)name;
	if (r == 0 && state == MANAGED_FOREIGN && is_blank_settings(part, file)) {
		r = managed_file_replace(file);
		changed = true;
	}
	if (r == 0)
		r = managed_file_write(file, &changed);
	if (changed && file->path == part->settings)
		part->settings_changed = true;
	return r;
}

static int make_directories(const struct part *part) {
	char parent[PATH_BYTES_MAX];
	int r;

	parent_of(part->settings, parent);
	if ((r = directory_make(GATEWAYS_DIRECTORY, 0755)) || (r = directory_make(parent, 0755)))
		return r;
	if (is_node(part))
		return directory_make(CREDENTIALS, 0700);
	if ((r = directory_make(part->directory, 0750)))
		return r;
	return chown(part->directory, 0, part->group) == 0 ? 0 : setup_fail("set the owner of", part->directory);
}

static int activate(const struct part *part) {
	bool started;
	int r;

	if (!*part->settings) {
		printf("%-12s skipped: %s\n", part->unit,
		       files_are_there(part->source) ? "its unit is masked or not installed"
						     : "the directory has no files for it");
		return 0;
	}
	if ((r = service_activate(part->unit, &started)))
		return r;
	printf("%-12s enabled and %s\n", part->unit, started ? "started" : "reloaded");
	if (!started && part->settings_changed)
		printf("%-12s %s has changed; it takes full effect at the next restart\n", "", part->settings);
	return 0;
}

static int check_directory(const char *directory) {
	char path[PATH_BYTES_MAX];
	int r = files_path(path, directory, "node", "lockd.conf");

	if (r)
		return r;
	if (geteuid() != 0) {
		report("setup install: only root can install the files and start the services; use sudo");
		return EXIT_DENIED;
	}
	if (files_are_there(path))
		return 0;
	report("setup install: %s does not exist; give a copy of one host's directory, such as lockd-certs/hosts/HOST",
	       path);
	return EXIT_USAGE;
}

int setup_install(const struct arguments *arguments) {
	struct part parts[N_PARTS] = {
		{.name = "node", .unit = "lockd", .settings_name = "lockd.conf"},
		{.name = "web", .unit = "lockd-web", .settings_name = "options"},
		{.name = "redis", .unit = "lockd-redis", .settings_name = "options"},
	};
	int r = check_directory(arguments->operands[0]);

	if (r == 0)
		r = service_load_units();
	for (size_t i = 0; r == 0 && i < N_PARTS; i++)
		r = locate(&parts[i], arguments->operands[0]);
	if (r == 0 && !*parts[PART_NODE].settings) {
		report("setup install: lockd.service is masked or not installed; install the package lockd");
		return EXIT_OTHER;
	}
	for (size_t i = 0; r == 0 && i < N_PARTS; i++)
		if (*parts[i].settings)
			r = visit_files(&parts[i], check_file);
	for (size_t i = 0; r == 0 && i < N_PARTS; i++)
		if (*parts[i].settings && (r = make_directories(&parts[i])) == 0)
			r = visit_files(&parts[i], install_file);
	if (r)
		return r;
	/* One service that fails must not keep a revocation from the others. */
	for (size_t i = 0; i < N_PARTS; i++)
		if (activate(&parts[i]) != 0)
			r = EXIT_OTHER;
	return r;
}
