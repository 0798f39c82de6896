/* SPDX-License-Identifier: Apache-2.0 */
/* Runs a command under a lock's fencing token, unless a higher token for that lock has already been seen.
 *
 *   lockctl lock NAME -- fenced FENCE COMMAND…
 *
 * FENCE is a file, one per lock, stored with the files that the command reads and changes. It records the highest
 * token. It stays locked until the command exits, so that no other holder can run between the check and the change. The
 * exit status is the command's, or 79 if the token is refused (as lockctl reports a lost lock), 64 for a usage error,
 * and 1 if FENCE cannot be used. */
#include <fcntl.h>
#include <lockd/fence.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

int main(int argc, char **argv) {
	const char *token = getenv("LOCKD_TOKEN");
	struct lockd_fence fence = {0};
	char *end = NULL;
	uint64_t mine = token ? strtoull(token, &end, 10) : 0;
	ssize_t size;
	int fd;

	if (argc < 3 || mine == 0 || *end != '\0') {
		fprintf(stderr, "usage: lockctl lock NAME -- fenced FENCE COMMAND…\n");
		return 64;
	}
	/* O_CLOEXEC is omitted, so that the command inherits the descriptor and its flock() lock. */
	fd = open(argv[1], O_RDWR | O_CREAT, 0666);
	if (fd < 0 || flock(fd, LOCK_EX) != 0 || (size = pread(fd, &fence, sizeof fence, 0)) < 0) {
		perror(argv[1]);
		return 1;
	}
	if (size != 0 && size != sizeof fence) {
		fprintf(stderr, "fenced: %s is not a fence file; specify a file that does not exist yet\n", argv[1]);
		return 1;
	}
	if (!lockd_fence_admit(&fence, mine)) {
		fprintf(stderr, "fenced: refused: a greater token than %s has been seen\n", token);
		return 79;
	}
	/* Store the token first, so that older holders are refused even if the command fails partway. */
	if (pwrite(fd, &fence, sizeof fence, 0) != sizeof fence || fdatasync(fd) != 0) {
		perror(argv[1]);
		return 1;
	}
	execvp(argv[2], argv + 2);
	perror(argv[2]);
	return 127;
}
