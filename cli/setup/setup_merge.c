/* SPDX-License-Identifier: Apache-2.0 */
/* setup merge: reconciles copies of a CA directory, or rebuilds one from the exports of its hosts. */
#include "cli/base/report.h"
#include "cli/cert/merge.h"
#include "cli/setup/commands.h"
#include "cli/setup/generate.h"
#include "cli/setup/inputs.h"
#include "cli/setup/instructions.h"
#include "cli/setup/user_list.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

/* Opening one directory twice would wait for its own lock. */
static int check_source(const char *source, const char *directory) {
	struct stat own, other;

	if (!authority_exists(source)) {
		report("setup merge: %s contains no CA; give another copy of the CA directory, or the result of 'lockctl "
		       "setup export'",
		       source);
		return EXIT_USAGE;
	}
	if (stat(source, &other) < 0 || stat(directory, &own) < 0 || own.st_dev != other.st_dev ||
	    own.st_ino != other.st_ino)
		return 0;
	report("setup merge: %s is the directory that receives the changes; name the other copy", source);
	return EXIT_USAGE;
}

static int merge_holders(struct authority *authority, const struct authority *other) {
	struct holder_list shared;
	int r = user_list_shared(authority, other, &shared);

	if (r == 0 && (r = merge_authority(authority, other)) == 0)
		r = user_tokens_merge(authority, other, &shared);
	free(shared.who);
	return r;
}

/* Only the operator can combine two versions of a file. A file that has been removed is an empty version. */
static int check_input(const struct authority *authority, const struct authority *other, const struct input *theirs) {
	char path[PATH_BYTES_MAX];
	struct contents own;
	int r;

	if ((r = files_path(path, authority->directory, theirs->name, NULL)) || (r = contents_read(path, true, &own)))
		return r;
	if ((own.bytes || history_get(&authority->history, HISTORY_CLUSTER, theirs->name)) &&
	    (theirs->contents.bytes || history_get(&other->history, HISTORY_CLUSTER, theirs->name)) &&
	    strcmp(own.bytes ? own.bytes : "", theirs->contents.bytes ? theirs->contents.bytes : "") != 0) {
		report("setup merge: %s and %s/%s differ; give both the wanted lines, and merge again", path,
		       other->directory, theirs->name);
		r = EXIT_USAGE;
	}
	free(own.bytes);
	return r;
}

/* The files are copied last, so that a directory with another CA adds no trust. */
static int merge_holders_and_inputs(struct authority *authority, const struct authority *other) {
	const char *directory = authority->directory;
	struct inputs theirs __attribute__((cleanup(inputs_free))) = {};
	int r = inputs_read(other->directory, &theirs);

	for (size_t i = 0; r == 0 && i < theirs.n; i++)
		r = check_input(authority, other, &theirs.files[i]);
	r = r ? r : merge_holders(authority, other);
	for (const struct input *file = theirs.files; r == 0 && file < theirs.files + theirs.n; file++)
		if (file->contents.n > 0 && !files_are_in(directory, file->name))
			r = files_replace_text(directory, file->name, file->contents.bytes, file->contents.n);
	return r;
}

/* The lists are read first, so that a damaged one changes nothing. */
static int merge_setup(struct authority *authority, const struct authority *other) {
	struct host_list list, theirs;
	int r;

	if ((r = host_list_read(authority, &list)) || (r = host_list_read(other, &theirs)) ||
	    (r = merge_holders_and_inputs(authority, other)) || theirs.n == 0 ||
	    (r = host_list_read(authority, &list)) || (r = host_list_merge(authority, &list, &theirs)) ||
	    (r = host_list_write(authority, &list)))
		return r;
	return setup_generate_adopt_edits(authority, other, &list);
}

static int merge_one(struct authority *authority, const char *source) {
	AUTHORITY_SCOPED(other);
	int r = authority_open(source, &other);

	if (r == 0 && (r = merge_setup(authority, &other)) == 0)
		printf("Merged %s into %s.\n", other.directory, authority->directory);
	return r;
}

/* A retired host has a revoked certificate, so a host without any is one whose export is missing. */
static int warn_of_missing_hosts(const struct authority *authority, const struct host_list *list) {
	int r = 0;

	for (const struct setup_host *host = list->hosts; r == 0 && host < list->hosts + list->n; host++) {
		char who[WHO_BYTES_MAX];
		STACK_OF(X509) *issued = NULL;

		setup_host_who(host, HOLDER_NODE, who);
		if (!host->active && !history_get(&authority->history, who, "revoked") &&
		    (r = authority_issued(authority, who, &issued)) == 0 && sk_X509_num(issued) == 0)
			report("setup merge: warning: the key of %s is missing, so that host is left out; run 'lockctl setup "
			       "export' there, and merge the result before you install",
			       host->name);
		sk_X509_pop_free(issued, X509_free);
	}
	return r;
}

static int update_hosts(struct authority *authority) {
	struct host_list list;
	bool changed;
	int r;

	if ((r = host_list_read(authority, &list)) || list.n == 0 || (r = warn_of_missing_hosts(authority, &list)) ||
	    (authority->ca.signer.key && (r = setup_hosts_apply_choices(authority, &list))) ||
	    (r = setup_generate(authority, &changed)))
		return r;
	instructions_to_install(authority->directory, &list);
	return 0;
}

int setup_merge(const struct arguments *arguments) {
	AUTHORITY_SCOPED(authority);
	size_t n_merged = 0;
	int r = 0;

	for (size_t i = 0; r == 0 && i < arguments->n_names; i++)
		r = check_source(arguments->names[i], arguments->dir);
	if (r || (!authority_exists(arguments->dir) && (r = authority_create(arguments->dir, arguments->names[0]))) ||
	    (r = authority_open(arguments->dir, &authority)))
		return r;
	while (n_merged < arguments->n_names && (r = merge_one(&authority, arguments->names[n_merged])) == 0)
		n_merged++;
	if (n_merged > 0 && update_hosts(&authority) != 0)
		r = EXIT_OTHER;
	if (r == 0 && !authority.ca.signer.key)
		puts("\nThe CA's key is missing. Restore ca.key, or replace the CA:\n"
		     "  lockctl cert replace-ca begin");
	else if (r == 0)
		puts("\nReplace the other copies with this directory, or merge it into them.");
	return r;
}
