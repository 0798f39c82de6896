/* SPDX-License-Identifier: Apache-2.0 */
/* Each check edits one shared correction, and removes the operands that it has explained from the command line, so that
 * later checks do not see them. */
#include "cli/args/mistakes.h"

#include "api/duration.h"
#include "cli/args/arguments.h"
#include "cli/base/report.h"
#include "cli/output/table.h"
#include "common/text/correction.h"

#include <ctype.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define OPT_OUT "if the command is correct as written, set " MISTAKES_VARIABLE "=off"

struct review {
	struct command_line line;
	struct correction correction;
	int dashes;       /* index of the first "--" in argv, or argc */
	bool has_program; /* the correction has "--" before a program */
	enum { HARMLESS, WARNED, REFUSED } verdict;
};

#define refuse(review, ...) note(review, REFUSED, __VA_ARGS__)
#define warn(review, ...) note(review, WARNED, __VA_ARGS__)

__attribute__((format(printf, 3, 4))) static void note(struct review *review, unsigned verdict, const char *format,
						       ...) {
	char text[1536];
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(text, sizeof text, format, arguments);
	va_end(arguments);
	report("%s: %s%s", review->line.verb->name, verdict == WARNED ? "warning: " : "", text);
	if (verdict > review->verdict)
		review->verdict = verdict;
}

static bool is_verb(const struct review *review, const char *name) {
	return strcmp(review->line.verb->name, name) == 0;
}

static bool is_number(const char *word) {
	return *word && !word[strspn(word, "0123456789")];
}

static bool has_option(const struct review *review, enum option_id id) {
	for (size_t i = 0; i < review->line.n_options; i++)
		if (review->line.options[i].id == id)
			return true;
	return false;
}

/* Returns NULL if there is no such operand, or if it follows "--" and is therefore meant literally. */
static const char *operand(const struct review *review, size_t i) {
	const struct command_line *line = &review->line;

	return i < line->n_operands && line->operands[i] < review->dashes ? line->argv[line->operands[i]] : NULL;
}

static void drop_operand(struct review *review, size_t i) {
	struct command_line *line = &review->line;

	line->n_operands--;
	memmove(line->operands + i, line->operands + i + 1, (line->n_operands - i) * sizeof *line->operands);
}

/* Returns the meaning that the parser gives to an operand, or NULL if it refuses the operand. */
static const char *role_of(const struct review *review, size_t i) {
	const struct verb *verb = review->line.verb;

	if (!verb->takes_names)
		return i < verb_operands_max(verb) ? verb->operands[i] : NULL;
	return i == 0 || !verb->takes_command || review->dashes < review->line.argc ? verb->operands[0] : NULL;
}

/* ---- The command to run ----------------------------------------------------------------------------------------- */

static bool is_executable(const char *path) {
	struct stat file;

	return stat(path, &file) == 0 && S_ISREG(file.st_mode) && access(path, X_OK) == 0;
}

static bool is_program(const char *word) {
	const char *directories = getenv("PATH");

	if (strchr(word, '/'))
		return is_executable(word);
	for (const char *at = directories; at && *(at += strspn(at, ":")); at += strcspn(at, ":")) {
		char path[PATH_MAX];

		if (snprintf(path, sizeof path, "%.*s/%s", (int)strcspn(at, ":"), at, word) < PATH_MAX &&
		    is_executable(path))
			return true;
	}
	return false;
}

int mistakes_find_program(const struct command_line *line) {
	const struct verb *verb = line->verb;

	if (!verb || !verb->takes_command || verb->operands_min == 0)
		return 0;
	for (size_t i = verb->takes_names ? 1 : verb_operands_max(verb); i < line->n_operands; i++)
		if (is_program(line->argv[line->operands[i]]))
			return line->operands[i];
	return 0;
}

