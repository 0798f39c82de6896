/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/base/options.h"
#include "common/report.h"
#include "common/text/duration.h"
#include "gateways/base/program.h"

#include <assert.h>
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { TIMEOUT_MS_MIN = 100, TIMEOUT_MS_MAX = 20000, ROWS_MAX = 32, LONG_BASE = 256 };

struct parse {
	struct options *options;
	struct correction correction;
	const struct gateway_option *rows[ROWS_MAX];
	size_t n_rows;
	struct {
		int first, last; /* indexes in argv */
		const char *value;
	} previous[ROWS_MAX];
};

static int usage(const char *dashes, const char *what, const char *why) {
	report("%s%s: %s; try '%s --help'", dashes, what, why, program.name);
	return EXIT_USAGE;
}

int options_refuse(const struct option_value *value, const char *why) {
	return usage(value->correction ? "--" : "", value->name, why);
}

void options_warn(struct options *options, const char *name, const char *problem) {
	size_t n = strlen(options->warning);

	(void)snprintf(options->warning + n, sizeof options->warning - n, "%s--%s %s", n ? "; " : "", name, problem);
}

static int take_timeout(const struct option_value *value, struct options *options) {
	if (duration_parse(value->text, &options->timeout_ms) < 0)
		return options_refuse(value, "invalid duration; expected " DURATION_FORM);
	if (options->timeout_ms < TIMEOUT_MS_MIN || options->timeout_ms > TIMEOUT_MS_MAX)
		return options_refuse(value, "out of range; expected 100ms to 20s");
	return 0;
}

static int take_log_format(const struct option_value *value, struct options *options) {
	if (!log_format_parse(value->text, &options->log_format))
		return options_refuse(value, "expected text, plain or json");
	return 0;
}

#define MEMBER(name) .offset = offsetof(struct options, name)

static const struct gateway_option common_rows[] = {
	{"users", "FILE", "user file with bearer tokens and certificates", MEMBER(user_file), .older_name = "visitors"},
	{"endpoints", "LIST", "nodes, as HOST:PORT,... (default: as for lockctl)", MEMBER(endpoints)},
	{"tls-ca", "FILE", "CA that verifies the nodes; 'off' disables TLS", MEMBER(tls_ca)},
	{"tls-cert", "FILE", "client certificate for connections to the nodes", MEMBER(tls_cert)},
	{"tls-key", "FILE", "private key for --tls-cert", MEMBER(tls_key)},
	{"tls-crl", "FILE", "revocation lists for the nodes' certificates", MEMBER(tls_crl)},
	{"timeout", "DURATION", "cluster request timeout, 100ms to 20s (default 5s)", .take = take_timeout},
	{"log-format", "FORMAT", "text (with time and level; default), plain or json", .take = take_log_format},
	{"listen-metrics", "HOST:PORT", "serve Prometheus metrics at /metrics", MEMBER(listen_metrics)},
	{"check-config", NULL, "check the options and files, and exit", MEMBER(check_config)},
	{"help", NULL, "print this help", MEMBER(help), .letter = 'h'},
	{"version", NULL, "print the version", MEMBER(version), .letter = 'V'},
};

static size_t list_rows(const struct gateway_option *rows[ROWS_MAX]) {
	const size_t n_common = sizeof common_rows / sizeof *common_rows;
	size_t n = 0;

	for (; program.rows[n].name; n++) {
		assert(n + n_common < ROWS_MAX);
		rows[n] = &program.rows[n];
	}
	for (size_t i = 0; i < n_common; i++)
		rows[n++] = &common_rows[i];
	return n;
}

void options_print_help(void) {
	const struct gateway_option *rows[ROWS_MAX];
	size_t n = list_rows(rows);

	printf("Usage: %s [OPTION...]\n\n%s\n\n", program.name, program.summary);
	for (size_t i = 0; i < n; i++) {
		const struct gateway_option *row = rows[i];
		char option[40];

		(void)snprintf(option, sizeof option, "%s%c%s--%s%s%s", row->letter ? "-" : "  ",
			       row->letter ? row->letter : ' ', row->letter ? ", " : " ", row->name,
			       row->argument ? " " : "", row->argument ? row->argument : "");
		printf("  %-26s%s %s\n", option, strlen(option) > 26 ? "\n                            " : "",
		       row->help);
	}
	printf("\n%s\n", program.epilogue);
}

/* Returns the index of the row for a result of getopt, or n_rows if there is none. */
static size_t find_row(const struct parse *parse, int code) {
	size_t i = 0;

	while (i < parse->n_rows && code != LONG_BASE + (int)i &&
	       !(parse->rows[i]->letter && parse->rows[i]->letter == code))
		i++;
	return i;
}

