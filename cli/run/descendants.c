/* SPDX-License-Identifier: Apache-2.0 */
/* Process IDs in this file are those of /proc, which can belong to an outer PID namespace. */
#include "cli/run/descendants.h"
#include "common/system/files.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

enum { FIELD_STATE = 3, FIELD_PARENT = 4, FIELD_SESSION = 6, FIELD_START = 22 }; /* of /proc/PID/stat */
enum { CHILDREN_MAX = 512 };

/* A record of getdents64(2). Not every C library declares it. */
struct directory_entry {
	uint64_t inode, offset;
	unsigned short length;
	unsigned char type;
	char name[];
};

struct process {
	struct process_start start;
	pid_t parent, session;
	bool is_zombie;
	char name[16];
};

struct walk {
	pid_t root; /* 0: the caller */
	struct process_start since;
	bool skips_daemons;
	int signal;       /* 0: none */
	char *text;       /* receives the list; NULL: none */
	size_t text_left; /* bytes, including the terminator */
	int proc_fd;
	pid_t self, session;
	size_t n_running;
};

static bool parse_stat(const char *text, struct process *ret) {
	const char *open = strchr(text, '('), *close = strrchr(text, ')'), *field = close;
	struct process process = {.start.pid = (pid_t)strtol(text, NULL, 10)};

	if (!open || !close)
		return false;
	(void)snprintf(process.name, sizeof process.name, "%.*s", (int)(close - open - 1), open + 1);
	for (int i = FIELD_STATE; i <= FIELD_START; i++) {
		field = strchr(field, ' ');
		if (!field)
			return false;
		field++;
		if (i == FIELD_STATE)
			process.is_zombie = *field == 'Z';
		if (i == FIELD_PARENT)
			process.parent = (pid_t)strtol(field, NULL, 10);
		if (i == FIELD_SESSION)
			process.session = (pid_t)strtol(field, NULL, 10);
	}
	process.start.ticks = strtoull(field, NULL, 10);
	*ret = process;
	return true;
}

static bool read_stat(int directory_fd, const char *path, struct process *ret) {
	char text[1024];

	(void)file_read_small(directory_fd, path, text, sizeof text);
	return parse_stat(text, ret);
}

void descendants_read_file(pid_t pid, const char *name, char *text, size_t n) {
	char path[64];

	(void)snprintf(path, sizeof path, "/proc/%d/%s", (int)pid, name);
	(void)file_read_small(AT_FDCWD, path, text, n);
}

size_t descendants_list_children(pid_t parent, pid_t *children, size_t n_max) {
	char name[32], text[CHILDREN_MAX * sizeof "4194304"];
	size_t n = 0;

	(void)snprintf(name, sizeof name, "task/%d/children", (int)parent);
	descendants_read_file(parent, name, text, sizeof text);
	/* A space follows each complete number. */
	for (char *at = text; n < n_max && strchr(at, ' '); at++)
		children[n++] = (pid_t)strtol(at, &at, 10);
	return n;
}

static bool is_earlier(struct process_start a, struct process_start b) {
	return a.ticks < b.ticks || (a.ticks == b.ticks && a.pid < b.pid);
}

/* Most processes of a host are older than `since`, so their ancestors are not read. */
static bool is_descendant(const struct walk *walk, struct process process) {
	char path[32];

	while (!is_earlier(process.start, walk->since)) {
		if (process.parent == walk->root)
			return true;
		(void)snprintf(path, sizeof path, "%d/stat", (int)process.parent);
		if (!read_stat(walk->proc_fd, path, &process))
			break;
	}
	return false;
}

/* The directory identifies the process even if its ID is reused. Linux before 5.1 and some seccomp filters reject
 * pidfd_send_signal(). */
static void send_signal(const struct walk *walk, int directory_fd, pid_t pid) {
	if (syscall(SYS_pidfd_send_signal, directory_fd, walk->signal, NULL, 0) < 0 && errno != ESRCH &&
	    walk->self == getpid())
		(void)kill(pid, walk->signal);
}

