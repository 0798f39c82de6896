/* SPDX-License-Identifier: Apache-2.0 */
/* The node or a gateway as a child of `lockctl dev`. Its log tells its address and when it is ready. It has its own
 * session, so it outlasts a ^C while the command releases its locks. The kernel kills it when lockctl ends. */
#ifndef CLI_DEV_SERVICE_H
#define CLI_DEV_SERVICE_H

#include "cli/dev/directory.h"

#include <stddef.h>

enum dev_service_kind { DEV_NODE, DEV_WEB, DEV_REDIS, DEV_SERVICES };

struct dev_service {
	enum dev_service_kind kind;
	char path[PATH_MAX];
	pid_t pid;        /* 0: not started, or reaped */
	int log_fd;       /* -1: not started, or closed */
	char line[2048];  /* the incomplete last line of the log */
	size_t n_line;    /* less than sizeof line */
	char address[96]; /* HOST:PORT of the node, URL of a gateway; empty until the service listens */
	char listen[320]; /* the requested HOST:PORT */
	bool ready;
	bool cannot_listen;
};

struct dev_service_options {
	const struct dev_directory *directory;
	const char *endpoint; /* of the node, for a gateway */
	bool free_port;       /* instead of the program's default port */
	const char *listen;   /* HOST:PORT of lockd-web, whose host lockd-redis shares; NULL: the default */
	bool has_user;        /* the directory contains DEV_USER_FILE */
};

/* Finds the program that was built or installed with lockctl. Returns 0, or an exit status after a message. */
int dev_service_init(struct dev_service *service, enum dev_service_kind kind);

/* Returns 0, or an exit status after a message. */
int dev_service_start(struct dev_service *service, const struct dev_service_options *options);

/* Reads the log without waiting, and repeats its warnings and errors on standard error. */
void dev_service_read_log(struct dev_service *service);

/* Reports that the process has ended with this status of waitpid(). */
void dev_service_report_exit(struct dev_service *service, int status, bool has_listen_option);

/* Kills the process, if any, and waits for it. */
void dev_service_stop(struct dev_service *service);

#endif
