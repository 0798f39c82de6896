/* SPDX-License-Identifier: Apache-2.0 */
/* /etc/passwd is read again for each connection, which takes about 20 µs. The system's name service could take seconds
 * if it uses the network, and the event loop iteration that accepts a connection must not block. */
#include "local_user.h"

#include <pthread.h>
#include <pwd.h>
#include <stdio.h>

enum {
	UID_UNMAPPED = 65534, /* /proc/sys/kernel/overflowuid */
};

/* Protects the static result of fgetpwent(). musl has no fgetpwent_r(). */
static pthread_mutex_t entry_lock = PTHREAD_MUTEX_INITIALIZER;

void user_name_principal(uid_t uid, char ret[USER_PRINCIPAL_BYTES_MAX]) {
	const struct passwd *found;
	FILE *users;

	ret[0] = '\0';
	if (uid == UID_UNMAPPED)
		return;
	snprintf(ret, USER_PRINCIPAL_BYTES_MAX, "user:%u", (unsigned)uid);
	users = fopen("/etc/passwd", "re");
	if (!users)
		return;
	pthread_mutex_lock(&entry_lock);
	while ((found = fgetpwent(users)) && found->pw_uid != uid)
		;
	/* A truncated name could be that of another user. */
	if (found && snprintf(NULL, 0, "user:%s", found->pw_name) < USER_PRINCIPAL_BYTES_MAX)
		snprintf(ret, USER_PRINCIPAL_BYTES_MAX, "user:%s", found->pw_name);
	pthread_mutex_unlock(&entry_lock);
	fclose(users);
}