/* "lock migrate kubectl exec db-0 -- touch FILE" */
static void check_program(struct review *review) {
	struct command_line *line = &review->line;
	int program = mistakes_find_program(line);

	if (program == 0)
		return;
	if (line->verb->takes_names && review->dashes > program && review->dashes < line->argc)
		refuse(review,
		       "'%s' is a program, but is taken as a lock name; only the words after -- run, on this host "
		       "(to run two commands, use -- sh -c 'FIRST && SECOND'; if it is a lock name, also put -- before "
		       "the names)",
		       line->argv[program]);
	correction_insert(&review->correction, program, "--");
	review->has_program = true;
	while (line->n_operands > 0 && line->operands[line->n_operands - 1] >= program)
		line->n_operands--;
	while (line->n_options > 0 && line->options[line->n_options - 1].first > program)
		line->n_options--;
}

/* "lock deploy ./missing.sh" and "campaign db/primary run-primary" */
static void check_missing_dashes(struct review *review) {
	const struct command_line *line = &review->line;
	size_t n = line->verb->takes_names ? 1 : verb_operands_max(line->verb);

	if (!line->verb->takes_command || n == 0 || review->has_program || review->dashes < line->argc)
		return;
	if (is_verb(review, "campaign") && line->n_operands == 2 && is_program(operand(review, 1))) {
		refuse(review, "'%s' is a program, but is taken as VALUE and does not run", operand(review, 1));
		correction_insert(&review->correction, line->operands[1], "VALUE --");
	} else if (line->n_operands > n) {
		correction_insert(&review->correction, line->operands[n], "--");
	}
}

/* ---- Options ---------------------------------------------------------------------------------------------------- */

/* Word processors and web pages turn "--" into an en dash or an em dash. Returns the rest of the word, or NULL. */
static const char *skip_typographic_dash(const char *word) {
	return !strncmp(word, "\xe2\x80\x93", 3) || !strncmp(word, "\xe2\x80\x94", 3) ? word + 3 : NULL;
}

/* "-wait 5", which getopt reads as "-w ait". */
static bool check_single_dashes(struct review *review) {
	for (int i = 1; i < review->dashes; i++) {
		const char *word = review->line.argv[i];
		int id = *word == '-' ? option_find(word + 1) : -1;

		if (id >= 0 && review->line.verb->options[id])
			correction_replace(&review->correction, i, "-%s", word);
	}
	return review->correction.edits != NULL;
}

/* "ttl=30", and options with a typographic dash. */
static bool check_options_as_operands(struct review *review) {
	const struct command_line *line = &review->line;
	const char *word;

	for (size_t i = 0; (word = operand(review, i)); i++) {
		const char *rest = skip_typographic_dash(word), *name = rest ? rest : word;
		int id = option_find(name);
		bool is_option = id >= 0 && line->verb->options[id];

		if (rest ? !is_option && *rest : !is_option || !strchr(word, '=') || i < line->verb->operands_min)
			continue;
		if (role_of(review, i))
			refuse(review, "'%s' does not begin with two hyphens, so it is taken as %s", word,
			       role_of(review, i));
		correction_replace(&review->correction, line->operands[i], "--%s", name);
	}
	return review->correction.edits != NULL;
}

bool mistakes_lacks_value(const struct option_use *use) {
	const char *value = use->value;

	if (use->first == use->last || *value != '-')
		return false;
	if (value[1] == '-')
		return !value[2] || option_find(value + 2) >= 0;
	for (int id = 0; id < N_OPTIONS; id++)
		if (value[1] && option_rows[id].letter == value[1] && !value[2])
			return true;
	return false;
}

static bool check_missing_values(struct review *review) {
	for (size_t i = 0; i < review->line.n_options; i++) {
		const struct option_use *use = &review->line.options[i];

		if (!mistakes_lacks_value(use))
			continue;
		if (option_takes_free_text(use->id))
			refuse(review, "'%s' is taken as the value of --%s", use->value, option_rows[use->id].name);
		correction_insert(&review->correction, use->last, option_rows[use->id].argument);
	}
	return review->correction.edits != NULL;
}

