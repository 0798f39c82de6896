/* SPDX-License-Identifier: Apache-2.0 */
/* Maps a local user ID to the principal that access rules use for it. */
#ifndef LOCKD_IO_LOCAL_USER_H
#define LOCKD_IO_LOCAL_USER_H

#include <sys/types.h>

enum { USER_PRINCIPAL_BYTES_MAX = 64 }; /* including the terminating NUL */

/* Writes "user:NAME" from /etc/passwd, or "user:UID" if the user is not listed there. Writes an empty string for the
 * overflow UID, which identifies no user: the kernel reports it for all users that are not mapped into a container. */
void user_name_principal(uid_t uid, char ret[USER_PRINCIPAL_BYTES_MAX]);

#endif
