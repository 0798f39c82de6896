/* SPDX-License-Identifier: Apache-2.0 */
/* Counts in a file under a lock, and checks the token as the protected resource would.
 *
 *   counter --endpoints E --lock NAME --file FILE --times N [--id TAG]
 *
 * FILE holds "value token": the resource and its fence, changed together. Each of the N increments acquires the lock,
 * refuses to write with a token older than the file's, writes value + 1 with its own token, and releases. For each it
 * prints "milliseconds token value", the time on CLOCK_MONOTONIC. A lost session is replaced by another one; leader
 * changes only take time. Exit status: 0 all done, 1 the cluster or the file failed, 2 usage, 3 the file has a greater
 * token. */
#include <errno.h>
#include <fcntl.h>
#include <getopt.h>
#include <libgen.h>
#include <lockd/fence.h>
#include <lockd/lockd.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <time.h>
#include <unistd.h>

enum {
	EXIT_FENCED = 3,
	HOLD_US = 1000,
};

static struct {
	const char *endpoints, *lock, *file, *id;
	long times;
} options = {.id = "counter"};

/* ---- The resource: a value and its fence, in one file ----------------------------------------------------------- */

struct resource {
	unsigned long long value;
	struct lockd_fence fence;
};

static bool resource_read(struct resource *ret) {
	FILE *file = fopen(options.file, "r");
	unsigned long long value = 0, token = 0;
	bool ok = true;

	if (!file && errno != ENOENT)
		return perror(options.file), false;
	if (file) {
		ok = fscanf(file, "%llu %llu", &value, &token) == 2;
		fclose(file);
	}
	if (!ok)
		return fprintf(stderr, "counter: %s: not \"value token\"\n", options.file), false;
	*ret = (struct resource){.value = value, .fence = {.token_max = token}};
	return true;
}

/* From the check of the token until the write nobody else may be at the file, were this process to stand still in between. The
 * lock is that of the folder, since the file is replaced. Closing the descriptor gives it back; -1: not locked. */
static int resource_lock(void) {
	char path[4096];
	int fd;

	if ((size_t)snprintf(path, sizeof path, "%s", options.file) >= sizeof path)
		return fprintf(stderr, "counter: the file's name is too long\n"), -1;
	fd = open(dirname(path), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd >= 0 && flock(fd, LOCK_EX) == 0)
		return fd;
	perror(options.file);
	if (fd >= 0)
		close(fd);
	return -1;
}

/* By rename: a reader sees the old pair or the new one. */
static bool resource_write(const struct resource *resource) {
	char path[4096];
	FILE *file;
	bool ok;

	if ((size_t)snprintf(path, sizeof path, "%s.%ld", options.file, (long)getpid()) >= sizeof path)
		return fprintf(stderr, "counter: the file's name is too long\n"), false;
	file = fopen(path, "w");
	if (!file)
		return perror(path), false;
	ok = fprintf(file, "%llu %llu\n", resource->value, (unsigned long long)resource->fence.token_max) > 0;
	ok = fclose(file) == 0 && ok;
	if (!ok || rename(path, options.file) != 0)
		return perror(path), false;
	return true;
}

static unsigned long long now_ms(void) {
	struct timespec ts;

	(void)clock_gettime(CLOCK_MONOTONIC, &ts);
	return (unsigned long long)ts.tv_sec * 1000 + (unsigned long long)ts.tv_nsec / 1000000;
}

/* Adds one under the token. Exit status. */
static int add_one(uint64_t token) {
	struct resource resource;

	if (!resource_read(&resource))
		return EXIT_FAILURE;
	if (!lockd_fence_admit(&resource.fence, token)) {
		fprintf(stderr, "counter: %s: refused: token %llu is older than %llu\n", options.id,
			(unsigned long long)token, (unsigned long long)resource.fence.token_max);
		return EXIT_FENCED;
	}
	resource.value++;
	if (!resource_write(&resource))
		return EXIT_FAILURE;
	printf("%llu %llu %llu\n", now_ms(), (unsigned long long)token, resource.value);
	return EXIT_SUCCESS;
}

static int increment(uint64_t token) {
	int fd = resource_lock(), r;

	if (fd < 0)
		return EXIT_FAILURE;
	r = add_one(token);
	close(fd);
	if (r == EXIT_SUCCESS)
		usleep(HOLD_US);
	return r;
}

/* ---- The holder ------------------------------------------------------------------------------------------------- */

struct progress {
	long done;
	int exit_status;
};

static int count_once(void *user, struct lockd_hold *hold) {
	struct progress *progress = user;

	/* If the process is paused after this check, only the token protects the file. */
	if (lockd_hold_signal(hold) >= LOCKD_SIGNAL_LOST)
		return 0;
	progress->exit_status = increment(lockd_hold_token(hold, NULL));
	progress->done++;
	return 0;
}

static int run(struct lockd_client *client) {
	const struct lockd_run_options run_options = {
		.size = sizeof run_options, .value = options.id, .label = options.id};
	struct progress progress = {0};
	char reason[512];

	while (progress.exit_status == EXIT_SUCCESS && progress.done < options.times) {
		int result = lockd_run(client, options.lock, LOCKD_FOREVER, &run_options, count_once, &progress);

		/* A write that the fence has admitted counts even if the lock was lost. */
		if (result == LOCKD_OK || result == LOCKD_SESSION_EXPIRED || result == LOCKD_NOT_HOLDER)
			continue;
		lockd_last_error(client, reason, sizeof reason);
		fprintf(stderr, "counter: %s: %s: %s (%s)\n", options.id, options.lock, lockd_status_text(result),
			reason);
		return EXIT_FAILURE;
	}
	return progress.exit_status;
}

static bool parse(int argc, char **argv) {
	static const struct option names[] = {
		{"endpoints", required_argument, NULL, 'e'}, {"lock", required_argument, NULL, 'l'},
		{"file", required_argument, NULL, 'f'},      {"times", required_argument, NULL, 'n'},
		{"id", required_argument, NULL, 'i'},        {0},
	};
	char *end = NULL;
	int c;

	while ((c = getopt_long(argc, argv, "", names, NULL)) != -1) {
		switch (c) {
		case 'e': options.endpoints = optarg; break;
		case 'l': options.lock = optarg; break;
		case 'f': options.file = optarg; break;
		case 'n': options.times = strtol(optarg, &end, 10); break;
		case 'i': options.id = optarg; break;
		default: return false;
		}
	}
	return options.lock && options.file && end && *end == '\0' && options.times > 0 && optind == argc;
}

int main(int argc, char **argv) {
	struct lockd_client *client;
	int r;

	if (!parse(argc, argv))
		return fprintf(stderr, "usage: counter --endpoints E --lock NAME --file FILE --times N [--id TAG]\n"),
		       2;
	setvbuf(stdout, NULL, _IOLBF, 0);
	if (lockd_open(&(struct lockd_options){.endpoints = options.endpoints, .owner = options.id}, &client) !=
	    LOCKD_OK)
		return fprintf(stderr, "counter: malformed endpoints\n"), 2;
	r = run(client);
	lockd_close(client);
	return r;
}
