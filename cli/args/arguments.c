/* SPDX-License-Identifier: Apache-2.0 */
/* getopt_long() runs in its "return in order" mode: options may stand anywhere before `--`, in front of the verb too,
 * and everything behind `--` is the command, untouched. Which options a verb understands is checked once the verb is
 * known. */
#include "cli/args/arguments.h"
#include "api/duration.h"
#include "common/net/address.h"
#include "common/text/duration.h"
#include "cli/base/report.h"
#include "cli/base/stop_signal.h"
#include "cli/args/mistakes.h"
#include "cli/args/suggestion.h"
#include "cli/output/table.h"
#include "common/net/ipv6_hint.h"
#include "common/text/plain.h"

#include <assert.h>
#include <errno.h>
#include <getopt.h>
#include <jansson.h>
#include <limits.h>
#include <lockd/lockd.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { WORDS_MAX = 2 + ARGUMENT_NAMES_MAX };

_Static_assert((int)ARGUMENT_NAMES_MAX >= (int)ARGUMENT_CHANGES_MAX, "words hold both");
_Static_assert((int)WORDS_MAX <= (int)COMMAND_LINE_OPERANDS_MAX, "a command line holds all words");

struct parse {
	struct arguments arguments;
	const char *words[WORDS_MAX]; /* the verb and its operands */
	size_t n_words;
	const char *texts[N_OPTIONS]; /* what each option was given */
	const char *surplus;          /* the first word that found no place */
	struct command_line line;     /* locate_operands() completes it */
};

static int usage(const struct verb *verb, const char *format, ...) __attribute__((format(printf, 2, 3)));

static int usage(const struct verb *verb, const char *format, ...) {
	char text[768];
	va_list list;

	va_start(list, format);
	(void)vsnprintf(text, sizeof text, format, list);
	va_end(list);
	if (verb)
		report("%s: %s; try 'lockctl %s --help'", verb->name, text, verb->name);
	else
		report("%s; try 'lockctl --help'", text);
	return EXIT_USAGE;
}

/* Appends "--ttl, --try, …" for the options in `set`. */
static void list_options(const bool *set, char *text, size_t n) {
	size_t used = 0;

	*text = '\0';
	for (int id = 0; id < N_OPTIONS; id++)
		if (set[id])
			used += (size_t)snprintf(text + used, n - used, "%s--%s", used ? ", " : "",
						 option_rows[id].name);
	assert(used < n);
}

/* The verb so far, for messages: an option may be refused before all words are seen. */
static const struct verb *verb_of(const struct parse *parse) {
	size_t used;

	if (parse->arguments.verb)
		return parse->arguments.verb;
	return verb_find(parse->words, parse->n_words, &used);
}

/* How many words behind the verb there are so far. */
static size_t n_operands(const struct parse *parse) {
	size_t used = 0;

	return verb_find(parse->words, parse->n_words, &used) ? parse->n_words - used : 0;
}

static const struct command_line *locate_operands(struct parse *parse) {
	struct command_line *line = &parse->line;
	size_t next = 0;

	line->verb = parse->arguments.verb ? parse->arguments.verb : verb_find(parse->words, parse->n_words, &next);
	line->n_operands = 0;
	for (int i = 1; i < line->argc && next < parse->n_words; i++) {
		if (line->argv[i] != parse->words[next])
			continue;
		line->operands[line->n_operands++] = i;
		next++;
	}
	return line;
}

/* `option` as it was typed. */
static int refuse_option(const struct parse *parse, const char *option) {
	const struct verb *verb = verb_of(parse);
	const char *advice = suggestion_for_option(verb, option);
	char allowed[32 * N_OPTIONS], hint[96] = "";

	list_options(verb ? verb->options : options_without_verb, allowed, sizeof allowed);
	/* Not where a name stands already, nor for a long option, which is rather a slip. */
	if (verb && !parse->arguments.verb && option[1] != '-' && verb->operands[0] &&
	    !strcmp(verb->operands[0], "NAME") && n_operands(parse) == 0)
		(void)snprintf(hint, sizeof hint,
			       "; put -- before a NAME that begins with a dash, as in 'lockctl %s -- -x'", verb->name);
	if (advice)
		return usage(verb, "unknown option '%s': %s%s", option, advice, hint);
	return usage(verb, "unknown option '%s', allowed: %s%s", option, allowed, hint);
}

/* Long options are known to getopt by their id, moved away from letters and from the 1 that stands for a word. */
enum { LONG_BASE = 256 };

/* getopt_long() reports what it met as '?' or ':' and leaves the details in optopt and argv. */
static int refuse_getopt(const struct parse *parse, int code, char **argv) {
	char letter[3] = {'-', (char)optopt, '\0'};

	if (code == ':')
		return usage(verb_of(parse), "%s needs a value", optopt >= LONG_BASE ? argv[optind - 1] : letter);
	if (optopt >= LONG_BASE)
		return usage(verb_of(parse), "--%s takes no value", option_rows[optopt - LONG_BASE].name);
	if (optopt != 0) /* negative for a byte outside ASCII */
		return refuse_option(parse, letter);
	return refuse_option(parse, argv[optind - 1]);
}

/* `shorts` holds "-:" and up to two characters per option. */
static void prepare_getopt(struct option *longs, char *shorts) {
	*shorts++ = '-';
	*shorts++ = ':';
	for (int id = 0; id < N_OPTIONS; id++) {
		const struct option_row *row = &option_rows[id];

		longs[id] = (struct option){row->name, row->argument ? required_argument : no_argument, NULL,
					    LONG_BASE + id};
		if (row->letter) {
			*shorts++ = row->letter;
			if (row->argument)
				*shorts++ = ':';
		}
	}
	longs[N_OPTIONS] = longs[OPTION_DELAY];
	longs[N_OPTIONS].name = OPTION_DELAY_OLDER_NAME;
	longs[N_OPTIONS + 1] = (struct option){0};
	*shorts = '\0';
}