/* etcdctl's "-w json" */
static void check_output_format(struct review *review, const struct option_use *use) {
	if (use->id != OPTION_WAIT || strcmp(use->value, "json") != 0 || !review->line.verb->options[OPTION_JSON])
		return;
	correction_replace(&review->correction, use->first, "--json");
	correction_remove(&review->correction, use->first + 1, use->last);
}

static bool takes_list(enum option_id id) {
	return id == OPTION_ENDPOINTS || id == OPTION_OUTPUT || id == OPTION_SLOTS || id == OPTION_LIMIT ||
	       id == OPTION_ALSO || id == OPTION_DROP || id == OPTION_WITH || id == OPTION_WITHOUT;
}

static void append_item(struct review *review, int index, const char *item) {
	const char *list = correction_word(&review->correction, index);

	correction_replace(&review->correction, index, "%s%s%s", list,
			   *list && strchr(list, '\0')[-1] == ',' ? "" : ",", item);
}

/* Keeps the other letters of a group such as "-qw 5". */
static void remove_option(struct review *review, const struct option_use *use) {
	const char *word = review->line.argv[use->first];
	int n = word[1] == '-' ? 0 : (int)(strchr(word, option_rows[use->id].letter) - word);

	if (n > 1)
		correction_replace(&review->correction, use->first, "%.*s", n, word);
	correction_remove(&review->correction, n > 1 ? use->first + 1 : use->first, use->last);
}

static void check_repeated_option(struct review *review, enum option_id id) {
	const struct option_use *begin = review->line.options, *end = begin + review->line.n_options;
	const struct option_use *first = NULL, *last = NULL;
	bool differs = false;

	for (const struct option_use *use = begin; use < end; use++) {
		if (use->id != id)
			continue;
		first = first ? first : use;
		last = use;
		differs = differs || strcmp(use->value, first->value) != 0;
	}
	if (!differs || id == OPTION_CAN_STOP)
		return;
	/* A wrapper may supply a default that its caller overrides. Any node leads to the others. */
	note(review, takes_list(id) && id != OPTION_ENDPOINTS && id != OPTION_OUTPUT ? REFUSED : WARNED,
	     "--%s is given more than once, and only the last value is used", option_rows[id].name);
	for (const struct option_use *use = first; use <= last; use++) {
		if (use->id != id || use == (takes_list(id) ? first : last))
			continue;
		if (takes_list(id))
			append_item(review, first->last, use->value);
		remove_option(review, use);
	}
}

/* "--limit locks=10,locks=20" */
static void check_repeated_limits(struct review *review, const struct option_use *use) {
	const char *word = review->line.argv[use->last];
	int kept = (int)(use->value - word);

	for (const char *at = use->value, *comma; (comma = strchr(at, ',')); at = comma + 1) {
		char key[16];
		int n = (int)strcspn(at, "=,");

		(void)snprintf(key, sizeof key, ",%.*s=", n, at);
		if (!strstr(comma, key)) {
			kept += (int)(comma + 1 - at);
			continue;
		}
		refuse(review, "--limit lists '%.*s' more than once, and only the last value is used", n, at);
		correction_replace(&review->correction, use->last, "%.*s%s", kept,
				   correction_word(&review->correction, use->last), comma + 1);
	}
}

/* "--also node1:7600" */
static void check_certificate_hosts(struct review *review, const struct option_use *use) {
	const char *word = review->line.argv[use->last];
	char hosts[1024];
	size_t n = 0;

	if (strlen(word) >= sizeof hosts)
		return;
	for (const char *at = word; *at;) {
		size_t item = strcspn(at, ","), host = strcspn(at, ":,");
		bool has_port = host + 1 < item && host + 1 + strspn(at + host + 1, "0123456789") == item;

		n += (size_t)snprintf(hosts + n, sizeof hosts - n, "%.*s%s", (int)(has_port ? host : item), at,
				      at[item] ? "," : "");
		at += at[item] ? item + 1 : item;
	}
	if (n == strlen(word))
		return;
	refuse(review, "--also takes hosts without ports; no client can match a host name that contains a port");
	correction_replace(&review->correction, use->last, "%s", hosts);
}

