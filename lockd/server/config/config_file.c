/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the configuration file. api/settings.h describes the syntax of its KEY = VALUE lines. */
#include "api/settings.h"
#include "common/text/text_file.h"
#include "config_parse.h"

#include <stdlib.h>
#include <string.h>

static int take_pair(struct parse *parse, const struct settings_pair *pair) {
	const struct key *key = config_find_key(pair->key);
	const char *hint = config_nearest(pair->key);

	if (!key)
		return config_fail(parse, "%s:%u: unknown key %s%s%s%s", parse->file, parse->line, pair->key,
				   hint ? "; did you mean " : "", hint ? hint : "", hint ? "?" : "");
	if (config_set(parse, key, pair->value) < 0)
		return -1;
	config_note_comment(parse, pair);
	return 0;
}

int config_read_file(struct parse *parse, const char *file) {
	struct settings settings;
	struct settings_pair pair;
	size_t n;
	char *text;
	int r;

	parse->source = SOURCE_FILE;
	parse->file = parse->config->file = file;
	text = text_file_read(file, &n);
	if (!text)
		return config_fail(parse, "%s: cannot be read: %s", file, text_file_error());
	settings_init(&settings, text, n);
	while ((r = settings_next(&settings, &pair)) > 0) {
		parse->line = settings.line;
		r = take_pair(parse, &pair);
		if (r < 0)
			break;
	}
	if (r < 0 && settings.line > 0)
		config_fail(parse, "%s:%u: %s", file, settings.line, settings.fault);
	else if (r < 0)
		config_fail(parse, "%s: %s", file, settings.fault);
	free(text);
	parse->line = 0;
	return r;
}
