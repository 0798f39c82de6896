/* SPDX-License-Identifier: Apache-2.0 */
#include "web/base/options.h"
#include "cli/base/correction.h"
#include "cli/base/duration.h"
#include "cli/base/report.h"

#include <getopt.h>
#include <stdio.h>
#include <string.h>

enum { TIMEOUT_MS_MIN = 100, TIMEOUT_MS_MAX = 20000 };

static const struct row {
	const char *name;
	char letter; /* 0: none */
	const char *argument, *help;
} rows[] = {
	{"listen", 0, "HOST:PORT", "listen address (default 127.0.0.1:7680)"},
	{"open", 0, NULL, "allow anonymous reads from other hosts"},
	{"act", 0, NULL, "let anonymous local clients acquire and revoke locks"},
	{"visitors", 0, "FILE", "user file with bearer tokens and certificates"},
	{"https-cert", 0, "FILE", "serve HTTPS with this certificate"},
	{"https-key", 0, "FILE", "private key for --https-cert"},
	{"https-ca", 0, "FILE", "CA that verifies users' client certificates"},
	{"https-crl", 0, "FILE", "revocation lists for users' client certificates"},
	{"host", 0, "NAME", "also accept this Host header; may be repeated"},
	{"endpoints", 0, "LIST", "nodes, as HOST:PORT,... (default: as for lockctl)"},
	{"tls-ca", 0, "FILE", "CA that verifies the nodes; 'off' disables TLS"},
	{"tls-cert", 0, "FILE", "client certificate for connections to the nodes"},
	{"tls-key", 0, "FILE", "private key for --tls-cert"},
	{"tls-crl", 0, "FILE", "revocation lists for the nodes' certificates"},
	{"timeout", 0, "DURATION", "cluster request timeout, 100ms to 20s (default 5s)"},
	{"log-format", 0, "FORMAT", "text (with time and level; default), plain or json"},
	{"help", 'h', NULL, "print this help"},
	{"version", 'V', NULL, "print the version"},
};

enum { N_ROWS = sizeof rows / sizeof *rows, LONG_BASE = 256 };

void options_print_help(void) {
	puts("Usage: lockd-web [OPTION...]\n\n"
	     "Serve a status page for a lockd cluster, and a JSON API for locks, sessions\n"
	     "and elections.\n");
	for (size_t i = 0; i < N_ROWS; i++) {
		char option[40];

		(void)snprintf(option, sizeof option, "%s%c%s--%s%s%s", rows[i].letter ? "-" : "  ",
			       rows[i].letter ? rows[i].letter : ' ', rows[i].letter ? ", " : " ", rows[i].name,
			       rows[i].argument ? " " : "", rows[i].argument ? rows[i].argument : "");
		printf("  %-26s %s\n", option, rows[i].help);
	}
	puts("\nWrites include revoking other clients' locks. Port 0 selects a free port.\n"
	     "See lockd-web(1) for the API.");
}

static int usage(const char *what, const char *why) {
	report("%s: %s; try 'lockd-web --help'", what, why);
	return EXIT_USAGE;
}

static int take_timeout(const char *text, struct options *ret) {
	if (duration_parse(text, &ret->timeout_ms) < 0)
		return usage("--timeout", "invalid duration; expected " DURATION_FORM);
	if (ret->timeout_ms < TIMEOUT_MS_MIN || ret->timeout_ms > TIMEOUT_MS_MAX)
		return usage("--timeout", "out of range; expected 100ms to 20s");
	return 0;
}

static int take(const struct row *row, const char *text, struct options *ret) {
	if (!strcmp(row->name, "listen")) {
		ret->listen = text;
	} else if (!strcmp(row->name, "open")) {
		ret->open = true;
	} else if (!strcmp(row->name, "act")) {
		ret->act = true;
	} else if (!strcmp(row->name, "host")) {
		if (!*text || ret->n_hosts == OPTIONS_HOSTS_MAX)
			return usage("--host", *text ? "at most 16 names are allowed" : "the name must not be empty");
		ret->hosts[ret->n_hosts++] = text;
	} else if (!strcmp(row->name, "endpoints")) {
		ret->endpoints = text;
	} else if (!strcmp(row->name, "visitors")) {
		ret->user_file = text;
	} else if (!strcmp(row->name, "https-cert")) {
		ret->https_cert = text;
	} else if (!strcmp(row->name, "https-key")) {
		ret->https_key = text;
	} else if (!strcmp(row->name, "https-ca")) {
		ret->https_ca = text;
	} else if (!strcmp(row->name, "https-crl")) {
		ret->https_crl = text;
	} else if (!strcmp(row->name, "tls-ca")) {
		ret->tls_ca = text;
	} else if (!strcmp(row->name, "tls-cert")) {
		ret->tls_cert = text;
	} else if (!strcmp(row->name, "tls-key")) {
		ret->tls_key = text;
	} else if (!strcmp(row->name, "tls-crl")) {
		ret->tls_crl = text;
	} else if (!strcmp(row->name, "timeout")) {
		return take_timeout(text, ret);
	} else if (!strcmp(row->name, "log-format")) {
		if (!log_format_parse(text, &ret->log_format))
			return usage("--log-format", "expected text, plain or json");
	} else if (!strcmp(row->name, "help")) {
		ret->help = true;
	} else {
		ret->version = true;
	}
	return 0;
}

