/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cert/directory.h"
#include "common/system/files.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

static int is_visible(const struct dirent *entry) {
	return entry->d_name[0] != '.';
}

static int compare(const struct dirent **a, const struct dirent **b) {
	return strcmp((*a)->d_name, (*b)->d_name);
}

int directory_list(const char *path, struct listing *ret) {
	int n;

	*ret = (struct listing){0};
	n = scandir(path, &ret->entries, is_visible, compare);
	if (n < 0)
		return errno == ENOENT ? 0 : files_fail(path);
	ret->n = (size_t)n;
	return 0;
}

void listing_free(struct listing *listing) {
	for (size_t i = 0; i < listing->n; i++)
		free(listing->entries[i]);
	free(listing->entries);
	*listing = (struct listing){0};
}

int directory_make(const char *path, mode_t mode) {
	if (mkdir(path, mode) < 0)
		return errno == EEXIST ? 0 : files_fail(path);
	return chmod(path, mode) == 0 ? 0 : files_fail(path);
}

int directory_enter(const char *parent, const char *name, char ret[PATH_BYTES_MAX]) {
	int r = files_path(ret, parent, name, NULL);

	return r ? r : directory_make(ret, 0700);
}

int directory_make_temporary(const char *parent, char ret[PATH_BYTES_MAX]) {
	int r = files_path(ret, parent, ".new-XXXXXX", NULL);

	return r || mkdtemp(ret) ? r : files_fail(ret);
}

void directory_remove(const char *path) {
	(void)file_remove_tree(path); /* A remainder is hidden, and harms nothing. */
}