static int option_of(int code) {
	if (code >= LONG_BASE)
		return code - LONG_BASE;
	for (int id = 0; id < N_OPTIONS; id++)
		if (option_rows[id].letter == code)
			return id;
	abort(); /* getopt gives only what it was asked for */
}

static void take_word(struct parse *parse, const char *word) {
	if (parse->n_words < WORDS_MAX)
		parse->words[parse->n_words++] = word;
	else if (!parse->surplus)
		parse->surplus = word;
}

/* "-4" behind a verb that takes it is a word: nothing else begins like that. */
static bool is_negative(const struct parse *parse, const char *word) {
	const struct verb *verb = verb_of(parse);

	return verb && verb->operand_repeats && word && word[0] == '-' && word[1] >= '0' && word[1] <= '9';
}

/* What stands behind the first `--`, at least one word: the command. But operands of a verb that takes none, or those that
 * begin with a dash and are missing so far; a second `--` parts them from the command. */
static int take_rest(struct parse *parse, char **rest) {
	const struct verb *verb = verb_of(parse);

	if (verb && verb->run == verb_lease_acquire && n_operands(parse) > 0)
		return usage(verb, "this subcommand cannot run a command (use 'lockctl lock NAME -- COMMAND'); to "
				   "pass a VALUE that begins with a dash, put -- before NAME");
	if (!verb || (verb->takes_command && (n_operands(parse) >= verb->operands_min || **rest != '-'))) {
		parse->arguments.command = rest;
		return 0;
	}
	while (*rest && (!verb->takes_command || strcmp(*rest, "--")))
		take_word(parse, *rest++);
	if (!*rest)
		return 0;
	parse->arguments.command = ++rest;
	return *rest ? 0 : usage(verb, "no COMMAND after --");
}

/* Takes the option that getopt has just returned. */
static int take_option(struct parse *parse, enum option_id id) {
	struct command_line *line = &parse->line;
	struct option_use use = {id, optarg == line->argv[optind - 1] ? optind - 2 : optind - 1, optind - 1, optarg};
	const char *name = option_rows[id].name;
	int program;

	/* Printing lockctl's help or version would report success for a command that did not run. */
	if ((id == OPTION_HELP || id == OPTION_VERSION) && (program = mistakes_find_program(locate_operands(parse))))
		return usage(line->verb, "unexpected argument '%s'; put -- before the command to run",
			     line->argv[program]);
	if (optarg && line->n_options < COMMAND_LINE_OPTIONS_MAX)
		line->options[line->n_options++] = use;
	if (optarg && !option_takes_free_text(id) && mistakes_lacks_value(&use))
		return usage(verb_of(parse), "--%s needs a value, but is followed by '%s'", name, optarg);
	/* Checking only the last node would approve a stop that the caller did not ask about. */
	if (id == OPTION_CAN_STOP && parse->texts[id])
		return usage(verb_of(parse), "--can-stop is given twice; check and stop one node at a time");
	if (id == OPTION_DIR && optarg && !*optarg)
		return usage(verb_of(parse), "--dir is empty; use '.' for the working directory");
	if (id == OPTION_TIMEOUT)
		parse->arguments.timeout_index = use.first;
	parse->arguments.given[id] = true;
	parse->texts[id] = optarg;
	return 0;
}

/* Splits argv into words, options and the command. */
static int split(int argc, char **argv, struct parse *parse) {
	struct option longs[N_OPTIONS + 2];
	char shorts[2 + 2 * N_OPTIONS + 1];
	int code, r;

	prepare_getopt(longs, shorts);
	optind = 0; /* glibc: start afresh */
	opterr = 0;
	for (;;) {
		if (optind > 0 && optind < argc && is_negative(parse, argv[optind])) {
			take_word(parse, argv[optind++]);
			continue;
		}
		code = getopt_long(argc, argv, shorts, longs, NULL);
		if (code == -1)
			break;
		if (code == 1) {
			take_word(parse, optarg);
			continue;
		}
		if (code == '?' || code == ':')
			return refuse_getopt(parse, code, argv);
		r = take_option(parse, (enum option_id)option_of(code));
		if (r)
			return r;
	}

	/* In this mode getopt stops early only at `--`. */
	if (optind < argc)
		return take_rest(parse, argv + optind);
	if (!strcmp(argv[argc - 1], "--") && !(verb_of(parse) && !verb_of(parse)->takes_command))
		return usage(verb_of(parse), "no COMMAND after --");
	return 0;
}

static bool is_utf8(const char *text) {
	json_t *string = json_string(text);
	bool valid = string != NULL;

	json_decref(string);
	return valid;
}

/* Names, values and labels go to the cluster, which refuses them; here the message can name the argument. */
static int check_text(const struct verb *verb, const char *what, const char *text, size_t bytes_max) {
	if (strlen(text) > bytes_max)
		return usage(verb, "%s is too long: %zu bytes; the maximum is %zu", what, strlen(text), bytes_max);
	if (!is_utf8(text))
		return usage(verb, "%s is not UTF-8", what);
	if (has_control(text))
		return usage(verb, "%s contains a control character", what);
	return 0;
}

