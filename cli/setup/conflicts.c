/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/setup/conflicts.h"

#include "cli/base/report.h"
#include "cli/cert/crl.h"
#include "cli/cert/directory.h"
#include "cli/setup/user_file.h"

#include <stdlib.h>
#include <string.h>

/* What the host has. Each member is empty before the first installation. */
struct installed {
	struct history history;
	X509 *certificate; /* of the node */
	STACK_OF(X509) * cas;
	STACK_OF(X509_CRL) * lists;
};

/* A damaged file must not prevent the installation that repairs it, so its error is only printed. */
static void read_installed(const struct part *node, struct installed *ret) {
	char path[PATH_BYTES_MAX];

	*ret = (struct installed){0};
	(void)history_read(INSTALLED_HISTORY, &ret->history);
	if (files_path(path, node->directory, "node.crt", NULL) == 0 && files_are_there(path))
		(void)files_read_certificate(path, &ret->certificate);
	if (files_path(path, node->directory, "ca.crt", NULL) == 0 && files_are_there(path))
		(void)files_read_certificates(path, &ret->cas);
	if (files_path(path, node->directory, "ca.crl", NULL) == 0)
		(void)files_read_lists(path, &ret->lists);
}

static bool is_same_cluster(const struct delivery *delivery, const struct installed *installed) {
	return history_count_missing(&delivery->history, &installed->history) < installed->history.n ||
	       certificate_find_signer(delivery->certificate, installed->cas) ||
	       (installed->certificate && certificate_find_signer(installed->certificate, delivery->cas));
}

/* ---- Older copies ----------------------------------------------------------------------------------------------- */

/* The CRL of a CA that is no longer trusted does not matter. */
static size_t count_undone_revocations(const struct delivery *delivery, const struct installed *installed) {
	size_t n = 0;

	for (int i = 0; i < sk_X509_CRL_num(installed->lists); i++) {
		X509_CRL *list = sk_X509_CRL_value(installed->lists, i);
		bool is_trusted = false;

		for (int k = 0; !is_trusted && k < sk_X509_num(delivery->cas); k++)
			is_trusted = crl_is_signed_by(list, sk_X509_value(delivery->cas, k));
		n += is_trusted ? crls_count_missing(delivery->lists, list) : 0;
	}
	return n;
}

/* Whether the user file has a line with the certificate `name`. */
static bool names_certificate(const char *users, const char *name) {
	for (const char *at = users; at && (at = strstr(at, name)); at++)
		if (at > users && (at[-1] == ' ' || at[-1] == '\t'))
			return true;
	return false;
}

/* Prints each user whom the gateway would lose, and adds their number to *n. */
static int print_dropped_users(const struct delivery *delivery, const struct part *part, size_t *n) {
	const struct part_file *users = part_find(part, USER_FILE);
	struct listing listing __attribute__((cleanup(listing_free))) = {};
	struct contents present = {0};
	int r = 0;

	if (users && users->state == MANAGED_OUTDATED && (r = contents_read(users->path, false, &present)) == 0)
		r = directory_list(part->directory, &listing);
	for (size_t i = 0; r == 0 && i < listing.n; i++) {
		const char *name = listing.entries[i]->d_name;

		if (!part_is_user_file(name) || !files_name_ends_with(name, ".crt") ||
		    !names_certificate(present.bytes, name) || names_certificate(users->file.contents.bytes, name) ||
		    delivery_withdraws(delivery, part->directory, name))
			continue;
		report("setup install: the files would drop the user %.*s, who is not revoked",
		       (int)(strlen(name) - strlen("user-.crt")), name + strlen("user-"));
		++*n;
	}
	free(present.bytes);
	return r;
}

/* The history shows every kind of change. The contents show those that matter most, also if 0.4.0 has made them. */
static int check_age(const struct delivery *delivery, const struct installed *installed) {
	const size_t n_undone = count_undone_revocations(delivery, installed);
	const size_t n_changes = history_count_missing(&delivery->history, &installed->history);
	size_t n_dropped = 0;
	int r = print_dropped_users(delivery, &delivery->parts[PART_WEB], &n_dropped);

	if (r == 0 && n_dropped == 0)
		r = print_dropped_users(delivery, &delivery->parts[PART_REDIS], &n_dropped);
	if (r || n_undone + n_changes + n_dropped == 0)
		return r;
	if (n_undone > 0)
		report("setup install: the files would undo the revocation of %zu certificate%s", n_undone,
		       n_undone == 1 ? "" : "s");
	if (n_changes > 0) {
		report("setup install: the files lack these changes, which this host has:");
		history_print_missing(&delivery->history, &installed->history);
	}
	report("setup install: %s comes from an older copy of the CA directory, so nothing was installed; run 'lockctl "
	       "setup merge OTHER_COPY' there, and repeat the installation",
	       delivery->directory);
	report("setup install: if the other copy is lost, merge the result of 'lockctl setup export' on each host; to "
	       "undo a revocation, use 'lockctl cert reinstate'");
	return EXIT_USAGE;
}

