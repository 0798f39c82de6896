/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/setup/config_check.h"

#include "cli/base/report.h"
#include "cli/cert/certificate.h"
#include "cli/cert/directory.h"
#include "cli/setup/environment_file.h"
#include "cli/setup/service.h"
#include "cli/setup/user_file.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { WORDS_MAX = 256 };

/* A list of allocated strings that ends with NULL. */
struct words {
	char *all[WORDS_MAX + 1];
	size_t n;
	bool failed;
};

static void add_word(struct words *words, const char *first, size_t n_first, const char *second, const char *third) {
	if (words->n < WORDS_MAX &&
	    asprintf(&words->all[words->n], "%.*s%s%s", (int)n_first, first, second, third) >= 0)
		words->n++;
	else
		words->failed = true;
	words->all[words->n] = NULL;
}

static void add(struct words *words, const char *first, const char *second) {
	add_word(words, first, strlen(first), second, "");
}

static void words_free(struct words *words) {
	while (words->n > 0)
		free(words->all[--words->n]);
}

/* ---- The temporary directory ------------------------------------------------------------------------------------ */

/* A gateway serves its other users, so one expired certificate must not keep their updates from it. */
static bool has_expired(const void *arg, const char *who, const char *certificate, const char *token) {
	const struct part *part = arg;
	const struct part_file *file = part_find(part, certificate);
	X509 *cert = NULL;
	bool expired;

	(void)token;
	expired = file && files_read_certificate(part_file_is_kept(file) ? file->path : file->source, &cert) == 0 &&
		  certificate_left_s(cert) <= 0;
	X509_free(cert);
	if (expired)
		report("setup install: warning: the certificate of %s has expired, so %s cannot serve that user; run "
		       "'lockctl cert renew', or revoke the user",
		       who, part->unit);
	return expired;
}

static int stage_file(const struct part *part, const struct part_file *file, const struct history *history,
		      const char *stage) {
	const bool is_credential = part->kind == PART_NODE && strcmp(file->name, "node.key") == 0;
	struct contents text;
	int r = contents_read(part_file_is_kept(file) ? file->path : file->source, false, &text);

	if (r)
		return r;
	if (strcmp(file->name, USER_FILE) == 0) {
		(void)user_file_drop_revoked(&text, file->file.contents.bytes, history);
		(void)user_file_drop(&text, has_expired, part);
	}
	r = files_replace_text(stage, is_credential ? NODE_KEY_CREDENTIAL : file->name, text.bytes, text.n);
	free(text.bytes);
	return r;
}

/* Links the other files of `directory`, which edited settings may name. */
static int link_others(const char *directory, const char *prefix, const char *stage) {
	char path[PATH_BYTES_MAX], link[PATH_BYTES_MAX];
	struct listing listing __attribute__((cleanup(listing_free))) = {};
	int r = directory_list(directory, &listing);

	for (size_t i = 0; r == 0 && i < listing.n; i++) {
		const char *name = listing.entries[i]->d_name;

		if (strncmp(name, prefix, strlen(prefix)) == 0 && (r = files_path(path, directory, name, NULL)) == 0 &&
		    (r = files_path(link, stage, name, NULL)) == 0 && symlink(path, link) < 0 && errno != EEXIST)
			r = setup_fail("create", link);
	}
	return r;
}

/* The directory also serves as the node's directory of credentials. */
static int stage_part(const struct part *part, const struct history *history, const char *stage) {
	int r = 0;

	for (size_t i = 0; r == 0 && i < part->n_files; i++)
		r = stage_file(part, &part->files[i], history, stage);
	if (r == 0 && part->kind == PART_NODE)
		r = link_others(CREDENTIALS, "lockd.", stage);
	return r ? r : link_others(part->directory, "", stage);
}

/* ---- The command ------------------------------------------------------------------------------------------------ */

