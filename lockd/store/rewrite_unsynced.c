/* SPDX-License-Identifier: Apache-2.0 */
#include "rewrite_unsynced.h"

#include "failure.h"
#include "lockd/store/corruption/wal.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

enum { BUFFER_BYTES = 256 << 10 };

static int renewal_copy(int fd, const char *path, uint64_t from, uint64_t to, struct store_error *error) {
	uint8_t *buffer = malloc(BUFFER_BYTES);
	int r = buffer ? 0 : failure(error, -ENOMEM, "out of memory");

	while (r == 0 && from < to) {
		ssize_t n =
			pread(fd, buffer, to - from < BUFFER_BYTES ? (size_t)(to - from) : BUFFER_BYTES, (off_t)from);

		if (n < 0)
			r = failure_read(error, path);
		if (n <= 0)
			break;
		n = pwrite(fd, buffer, (size_t)n, (off_t)from);
		if (n < 0)
			r = failure_errno(error, "write", path);
		else
			from += (uint64_t)n;
	}
	free(buffer);
	return r;
}

int renewal_write(const struct folder *folder, const char *name, uint64_t from, uint64_t to,
		  struct store_error *error) {
	char *path = folder_path(folder, name);
	int fd = path ? openat(folder->fd, name, O_RDWR | O_CLOEXEC | O_NOFOLLOW) : -1, r;

	if (!path)
		return failure(error, -ENOMEM, "out of memory");
	r = fd < 0 ? failure_errno(error, "open", path) : renewal_copy(fd, path, from, to, error);
	if (r == 0 && fdatasync(fd) < 0) {
		(void)failure_errno(error, "sync", path);
		r = -EIO; /* also for a full disk, because the contents on disk are now unknown */
	}
	if (fd >= 0)
		close(fd);
	free(path);
	return r;
}

int renewal_write_wal(const struct folder *folder, const char *name, struct store_error *error) {
	struct wal_facts facts;
	int r = wal_examine(folder, name, &facts, error);

	if (r == 0 && facts.latest_from < facts.latest_to)
		r = renewal_write(folder, name, facts.latest_from, facts.latest_to, error);
	return r == -ELOOP ? 0 : r; /* a symlink marks a file that must not change (lockd/offline/dry_run/twin.h) */
}