/* ---- Values that a space has split ------------------------------------------------------------------------------ */

static bool is_another_endpoint(const char *list, const char *word) {
	const char *port = strrchr(word, ':'), *list_port = strrchr(list, ':');
	bool is_ipv4 = strchr(word, '.') != strrchr(word, '.') && !word[strspn(word, "0123456789.:,")];

	return is_ipv4 || (port && list_port && strcmp(port, list_port) == 0);
}

static bool continues_list(const struct review *review, const struct option_use *use, const char *word) {
	const struct verb *verb = review->line.verb;
	struct slots slots;

	if (*use->value && strchr(use->value, '\0')[-1] == ',')
		return true;
	switch (use->id) {
	case OPTION_ENDPOINTS:
		return is_another_endpoint(use->value, word) ||
		       (!verb->takes_command && !role_of(review, review->line.n_operands - 1));
	case OPTION_OUTPUT: return verb->sheet && sheet_choose(verb->sheet, word, NULL) >= 0;
	case OPTION_SLOTS: return slots_parse(word, &slots);
	case OPTION_LIMIT: return strchr(word, '=') != NULL;
	default: return true;
	}
}

/* Returns how many of the `n` words after the option belong to its value, and corrects the value. */
static size_t join_duration(struct review *review, const struct option_use *use, size_t n) {
	char *const *words = review->line.argv + use->last + 1;
	char text[128];
	size_t used = (size_t)snprintf(text, sizeof text, "%s", use->value), joined = 0;
	uint64_t ms;

	for (size_t i = 0; i < n && used < sizeof text; i++) {
		used += (size_t)snprintf(text + used, sizeof text - used, " %s", words[i]);
		for (char *at = text; *at; at++)
			*at = (char)tolower((unsigned char)*at);
		if (used < sizeof text && duration_parse_up_to(text, UINT64_MAX, &ms) == 0)
			joined = i + 1;
	}
	for (size_t i = 0, at = strlen(use->value) + 1; i < joined; at += strlen(words[i++]) + 1)
		correction_replace(&review->correction, use->last, "%s%.*s",
				   correction_word(&review->correction, use->last), (int)strlen(words[i]), text + at);
	return joined;
}

/* "--days 1 year" and "--once-per 1 week". The result is that of join_duration(). */
static size_t join_days(struct review *review, const struct option_use *use) {
	static const struct {
		const char *plural;
		unsigned long days;
	} units[] = {{"days", 1}, {"weeks", 7}, {"months", 30}, {"years", 365}};
	const char *option = review->line.argv[use->last], *word = review->line.argv[use->last + 1];
	size_t n = strlen(word);

	for (size_t i = 0; is_number(use->value) && i < sizeof units / sizeof *units; i++) {
		if ((n != 1 && n + 1 < strlen(units[i].plural)) || strncasecmp(word, units[i].plural, n) != 0)
			continue;
		correction_replace(&review->correction, use->last, "%.*s%lu%s", (int)(use->value - option), option,
				   strtoul(use->value, NULL, 10) * units[i].days, use->id == OPTION_DAYS ? "" : "d");
		return 1;
	}
	return 0;
}