/* Makes a path in the gateway's directory lead to the temporary one. */
static void add_redirected(struct words *words, const char *word, const char *directory, const char *stage) {
	const char *at = strstr(word, directory);

	if (at && (at == word || at[-1] == '=') && at[strlen(directory)] == '/')
		add_word(words, word, (size_t)(at - word), stage, at + strlen(directory));
	else
		add(words, word, "");
}

static int describe_gateway(const struct part *part, const char *stage, struct words *argv, struct words *environment) {
	char path[PATH_BYTES_MAX], *at, *variable, *options = NULL;
	struct contents text;
	int r;

	if ((r = files_path(path, stage, part->settings_name, NULL)) || (r = contents_read(path, false, &text)))
		return r;
	if (memchr(text.bytes, '\0', text.n)) {
		report("setup install: the options of %s contain NUL bytes; save the file as UTF-8", part->unit);
		r = EXIT_OTHER;
	}
	for (at = text.bytes; (variable = environment_next_variable(&at));) {
		if (strncmp(variable, "OPTIONS=", strlen("OPTIONS=")) == 0)
			options = variable + strlen("OPTIONS=");
		else
			add_redirected(environment, variable, part->directory, stage);
	}
	for (const char *word; options && (word = environment_next_word(&options));)
		add_redirected(argv, word, part->directory, stage);
	free(text.bytes);
	return r;
}

static void describe_node(const char *stage, struct words *argv, struct words *environment) {
	add(argv, "--config", "");
	add(argv, stage, "/lockd.conf");
	add(environment, "CREDENTIALS_DIRECTORY=", stage);
	add(environment, "STATE_DIRECTORY=", NODE_DATA);
}

/* Prints the service's messages with the paths of the files that the operator must correct. */
static void print_output(const struct part *part, const char *stage, const char *output) {
	for (const char *at; (at = strstr(output, stage));) {
		const char *name = at + strlen(stage) + 1;
		const size_t n = strcspn(name, " :;,'\"\n");
		const struct part_file *found = NULL;

		for (const struct part_file *file = part->files; file < part->files + part->n_files; file++)
			if (strlen(file->name) == n && strncmp(file->name, name, n) == 0)
				found = file;
		(void)fprintf(stderr, "%.*s", (int)(at - output), output);
		if (found)
			(void)fputs(part_file_is_kept(found) ? found->path : found->source, stderr);
		else
			(void)fputs(part->directory, stderr);
		output = found ? name + n : name - 1;
	}
	(void)fputs(output, stderr);
}

static int run_check(const struct part *part, const char *stage) {
	char program[PATH_BYTES_MAX], output[SERVICE_OUTPUT_BYTES_MAX];
	struct words argv = {0}, environment = {0};
	bool accepted = false;
	int r = service_program(part->unit, program);

	add(&argv, program, "");
	add(&argv, "--check-config", "");
	if (r == 0 && part->kind == PART_NODE)
		describe_node(stage, &argv, &environment);
	else if (r == 0)
		r = describe_gateway(part, stage, &argv, &environment);
	if (r == 0 && (argv.failed || environment.failed)) {
		report("setup install: the options of %s have more than %d words; remove some", part->unit, WORDS_MAX);
		r = EXIT_OTHER;
	}
	if (r == 0 && (r = service_run(argv.all, environment.all, output, &accepted)) == 0 && !accepted) {
		print_output(part, stage, output);
		for (const struct part_file *file = part->files; file < part->files + part->n_files; file++)
			if (part_file_is_kept(file))
				report("setup install: the check has used %s, which was edited on this host",
				       file->path);
		report("setup install: %s rejects its files, so they were not installed; correct them, also in the CA "
		       "directory, and repeat the command",
		       part->unit);
		r = EXIT_OTHER;
	}
	words_free(&argv);
	words_free(&environment);
	return r;
}

int config_check(const struct part *part, const struct history *history) {
	char stage[PATH_BYTES_MAX];
	int r = directory_make_temporary("/run", stage);

	if (r)
		return r;
	r = stage_part(part, history, stage);
	if (r == 0)
		r = run_check(part, stage);
	directory_remove(stage);
	return r;
}
