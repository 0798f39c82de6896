/* SPDX-License-Identifier: Apache-2.0 */
#include "owner.h"

#include "lockd/store/failure.h"

#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <linux/capability.h>
#include <stdio.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

/* Returns false if the owner is root, or if the path is unusable, which the command itself reports. */
static bool find_owner(const char *data, struct stat *ret) {
	char path[PATH_MAX];

	if (stat(data, ret) < 0) {
		(void)snprintf(path, sizeof path, "%s", data);
		return stat(dirname(path), ret) == 0 && ret->st_uid != 0;
	}
	/* A volume can belong to root and be writable for the node's group. */
	(void)snprintf(path, sizeof path, "%s/lock", data);
	return ret->st_uid != 0 || (lstat(path, ret) == 0 && ret->st_uid != 0);
}

/* setuid() would not do: the service's user cannot enter /var/lib/private from outside the service. setfsuid() drops
 * the capabilities that override file permissions, so they are raised again. */
int owner_adopt(const char *data, struct store_error *error) {
	struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
	struct __user_cap_data_struct capabilities[_LINUX_CAPABILITY_U32S_3] = {0};
	struct stat owner;

	if (geteuid() != 0 || !find_owner(data, &owner))
		return 0;
	if (syscall(SYS_capget, &header, capabilities) < 0)
		return failure_errno(error, "read the capabilities needed to write to", data);
	(void)setfsgid(owner.st_gid);
	(void)setfsuid(owner.st_uid);
	/* These calls report no errors. They return the previous ID, so a second call shows the effect of the first. */
	if ((uid_t)setfsuid(owner.st_uid) != owner.st_uid)
		return failure(error, -EPERM, "cannot create files in %s as its owner: run the command as user %u",
			       data, (unsigned)owner.st_uid);
	if (syscall(SYS_capset, &header, capabilities) < 0)
		return failure_errno(error, "keep the capabilities needed to write to", data);
	return 0;
}
