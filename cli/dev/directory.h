/* SPDX-License-Identifier: Apache-2.0 */
/* The temporary directory of `lockctl dev`. A file in it is locked while any process of the run exists. A cleaner
 * process waits for that lock, and removes the directory if lockctl was killed. */
#ifndef CLI_DEV_DIRECTORY_H
#define CLI_DEV_DIRECTORY_H

#include <limits.h>
#include <sys/types.h>

#define DEV_USER_FILE "users"
enum { DEV_TOKEN_BYTES = 33 };

struct dev_directory {
	char path[PATH_MAX];
	int lock_fd;   /* closed on exec; a program that writes to the directory must inherit it */
	pid_t cleaner; /* 0 after it was reaped */
};

/* Creates the directory in $TMPDIR or /tmp. Returns 0, or an exit status after a message. */
int dev_directory_create(struct dev_directory *directory);

/* Writes the gateways' user file with a random bearer token. Returns 0, or an exit status after a message. */
int dev_directory_add_user(const struct dev_directory *directory, char token[DEV_TOKEN_BYTES]);

/* Removes the directory and ends the cleaner. */
void dev_directory_remove(struct dev_directory *directory);

#endif