/* "session ls, session rm" for the first word of verbs that have two. false: there is none. */
static bool list_verbs(const char *first, char *text, size_t n) {
	size_t used = 0;

	*text = '\0';
	for (size_t i = 0; i < n_verbs; i++)
		if (verb_is_in_family(&verbs[i], first))
			used += (size_t)snprintf(text + used, n - used, "%s%s", used ? ", " : "", verbs[i].name);
	assert(used < n);
	return used > 0;
}

static int find_verb(struct parse *parse) {
	const struct verb *verb;
	char allowed[512];
	size_t used;

	if (parse->n_words == 0)
		return usage(NULL, "no subcommand given");
	verb = verb_find(parse->words, parse->n_words, &used);
	if (!verb && list_verbs(parse->words[0], allowed, sizeof allowed)) {
		if (parse->n_words == 1 && arguments_given(&parse->arguments, OPTION_HELP)) {
			parse->arguments.family = parse->words[0];
			return 0;
		}
		return usage(NULL, "unknown subcommand '%s%s%s', allowed: %s", parse->words[0],
			     parse->n_words > 1 ? " " : "", parse->n_words > 1 ? parse->words[1] : "", allowed);
	}
	if (!verb) {
		suggestion_for(parse->words[0], parse->n_words > 1 ? parse->words[1] : "", allowed, sizeof allowed);
		return usage(NULL, "unknown subcommand '%s'%s", parse->words[0], allowed);
	}

	parse->arguments.verb = verb;
	memmove(parse->words, parse->words + used, (WORDS_MAX - used) * sizeof *parse->words);
	parse->n_words -= used;
	return 0;
}

/* Earlier versions could add a member with an ID that no node can have. Such a member must remain removable. */
static bool parse_node_id(const char *text, bool removes, uint64_t *ret) {
	return parse_number(text, 1, removes ? UINT32_MAX : ARGUMENT_NODE_ID_MAX, ret);
}

static int refuse_node_id(const struct verb *verb, const char *dashes, const char *name, const char *text) {
	return usage(verb, "%s%s '%s': expected a node ID from 1 to %d (see 'lockctl cluster members')", dashes,
		     name, text, ARGUMENT_NODE_ID_MAX);
}

/* +4: shall vote; -4: shall leave. */
static int take_change(struct parse *parse, const char *word) {
	struct arguments *arguments = &parse->arguments;
	struct lockd_member_change change = {.kind = *word == '-' ? LOCKD_MEMBER_ABSENT : LOCKD_MEMBER_VOTER};
	uint64_t node;

	if ((*word != '+' && *word != '-') || !parse_number(word + 1, 1, UINT32_MAX, &node))
		return usage(arguments->verb, "'%s': expected +ID or -ID", word);
	if (!parse_node_id(word + 1, *word == '-', &node))
		return refuse_node_id(arguments->verb, "", "ID", word + 1);
	for (size_t i = 0; i < arguments->n_changes; i++)
		if (arguments->changes[i].node == node)
			return usage(arguments->verb, "node %llu is listed twice", (unsigned long long)node);
	change.node = (uint32_t)node;
	arguments->changes[arguments->n_changes++] = change;
	return 0;
}

static int take_changes(struct parse *parse) {
	const struct verb *verb = parse->arguments.verb;
	int r;

	if (parse->n_words > ARGUMENT_CHANGES_MAX || parse->surplus)
		return usage(verb, "more than %d changes", ARGUMENT_CHANGES_MAX);
	for (size_t i = 0; i < parse->n_words; i++) {
		r = take_change(parse, parse->words[i]);
		if (r)
			return r;
	}
	return 0;
}

/* Ids of nodes, priorities, and the numbers of groups and copies. */
static int take_number_operand(struct parse *parse, size_t i) {
	const char *operand = parse->arguments.verb->operands[i];
	bool priority = !strcmp(operand, "PRIORITY");
	uint64_t number, min = priority ? 0 : 1, max = priority ? ARGUMENT_PRIORITY_MAX : LOCKD_GROUPS_MAX;

	if (!strcmp(operand, "TOKEN")) {
		if (!parse_number(parse->words[i], 1, UINT64_MAX, &parse->arguments.token))
			return usage(parse->arguments.verb, "TOKEN '%s': expected a fencing token (a positive integer)",
				     parse->words[i]);
		return 0;
	}
	if (!strcmp(operand, "COPIES")) {
		number = 0;
		if (strcasecmp(parse->words[i], "all") &&
		    !parse_number(parse->words[i], LOCKD_COPIES_MIN, LOCKD_COPIES_MAX, &number))
			return usage(parse->arguments.verb, "COPIES '%s': expected 'all' or a number from %d to %d",
				     parse->words[i], LOCKD_COPIES_MIN, LOCKD_COPIES_MAX);
		parse->arguments.numbers[i] = (uint32_t)number;
		return 0;
	}
	if (!strcmp(operand, "ID") || !strcmp(operand, "OLD") || !strcmp(operand, "NEW")) {
		bool removes = !strcmp(operand, "OLD") || parse->arguments.verb->role == LOCKD_MEMBER_ABSENT;

		if (!parse_node_id(parse->words[i], removes, &number))
			return refuse_node_id(parse->arguments.verb, "", operand, parse->words[i]);
		parse->arguments.numbers[i] = (uint32_t)number;
		return 0;
	}
	if (!priority && strcmp(operand, "GROUPS") && strcmp(operand, "GROUP"))
		return 0;
	if (!parse_number(parse->words[i], min, max, &number))
		return usage(parse->arguments.verb, "%s '%s': expected a number from %llu to %llu", operand,
			     parse->words[i], (unsigned long long)min, (unsigned long long)max);
	parse->arguments.numbers[i] = (uint32_t)number;
	return 0;
}

