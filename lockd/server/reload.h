/* SPDX-License-Identifier: Apache-2.0 */
/* Reloads settings on SIGHUP, and TLS files when they change. Only the main thread uses this module. */
#ifndef LOCKD_SERVER_RELOAD_H
#define LOCKD_SERVER_RELOAD_H

#include "lockd/server/config/config.h"
#include "lockd/server/monitoring/tls_expiry.h"
#include "loop.h"

#include <sys/stat.h>

enum { RELOAD_POLL_SECONDS = 1, RELOAD_FILES = 4 };

struct reload {
	struct config *running;
	/* `running` with the TLS settings that were last configured, even if they were rejected. */
	struct config wanted;
	struct config next; /* the last valid configuration, which a restart would use */
	bool rejected;      /* the last SIGHUP has found an invalid one */
	/* The TLS files of `wanted` at the last attempt to load them, and at the last poll. */
	struct stat loaded[RELOAD_FILES], seen[RELOAD_FILES];
	struct loop_error error; /* of the last attempt; empty if it succeeded */
	unsigned polls;          /* since the last attempt */
	struct tls_expiry expiry;
};

/* Call before the node first reads its TLS files, so that no change is missed. Borrows and updates *running. */
void reload_init(struct reload *reload, struct config *running);
/* Parses the file and the flags again, and applies the log level and the TLS settings and files. Other changes are
 * logged and need a restart. An invalid configuration changes nothing. */
void reload_config(struct reload *reload, int argc, char *const argv[], struct loop *loop);
/* Returns true if reload_poll() must be called every RELOAD_POLL_SECONDS. */
bool reload_polls(const struct reload *reload);
/* Loads TLS files that have changed, and warns of their expiry. */
void reload_poll(struct reload *reload, struct loop *loop);

#endif
