/* SPDX-License-Identifier: Apache-2.0 */
/* sync-delay FILE COMMAND...: runs a command and delays each of its fsync and fdatasync calls by the number of
 * milliseconds in FILE. The file is read again while a call waits, so a smaller number ends a stall.
 *
 * The calls are intercepted with seccomp, which also works for Go programs and slows no other system call. This needs
 * Linux 5.5. */
#include "bench/load/common/latency.h"

#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <pthread.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

enum { POLL_US = 5000, EXIT_USAGE = 64, EXIT_SIGNALLED = 128 };

static const char *delay_file;
static int listener;

[[noreturn]] static void fail(const char *what) {
	(void)fputs("sync-delay: ", stderr);
	perror(what);
	_exit(EXIT_FAILURE);
}

static long read_delay_ms(void) {
	FILE *file = fopen(delay_file, "re");
	char text[32] = "";

	if (!file || (!fgets(text, sizeof text, file) && ferror(file)))
		fail(delay_file);
	(void)fclose(file);
	return strtol(text, NULL, 10);
}

static void *delay_call(void *argument) {
	struct seccomp_notif *call = argument;
	struct seccomp_notif_resp response = {.id = call->id, .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE};
	int64_t began_ns = latency_now_ns();

	while ((latency_now_ns() - began_ns) / 1000000 < read_delay_ms())
		(void)usleep(POLL_US);
	/* ENOENT: the caller was interrupted or killed. */
	if (ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &response) < 0 && errno != ENOENT)
		fail("resuming a call");
	free(call);
	return NULL;
}

/* Each call has its own thread, so that concurrent calls are delayed in parallel. */
static void *receive_calls(void *unused) {
	(void)unused;
	for (;;) {
		struct seccomp_notif *call = calloc(1, sizeof *call);
		pthread_t thread;

		if (!call)
			fail("allocating memory");
		while (ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, call) < 0)
			if (errno != EINTR && errno != ENOENT)
				fail("receiving a call");
		errno = pthread_create(&thread, NULL, delay_call, call);
		if (errno != 0)
			fail("starting a thread");
		(void)pthread_detach(thread);
	}
	return NULL;
}

/* The filter also applies to this process, which never syncs. */
static void install_filter(void) {
	struct sock_filter instructions[] = {
		BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fsync, 2, 0),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fdatasync, 1, 0),
		BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
		BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
	};
	struct sock_fprog program = {.len = sizeof instructions / sizeof *instructions, .filter = instructions};

	if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0)
		fail("setting no_new_privs");
	listener = (int)syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_NEW_LISTENER, &program);
	if (listener < 0)
		fail("installing the seccomp filter, which needs Linux 5.5");
}

int main(int argc, char **argv) {
	pthread_t receiver;
	pid_t child;
	int status;

	if (argc < 3) {
		(void)fputs("usage: sync-delay FILE COMMAND...\n", stderr);
		return EXIT_USAGE;
	}
	delay_file = argv[1];
	(void)read_delay_ms(); /* Fails early if the file is missing. */
	install_filter();
	child = fork();
	if (child < 0)
		fail("fork");
	if (child == 0) {
		if (prctl(PR_SET_PDEATHSIG, SIGKILL) == 0)
			execvp(argv[2], argv + 2);
		fail(argv[2]);
	}
	errno = pthread_create(&receiver, NULL, receive_calls, NULL);
	if (errno != 0)
		fail("starting a thread");
	if (waitpid(child, &status, 0) < 0)
		fail("waitpid");
	_exit(WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_SIGNALLED + WTERMSIG(status));
}