static int refuse_missing(const struct verb *verb, const char *operand) {
	char synopsis[128];

	verb_synopsis(verb, synopsis, sizeof synopsis);
	return usage(verb, "%s is missing: %s", operand, synopsis);
}

/* Without a command a further word is more likely one whose `--` was forgotten. */
static int take_names(struct parse *parse) {
	struct arguments *arguments = &parse->arguments;
	const struct verb *verb = arguments->verb;
	size_t bytes = 0;
	int r;

	if (verb->takes_command && parse->n_words > 1 && !arguments->command)
		return usage(verb, "unexpected argument '%s'; put -- before the command to run", parse->words[1]);
	if (parse->n_words > ARGUMENT_NAMES_MAX || parse->surplus)
		return usage(verb, "too many names; the maximum is %d", ARGUMENT_NAMES_MAX);
	for (size_t i = 0; i < parse->n_words; i++) {
		if (!*parse->words[i])
			return usage(verb, "%s is empty", verb->operands[0]);
		r = check_text(verb, verb->operands[0], parse->words[i], ARGUMENT_NAME_BYTES_MAX);
		if (r)
			return r;
		for (size_t j = 0; j < i; j++)
			if (!strcmp(parse->words[i], parse->words[j]))
				return usage(verb, "'%s' is listed twice", parse->words[i]);
		arguments->names[arguments->n_names++] = parse->words[i];
		bytes += strlen(parse->words[i]);
	}
	/* Only the names of one acquire are limited together. */
	if (verb->takes_command && bytes > LIMIT_NAMES_BYTES_MAX)
		return usage(verb, "the names are too long together: %zu bytes; the maximum is %d", bytes,
			     LIMIT_NAMES_BYTES_MAX);
	arguments->operands[0] = parse->words[0];
	return 0;
}

static int take_operands(struct parse *parse) {
	const struct verb *verb = parse->arguments.verb;
	size_t max = verb_operands_max(verb);
	int r;

	if (parse->n_words < verb->operands_min)
		return refuse_missing(verb, verb->operands[parse->n_words]);
	if (verb->takes_names)
		return take_names(parse);
	if (verb->operand_repeats)
		return take_changes(parse);
	if (parse->n_words > max)
		return usage(verb, "unexpected argument '%s'%s", parse->words[max],
			     verb->takes_command ? "; put -- before the command to run" : "");

	for (size_t i = 0; i < parse->n_words; i++) {
		const char *operand = verb->operands[i];

		if (!strcmp(operand, "FILE") || !strcmp(operand, "DIRECTORY")) { /* the file system says what it takes */
			parse->arguments.operands[i] = parse->words[i];
			continue;
		}
		r = check_text(verb, operand, parse->words[i],
			       strcmp(operand, "VALUE") ? ARGUMENT_NAME_BYTES_MAX : ARGUMENT_VALUE_BYTES_MAX);
		if (r)
			return r;
		if (!strcmp(operand, "NAME") && !*parse->words[i])
			return usage(verb, "NAME is empty");
		r = take_number_operand(parse, i);
		if (r)
			return r;
		parse->arguments.operands[i] = parse->words[i];
	}
	return 0;
}

static int check_options_allowed(const struct parse *parse) {
	const struct verb *verb = parse->arguments.verb;

	for (int id = 0; id < N_OPTIONS; id++) {
		char option[64];

		if (!parse->arguments.given[id] || verb->options[id])
			continue;
		(void)snprintf(option, sizeof option, "--%s", option_rows[id].name);
		return refuse_option(parse, option);
	}
	return 0;
}

static int refuse_duration(const struct parse *parse, enum option_id id) {
	return usage(parse->arguments.verb, "--%s '%s': invalid duration; expected %s%s", option_rows[id].name,
		     parse->texts[id], DURATION_FORM, id == OPTION_WAIT ? ", or 'forever'" : "");
}

/* Parses a cooldown, lock-delay or max-hold period, which can exceed INT_MAX milliseconds. */
static int take_period(const struct parse *parse, enum option_id id, uint32_t *ret_ms) {
	uint64_t ms = 0;
	int r;

	if (!parse->texts[id])
		return 0;
	r = duration_parse_up_to(parse->texts[id], LIMIT_COOLDOWN_MS_MAX, &ms);
	if (r == -EINVAL)
		return refuse_duration(parse, id);
	if (r < 0 || ms == 0)
		return usage(parse->arguments.verb, "--%s '%s': out of range; expected at least 1ms and less than %dd",
			     option_rows[id].name, parse->texts[id], LIMIT_REST_DAYS_MAX);
	*ret_ms = (uint32_t)ms;
	return 0;
}

/* Leaves *ret_ms alone when the option was not given. */
static int take_duration(const struct parse *parse, enum option_id id, int ms_min, int ms_max, int *ret_ms) {
	const struct verb *verb = parse->arguments.verb;
	char min[16], max[16];
	int ms = 0, r;

	if (!parse->texts[id])
		return 0;
	r = duration_parse(parse->texts[id], &ms);
	if (r == -EINVAL)
		return refuse_duration(parse, id);
	if (r < 0 || ms < ms_min || ms > ms_max) {
		duration_format_exactly(ms_min, min, sizeof min);
		if (ms_max == INT_MAX)
			duration_format(INT_MAX, max, sizeof max);
		else
			duration_format_exactly(ms_max, max, sizeof max);
		return usage(verb, "--%s '%s': out of range; expected %s to %s", option_rows[id].name, parse->texts[id],
			     min, max);
	}
	*ret_ms = ms;
	return 0;
}

