/* SPDX-License-Identifier: Apache-2.0 */
/* Finds and reads lockctl.conf for lockctl, the gateways and the library: first the user's file, which is in
 * $XDG_CONFIG_HOME/lockd or ~/.config/lockd, then the system's. */
#ifndef COMMON_DISCOVERY_CLIENT_FILE_H
#define COMMON_DISCOVERY_CLIENT_FILE_H

#include <limits.h>
#include <sys/types.h>

#define CLIENT_FILE_SYSTEM "/etc/lockd/lockctl.conf"

enum { CLIENT_FILE_BYTES_MAX = 64 << 10 };

struct client_file_endpoints {
	char *list;                 /* the caller frees it; NULL: no file has endpoints */
	char path[PATH_MAX];        /* of the file that was read last */
	char fault[PATH_MAX + 192]; /* "PATH:LINE: CAUSE" or "cannot read PATH: CAUSE" */
};

/* Returns false if the user has no configuration directory. With `if_accessible`, also if this process cannot enter it:
 * a service that has given up its privileges often keeps the HOME of root. */
bool client_file_find_user_path(bool if_accessible, char ret[PATH_MAX]);

/* `text` has space for CLIENT_FILE_BYTES_MAX + 1 bytes. Returns the size, 0 if there is no file, or a negative errno. */
ssize_t client_file_read(const char *path, char *text);

/* Takes the endpoints of the first file that has any. Returns 0, -ENOMEM, or -EINVAL with a fault. A file that cannot
 * be read or parsed is an error, because the client would otherwise take its locks in another cluster. */
int client_file_find_endpoints(bool if_accessible, struct client_file_endpoints *ret);

#endif
