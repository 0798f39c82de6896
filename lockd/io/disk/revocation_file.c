/* SPDX-License-Identifier: Apache-2.0 */
#include "revocation_file.h"

#include "common/system/files.h"
#include "lockd/io/logging/fatal.h"
#include "lockd/store/folder.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

static int read_all(int fd, struct buffer *ret) {
	struct buffer pem = {0};
	struct stat file;
	ssize_t n;

	if (fstat(fd, &file) < 0)
		return -errno;
	pem.max = (size_t)MIN(file.st_size, TLS_UNION_BYTES_MAX);
	pem.bytes = fatal_alloc(pem.max + 1);
	while ((n = read(fd, pem.bytes + pem.n, pem.max - pem.n)) > 0)
		pem.n += (size_t)n;
	if (n < 0) {
		int r = -errno;

		free(pem.bytes);
		return r;
	}
	*ret = pem;
	return 0;
}

int revocation_file_read(const char *directory, struct buffer *ret) {
	char path[PATH_MAX];
	int fd, r;

	(void)snprintf(path, sizeof path, "%s/" FOLDER_REVOCATIONS, directory);
	fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
	if (fd < 0 && errno != ENOENT)
		return -errno;
	if (fd < 0) {
		*ret = (struct buffer){0};
		return 0;
	}
	r = read_all(fd, ret);
	(void)close(fd);
	return r;
}

static int replace(int directory, const struct buffer *pem) {
	int fd = openat(directory, FOLDER_REVOCATIONS_NEW, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
	int r;

	if (fd < 0)
		return -errno;
	r = file_write_all(fd, pem->bytes, pem->n);
	if (r == 0 && fsync(fd) < 0)
		r = -errno;
	(void)close(fd); /* fsync() has reported any error */
	if (r == 0 && renameat(directory, FOLDER_REVOCATIONS_NEW, directory, FOLDER_REVOCATIONS) < 0)
		r = -errno;
	if (r < 0)
		(void)unlinkat(directory, FOLDER_REVOCATIONS_NEW, 0); /* only frees space */
	return r;
}

int revocation_file_write(const char *directory, const struct buffer *pem) {
	int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC), r;

	if (fd < 0)
		return -errno;
	if (pem->n > 0)
		r = replace(fd, pem);
	else
		r = unlinkat(fd, FOLDER_REVOCATIONS, 0) < 0 && errno != ENOENT ? -errno : 0;
	if (r == 0 && fsync(fd) < 0)
		r = -errno;
	(void)close(fd);
	return r;
}
