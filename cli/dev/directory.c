/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/dev/directory.h"
#include "cli/base/report.h"
#include "common/system/files.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define LOCK_FILE "in-use"

static int open_lock(const char *directory, int flags) {
	char path[PATH_MAX + sizeof "/" LOCK_FILE];

	(void)snprintf(path, sizeof path, "%s/" LOCK_FILE, directory);
	return open(path, flags | O_RDWR | O_CLOEXEC | O_NOFOLLOW, 0600);
}

/* Its own session protects the cleaner from a SIGKILL to the process group. */
[[noreturn]] static void run_cleaner(const struct dev_directory *directory) {
	int fd = open_lock(directory->path, 0);

	(void)setsid();
	(void)close(directory->lock_fd);
	if (fd >= 0 && flock(fd, LOCK_EX) == 0)
		(void)file_remove_tree(directory->path);
	_exit(0);
}

static int start_cleaner(struct dev_directory *directory) {
	directory->lock_fd = open_lock(directory->path, O_CREAT | O_EXCL);
	if (directory->lock_fd < 0 || flock(directory->lock_fd, LOCK_EX) < 0) {
		report("dev: cannot lock a file in %s: %s; set TMPDIR to a directory on a local disk", directory->path,
		       strerror(errno));
		return EXIT_OTHER;
	}
	directory->cleaner = fork();
	if (directory->cleaner == 0)
		run_cleaner(directory);
	return directory->cleaner < 0 ? report_resource_error("start a process", errno) : 0;
}

int dev_directory_create(struct dev_directory *directory) {
	const char *parent = getenv("TMPDIR");
	int r;

	if (!parent || !*parent)
		parent = "/tmp";
	*directory = (struct dev_directory){.lock_fd = -1};
	errno = ENAMETOOLONG;
	if (snprintf(directory->path, sizeof directory->path, "%s/lockctl-dev.XXXXXX", parent) >= PATH_MAX ||
	    !mkdtemp(directory->path)) {
		report("dev: cannot create a directory in %s: %s; set TMPDIR to a writable directory", parent,
		       strerror(errno));
		return EXIT_OTHER;
	}
	r = start_cleaner(directory);
	if (r)
		dev_directory_remove(directory);
	return r;
}

int dev_directory_add_user(const struct dev_directory *directory, char token[DEV_TOKEN_BYTES]) {
	char path[PATH_MAX + sizeof "/" DEV_USER_FILE];
	unsigned long long bits[2];
	int fd, r;

	if (getrandom(bits, sizeof bits, 0) != sizeof bits)
		return report_resource_error("generate a bearer token", errno);
	(void)snprintf(token, DEV_TOKEN_BYTES, "%016llx%016llx", bits[0], bits[1]);
	(void)snprintf(path, sizeof path, "%s/" DEV_USER_FILE, directory->path);
	fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	r = fd < 0 || dprintf(fd, "user = dev %s\n", token) < 0 ? EXIT_OTHER : 0;
	if (r)
		report("dev: cannot write %s: %s; set TMPDIR to a directory with free space", path, strerror(errno));
	if (fd >= 0)
		(void)close(fd);
	return r;
}

void dev_directory_remove(struct dev_directory *directory) {
	int r = file_remove_tree(directory->path);

	if (r < 0)
		report("dev: cannot remove %s: %s; remove it by hand", directory->path, strerror(-r));
	if (directory->cleaner > 0) {
		(void)kill(directory->cleaner, SIGKILL);
		(void)waitpid(directory->cleaner, NULL, 0);
	}
	if (directory->lock_fd >= 0)
		(void)close(directory->lock_fd);
}
