/* SPDX-License-Identifier: Apache-2.0 */
/* Validates the data directory's name, because a mistake would bootstrap a second cluster. Rejects shell syntax, comments
 * and stray whitespace, and reports a directory that an earlier version created from such a mistake. */
#include "api/settings.h"
#include "config_parse.h"

#include <string.h>
#include <sys/stat.h>

static const char *const quotes[] = {"\"", "'", "`", "“", "”", "‘", "’", "„", "«", "»"};

bool config_begins_with_quote(const char *value) {
	for (size_t i = 0; i < sizeof quotes / sizeof *quotes; i++) {
		if (strncmp(value, quotes[i], strlen(quotes[i])) == 0)
			return true;
	}
	return false;
}

static bool has_variable(const char *name) {
	for (const char *dollar = strchr(name, '$'); dollar; dollar = strchr(dollar + 1, '$')) {
		char c = dollar[1];

		if (c == '{' || c == '(' || c == '_' || (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z'))
			return true;
	}
	return false;
}

static const char *find_slip(const char *name) {
	if (config_begins_with_quote(name))
		return "quotes would become part of the name: remove them";
	if (*name == '~')
		return "~ is not expanded: specify the full path";
	if (has_variable(name))
		return "variables are not expanded: specify the full path";
	if (strchr(name, '\\'))
		return "a backslash would become part of the name: remove it";
	return NULL;
}

static bool is_blank(char c) {
	return c == ' ' || c == '\t';
}

bool config_directory_has(const char *directory, const char *name) {
	char path[2 * CONFIG_TEXT_BYTES_MAX];
	struct stat st;

	snprintf(path, sizeof path, "%s/%s", directory, name);
	return stat(path, &st) == 0;
}

const char *config_find_stray_text_in_path(const char *path) {
	char parent[CONFIG_TEXT_BYTES_MAX];
	size_t n = strlen(path);
	struct stat st;

	while (n > 0 && path[n - 1] == '/')
		n--;
	while (n > 0 && path[n - 1] != '/')
		n--;
	snprintf(parent, sizeof parent, "%.*s", (int)n, path);
	return settings_find_stray_text(n > 0 && stat(parent, &st) == 0 ? path + n - 1 : path);
}

const char *config_find_stray_text_in_data(const char *path) {
	const char *stray = config_find_stray_text_in_path(path);

	return stray && !config_directory_has(path, "superblock") ? stray : NULL;
}

const char *config_find_folder_fault(struct parse *parse, const char *name) {
	const char *slip = find_slip(name);

	*parse->former = '\0';
	if (!slip)
		return config_find_stray_text_in_data(name);
	if (!config_directory_has(name, "superblock"))
		return slip;
	snprintf(parse->advice, sizeof parse->advice,
		 "%s. An earlier version of lockd used this value literally and stored a node's data there. Move that "
		 "directory to the intended path before you start lockd again",
		 slip);
	return parse->advice;
}

void config_note_comment(struct parse *parse, const struct settings_pair *pair) {
	size_t n = 0;

	if (strcmp(pair->key, "data") != 0 || !pair->blank)
		return;
	snprintf(parse->former, sizeof parse->former, "%s%c%s", pair->value, pair->blank,
		 pair->value + strlen(pair->value) + 1);
	/* Earlier versions also treated a ; after whitespace as the start of a comment. */
	while (parse->former[n] && !(n > 0 && parse->former[n] == ';' && is_blank(parse->former[n - 1])))
		n++;
	while (n > 0 && is_blank(parse->former[n - 1]))
		n--;
	parse->former[n] = '\0';
}

int config_check_former_folder(struct parse *parse) {
	const char *data = parse->config->data;

	if (!*parse->former || strcmp(parse->former, data) == 0 || !config_directory_has(parse->former, "superblock"))
		return 0;
	if (config_directory_has(data, "superblock"))
		return config_fail(
			parse,
			"there is data in both %s and '%s', because an earlier version treated the comment after 'data "
			"=' as part of the path. Keep the most recently used directory as %s, and move the other one "
			"elsewhere",
			data, parse->former, data);
	return config_fail(parse,
			   "the node's data is in '%s': an earlier version read the comment after 'data =' as part of "
			   "the path. Stop the node and move the directory: mv -T '%s' '%s'",
			   parse->former, parse->former, data);
}
