/* SPDX-License-Identifier: Apache-2.0 */
#include "common/system/files.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

size_t file_read_small(int directory, const char *path, char *text, size_t size) {
	int fd = openat(directory, path, O_RDONLY | O_CLOEXEC);
	ssize_t n = fd < 0 ? 0 : read(fd, text, size - 1);

	if (fd >= 0)
		(void)close(fd);
	text[n > 0 ? n : 0] = '\0';
	return n > 0 ? (size_t)n : 0;
}

int file_write_all(int fd, const void *bytes, size_t n) {
	for (size_t done = 0; done < n;) {
		ssize_t written = write(fd, (const char *)bytes + done, n - done);

		if (written > 0)
			done += (size_t)written;
		else if (written == 0)
			return -EIO;
		else if (errno == EAGAIN)
			(void)poll(&(struct pollfd){.fd = fd, .events = POLLOUT}, 1, -1);
		else if (errno != EINTR)
			return -errno;
	}
	return 0;
}

static int remove_entry(const char *path, const struct stat *, int, struct FTW *) {
	return remove(path) == 0 || errno == ENOENT ? 0 : -1;
}

int file_remove_tree(const char *path) {
	enum { DESCRIPTORS_MAX = 8 };

	return nftw(path, remove_entry, DESCRIPTORS_MAX, FTW_DEPTH | FTW_PHYS) == 0 || errno == ENOENT ? 0 : -errno;
}
