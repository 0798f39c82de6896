/* SPDX-License-Identifier: Apache-2.0 */
/* Maps a local user ID to the principal that access rules use for it. */
#ifndef LOCKD_IO_USER_H
#define LOCKD_IO_USER_H

#include <sys/types.h>

enum { USER_PRINCIPAL_BYTES_MAX = 64 }; /* with the zero at the end */

/* "user:NAME" by /etc/passwd, "user:UID" of one who does not stand there. Empty: nobody can say who it is, for that is what
 * the kernel calls all users whom a container does not know. */
void user_name_principal(uid_t uid, char ret[USER_PRINCIPAL_BYTES_MAX]);

#endif