/* "--once-per 20 h" and "--endpoints a:7600 b:7600" */
static void check_split_value(struct review *review, const struct option_use *use) {
	const bool is_duration = strcmp(option_rows[use->id].argument, "DURATION") == 0;
	struct command_line *line = &review->line;
	size_t first = 0, n = 0, joined = 0;

	while (first < line->n_operands && line->operands[first] < use->last)
		first++;
	while (operand(review, first + n) && line->operands[first + n] == use->last + 1 + (int)n &&
	       line->n_operands - n > line->verb->operands_min)
		n++;
	if (n == 0)
		return;

	if (is_duration)
		joined = join_duration(review, use, n);
	if (joined == 0 && (is_duration || use->id == OPTION_DAYS))
		joined = join_days(review, use);
	while (takes_list(use->id) && joined < n && continues_list(review, use, operand(review, first + joined)))
		append_item(review, use->last, operand(review, first + joined++));
	if (joined == 0)
		return;

	if (role_of(review, line->n_operands - 1))
		refuse(review, "the value of --%s is only '%s', and '%s' is taken as %s", option_rows[use->id].name,
		       use->value, operand(review, first), role_of(review, first));
	correction_remove(&review->correction, use->last + 1, use->last + (int)joined);
	while (joined-- > 0)
		drop_operand(review, first);
}

/* ---- Operands --------------------------------------------------------------------------------------------------- */

/* Returns the option that an extra operand is probably meant for, or NULL. */
static const char *find_omitted_option(const struct review *review, const char *word) {
	const struct verb *verb = review->line.verb;
	uint64_t ms;

	if (is_verb(review, "cert user"))
		return is_number(word) && !has_option(review, OPTION_DAYS) ? "--days" : NULL;
	if (!verb->options[OPTION_TTL] || duration_parse_up_to(word, UINT64_MAX, &ms) < 0)
		return NULL;
	/* Numbers are common as lock names. */
	if (verb->takes_names)
		return strpbrk(word, "smh") && !has_option(review, OPTION_WAIT) ? "--wait" : NULL;
	if (ms < ARGUMENT_TTL_MS_MIN || ms > ARGUMENT_TTL_MS_MAX) /* such as the commit ID 4711815d */
		return NULL;
	return has_option(review, OPTION_TTL) ? NULL : "--ttl";
}

/* "lease acquire deploy 15m" */
static void check_omitted_option(struct review *review) {
	const struct command_line *line = &review->line;
	const char *word;

	for (size_t i = line->verb->operands_min; (word = operand(review, i)); i++) {
		const char *option = find_omitted_option(review, word);

		if (!option)
			continue;
		if (role_of(review, i))
			refuse(review, "'%s' is taken as %s, not as the value of %s", word, role_of(review, i), option);
		correction_insert(&review->correction, line->operands[i], option);
		drop_operand(review, i);
		return;
	}
}

static bool is_permission_list(const char *word) {
	static const char *const names[] = {"see", "lock", "revoke", "break", "admin"};
	const char *at = word;

	do {
		size_t n = strcspn(at, ","), i = 0, n_names = sizeof names / sizeof *names;

		while (i < n_names && (strlen(names[i]) != n || strncmp(names[i], at, n) != 0))
			i++;
		if (i == n_names)
			return false;
		at += at[n] ? n + 1 : n;
	} while (*at);
	return true;
}

/* "rule set user:bob see lock" */
static void check_permissions(struct review *review) {
	struct command_line *line = &review->line;
	const char *word;

	if (!is_verb(review, "rule set") && !is_verb(review, "rule test"))
		return;
	if (line->n_operands == 3 && is_verb(review, "rule set") && (word = operand(review, 2)) &&
	    is_permission_list(word))
		refuse(review, "'%s' is taken as PREFIX, not as a permission", word);
	while (line->n_operands > line->verb->operands_min && (word = operand(review, 2)) && is_permission_list(word)) {
		append_item(review, line->operands[1], word);
		correction_remove(&review->correction, line->operands[2], line->operands[2]);
		drop_operand(review, 2);
	}
}

/* An unset variable is as likely after "--". No command is suggested, because the intended prefix is unknown. */
static void check_empty_prefix(struct review *review) {
	const struct command_line *line = &review->line;

	if ((is_verb(review, "rule set") || is_verb(review, "rule remove")) &&
	    line->n_operands == verb_operands_max(line->verb) && !*line->argv[line->operands[line->n_operands - 1]])
		refuse(review, "PREFIX is empty; give a prefix, or omit PREFIX if you mean all lock names");
}

