/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/verbs/singleton_mount_check.h"
#include "cli/base/report.h"
#include "cli/base/singleton_names.h"
#include "cli/verbs/unit_properties.h"

#include <limits.h>
#include <link.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>

static const struct mount_setting {
	const char *name;
	bool has_source; /* An entry is SOURCE:TARGET[:OPTIONS] rather than TARGET[:OPTIONS]. */
	bool binds, writable;
} mount_settings[] = {
	{.name = "TemporaryFileSystem"},
	{.name = "MountImages", .has_source = true},
	{.name = "BindReadOnlyPaths", .has_source = true, .binds = true},
	{.name = "BindPaths", .has_source = true, .binds = true, .writable = true},
};

struct mount {
	const struct mount_setting *setting; /* NULL: none */
	char target[PATH_MAX];
	bool shows_host; /* The target is bound to itself. */
};

struct mount_check {
	const struct unit_properties *service;
	struct mount obstacle; /* the first that was found */
	char remedy[4096];     /* settings, each after a space */
	bool has_no_remedy;    /* Only the removal of the obstacle helps. */
};

static void parse_mount(const struct mount_setting *setting, const char *entry, struct mount *ret) {
	const char *source = entry + (*entry == '-'), *target = source;
	size_t n_source = strcspn(source, ": "), n;

	if (setting->has_source && source[n_source] == ':')
		target += n_source + 1;
	n = strcspn(target, ": ");
	ret->setting = setting;
	ret->shows_host = setting->binds && n == n_source && !strncmp(source, target, n);
	while (n > 1 && target[n - 1] == '/')
		n--;
	(void)snprintf(ret->target, sizeof ret->target, "%.*s", (int)n, target);
}

static bool is_within(const char *path, const char *directory) {
	size_t n = strlen(directory);

	return n > 0 && !strncmp(path, directory, n) && (n == 1 || path[n] == '/' || !path[n]);
}

/* The mount with the longest target decides what is visible at a path. */
static void find_mount(const struct unit_properties *service, const char *path, struct mount *ret) {
	*ret = (struct mount){0};
	for (size_t i = 0; i < sizeof mount_settings / sizeof *mount_settings; i++)
		for (const char *line = NULL; (line = unit_property_next(service, mount_settings[i].name, line));)
			for (const char *entry = line; *entry; entry += strcspn(entry, " "), entry += *entry == ' ') {
				struct mount mount;

				parse_mount(&mount_settings[i], entry, &mount);
				if (is_within(path, mount.target) && strlen(mount.target) > strlen(ret->target))
					*ret = mount;
			}
}

/* Whether the remedy already has a mount that shows `path`, which `mount` hides. */
static bool is_remedied(const struct mount_check *check, const char *path, const struct mount *mount) {
	for (const char *equals = check->remedy; (equals = strchr(equals, '=')); equals++) {
		char bound[PATH_MAX];

		(void)snprintf(bound, sizeof bound, "%.*s", (int)strcspn(equals + 1, " "), equals + 1);
		if (is_within(path, bound) && strlen(bound) > strlen(mount->target))
			return true;
	}
	return false;
}

/* The remedy binds the directory `bound`, which contains `path`. */
static void require(struct mount_check *check, const char *path, const char *bound, bool writes) {
	size_t n = strlen(check->remedy);
	struct mount mount;

	find_mount(check->service, path, &mount);
	if (!mount.setting || (mount.shows_host && (mount.setting->writable || !writes)))
		return;
	/* A bind mount helps only below the mount that hides the path. */
	if (!check->has_no_remedy && strlen(bound) <= strlen(mount.target)) {
		check->has_no_remedy = true;
		check->obstacle = mount;
	}
	if (!check->obstacle.setting)
		check->obstacle = mount;
	if (!is_remedied(check, path, &mount))
		(void)snprintf(check->remedy + n, sizeof check->remedy - n, " %s=%s",
			       writes ? "BindPaths" : "BindReadOnlyPaths", bound);
}

static void require_directory_of(struct mount_check *check, const char *file) {
	char directory[PATH_MAX];

	(void)snprintf(directory, sizeof directory, "%.*s", (int)(strrchr(file, '/') - file), file);
	require(check, directory, directory, false);
}

/* The gate loads its libraries from the same directories as lockctl. */
static int require_library(struct dl_phdr_info *library, size_t size, void *check) {
	char path[PATH_MAX];

	(void)size;
	if (!strchr(library->dlpi_name, '/') || !realpath(library->dlpi_name, path))
		return 0;
	require_directory_of(check, path);
	/* The kernel opens the dynamic loader by the name in the program, which is usually a symbolic link. */
	if (library->dlpi_addr == getauxval(AT_BASE))
		require_directory_of(check, library->dlpi_name);
	return 0;
}

int singleton_mount_check(const char *unit, const struct unit_properties *service, const char *gate) {
	struct mount_check check = {.service = service};

	/* The source of a bind mount must exist, and the gate creates its directory only when it first runs. */
	require(&check, SINGLETON_DIRECTORY, "/run", true);
	require(&check, "/run/systemd/private", "/run/systemd", false);
	require(&check, "/proc", "/proc", false);
	require(&check, "/sys/fs/cgroup", "/sys/fs/cgroup", false);
	require_directory_of(&check, gate);
	(void)dl_iterate_phdr(require_library, &check);
	if (!check.obstacle.setting)
		return 0;
	report("singleton: %s could not start: its %s= on %s also applies to the command that checks the lock, and "
	       "blocks paths that this command needs; remove that mount%s%s",
	       unit, check.obstacle.setting->name, check.obstacle.target,
	       check.has_no_remedy ? "" : ", or add these settings, one per line, to the service:",
	       check.has_no_remedy ? "" : check.remedy);
	return EXIT_OTHER;
}
