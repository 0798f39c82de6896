/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/base/user_connection.h"
#include "gateways/base/cluster_files.h"
#include "gateways/base/user_record.h"
#include "tls/tls.h"

static struct cluster_files *files_of(const struct user *user) {
	return user_handle_of(user)->record->files;
}

bool user_has_own_principal(const struct user *user) {
	bool has_identity;

	if (!user->name || !files_of(user))
		return false;
	has_identity = cluster_files_lock_identity(files_of(user)) != NULL;
	cluster_files_unlock_identity();
	return has_identity;
}

struct tls *user_dial(const struct user *user, const char *address) {
	struct tls *tls = tls_dial(cluster_files_lock_identity(files_of(user)), address);

	cluster_files_unlock_identity();
	return tls;
}

const char *user_find_distrust(const struct user *user, const struct tls *tls, bool *ret_is_renewed) {
	const struct tls_identity *identity = cluster_files_lock_identity(files_of(user));
	const char *distrust = tls_find_distrust(tls, identity);

	*ret_is_renewed = tls_is_renewed(tls, identity);
	cluster_files_unlock_identity();
	return distrust;
}