/* "ls 'batch*'" */
static void check_wildcard(struct review *review) {
	const char *role = review->line.verb->operands[0], *word = operand(review, 0);
	int index = review->line.operands[0];

	if (!role || strcmp(role, "PREFIX") != 0 || !word || !strchr(word, '*'))
		return;
	refuse(review, "PREFIX does not support wildcards, so the '*' in '%s' matches only a literal '*'", word);
	if (*word == '*')
		correction_remove(&review->correction, index, index);
	else
		correction_replace(&review->correction, index, "%.*s", (int)strcspn(word, "*"), word);
}

/* ---- Report ----------------------------------------------------------------------------------------------------- */

static void check_all(struct review *review, bool refused) {
	const struct command_line *line = &review->line;

	check_program(review);
	/* After one of these mistakes, the parser has assigned the following words wrongly too. */
	if (!review->has_program && (check_missing_values(review) || (refused && check_single_dashes(review)) ||
				     check_options_as_operands(review)))
		return;
	for (size_t i = 0; i < line->n_options; i++) {
		if (line->options[i].id == OPTION_ALSO)
			check_certificate_hosts(review, &line->options[i]);
		if (line->options[i].id == OPTION_LIMIT)
			check_repeated_limits(review, &line->options[i]);
		check_output_format(review, &line->options[i]);
		check_split_value(review, &line->options[i]);
	}
	for (int id = 0; id < N_OPTIONS; id++)
		check_repeated_option(review, (enum option_id)id);
	check_omitted_option(review);
	check_permissions(review);
	check_empty_prefix(review);
	check_wildcard(review);
	check_missing_dashes(review);
}

static void hide_token(struct review *review) {
	const struct command_line *line = &review->line;

	for (size_t i = 0; review->correction.edits && i < line->n_operands; i++)
		if (role_of(review, i) && strcmp(role_of(review, i), "TOKEN") == 0)
			correction_replace(&review->correction, line->operands[i], "TOKEN");
}

bool mistakes_are_allowed(void) {
	const char *setting = getenv(MISTAKES_VARIABLE);

	return setting && strcmp(setting, "off") == 0;
}

int mistakes_refuse(void) {
	report(OPT_OUT);
	return EXIT_USAGE;
}

/* Prints the corrected command, and frees the correction. */
static void conclude(struct review *review, bool refused) {
	char command[3072];

	if ((refused || review->verdict) && correction_format(&review->correction, "lockctl", command, sizeof command))
		report("did you mean: %s", command);
	if (review->verdict && !refused)
		report(OPT_OUT);
	correction_deinit(&review->correction);
}

int mistakes_report(const struct command_line *line, bool refused) {
	struct review review = {.line = *line, .correction = {.argc = line->argc, .argv = line->argv}, .dashes = 1};

	if (!line->verb || (!refused && mistakes_are_allowed()))
		return 0;
	while (review.dashes < line->argc && strcmp(line->argv[review.dashes], "--") != 0)
		review.dashes++;
	check_all(&review, refused);
	hide_token(&review);
	conclude(&review, refused);
	return review.verdict == REFUSED ? EXIT_USAGE : 0;
}

void mistakes_report_timeout(const struct arguments *arguments) {
	struct review review = {.line.verb = arguments->verb, .correction.argv = arguments->argv};
	const char *value;

	if (mistakes_are_allowed())
		return;
	while (arguments->argv[review.correction.argc])
		review.correction.argc++;
	value = strchr(arguments->argv[arguments->timeout_index], '=');
	warn(&review, "still waiting for the lock; --timeout limits only the wait for the cluster to respond");
	correction_replace(&review.correction, arguments->timeout_index, "--wait%s", value ? value : "");
	conclude(&review, false);
}