static int take_number(const struct parse *parse, enum option_id id, uint64_t min, uint64_t max, uint64_t *ret) {
	const char *text = parse->texts[id];

	if (!text || parse_number(text, min, max, ret))
		return 0;
	if (max == UINT64_MAX)
		return usage(parse->arguments.verb, "--%s '%s': expected a whole number of at least %llu",
			     option_rows[id].name, text, (unsigned long long)min);
	return usage(parse->arguments.verb, "--%s '%s': expected a number from %llu to %llu", option_rows[id].name, text,
		     (unsigned long long)min, (unsigned long long)max);
}

static int take_node_id(const struct parse *parse, enum option_id id, uint64_t *ret) {
	const char *text = parse->texts[id];

	if (text && !parse_node_id(text, false, ret))
		return refuse_node_id(parse->arguments.verb, "--", option_rows[id].name, text);
	return 0;
}

int arguments_default_kill_after_ms(int ttl_ms) {
	return ttl_ms / 5 < ARGUMENT_KILL_AFTER_MS_DEFAULT ? ttl_ms / 5 : ARGUMENT_KILL_AFTER_MS_DEFAULT;
}

/* The ladder must end before the lease does, and start only when keep-alives have gone unanswered for a third of the
 * TTL. */
static int take_kill_after(struct parse *parse) {
	/* lease run learns the TTL from the cluster. */
	int ms_max = (parse->arguments.verb->run == verb_lease_run ? ARGUMENT_TTL_MS_MAX : parse->arguments.ttl_ms) / 3;

	parse->arguments.kill_after_ms = arguments_default_kill_after_ms(parse->arguments.ttl_ms);
	return take_duration(parse, OPTION_KILL_AFTER, 0, ms_max, &parse->arguments.kill_after_ms);
}

static int take_stopping(struct parse *parse) {
	struct arguments *arguments = &parse->arguments;
	const char *mode = parse->texts[OPTION_KILL_MODE], *signal = parse->texts[OPTION_SIGNAL];

	if (mode && strcmp(mode, "group") != 0 && strcmp(mode, "mixed") != 0)
		return usage(arguments->verb, "--kill-mode '%s': expected group or mixed", mode);
	if (mode ? !strcmp(mode, "mixed") : arguments_given(arguments, OPTION_FOREVER))
		arguments->kill_mode = KILL_MODE_MIXED;
	arguments->stop_signal = signal ? stop_signal_parse(signal) : SIGTERM;
	if (!arguments->stop_signal)
		return usage(arguments->verb,
			     "--signal '%s': expected TERM, INT, QUIT, HUP, USR1, USR2, WINCH, ABRT, KILL, or the number "
			     "of a signal that does not suspend or resume a process",
			     signal);
	return take_duration(parse, OPTION_STOP_TIMEOUT, 1, INT_MAX, &arguments->stop_timeout_ms);
}

/* The options after `id`, up to `last`, are the settings of this shell command. */
static int take_hook(const struct parse *parse, enum option_id id, enum option_id last, const char **ret) {
	const char *text = parse->texts[id];

	/* An unset variable must not become a check or a cleanup that always succeeds. */
	if (text && !text[strspn(text, " \t\r\n")])
		return usage(parse->arguments.verb, "--%s is empty; give a shell command", option_rows[id].name);
	for (enum option_id setting = id + 1; setting <= last; setting++)
		if (parse->texts[setting] && !text)
			return usage(parse->arguments.verb, "--%s needs --%s", option_rows[setting].name,
				     option_rows[id].name);
	*ret = text;
	return 0;
}

static int take_check(struct parse *parse) {
	struct check_options *check = &parse->arguments.check;
	uint64_t retries = 3;
	int r;

	*check = (struct check_options){.interval_ms = 2000, .timeout_ms = 3000, .start_period_ms = 60 * 1000};
	if ((r = take_hook(parse, OPTION_CHECK, OPTION_CHECK_START_PERIOD, &check->command)) ||
	    (r = take_duration(parse, OPTION_CHECK_INTERVAL, 10, INT_MAX, &check->interval_ms)) ||
	    (r = take_duration(parse, OPTION_CHECK_TIMEOUT, 10, INT_MAX, &check->timeout_ms)) ||
	    (r = take_duration(parse, OPTION_CHECK_START_PERIOD, 0, INT_MAX, &check->start_period_ms)) ||
	    (r = take_number(parse, OPTION_CHECK_RETRIES, 1, 1000000, &retries)))
		return r;
	check->retries = (unsigned)retries;
	return 0;
}

/* The stop begins when both margins are left of the lease. A lease that is being renewed has more. */
static int take_cleanup(struct parse *parse) {
	struct arguments *arguments = &parse->arguments;
	int r = take_hook(parse, OPTION_CLEANUP, OPTION_CLEANUP_MARGIN, &arguments->cleanup);

	if (r || !arguments->cleanup)
		return r;
	arguments->cleanup_margin_ms = arguments_default_cleanup_margin_ms(arguments->ttl_ms);
	r = take_duration(parse, OPTION_CLEANUP_MARGIN, 0, INT_MAX, &arguments->cleanup_margin_ms);
	if (r == 0 && arguments->cleanup_margin_ms > arguments->ttl_ms / 2 - arguments->kill_after_ms)
		return usage(arguments->verb, "--cleanup-margin and --kill-after together exceed half of the TTL; "
					      "lower them, or raise --ttl");
	return r;
}

