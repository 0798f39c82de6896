/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/singleton/runtime_files.h"
#include "cli/base/report.h"
#include "cli/base/singleton_names.h"
#include "common/text/text_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

static void file_path(const struct runtime *runtime, const char *suffix, char path[PATH_MAX]) {
	(void)snprintf(path, PATH_MAX, SINGLETON_DIRECTORY "/%s%s", runtime->unit, suffix);
}

/* systemd treats EnvironmentFile= as a glob pattern, which removes the backslashes of an escaped unit name. */
static void environment_path(const struct runtime *runtime, char path[PATH_MAX]) {
	char *end = path;

	file_path(runtime, SINGLETON_ENVIRONMENT_SUFFIX, path);
	for (const char *c = path; *c; c++)
		if (*c != '\\')
			*end++ = *c;
	*end = '\0';
}

static int report_write_error(const char *path) {
	report("singleton: cannot write %s: %s; check that /run is writable and not full, and that the service's "
	       "TemporaryFileSystem= or BindReadOnlyPaths= does not cover it",
	       path, strerror(errno));
	return EXIT_OTHER;
}

int runtime_open(struct runtime *runtime, const char *unit) {
	char path[PATH_MAX];
	void *state = MAP_FAILED;
	int fd;

	*runtime = (struct runtime){.unit = unit};
	(void)snprintf(runtime->lock, sizeof runtime->lock, SINGLETON_LOCK_PREFIX "%.*s",
		       (int)(strlen(unit) - strlen(".service")), unit);
	(void)snprintf(runtime->holder_unit, sizeof runtime->holder_unit, SINGLETON_HOLDER_PREFIX "%s", unit);
	(void)snprintf(runtime->standby_unit, sizeof runtime->standby_unit, "lockd-standby-%s", unit);

	if (mkdir(SINGLETON_DIRECTORY, 0700) < 0 && errno != EEXIST)
		return report_write_error(SINGLETON_DIRECTORY);
	file_path(runtime, ".state", path);
	fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (fd < 0)
		return report_write_error(path);
	errno = posix_fallocate(fd, 0, sizeof *runtime->state);
	if (errno == 0)
		state = mmap(NULL, sizeof *runtime->state, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	if (state == MAP_FAILED)
		(void)report_write_error(path);
	(void)close(fd);
	if (state == MAP_FAILED)
		return EXIT_OTHER;
	runtime->state = state;
	return 0;
}

bool runtime_advance(struct runtime *runtime, enum phase from, enum phase to) {
	int expected = from;

	return atomic_compare_exchange_strong(&runtime->state->phase, &expected, to);
}

static int replace_file(const char *path, const char *content, size_t n) {
	char temporary[PATH_MAX + 8];
	FILE *stream;
	bool written;

	(void)snprintf(temporary, sizeof temporary, "%s.new", path);
	stream = fopen(temporary, "we");
	if (!stream)
		return report_write_error(temporary);
	written = fwrite(content, 1, n, stream) == n;
	if (fclose(stream) != 0 || !written || rename(temporary, path) < 0)
		return report_write_error(path);
	return 0;
}

char *runtime_read_settings(const struct runtime *runtime, size_t *ret_n) {
	char path[PATH_MAX];

	file_path(runtime, ".settings", path);
	return text_file_read(path, ret_n);
}

int runtime_write_settings(const struct runtime *runtime, const char *settings, size_t n) {
	char path[PATH_MAX];

	file_path(runtime, ".settings", path);
	return replace_file(path, settings, n);
}

int runtime_write_environment(const struct runtime *runtime, const char *text) {
	char path[PATH_MAX];

	environment_path(runtime, path);
	return replace_file(path, text, strlen(text));
}

void runtime_remove_environment(const struct runtime *runtime) {
	char path[PATH_MAX];

	environment_path(runtime, path);
	(void)unlink(path); /* The file is absent if the lock was not held. */
}
