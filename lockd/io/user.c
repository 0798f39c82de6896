/* SPDX-License-Identifier: Apache-2.0 */
/* /etc/passwd is read again for each connection, which takes about 20 µs. The system's name service could take seconds
 * if it uses the network, and the event loop iteration that accepts a connection must not block. */
#include "user.h"

#include <pwd.h>
#include <stdio.h>

enum {
	UID_UNMAPPED = 65534, /* /proc/sys/kernel/overflowuid */
	LINE_BYTES_MAX = 4096,
};

void user_name_principal(uid_t uid, char ret[USER_PRINCIPAL_BYTES_MAX]) {
	struct passwd line, *found = NULL;
	char buffer[LINE_BYTES_MAX];
	FILE *users;

	ret[0] = '\0';
	if (uid == UID_UNMAPPED)
		return;
	snprintf(ret, USER_PRINCIPAL_BYTES_MAX, "user:%u", (unsigned)uid);
	users = fopen("/etc/passwd", "re");
	if (!users)
		return;
	while (fgetpwent_r(users, &line, buffer, sizeof buffer, &found) == 0 && found->pw_uid != uid)
		;
	/* A name that does not fit would be another one's. */
	if (found && found->pw_uid == uid && snprintf(NULL, 0, "user:%s", line.pw_name) < USER_PRINCIPAL_BYTES_MAX)
		snprintf(ret, USER_PRINCIPAL_BYTES_MAX, "user:%s", line.pw_name);
	fclose(users);
}