static int take_waiting(struct parse *parse) {
	struct arguments *arguments = &parse->arguments;
	const char *wait = parse->texts[OPTION_WAIT];
	bool forever = arguments_given(arguments, OPTION_FOREVER), unlimited = wait && !strcmp(wait, "forever");
	int r;

	if (arguments_given(arguments, OPTION_TRY) && arguments_given(arguments, OPTION_WAIT))
		return usage(arguments->verb, "--try and --wait cannot be combined");
	if (!unlimited && (r = take_duration(parse, OPTION_WAIT, 0, INT_MAX, &arguments->wait_ms)))
		return r;
	if (forever && (arguments_given(arguments, OPTION_TRY) || (wait && !unlimited)))
		return usage(arguments->verb, "--forever and %s cannot be combined: --forever waits without a limit",
			     wait ? "--wait" : "--try");
	if (arguments_given(arguments, OPTION_TRY))
		arguments->wait_ms = LOCKD_TRY;
	arguments->outlasts_outages = forever || (unlimited && !arguments_given(arguments, OPTION_TIMEOUT));
	return 0;
}

static int take_level(struct parse *parse) {
	static const char *const names[] = {[LOCKD_READ_LINEARIZABLE] = "linearizable",
					    [LOCKD_READ_SESSION] = "session",
					    [LOCKD_READ_STALE] = "stale"};
	const char *text = parse->texts[OPTION_READ];

	if (!text)
		return 0;
	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		if (!strcmp(text, names[i])) {
			parse->arguments.read.level = (enum lockd_read_level)i;
			return 0;
		}
	return usage(parse->arguments.verb, "--read '%s': expected linearizable, session or stale", text);
}

static int take_read(struct parse *parse) {
	struct lockd_read *read = &parse->arguments.read;
	uint64_t node = 0;
	int r;

	if ((r = take_level(parse)) || (r = take_number(parse, OPTION_AT_LEAST, 0, UINT64_MAX, &read->at_least)) ||
	    (r = take_node_id(parse, OPTION_NODE, &node)))
		return r;
	read->node = (uint32_t)node;
	if (parse->texts[OPTION_AT_LEAST] && read->level != LOCKD_READ_SESSION)
		return usage(parse->arguments.verb, "--at-least needs --read session");
	return 0;
}

/* "host:port" or "[v6]:port", as nodes and clients dial it. */
static bool is_address(const char *text, uint64_t port_min) {
	char host[ARGUMENT_ADDRESS_BYTES_MAX + 1];
	uint64_t port;

	return parse_number(address_split(text, host, sizeof host), port_min, UINT16_MAX, &port) && !strchr(host, '*');
}

static int take_address(const struct parse *parse, enum option_id id, const char **ret) {
	const char *text = parse->texts[id], *name = option_rows[id].name;
	char hint[IPV6_HINT_BYTES];

	if (!text)
		return 0;
	if (strlen(text) > ARGUMENT_ADDRESS_BYTES_MAX)
		return usage(parse->arguments.verb, "--%s is too long: %zu bytes; the maximum is %d", name,
			     strlen(text), ARGUMENT_ADDRESS_BYTES_MAX);
	if (!strncmp(text, "0.0.0.0:", strlen("0.0.0.0:")) || !strncmp(text, "[::]:", strlen("[::]:")))
		return usage(parse->arguments.verb,
			     "--%s '%s': other hosts cannot connect to a wildcard address; use the node's IP address or host name",
			     name, text);
	if (*ipv6_hint(text, hint))
		return usage(parse->arguments.verb, "--%s '%s': invalid address%s", name, text, hint);
	if (!is_address(text, 1))
		return usage(
			parse->arguments.verb,
			"--%s '%s': invalid address; expected HOST:PORT, such as node4.example:7601, 10.0.0.4:7601 or "
			"[fd00::4]:7601",
			name, text);
	*ret = text;
	return 0;
}

static int take_listen(struct parse *parse) {
	const char *text = parse->texts[OPTION_LISTEN];
	const uint64_t port_min = strcmp(parse->arguments.verb->name, "dev") ? 1 : 0; /* only dev reports its port */
	char hint[IPV6_HINT_BYTES];
	uint64_t port;

	if (!text)
		return 0;
	if (strlen(text) > ARGUMENT_ADDRESS_BYTES_MAX ||
	    !(strncmp(text, "*:", 2) ? is_address(text, port_min) : parse_number(text + 2, port_min, UINT16_MAX, &port)))
		return usage(parse->arguments.verb, "--listen '%.300s': invalid address%s", text,
			     *ipv6_hint(text, hint)
				     ? hint
				     : "; expected HOST:PORT, such as 127.0.0.1:7690, or *:7690 for all addresses");
	parse->arguments.listen = text;
	return 0;
}

static int take_member(struct parse *parse) {
	struct arguments *arguments = &parse->arguments;
	uint64_t priority = 0;
	int r;

	if ((r = take_number(parse, OPTION_PRIORITY, 0, ARGUMENT_PRIORITY_MAX, &priority)) ||
	    (r = take_address(parse, OPTION_PEER_ADDRESS, &arguments->peer_address)) ||
	    (r = take_address(parse, OPTION_CLIENT_ADDRESS, &arguments->client_address)))
		return r;
	arguments->priority = (uint32_t)priority;
	return 0;
}

static int take_switchover(struct parse *parse) {
	struct arguments *arguments = &parse->arguments;
	const char *value = parse->texts[OPTION_TO];
	bool waits = arguments_given(arguments, OPTION_WAIT);

	if (!value && (waits || arguments_given(arguments, OPTION_JSON)))
		return usage(arguments->verb, "%s requires --to VALUE", waits ? "--wait" : "--json");
	if (value && !*value)
		return usage(arguments->verb, "--to is empty; give the value of a waiting candidate");
	arguments->to_value = value;
	return value ? check_text(arguments->verb, "--to", value, ARGUMENT_VALUE_BYTES_MAX) : 0;
}

