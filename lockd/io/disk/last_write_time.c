/* SPDX-License-Identifier: Apache-2.0 */
#include "last_write_time.h"

#include "api/bytes.h"
#include "common/system/files.h"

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

static uint64_t read_clock_id(void) {
	char text[256];
	size_t n = file_read_small(AT_FDCWD, "/proc/sys/kernel/random/boot_id", text, sizeof text);

	if (n == 0)
		return 0;
	n += file_read_small(AT_FDCWD, "/proc/self/timens_offsets", text + n, sizeof text - n);
	return XXH3_64bits(text, n) | 1;
}

void write_time_load(struct write_time *file, int directory) {
	uint8_t bytes[WRITE_TIME_BYTES + 1] = {0};

	*file = (struct write_time){.directory = directory, .clock_id = read_clock_id()};
	if (file->clock_id != 0 && file_read_small(directory, name, (char *)bytes, sizeof bytes) == WRITE_TIME_BYTES &&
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