static const struct row *row_of(int code) {
	for (size_t i = 0; i < N_ROWS; i++)
		if (code == LONG_BASE + (int)i || (rows[i].letter && rows[i].letter == code))
			return &rows[i];
	return NULL;
}

struct parse {
	struct options *options;
	struct correction correction;
	struct {
		int first, last; /* indexes in argv */
		const char *value;
	} previous[N_ROWS];
};

static void add_warning(struct options *options, const char *name, const char *problem) {
	size_t n = strlen(options->warning);

	(void)snprintf(options->warning + n, sizeof options->warning - n, "%s--%s %s", n ? "; " : "", name, problem);
}

static bool is_option(const char *word) {
	for (size_t i = 0; i < N_ROWS && !strncmp(word, "--", 2); i++)
		if (strcspn(word + 2, "=") == strlen(rows[i].name) &&
		    !strncmp(word + 2, rows[i].name, strlen(rows[i].name)))
			return true;
	return false;
}

/* The origin check compares only the name in the Host header, so a value with anything else never matches. */
static void check_host(struct parse *parse, int index, const char *value) {
	const char *word = parse->correction.argv[index], *scheme = strstr(value, "://");
	const char *name = scheme ? scheme + strlen("://") : value;
	bool bracketed = *name == '[', is_ipv6 = bracketed || strchr(name, ':') != strrchr(name, ':');
	size_t n = strcspn(name + bracketed, is_ipv6 ? "]/, " : ":/, ");

	if (n == strlen(value) && !strchr(value, '*'))
		return;
	add_warning(parse->options, "host",
		    "never matches a list, a wildcard, a scheme, brackets or a port; give one name per option");
	if (n > 0 && !strpbrk(value, "*, "))
		correction_replace(&parse->correction, index, "%.*s%.*s", (int)(value - word), word, (int)n,
				   name + bracketed);
}

/* Checks the value of the option that getopt has just returned, which begins at argv[first]. */
static int check_value(struct parse *parse, const struct row *row, int first) {
	const char *previous = parse->previous[row - rows].value;
	char command[768];
	int last = optind - 1;

	if (last > first && is_option(optarg)) {
		correction_insert(&parse->correction, last, row->argument);
		report("--%s: requires a value, but is followed by '%s'", row->name, optarg);
		if (correction_format(&parse->correction, "lockd-web", command, sizeof command))
			report("did you mean: %s", command);
		return EXIT_USAGE;
	}
	if (!strcmp(row->name, "host")) {
		check_host(parse, last, optarg);
		return 0;
	}
	if (previous && strcmp(previous, optarg) != 0) {
		add_warning(parse->options, row->name, "is given more than once, and only the last value is used");
		correction_remove(&parse->correction, parse->previous[row - rows].first,
				  parse->previous[row - rows].last);
	}
	parse->previous[row - rows].first = first;
	parse->previous[row - rows].last = last;
	parse->previous[row - rows].value = optarg;
	return 0;
}

static int take_all(struct parse *parse, int argc, char **argv) {
	struct option longs[N_ROWS + 1] = {0};
	int code;

	for (size_t i = 0; i < N_ROWS; i++)
		longs[i] = (struct option){rows[i].name, rows[i].argument ? required_argument : no_argument, NULL,
					   LONG_BASE + (int)i};
	opterr = 0;
	/* The + keeps getopt from reordering argv, which the correction refers to. */
	while ((code = getopt_long(argc, argv, "+:hV", longs, NULL)) != -1) {
		const struct row *row = row_of(code);
		int r;

		/* Within a group of letters, optind has not yet passed the argument. */
		if (!row && optopt != 0 && optopt < LONG_BASE)
			return usage((char[]){'-', (char)optopt, '\0'}, "unknown option");
		if (!row)
			return usage(argv[optind - 1], code == ':' ? "requires a value"
						       : optopt    ? "takes no value"
								   : "unknown option");
		r = row->argument ? check_value(parse, row, optind - (optarg == argv[optind - 1] ? 2 : 1)) : 0;
		if (r || (r = take(row, optarg, parse->options)))
			return r;
	}
	return optind < argc ? usage(argv[optind], "unexpected argument") : 0;
}

int options_parse(int argc, char **argv, struct options *ret) {
	static const char introduction[] = "; did you mean: ";
	struct parse parse = {.options = ret, .correction = {.argc = argc, .argv = argv}};
	char command[sizeof ret->warning];
	size_t n;
	int r;

	*ret = (struct options){.listen = "127.0.0.1:7680", .timeout_ms = 5000};
	r = take_all(&parse, argc, argv);
	n = strlen(ret->warning);
	if (n + sizeof introduction < sizeof ret->warning &&
	    correction_format(&parse.correction, "lockd-web", command, sizeof command - n - strlen(introduction)))
		(void)stpcpy(stpcpy(ret->warning + n, introduction), command);
	correction_deinit(&parse.correction);
	return r;
}