static int take_move(struct parse *parse) {
	struct arguments *arguments = &parse->arguments;
	const char *slots = parse->texts[OPTION_SLOTS];
	uint64_t to = 0;
	int r;

	if (arguments->verb->run_with_client == verb_recall)
		return take_switchover(parse);
	if (!arguments->verb->options[OPTION_TO])
		return 0;
	if (slots && !slots_parse(slots, &arguments->slots))
		return usage(arguments->verb,
			     "--slots '%.200s': expected numbers and ranges from 0 to %d, such as 0-99,512", slots,
			     LOCKD_SLOTS - 1);
	if (!slots && arguments->n_names == 0)
		return usage(arguments->verb, "NAME or --slots is missing");
	if (!parse->texts[OPTION_TO])
		return usage(arguments->verb, "--to GROUP is missing");
	r = take_number(parse, OPTION_TO, 1, LOCKD_GROUPS_MAX, &to);
	arguments->to = (uint32_t)to;
	return r;
}

/* "2/5" */
static int take_permits(struct parse *parse) {
	struct arguments *arguments = &parse->arguments;
	const char *text = parse->texts[OPTION_PERMITS], *slash = text ? strchr(text, '/') : NULL;
	uint64_t permits = 0, of = 0;
	char first[16] = "";

	if (arguments_given(arguments, OPTION_SHARED)) {
		permits = 1;
		of = UINT32_MAX;
	}
	if (text && of)
		return usage(arguments->verb, "--shared and --permits cannot be combined");
	if (slash && (size_t)(slash - text) < sizeof first)
		memcpy(first, text, (size_t)(slash - text));
	if (text && (!slash || !parse_number(slash + 1, 1, UINT32_MAX - 1, &of) || !parse_number(first, 1, of, &permits)))
		return usage(arguments->verb, "--permits '%s': expected K/N with K from 1 to N, such as 1/5", text);
	arguments->permits = (uint32_t)permits;
	arguments->permits_of = (uint32_t)of;
	return 0;
}

static int take_terms(struct parse *parse) {
	struct arguments *arguments = &parse->arguments;
	int r;

	if (!rule_limits_parse(parse->texts[OPTION_LIMIT], &arguments->limits))
		return usage(arguments->verb, "--limit '%s': " RULE_LIMITS_EXPECTED, parse->texts[OPTION_LIMIT]);
	if ((r = take_permits(parse)) ||
	    (r = take_period(parse, OPTION_ONCE_PER, &arguments->once_per_ms)) ||
	    (r = take_period(parse, OPTION_COOLDOWN, &arguments->cooldown_ms)) ||
	    (r = take_period(parse, OPTION_DELAY, &arguments->delay_ms)) ||
	    (r = take_period(parse, OPTION_MAX_HOLD, &arguments->max_hold_ms)))
		return r;
	if (arguments_given(arguments, OPTION_NO_COOLDOWN_ON_FAILURE) && (!arguments->once_per_ms || !arguments->command))
		return usage(arguments->verb, "--no-cooldown-on-failure requires --once-per and a command");
	/* Holders that overlap would each run the job of a period. */
	if (arguments->once_per_ms > 0 && arguments->permits_of > 0)
		return usage(arguments->verb, "--once-per acquires the lock exclusively; remove %s",
			     arguments_given(arguments, OPTION_SHARED) ? "--shared" : "--permits");
	arguments->resume = parse->texts[OPTION_RESUME];
	return 0;
}

static int take_lease(struct parse *parse) {
	struct arguments *arguments = &parse->arguments;
	const struct verb *verb = arguments->verb;
	const char *id = parse->texts[OPTION_REQUEST_ID], *value = parse->texts[OPTION_VALUE];
	int r;

	if (id && !*id)
		return usage(verb, "--request-id is empty");
	if ((id && (r = check_text(verb, "--request-id", id, ARGUMENT_REQUEST_ID_BYTES_MAX))) ||
	    (value && (r = check_text(verb, "--value", value, ARGUMENT_VALUE_BYTES_MAX))))
		return r;
	if (verb->run == verb_lease_acquire && !id && arguments_given(arguments, OPTION_SHARED))
		return usage(verb, "--shared requires --request-id ID, because shared holders have the same token; give "
				   "the ID to the later commands too");
	if (verb->run_with_client == verb_lease_release && !id && !arguments->token)
		return usage(verb, "TOKEN is missing: give the lease's token, or --request-id ID");
	arguments->request_id = id;
	arguments->value = value;
	return 0;
}

static int take_output(struct parse *parse) {
	const struct verb *verb = parse->arguments.verb;
	const char *text = parse->texts[OPTION_OUTPUT];
	char allowed[512];

	if (text && sheet_choose(verb->sheet, text, NULL) < 0) {
		sheet_list(verb->sheet, allowed, sizeof allowed);
		return usage(verb, "--output '%s': expected 'all' or a comma-separated list from %s", text, allowed);
	}
	parse->arguments.output = text;
	return 0;
}

