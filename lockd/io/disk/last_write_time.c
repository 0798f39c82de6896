/* SPDX-License-Identifier: Apache-2.0 */
#include "last_write_time.h"

#include "api/bytes.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>
#include <xxhash.h>

enum {
	/* The stored time is this far in the future, so most log writes need no update. */
	WRITE_TIME_AHEAD_US = 250 * 1000,
	/* The time, and its checksum seeded with the clock id. */
	WRITE_TIME_BYTES = 2 * sizeof(uint64_t),
};

static const char name[] = "write-time";

/* Returns 0 if the file cannot be read. */
static size_t read_file(int directory, const char *path, uint8_t *bytes, size_t max) {
	int fd = openat(directory, path, O_RDONLY | O_CLOEXEC);
	ssize_t n = fd < 0 ? 0 : read(fd, bytes, max);

	if (fd >= 0)
		(void)close(fd);
	return n > 0 ? (size_t)n : 0;
}

static uint64_t read_clock_id(void) {
	uint8_t text[256];
	size_t n = read_file(AT_FDCWD, "/proc/sys/kernel/random/boot_id", text, sizeof text);

	if (n == 0)
		return 0;
	n += read_file(AT_FDCWD, "/proc/self/timens_offsets", text + n, sizeof text - n);
	return XXH3_64bits(text, n) | 1;
}

void write_time_load(struct write_time *file, int directory) {
	uint8_t bytes[WRITE_TIME_BYTES] = {0};

	*file = (struct write_time){.directory = directory, .clock_id = read_clock_id()};
	if (file->clock_id != 0 && read_file(directory, name, bytes, sizeof bytes) == sizeof bytes &&
	    bytes_get_u64(bytes + sizeof(uint64_t)) == XXH3_64bits_withSeed(bytes, sizeof(uint64_t), file->clock_id))
		file->until = bytes_get_u64(bytes);
}

int write_time_advance(struct write_time *file, raft_usec now) {
	uint8_t bytes[WRITE_TIME_BYTES];
	bool written;
	int fd;

	if (now <= file->until)
		return 0;
	file->until = now + WRITE_TIME_AHEAD_US;
	bytes_put_u64(bytes, file->until);
	bytes_put_u64(bytes + sizeof(uint64_t), XXH3_64bits_withSeed(bytes, sizeof(uint64_t), file->clock_id));

	fd = openat(file->directory, name, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	written = fd >= 0 && write(fd, bytes, sizeof bytes) == (ssize_t)sizeof bytes;
	if (fd >= 0)
		(void)close(fd);
	return written || unlinkat(file->directory, name, 0) == 0 || errno == ENOENT ? 0 : -errno;
}