/* `text` is NAME or NAME=VALUE. */
static bool has_name(const char *text, const char *name) {
	return name && strcspn(text, "=") == strlen(name) && !strncmp(text, name, strlen(name));
}

static bool is_option(const struct parse *parse, const char *word) {
	for (size_t i = 0; i < parse->n_rows && !strncmp(word, "--", 2); i++)
		if (has_name(word + 2, parse->rows[i]->name) || has_name(word + 2, parse->rows[i]->older_name))
			return true;
	return false;
}

/* Takes the value of the option that getopt has just returned, which begins at argv[first]. */
static int take_value(struct parse *parse, size_t i, int first) {
	const struct gateway_option *row = parse->rows[i];
	const int last = optind - 1;
	const struct option_value value = {row->name, optarg, &parse->correction, last};
	char command[768];

	if (last > first && is_option(parse, optarg)) {
		correction_insert(&parse->correction, last, row->argument);
		report("--%s: requires a value, but is followed by '%s'", row->name, optarg);
		if (correction_format(&parse->correction, program.name, command, sizeof command))
			report("did you mean: %s", command);
		return EXIT_USAGE;
	}
	if (!row->repeatable && parse->previous[i].value && strcmp(parse->previous[i].value, optarg) != 0) {
		options_warn(parse->options, row->name, "is given more than once, and only the last value is used");
		correction_remove(&parse->correction, parse->previous[i].first, parse->previous[i].last);
	}
	parse->previous[i].first = first;
	parse->previous[i].last = last;
	parse->previous[i].value = optarg;
	if (row->take)
		return row->take(&value, parse->options);
	memcpy((char *)parse->options + row->offset, &value.text, sizeof value.text);
	return 0;
}

static int take_all(struct parse *parse, int argc, char **argv) {
	struct option longs[2 * ROWS_MAX + 1] = {0};
	int code, r = 0;

	for (size_t i = 0, n = 0; i < parse->n_rows; i++) {
		const struct gateway_option *row = parse->rows[i];
		const int argument = row->argument ? required_argument : no_argument;
		const char *preset = row->variable ? getenv(row->variable) : NULL;

		if (r == 0 && preset && *preset)
			r = row->take(&(struct option_value){.name = row->variable, .text = preset}, parse->options);
		longs[n++] = (struct option){row->name, argument, NULL, LONG_BASE + (int)i};
		if (row->older_name)
			longs[n++] = (struct option){row->older_name, argument, NULL, LONG_BASE + (int)i};
	}
	opterr = 0;
	/* The + keeps getopt from reordering argv, which the correction refers to. */
	while (r == 0 && (code = getopt_long(argc, argv, "+:hV", longs, NULL)) != -1) {
		size_t i = find_row(parse, code);

		/* Within a group of letters, optind has not yet passed the argument. */
		if (i == parse->n_rows && optopt != 0 && optopt < LONG_BASE)
			r = usage("-", (char[]){(char)optopt, '\0'}, "unknown option");
		else if (i == parse->n_rows)
			r = usage("", argv[optind - 1],
				  code == ':' ? "requires a value"
				  : optopt    ? "takes no value"
					      : "unknown option");
		else if (parse->rows[i]->argument)
			r = take_value(parse, i, optind - (optarg == argv[optind - 1] ? 2 : 1));
		else
			*(bool *)((char *)parse->options + parse->rows[i]->offset) = true;
	}
	return r == 0 && optind < argc ? usage("", argv[optind], "unexpected argument") : r;
}

int options_parse(int argc, char **argv, struct options *options) {
	static const char introduction[] = "; did you mean: ";
	struct parse parse = {.options = options, .correction = {.argc = argc, .argv = argv}};
	const char *anonymous = getenv(program.anonymous_variable);
	char command[sizeof options->warning];
	size_t n;
	int r;

	*options = (struct options){.listen = program.listen, .timeout_ms = 5000};
	parse.n_rows = list_rows(parse.rows);
	options->anonymous_local = anonymous && *anonymous;
	if (options->anonymous_local && strcmp(anonymous, "local") != 0)
		return usage("", program.anonymous_variable, "expected 'local', or no value");
	r = take_all(&parse, argc, argv);
	n = strlen(options->warning);
	if (n + sizeof introduction < sizeof options->warning &&
	    correction_format(&parse.correction, program.name, command, sizeof command - n - strlen(introduction)))
		(void)stpcpy(stpcpy(options->warning + n, introduction), command);
	correction_deinit(&parse.correction);
	return r;
}