static int take_values(struct parse *parse) {
	struct arguments *arguments = &parse->arguments;
	uint64_t conflict = EXIT_NOT_ACQUIRED;
	int r;

	if (arguments->verb->timeout_ms)
		arguments->timeout_ms = arguments->verb->timeout_ms;

	if ((r = take_duration(parse, OPTION_TTL, ARGUMENT_TTL_MS_MIN, ARGUMENT_TTL_MS_MAX, &arguments->ttl_ms)) ||
	    (r = take_duration(parse, OPTION_TIMEOUT, 1, INT_MAX, &arguments->timeout_ms)) || (r = take_read(parse)) ||
	    (r = take_member(parse)) || (r = take_kill_after(parse)) || (r = take_waiting(parse)) ||
	    (r = take_terms(parse)) || (r = take_output(parse)) || (r = take_move(parse)) ||
	    (r = take_lease(parse)) || (r = take_stopping(parse)) || (r = take_listen(parse)) ||
	    (r = take_check(parse)) || (r = take_cleanup(parse)) ||
	    (r = take_node_id(parse, OPTION_CAN_STOP, &arguments->can_stop)) ||
	    (r = take_number(parse, OPTION_CONFLICT_EXIT_CODE, 0, 255, &conflict)) ||
	    (r = take_number(parse, OPTION_SINCE, 0, UINT64_MAX, &arguments->since)) ||
	    (r = take_number(parse, OPTION_COUNT, 1, UINT64_MAX, &arguments->count)) ||
	    (r = take_number(parse, OPTION_DAYS, 1, ARGUMENT_DAYS_MAX, &arguments->days)))
		return r;

	arguments->conflict_exit_code = (int)conflict;
	arguments->endpoints = parse->texts[OPTION_ENDPOINTS];
	arguments->tls_ca = parse->texts[OPTION_TLS_CA];
	arguments->tls_cert = parse->texts[OPTION_TLS_CERT];
	arguments->tls_key = parse->texts[OPTION_TLS_KEY];
	arguments->tls_crl = parse->texts[OPTION_TLS_CRL];
	arguments->label = parse->texts[OPTION_LABEL];
	arguments->dir = parse->texts[OPTION_DIR] ? parse->texts[OPTION_DIR] : "lockd-certs";
	arguments->also = parse->texts[OPTION_ALSO];
	arguments->drop = parse->texts[OPTION_DROP];
	arguments->with = parse->texts[OPTION_WITH];
	arguments->without = parse->texts[OPTION_WITHOUT];
	if (arguments->label)
		return check_text(arguments->verb, "--label", arguments->label, ARGUMENT_LABEL_BYTES_MAX);
	return 0;
}

/* What one option, or the command, makes of another. */
static int check_combinations(const struct arguments *arguments) {
	static const enum option_id for_command[] = {OPTION_KILL_MODE, OPTION_STOP_TIMEOUT, OPTION_CLEANUP,
						     OPTION_SIGNAL, OPTION_NOTIFY};

	if (arguments->command && arguments_given(arguments, OPTION_JSON))
		return usage(arguments->verb,
			     "--json and a COMMAND cannot be combined: the command uses standard output");
	if (arguments_given(arguments, OPTION_OUTPUT) && arguments_given(arguments, OPTION_JSON))
		return usage(arguments->verb,
			     "--output and --json cannot be combined: JSON output always includes every field");
	if (!arguments->tls_cert != !arguments->tls_key)
		return usage(arguments->verb, "--tls-cert and --tls-key must be given together");
	if (arguments_given(arguments, OPTION_VERIFY) && arguments_given(arguments, OPTION_FORCE))
		return usage(arguments->verb, "--verify and --force cannot be combined: --verify writes no file");
	if (!arguments->command && !arguments->listen && arguments_given(arguments, OPTION_KILL_AFTER))
		return usage(arguments->verb, "--kill-after needs a COMMAND");
	for (size_t i = 0; !arguments->command && i < sizeof for_command / sizeof *for_command; i++)
		if (arguments_given(arguments, for_command[i]))
			return usage(arguments->verb, "--%s needs a COMMAND%s", option_rows[for_command[i]].name,
				     for_command[i] == OPTION_CLEANUP ? ", such as -- sleep infinity" : "");
	return 0;
}

static int parse_all(int argc, char **argv, struct parse *parse) {
	int r;

	if ((r = split(argc, argv, parse)))
		return r;
	/* "lockctl help lock" is "lockctl lock --help". */
	if (parse->n_words > 0 && !strcmp(parse->words[0], "help")) {
		parse->arguments.given[OPTION_HELP] = true;
		memmove(parse->words, parse->words + 1, --parse->n_words * sizeof *parse->words);
	}
	if (arguments_given(&parse->arguments, OPTION_VERSION) ||
	    (arguments_given(&parse->arguments, OPTION_HELP) && parse->n_words == 0))
		return 0;

	if ((r = find_verb(parse)))
		return r;
	/* Help for a verb is given whatever else is missing. */
	if (arguments_given(&parse->arguments, OPTION_HELP))
		return 0;
	if ((r = check_options_allowed(parse)) || (r = take_operands(parse)) || (r = take_values(parse)))
		return r;
	return check_combinations(&parse->arguments);
}

int arguments_parse(int argc, char **argv, struct arguments *ret) {
	struct parse parse = {
		.arguments = {.argv = argv,
			      .ttl_ms = ARGUMENT_TTL_MS_DEFAULT,
			      .wait_ms = LOCKD_FOREVER,
			      .timeout_ms = ARGUMENT_TIMEOUT_MS_DEFAULT},
		.line = {.argc = argc, .argv = argv},
	};
	int r = parse_all(argc, argv, &parse);

	if (r)
		(void)mistakes_report(locate_operands(&parse), true);
	else if (!parse.arguments.given[OPTION_HELP] && !parse.arguments.given[OPTION_VERSION])
		r = mistakes_report(locate_operands(&parse), false);
	if (r == 0)
		*ret = parse.arguments;
	return r;
}
