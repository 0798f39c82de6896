/* SPDX-License-Identifier: Apache-2.0 */
#include "reset.h"

#include "failure.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static const char staging[] = "resetting";

static bool begins_with(const char *name, const char *prefix) {
	return strncmp(name, prefix, strlen(prefix)) == 0;
}

/* `lock` must stay to keep other processes out, and `reserve` contains no data. A database moves together with any file
 * that an SQLite tool has left beside it. */
static bool is_moved(const char *name) {
	if (strcmp(name, "lock") == 0 || strcmp(name, "reserve") == 0 || strcmp(name, staging) == 0 ||
	    strcmp(name, FOLDER_JOIN_ONLY) == 0)
		return false;
	return folder_is_node_file(name) || begins_with(name, "raft.db") || begins_with(name, "state.db");
}

/* A node can run in a damaged-<n> subdirectory after a forced recovery of it. */
static bool is_in_use(int directory, const char *name) {
	struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
	char path[NAME_MAX + sizeof "/lock"];
	bool used;
	int fd;

	(void)snprintf(path, sizeof path, "%s/lock", name);
	fd = openat(directory, path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
	if (fd < 0)
		return false;
	used = fcntl(fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
	close(fd);
	return used;
}

/* Returns 0 if there are files to move and no process uses a subdirectory among them. */
static int check_contents(const char *path, struct store_error *error) {
	DIR *names = folder_list(AT_FDCWD, path);
	bool has_data = false, was_reset = false;
	const struct dirent *entry;
	int r = 0;

	if (!names)
		return failure_errno(error, "open the data directory", path);
	while (r == 0 && (errno = 0, entry = readdir(names))) {
		has_data = has_data || is_moved(entry->d_name) || strcmp(entry->d_name, staging) == 0;
		was_reset =
			was_reset || folder_is_previous(entry->d_name) || strcmp(entry->d_name, FOLDER_JOIN_ONLY) == 0;
		if (is_moved(entry->d_name) && is_in_use(dirfd(names), entry->d_name))
			r = failure(error, -EBUSY, "the subdirectory %s/%s is in use: stop the process that uses it",
				    path, entry->d_name);
	}
	if (r == 0 && errno != 0)
		r = failure_errno(error, "list the data directory", path);
	closedir(names);
	if (r != 0 || has_data)
		return r;
	return was_reset ? failure(error, -EALREADY, "%s has already been reset", path)
			 : failure(error, -ENOENT, "%s contains no node's data", path);
}

static int choose_name(const struct folder *folder, char ret_name[RESET_NAME_BYTES_MAX], struct store_error *error) {
	bool taken = true;
	int r = 0;

	for (unsigned number = 1; r == 0 && taken; number++) {
		(void)snprintf(ret_name, RESET_NAME_BYTES_MAX, FOLDER_PREVIOUS_PREFIX "%u", number);
		r = folder_find(folder, ret_name, &taken, error);
	}
	return r;
}

/* The reserve is released first, so that a full disk has space for the subdirectory. */
static int create_staging(const struct folder *folder, struct store_error *error) {
	int r;

	if (unlinkat(folder->fd, "reserve", 0) < 0 && errno != ENOENT)
		return failure_errno(error, "remove the file 'reserve' in", folder->path);
	r = folder_sync(folder, error);
	if (r != 0)
		return r;
	if (mkdirat(folder->fd, staging, 0700) < 0 && errno != EEXIST)
		return failure_errno(error, "create a subdirectory in", folder->path);
	return folder_sync(folder, error);
}

static int set_join_only(const struct folder *folder, bool join_only, struct store_error *error) {
	int r = join_only ? folder_write_line(folder, FOLDER_JOIN_ONLY, "see RESETTING A NODE in lockd(8)", error)
			  : folder_remove(folder, FOLDER_JOIN_ONLY, error);

	return r == 0 ? folder_sync(folder, error) : r;
}

static int move_files(const struct folder *folder, const char *name, bool join_only, struct store_error *error) {
	int into, r = create_staging(folder, error);

	if (r == 0)
		r = set_join_only(folder, join_only, error);
	if (r != 0)
		return r;
	into = openat(folder->fd, staging, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);
	if (into < 0)
		return failure_errno(error, "open the subdirectory 'resetting' in", folder->path);
	r = folder_move_files(folder, into, is_moved, error);
	close(into);
	if (r != 0)
		return r;
	if (renameat(folder->fd, staging, folder->fd, name) < 0)
		return failure_errno(error, "rename the subdirectory 'resetting' in", folder->path);
	return folder_sync(folder, error);
}

void reset_make_join_only(const char *path) {
	struct store_error unused;
	struct folder folder;

	if (folder_open(&folder, path, &unused) == 0 && set_join_only(&folder, true, &unused) == 0)
		(void)folder_sync_name(&folder, &unused);
	folder_close(&folder);
}

int reset_directory(const char *path, enum reset_mode mode, char ret_name[RESET_NAME_BYTES_MAX],
		    struct store_error *error) {
	struct folder folder = {0};
	/* folder_open() would create the directory and the file `lock` at a mistyped path. */
	int r = check_contents(path, error);

	if (r != 0 && r != -EALREADY)
		return r;
	r = folder_open(&folder, path, error);
	if (r == 0) /* An earlier reset may have been killed before its last sync. */
		r = folder_sync(&folder, error);
	if (r == 0) /* Only under the lock is the result final. */
		r = check_contents(path, error);
	if (r == 0)
		r = choose_name(&folder, ret_name, error);
	if (r == 0 && mode != RESET_DRY_RUN)
		r = move_files(&folder, ret_name, mode == RESET_JOIN_ONLY, error);
	if (r == -EALREADY && mode != RESET_DRY_RUN) {
		int marked = set_join_only(&folder, mode == RESET_JOIN_ONLY, error);

		r = marked != 0 ? marked : r;
	}
	folder_close(&folder);
	return r == STORE_FULL ? -ENOSPC : r;
}

int reset_check_finished(const struct folder *folder, struct store_error *error) {
	bool interrupted;
	int r = folder_find(folder, staging, &interrupted, error);

	if (r != 0 || !interrupted)
		return r;
	return failure(error, -ECANCELED, "a reset of %s was interrupted: run `lockd reset` again", folder->path);
}
