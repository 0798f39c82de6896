/* SPDX-License-Identifier: Apache-2.0 */
/* cert revoke, and cert reinstate, which undoes it. */
#include "cli/base/report.h"
#include "cli/cert/commands.h"
#include "cli/cert/issuing.h"
#include "cli/cert/revocation.h"
#include "cli/setup/host_list.h"
#include "cli/setup/instructions.h"
#include "cli/setup/user_list.h"

static int open_for_holders(const struct arguments *arguments, struct authority *ret, struct host_list *ret_hosts) {
	int r = 0;

	for (size_t i = 0; r == 0 && i < arguments->n_names; i++)
		r = issuing_check_who(arguments, arguments->names[i], NULL);
	if (r || (r = authority_open(arguments->dir, ret)))
		return r;
	/* A damaged list must not prevent a revocation. setup_refresh() reports it again, and fails. */
	if (host_list_read(ret, ret_hosts) != 0)
		ret_hosts->n = 0;
	return 0;
}

/* Gets the identity of root on the host of the node `who`. Returns false if there is no such host. */
static bool find_root_of(const struct host_list *hosts, const char *who, char ret[WHO_BYTES_MAX]) {
	const struct setup_host *host = holder_kind_of(who) == HOLDER_NODE ? host_list_find_holder(hosts, who) : NULL;

	if (host)
		setup_host_who(host, HOLDER_HOST, ret);
	return host != NULL;
}

/* ---- cert revoke ------------------------------------------------------------------------------------------------ */

static int revoke(struct authority *authority, const char *who) {
	size_t n;
	const bool existed = holder_exists(authority, who);
	int r = revocation_revoke(authority, who, &n);

	if (r)
		return r;
	if (n == 0 && (!existed || holder_exists(authority, who))) {
		report("cert revoke: %s has no certificate left to revoke", who);
		return EXIT_NOTHING;
	}
	printf("%s  %zu certificate%s revoked\n", who, n, n == 1 ? "" : "s");
	return 0;
}

int cert_revoke(const struct arguments *arguments) {
	bool revoked[ARGUMENT_NAMES_MAX] = {0}, any = false;
	char root[WHO_BYTES_MAX];
	AUTHORITY_SCOPED(authority);
	struct host_list hosts;
	int r = open_for_holders(arguments, &authority, &hosts);

	if (r)
		return r;
	/* A holder without a certificate must not leave the certificates of the following holders valid. */
	for (size_t i = 0; (r == 0 || r == EXIT_NOTHING) && i < arguments->n_names; i++) {
		const int status = revoke(&authority, arguments->names[i]);

		r = status ? status : r;
		revoked[i] = status == 0;
		any = any || revoked[i];
	}
	for (size_t i = 0; i < arguments->n_names; i++)
		if (find_root_of(&hosts, arguments->names[i], root) &&
		    !holder_exists(&authority, arguments->names[i]) && holder_exists(&authority, root) &&
		    revoke(&authority, root) != 0)
			r = EXIT_OTHER;
	if (any && !host_list_exists(arguments->dir))
		printf("\nTo apply the revocation, copy %s/ca.crl to every node.\n"
		       "If a node was revoked, also copy it to the clients.\n",
		       authority.directory);
	else if (any &&
		 instructions_after_revocation(&authority, &hosts, arguments->names, revoked, arguments->n_names))
		r = EXIT_OTHER;
	return r;
}

/* ---- cert reinstate --------------------------------------------------------------------------------------------- */

static int reinstate(struct authority *authority, const char *who) {
	X509 *cert;
	int r = revocation_reinstate(authority, who, &cert);

	if (r)
		return r;
	r = issuing_print(authority, who, cert, "  (reinstated)");
	X509_free(cert);
	return r ? r : user_token_record(authority, who);
}

/* Root's identity returns with its node. */
static int reinstate_root(struct authority *authority, const struct host_list *hosts, const char *node) {
	char root[WHO_BYTES_MAX];

	if (!find_root_of(hosts, node, root) || !holder_exists(authority, node) || holder_exists(authority, root) ||
	    !history_is(&authority->history, HISTORY_CLUSTER, FEATURE_ROOT_ACCESS, "on") ||
	    !history_get(&authority->history, root, "issued"))
		return 0;
	return reinstate(authority, root);
}

int cert_reinstate(const struct arguments *arguments) {
	AUTHORITY_SCOPED(authority);
	struct host_list hosts;
	size_t n = 0;
	int r = open_for_holders(arguments, &authority, &hosts);

	if (r)
		return r;
	for (size_t i = 0; r == 0 && i < arguments->n_names; i++)
		r = host_list_check_return(&authority, &hosts, arguments->names[i]);
	while (r == 0 && n < arguments->n_names && (r = reinstate(&authority, arguments->names[n])) == 0)
		n++;
	for (size_t i = 0; i < n; i++)
		if (reinstate_root(&authority, &hosts, arguments->names[i]) != 0)
			r = EXIT_OTHER;
	if (n > 0)
		puts("\nThe old certificates stay revoked, so copy the new files to wherever the old\n"
		     "ones are used. Bearer tokens are unchanged.");
	return r;
}