static int check_replacement_step(const struct delivery *delivery, const struct installed *installed) {
	const char *step = NULL;

	if (installed->cas && !certificate_find_signer(delivery->certificate, installed->cas))
		step = "begin";
	else if (installed->certificate && !certificate_find_signer(installed->certificate, delivery->cas))
		step = "switch";
	if (!step)
		return 0;
	report("setup install: this host has missed the step '%s' of the CA's replacement, so nothing was installed; if "
	       "only this host has missed it, add --force; if all have, add --force on each, which interrupts clients",
	       step);
	return EXIT_USAGE;
}

/* ---- Other files and data --------------------------------------------------------------------------------------- */

static int check_node_id(const struct delivery *delivery, const struct installed *installed) {
	char who[WHO_BYTES_MAX], wanted[WHO_BYTES_MAX];

	if (!installed->certificate || !certificate_who(installed->certificate, who) ||
	    !certificate_who(delivery->certificate, wanted) || strcmp(who, wanted) == 0 ||
	    crls_revoke(delivery->lists, installed->certificate) || !files_are_there(NODE_DATA "/raft.db"))
		return 0;
	report("setup install: this host runs %s, but %s is for %s, so nothing was installed; check that it is this "
	       "host's directory, and if so, give the host its ID with 'lockctl setup hosts %s=HOST'",
	       who, delivery->directory, wanted, holder_name_of(who));
	return EXIT_USAGE;
}

/* A replacement of the CA gives each holder a new key without revoking the old one. */
static bool has_switched_ca(const struct part *part, const char *key_name) {
	char name[NAME_MAX + 1], who[WHO_BYTES_MAX], next_who[WHO_BYTES_MAX];
	const struct part_file *file;
	X509 *old = NULL, *next = NULL;
	bool switched;

	(void)snprintf(name, sizeof name, "%.*s.crt", (int)(strlen(key_name) - strlen(".key")), key_name);
	file = part_find(part, name);
	/* A current certificate beside an old key remains from an interrupted installation. */
	if (!file || file->state != MANAGED_OUTDATED)
		return file && file->state == MANAGED_CURRENT;
	switched = files_read_certificate(file->path, &old) == 0 && files_read_certificate(file->source, &next) == 0 &&
		   certificate_who(old, who) && certificate_who(next, next_who) && strcmp(who, next_who) == 0 &&
		   X509_issuer_name_cmp(old, next) != 0;
	X509_free(old);
	X509_free(next);
	return switched;
}

static int check_file(const struct delivery *delivery, const struct part *part, const struct part_file *file,
		      bool is_same) {
	const bool is_settings = strcmp(file->name, part->settings_name) == 0;

	/* The host's own lockctl.conf is kept with a warning, because other programs may depend on it. */
	if (file->state == MANAGED_FOREIGN && !(is_settings && part->kind == PART_ROOT)) {
		report("setup install: %s exists and does not come from 'lockctl setup', so nothing was installed; "
		       "move it away, add any settings that you need from it to the file in the CA directory, and repeat the command",
		       file->path);
		return EXIT_USAGE;
	}
	if (file->state == MANAGED_OUTDATED && files_name_ends_with(file->name, ".key") &&
	    !delivery_withdraws(delivery, part->directory, file->name) &&
	    !(is_same && has_switched_ca(part, file->name))) {
		report("setup install: %s is another key whose certificate is not revoked, so nothing was installed; "
		       "check that %s is for this host and cluster, and if so, move that key away",
		       file->path, part->source);
		return EXIT_USAGE;
	}
	/* The node would ignore the new peer list, and go on as a separate cluster that grants the same locks. */
	if (part->kind == PART_NODE && is_settings && file->state == MANAGED_ABSENT &&
	    !files_are_there(CREDENTIALS "/" NODE_KEY_CREDENTIAL) && files_are_there(NODE_DATA "/raft.db")) {
		report("setup install: " NODE_DATA " has the data of an earlier node, so nothing was installed; if it "
		       "belongs to this cluster, keep it and see " RESTORE_PROCEDURE "; to set "
		       "it aside, run 'systemctl stop lockd' and 'lockd reset --data " NODE_DATA " --yes', "
		       "with --start-over if the cluster is new");
		return EXIT_USAGE;
	}
	return 0;
}

int conflicts_check(const struct delivery *delivery, bool force) {
	struct installed installed;
	bool is_same;
	int r;

	read_installed(&delivery->parts[PART_NODE], &installed);
	is_same = is_same_cluster(delivery, &installed);
	r = check_node_id(delivery, &installed);
	if (r == 0 && is_same && !force && (r = check_age(delivery, &installed)) == 0)
		r = check_replacement_step(delivery, &installed);
	for (const struct part *part = delivery->parts; r == 0 && part < delivery->parts + N_PARTS; part++)
		for (size_t i = 0; r == 0 && i < part->n_files; i++)
			r = check_file(delivery, part, &part->files[i], is_same);
	history_free(&installed.history);
	X509_free(installed.certificate);
	sk_X509_pop_free(installed.cas, X509_free);
	sk_X509_CRL_pop_free(installed.lists, X509_CRL_free);
	return r;
}
