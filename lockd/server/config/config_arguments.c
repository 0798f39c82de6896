/* SPDX-License-Identifier: Apache-2.0 */
/* Parses lockd's command line: the flags, which have the same names as the configuration keys, and the commands
 * recover, reset, restore and check with their own options. */
#include "config_parse.h"

#include "common/text/correction.h"

#include <string.h>
#include <unistd.h>

/* A correction of the command line: `inserted` goes before argv[at], and `n_removed` words from argv[removed] on are
 * left out. */
struct edit {
	int at;
	const char *inserted;
	int removed, n_removed;
};

enum { SUGGESTION_BYTES = 400 };

/* Writes "; did you mean: lockd ...", or an empty string if the command cannot be shown whole. Returns `ret`. */
static const char *suggest(int argc, char *const argv[], struct edit edit, char ret[SUGGESTION_BYTES]) {
	struct correction correction = {.argc = argc, .argv = argv};

	if (edit.inserted)
		correction_insert(&correction, edit.at, edit.inserted);
	correction_remove(&correction, edit.removed, edit.removed + edit.n_removed - 1);
	if (!correction_format(&correction, "; did you mean: lockd", ret, SUGGESTION_BYTES))
		*ret = '\0';
	correction_deinit(&correction);
	return ret;
}

/* Returns the value of the flag at argv[*i], given as "--key=value" or "--key value", or NULL if it has none. */
static const char *flag_value(int argc, char *const argv[], int *i, size_t name_bytes) {
	if (argv[*i][2 + name_bytes] == '=')
		return argv[*i] + 2 + name_bytes + 1;
	return *i + 1 < argc ? argv[++*i] : NULL;
}

struct flag {
	char name[64];
	const char *value;
	int first, n_words; /* its position in argv */
};

static bool is_recovery_flag(const struct parse *parse, const char *name) {
	return parse->recovers && strcmp(name, "epoch") == 0;
}

static int check_flag(struct parse *parse, const char *name) {
	const char *hint = config_nearest(name);

	if (strcmp(name, "config") == 0 || is_recovery_flag(parse, name) || config_find_key(name))
		return 0;
	return config_fail(parse, "unknown flag --%s%s%s%s", name, hint ? "; did you mean --" : "", hint ? hint : "",
			   hint ? "?" : "");
}

static bool is_flag(const char *word) {
	static const char *const others[] = {"config", "check-config", "drill",     "epoch",   "help",
					     "json",   "start-over",   "supersede", "version", "yes"};
	char name[64];

	if (strncmp(word, "--", 2) != 0)
		return false;
	snprintf(name, sizeof name, "%.*s", (int)strcspn(word + 2, "="), word + 2);
	for (size_t i = 0; i < sizeof others / sizeof *others; i++)
		if (strcmp(name, others[i]) == 0)
			return true;
	return config_find_key(name) != NULL;
}

/* Refuses argv[i], which is not a flag. */
static int refuse_word(struct parse *parse, int argc, char *const argv[], int i) {
	static const char *const commands[] = {"check", "recover", "reset", "restore"};
	const char *word = argv[i];
	char suggestion[SUGGESTION_BYTES];

	for (size_t j = 0; j < sizeof commands / sizeof *commands; j++)
		if (strcmp(word, commands[j]) == 0 && !parse->recovers && !parse->resets)
			return config_fail(parse, "%s: a command must be the first argument%s", word,
					   suggest(argc, argv, (struct edit){1, word, i, 1}, suggestion));
	if (strstr(word, ".conf") && access(word, F_OK) == 0)
		return config_fail(parse, "%s: a configuration file needs --config%s", word,
				   suggest(argc, argv, (struct edit){.at = i, .inserted = "--config"}, suggestion));
	return config_fail(parse, "%s: expected --KEY VALUE; --help lists the keys", word);
}

