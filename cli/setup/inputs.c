/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/setup/inputs.h"

#include "cli/base/report.h"
#include "cli/setup/user_file.h"

#include <stdlib.h>
#include <string.h>

#define NAME_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_."

/* No generated file has the suffix, so a key file cannot replace one, or take a private key to the gateways. The name
 * becomes a word of the history. */
static bool is_key_file(const char *name) {
	return *name != '.' && !name[strspn(name, NAME_CHARACTERS)] && files_name_ends_with(name, ".json");
}

bool input_is_copied(const char *name) {
	return is_key_file(name) || strcmp(name, COMPANY_CA_FILE) == 0;
}

bool input_is_recorded(const struct history *history, const char *name) {
	char absent[HASH_TEXT_BYTES];

	contents_hash("", 0, absent);
	return history_get(history, HISTORY_CLUSTER, name) && !history_is(history, HISTORY_CLUSTER, name, absent);
}

/* A gateway would reject the whole user file for one faulty line. */
static int parse_workloads(const char *path, struct patterns *patterns) {
	struct settings_pair pair;
	struct settings settings;
	struct contents text;
	int more = 0, r = contents_read(path, false, &text);

	if (r == 0 && (r = patterns_check_newlines(text.bytes, path)) == 0)
		settings_init(&settings, text.bytes, text.n);
	while (r == 0 && (more = settings_next(&settings, &pair)) > 0)
		r = patterns_add(patterns, &pair, path, settings.line);
	if (more < 0)
		report("%s:%u: %s", path, settings.line, settings.fault);
	else if (r == 0)
		r = patterns_check(patterns, path);
	free(text.bytes);
	return more < 0 ? EXIT_USAGE : r;
}

static int add_file(struct inputs *inputs, const char *directory, const char *name, char ret_path[PATH_BYTES_MAX]) {
	struct input *input = &inputs->files[inputs->n++];
	int r = files_path(ret_path, directory, name, NULL);

	input->name = name;
	return r ? r : contents_read(ret_path, true, &input->contents);
}

static int add_keys(struct inputs *inputs, const char *directory, const struct issuer_line *issuer) {
	const struct input *added = &inputs->files[inputs->n];
	char path[PATH_BYTES_MAX];
	int r = is_key_file(issuer->keys_file) ? add_file(inputs, directory, issuer->keys_file, path) : 0;

	if (r || added->contents.n > 0)
		return r;
	report("%s/" WORKLOADS_FILE ":%u: %s %s; write '-' to let the gateways fetch the issuer's keys, save them as "
	       "%s/%s.json and use that name, or give an absolute path on the gateways",
	       directory, issuer->line, issuer->keys_file, added->name ? "is missing or empty" : "is an invalid name",
	       directory, issuer->name);
	return EXIT_USAGE;
}

int inputs_read(const char *directory, struct inputs *ret) {
	STACK_OF(X509) *cas = NULL;
	char path[PATH_BYTES_MAX];
	int r;

	*ret = (struct inputs){0};
	if ((r = add_file(ret, directory, WORKLOADS_FILE, path)) ||
	    (ret->files[INPUT_WORKLOADS].contents.n > 0 && (r = parse_workloads(path, &ret->patterns))) ||
	    (r = add_file(ret, directory, COMPANY_CA_FILE, path)))
		return r;
	if (ret->files[INPUT_COMPANY_CA].contents.bytes)
		r = files_read_certificates(path, &cas);
	sk_X509_pop_free(cas, X509_free);
	for (size_t i = 0; r == 0 && i < ret->patterns.n_issuers; i++)
		if (*ret->patterns.issuers[i].keys_file != '/' &&
		    strcmp(ret->patterns.issuers[i].keys_file, ISSUER_KEYS_DISCOVERED) != 0)
			r = add_keys(ret, directory, &ret->patterns.issuers[i]);
	return r;
}

void inputs_free(struct inputs *inputs) {
	while (inputs->n > 0)
		free(inputs->files[--inputs->n].contents.bytes);
	patterns_deinit(&inputs->patterns);
}

int inputs_record(struct authority *authority, const struct inputs *inputs) {
	const bool had_ca = input_is_recorded(&authority->history, COMPANY_CA_FILE);
	char hash[HASH_TEXT_BYTES];
	int r = 0;

	for (const struct input *input = inputs->files; r == 0 && input < inputs->files + inputs->n; input++) {
		contents_hash(input->contents.bytes, input->contents.n, hash);
		if (input->contents.n > 0 || history_get(&authority->history, HISTORY_CLUSTER, input->name))
			r = authority_record(authority, HISTORY_CLUSTER, input->name, hash);
	}
	if (had_ca != input_is_recorded(&authority->history, COMPANY_CA_FILE))
		printf("\nA running lockd-web %s the company's CA only when it restarts. After the\n"
		       "installation, run 'systemctl try-restart lockd-web' on one host at a time.\n",
		       had_ca ? "stops trusting" : "begins to trust");
	return r;
}