static void append(struct walk *walk, const struct process *process) {
	size_t n = (size_t)snprintf(walk->text, walk->text_left, "%spid %d (%s)", walk->n_running > 0 ? ", " : "",
				    (int)process->start.pid, process->name);

	if (n >= walk->text_left) {
		*walk->text = '\0';
		walk->text = NULL;
		return;
	}
	walk->text += n;
	walk->text_left -= n;
}

/* With hidepid, /proc omits the caller's own processes if they have a file capability or are not dumpable. Their parent
 * still lists them. Their own children are found by a later call, once the caller has inherited them. */
static void visit_hidden_children(struct walk *walk, pid_t parent) {
	pid_t children[CHILDREN_MAX];
	const size_t n = walk->self == getpid() ? descendants_list_children(parent, children, CHILDREN_MAX) : 0;

	for (size_t i = 0; i < n; i++) {
		siginfo_t ended = {0};
		char text[2];

		descendants_read_file(children[i], "stat", text, sizeof text);
		if (*text || (walk->skips_daemons && getsid(children[i]) != walk->session) ||
		    (kill(children[i], walk->signal) < 0 && errno == ESRCH))
			continue;
		if (waitid(P_PID, (id_t)children[i], &ended, WEXITED | WNOHANG | WNOWAIT) == 0 && ended.si_pid != 0)
			continue;
		if (walk->text)
			append(walk, &(struct process){.start.pid = children[i], .name = "hidden"});
		walk->n_running++;
	}
}

static void visit(struct walk *walk, const char *name) {
	int fd = *name >= '1' && *name <= '9' ? openat(walk->proc_fd, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
	struct process process;

	if (fd < 0)
		return;
	if (read_stat(fd, "stat", &process) && (!walk->skips_daemons || process.session == walk->session) &&
	    is_descendant(walk, process)) {
		visit_hidden_children(walk, process.start.pid);
		/* A process is also shown as a zombie if only its first thread has exited. */
		if (walk->signal)
			send_signal(walk, fd, process.start.pid);
		if (walk->text && !process.is_zombie)
			append(walk, &process);
		walk->n_running += !process.is_zombie;
	}
	(void)close(fd);
}

/* opendir() would allocate memory. */
static void visit_all(struct walk *walk) {
	struct process self = {0};
	char entries[8192];
	long n;

	(void)read_stat(AT_FDCWD, "/proc/self/stat", &self);
	walk->self = self.start.pid;
	walk->session = self.session;
	if (!walk->root)
		walk->root = walk->self;
	walk->proc_fd = walk->self > 0 ? open("/proc", O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
	if (walk->proc_fd < 0)
		return;
	visit_hidden_children(walk, walk->root);
	while ((n = syscall(SYS_getdents64, walk->proc_fd, entries, sizeof entries)) > 0) {
		for (long at = 0; at < n;) {
			unsigned short length;

			memcpy(&length, entries + at + offsetof(struct directory_entry, length), sizeof length);
			visit(walk, entries + at + offsetof(struct directory_entry, name));
			at += length;
		}
	}
	(void)close(walk->proc_fd);
}

struct process_start descendants_own_start(void) {
	struct process self = {0};

	(void)read_stat(AT_FDCWD, "/proc/self/stat", &self);
	return self.start;
}

size_t descendants_signal(struct process_start since, int signal) {
	struct walk walk = {.since = since, .signal = signal};

	visit_all(&walk);
	return walk.n_running;
}

size_t descendants_in_session(struct process_start root, int signal, char *text, size_t n) {
	struct walk walk = {.root = root.pid, .skips_daemons = true, .signal = signal, .text = text, .text_left = n};

	walk.since.ticks = root.ticks;
	*text = '\0';
	visit_all(&walk);
	return walk.n_running;
}

void descendants_describe(struct process_start since, char *text, size_t n) {
	struct walk walk = {.since = since, .text = text, .text_left = n};

	*text = '\0';
	visit_all(&walk);
}