static void warn_of_ignored_file(struct parse *parse, int argc, char *const argv[], const struct flag *file,
				 const char *reason) {
	char suggestion[SUGGESTION_BYTES];

	snprintf(parse->config->warning, sizeof parse->config->warning, "--config %.128s is ignored, because %s%s",
		 file->value, reason,
		 suggest(argc, argv, (struct edit){.removed = file->first, .n_removed = file->n_words}, suggestion));
}

/* Makes `flag` the --config that counts. */
static void replace_file(struct parse *parse, int argc, char *const argv[], struct flag *file,
			 const struct flag *flag) {
	if (file->value && strcmp(file->value, flag->value) != 0)
		warn_of_ignored_file(parse, argc, argv, file, "lockd reads only the last configuration file");
	*file = *flag;
}

static int next_flag(struct parse *parse, int argc, char *const argv[], int *i, struct flag *ret) {
	const char *arg = argv[*i];
	size_t n = strcspn(arg + (strncmp(arg, "--", 2) == 0 ? 2 : 0), "=");
	char suggestion[SUGGESTION_BYTES];

	if (strncmp(arg, "--", 2) != 0 || n == 0 || n >= sizeof ret->name)
		return refuse_word(parse, argc, argv, *i);
	memcpy(ret->name, arg + 2, n);
	ret->name[n] = '\0';
	if (check_flag(parse, ret->name) < 0)
		return -1;
	ret->first = *i;
	ret->value = flag_value(argc, argv, i, n);
	ret->n_words = *i - ret->first + 1;
	if (!ret->value)
		return config_fail(parse, "--%s: needs a value", ret->name);
	if (ret->n_words == 2 && is_flag(ret->value))
		return config_fail(parse, "--%s: needs a value, but is followed by %s%s", ret->name, ret->value,
				   suggest(argc, argv, (struct edit){.at = *i, .inserted = "VALUE"}, suggestion));
	return 0;
}

static int set_epoch(struct parse *parse, const char *value) {
	if (!config_parse_number(value, UINT32_MAX, &parse->config->recovery_epoch) ||
	    parse->config->recovery_epoch == 0)
		return config_fail(parse, "--epoch %s: must be a whole number from 1 to %u", value, UINT32_MAX);
	return 0;
}

static int set_flag(struct parse *parse, const struct flag *flag) {
	if (strcmp(flag->name, "config") == 0)
		return 0; /* the first pass has read the file */
	return is_recovery_flag(parse, flag->name) ? set_epoch(parse, flag->value)
						   : config_set(parse, config_find_key(flag->name), flag->value);
}

/* Called in both passes, so seeing the same argument again is not an error. */
static bool take_backup(struct parse *parse, const char *arg) {
	if (parse->config->backup && parse->config->backup != arg)
		config_fail(parse, "%s: restore takes one FILE, and %s was already specified", arg,
			    parse->config->backup);
	parse->config->backup = arg;
	return true;
}

/* Handles a flag without a value, or the FILE of restore. Returns false for any other argument. */
static bool take_word(struct parse *parse, const char *arg, int *outcome) {
	if (strcmp(arg, "--help") == 0 || strcmp(arg, "-h") == 0)
		*outcome = CONFIG_HELP;
	else if (strcmp(arg, "--version") == 0)
		*outcome = CONFIG_VERSION;
	else if (strcmp(arg, "--check-config") == 0)
		*outcome = CONFIG_CHECK;
	else if ((parse->recovers || parse->resets) && strcmp(arg, "--yes") == 0)
		parse->config->recovery_confirmed = true;
	else if (parse->recovers && strcmp(arg, "--drill") == 0)
		parse->config->recovery_drill = true;
	else if (parse->recovers && strcmp(arg, "--supersede") == 0)
		parse->config->recovery_supersedes = true;
	else if (parse->resets && strcmp(arg, "--start-over") == 0)
		parse->config->reset_starts_over = true;
	else if (parse->restores && strncmp(arg, "--", 2) != 0)
		return take_backup(parse, arg);
	else
		return false;
	return true;
}

