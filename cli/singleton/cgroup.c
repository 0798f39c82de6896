/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/singleton/cgroup.h"

#include "common/system/files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { KILL_INTERVAL_MS = 2 };

bool cgroup_find(const char *name, char ret_directory[PATH_MAX]) {
	static const char *const mounts[] = {"/sys/fs/cgroup", "/sys/fs/cgroup/unified", "/sys/fs/cgroup/systemd"};
	char path[PATH_MAX];

	/* The root group would contain every process of the host. */
	if (name[0] != '/' || !name[1])
		return false;
	for (size_t i = 0; i < sizeof mounts / sizeof *mounts; i++) {
		if (snprintf(path, sizeof path, "%s%s/cgroup.procs", mounts[i], name) >= PATH_MAX || access(path, R_OK))
			continue;
		(void)snprintf(ret_directory, PATH_MAX, "%s%s", mounts[i], name);
		return true;
	}
	return false;
}

static bool join(const char *directory, const char *name, char path[PATH_MAX]) {
	errno = ENAMETOOLONG;
	return snprintf(path, PATH_MAX, "%s/%s", directory, name) < PATH_MAX;
}

bool cgroup_visit(const char *directory, cgroup_visit_fn *visit, void *user) {
	char path[PATH_MAX], line[32];
	FILE *processes = join(directory, "cgroup.procs", path) ? fopen(path, "re") : NULL;
	const struct dirent *entry;
	bool complete = true;
	DIR *entries;

	if (!processes)
		return errno == ENOENT || errno == ENODEV;
	while (fgets(line, sizeof line, processes)) {
		long pid = strtol(line, NULL, 10);

		if (pid > 0)
			visit(user, (pid_t)pid);
		else /* A process of another PID namespace is listed as 0. */
			complete = false;
	}
	(void)fclose(processes);

	entries = opendir(directory);
	if (!entries)
		return complete && errno == ENOENT;
	while ((entry = readdir(entries)))
		if (entry->d_type == DT_DIR && strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
			complete &= join(directory, entry->d_name, path) && cgroup_visit(path, visit, user);
	(void)closedir(entries);
	return complete;
}

static void note_process(void *found, pid_t pid) {
	(void)pid;
	*(bool *)found = true;
}

static void kill_process(void *user, pid_t pid) {
	(void)user;
	(void)kill(pid, SIGKILL);
}

bool cgroup_is_empty(const char *directory) {
	char path[PATH_MAX], events[256] = "";
	bool found = false;

	/* Unlike cgroup.procs, this file of cgroup v2 counts an exiting process until it has closed its files. */
	if (join(directory, "cgroup.events", path))
		(void)file_read_small(AT_FDCWD, path, events, sizeof events);
	return !strstr(events, "populated 1") && cgroup_visit(directory, note_process, &found) && !found;
}

void cgroup_send_kill(const char *directory) {
	char path[PATH_MAX];
	/* Since Linux 5.14, one write kills the whole group, even while its processes fork. */
	int fd = join(directory, "cgroup.kill", path) ? open(path, O_WRONLY | O_CLOEXEC) : -1;

	if (fd < 0 || write(fd, "1", 1) != 1)
		(void)cgroup_visit(directory, kill_process, NULL);
	if (fd >= 0)
		(void)close(fd);
}

void cgroup_kill(const char *directory) {
	while (!cgroup_is_empty(directory)) {
		cgroup_send_kill(directory);
		(void)poll(NULL, 0, KILL_INTERVAL_MS);
	}
}