/* Reads the file and the environment first, so that flags override them regardless of the position of --config. */
int config_read_arguments(struct parse *parse, int argc, char *const argv[], int *ret_outcome) {
	struct flag flag, file = {0};

	parse->resets = argc > 1 && strcmp(argv[1], "reset") == 0;
	parse->restores = argc > 1 && strcmp(argv[1], "restore") == 0;
	parse->recovers = parse->restores || (argc > 1 && strcmp(argv[1], "recover") == 0);
	if (parse->recovers)
		*ret_outcome = parse->restores ? CONFIG_RESTORE : CONFIG_RECOVER;
	else
		*ret_outcome = parse->resets ? CONFIG_RESET : 0;
	for (int pass = 0; pass < 2; pass++) {
		parse->source = SOURCE_FLAG;
		for (int i = parse->recovers || parse->resets ? 2 : 1; i < argc; i++) {
			if (take_word(parse, argv[i], ret_outcome)) {
				if (*ret_outcome == CONFIG_HELP || *ret_outcome == CONFIG_VERSION)
					return 0;
				continue;
			}
			if (next_flag(parse, argc, argv, &i, &flag) < 0 || (pass == 1 && set_flag(parse, &flag) < 0))
				return -1;
			if (pass == 0 && strcmp(flag.name, "config") == 0)
				replace_file(parse, argc, argv, &file, &flag);
		}
		if (pass == 0 &&
		    ((file.value && config_read_file(parse, file.value) < 0) || config_read_environment(parse) < 0))
			return -1;
	}
	if (*ret_outcome == CONFIG_RESTORE && !parse->config->backup)
		return config_fail(parse, "restore: usage: lockd restore BACKUP [--config FILE] [--KEY VALUE]...");
	if (parse->config->recovery_drill && parse->config->recovery_supersedes)
		return config_fail(parse,
				   "--supersede: a drill never stops the old cluster; omit --supersede or --drill");
	return parse->failed ? -1 : 0;
}

int config_read_examination(struct parse *parse, int argc, char *const argv[]) {
	static const char usage[] = "lockd check [--json] DIR, or lockd check [--json] --config FILE";
	const char *directory = NULL;
	struct flag flag, file = {0};

	for (int i = 2; i < argc; i++) {
		if (strcmp(argv[i], "--help") == 0 || strcmp(argv[i], "-h") == 0)
			return CONFIG_HELP;
		if (strcmp(argv[i], "--json") == 0) {
			parse->config->examination_json = true;
		} else if (strcmp(argv[i], "--config") == 0 ||
			   strncmp(argv[i], "--config=", strlen("--config=")) == 0) {
			if (next_flag(parse, argc, argv, &i, &flag) < 0)
				return -1;
			replace_file(parse, argc, argv, &file, &flag);
		} else if (*argv[i] == '-') {
			return config_fail(parse, "check: unknown flag %s; usage: %s", argv[i], usage);
		} else if (directory) {
			return config_fail(parse, "check: expected one directory, but got both %s and %s", directory,
					   argv[i]);
		} else {
			directory = argv[i];
		}
	}
	if (!directory && !file.value)
		return config_fail(parse, "check: no data directory was given; usage: %s", usage);
	if (!directory)
		return config_read_file(parse, file.value) < 0 || config_read_environment(parse) < 0 ? -1
												     : CONFIG_EXAMINE;
	if (file.value)
		warn_of_ignored_file(parse, argc, argv, &file, "a directory is given");
	if (!*directory || strlen(directory) >= CONFIG_TEXT_BYTES_MAX)
		return config_fail(parse, "check: the directory name must be 1 to %d bytes long",
				   CONFIG_TEXT_BYTES_MAX - 1);
	snprintf(parse->config->data, sizeof parse->config->data, "%s", directory);
	parse->config->data_is_default = false;
	return CONFIG_EXAMINE;
}
