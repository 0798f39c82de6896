/* SPDX-License-Identifier: Apache-2.0 */
#include "api/limits.h"
#include "common/net/address.h"
#include "tests/unit/cli/harness/process.h"

#include "cli/args/arguments.h"
#include "cli/base/report.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

_Static_assert((int)ARGUMENT_CHANGES_MAX == (int)LOCKD_MEMBER_CHANGES_MAX, "changes");
_Static_assert((int)ARGUMENT_ADDRESS_BYTES_MAX == (int)ADDRESS_BYTES_MAX - 1, "addresses");

static void test_arguments__refuses_and_names_the_argument(void **state) {
	static const struct {
		const char *line, *says;
	} rows[] = {
		{"", "lockctl: no subcommand given; try 'lockctl --help'\n"},
		{"frob", "lockctl: unknown subcommand 'frob'; try 'lockctl --help'\n"},
		{"list", "lockctl: unknown subcommand 'list', perhaps you mean 'ls'; try 'lockctl --help'\n"},
		{"elect", "lockctl: unknown subcommand 'elect', perhaps you mean 'campaign'; try 'lockctl --help'\n"},
		{"shwo x", "lockctl: unknown subcommand 'shwo', perhaps you mean 'show'; try 'lockctl --help'\n"},
		{"help frob", "lockctl: unknown subcommand 'frob'; try 'lockctl --help'\n"},
		{"unlock deploy",
		 "lockctl: unknown subcommand 'unlock': a lock is released when its command exits; 'lockctl show NAME' "
		 "shows the holder, and 'lockctl revoke NAME' revokes the lock; try 'lockctl --help'\n"},
		{"lock -z", "lockctl: lock: unknown option '-z', allowed: --ttl, --try, --wait, --label, "
			    "--conflict-exit-code, --quiet, --stop-timeout, "
			    "--kill-after, --kill-mode, --signal, --shared, --permits, --once-per, "
			    "--no-cooldown-on-failure, --lock-delay, --max-hold, "
			    "--notify, --json, "
			    "--endpoints, --tls-ca, --tls-cert, --tls-key, --tls-crl, --timeout, --help; put -- before a NAME "
			    "that begins with a dash, as in 'lockctl lock -- -x'; try 'lockctl lock --help'\n"},
		{"lock -- true", "lockctl: lock: NAME is missing: lockctl lock NAME… [OPTION…] [-- COMMAND…]; try "
				 "'lockctl lock --help'\n"},
		{"lock -- -x --", "lockctl: lock: no COMMAND after --; try 'lockctl lock --help'\n"},
		{"session",
		 "lockctl: unknown subcommand 'session', allowed: session end, session ls; try 'lockctl --help'\n"},
		{"session rm",
		 "lockctl: unknown subcommand 'session rm', allowed: session end, session ls; try 'lockctl --help'\n"},
		{"lock", "lockctl: lock: NAME is missing: lockctl lock NAME… [OPTION…] [-- COMMAND…]; try 'lockctl "
			 "lock --help'\n"},
		{"lock ''", "lockctl: lock: NAME is empty; try 'lockctl lock --help'\n"},
		{"lock 'a\tb'", "lockctl: lock: NAME contains a control character; try 'lockctl lock --help'\n"},
		{"lock 'a\xc2\x85'", "lockctl: lock: NAME contains a control character; try 'lockctl lock --help'\n"},
		{"lock \xff", "lockctl: lock: NAME is not UTF-8; try 'lockctl lock --help'\n"},
		{"campaign a \xc0\x80", "lockctl: campaign: VALUE is not UTF-8; try 'lockctl campaign --help'\n"},
		{"lock a --label \xed\xa0\x80", "lockctl: lock: --label is not UTF-8; try 'lockctl lock --help'\n"},
		{"lock a --", "lockctl: lock: no COMMAND after --; try 'lockctl lock --help'\n"},
		{"lock a b", "lockctl: lock: unexpected argument 'b'; put -- before the command to run; try 'lockctl "
			     "lock --help'\nlockctl: did you mean: lockctl lock a -- b\n"},
		{"show a -- true", "lockctl: show: unexpected argument 'true'; try 'lockctl show --help'\n"},
		{"campaign a", "lockctl: campaign: VALUE is missing: lockctl campaign NAME VALUE [OPTION…] [-- "
			       "COMMAND…]; try 'lockctl campaign --help'\n"},
		{"lock a --ttl", "lockctl: lock: --ttl needs a value; try 'lockctl lock --help'\n"},
		{"lock a -E", "lockctl: lock: -E needs a value; try 'lockctl lock --help'\n"},
		{"lock a --try=1", "lockctl: lock: --try takes no value; try 'lockctl lock --help'\n"},
		{"lock a --ttl 10x",
		 "lockctl: lock: --ttl '10x': invalid duration; expected numbers with units in the order d, h, m, s, ms "
		 "(default: s), such as 10s, 500ms or 1h30m; try 'lockctl lock --help'\n"},
		{"lock a --ttl 2999ms",
		 "lockctl: lock: --ttl '2999ms': out of range; expected 3s to 24h; try 'lockctl lock --help'\n"},
		{"lock a --wait -1s",
		 "lockctl: lock: --wait '-1s': invalid duration; expected numbers with units in the order "
		 "d, h, m, s, ms (default: s), such as 10s, 500ms or 1h30m, or 'forever'; try 'lockctl lock --help'\n"},
		{"campaign a b --forever --try", "lockctl: campaign: --forever and --try cannot be combined: --forever waits "
						 "without a limit; try 'lockctl campaign --help'\n"},
		{"campaign a b --forever -w 1m", "lockctl: campaign: --forever and --wait cannot be combined: --forever waits "
						 "without a limit; try 'lockctl campaign --help'\n"},
		{"lock a --forever", "lockctl: lock: unknown option '--forever': use --wait forever; to restart a command "
				     "after a loss, use campaign --forever; try 'lockctl lock --help'\n"},
		{"campaign a b --listen 7690",
		 "lockctl: campaign: --listen '7690': invalid address; expected HOST:PORT, such as 127.0.0.1:7690, or "
		 "*:7690 for all addresses; try 'lockctl campaign --help'\n"},
		{"lock a --kill-mode process -- true",
		 "lockctl: lock: --kill-mode 'process': expected group or mixed; try 'lockctl lock --help'\n"},
		{"lock a --kill-mode mixed", "lockctl: lock: --kill-mode needs a COMMAND; try 'lockctl lock --help'\n"},
		{"lock a --signal INT", "lockctl: lock: --signal needs a COMMAND; try 'lockctl lock --help'\n"},
		{"lock a --signal STOP -- true",
		 "lockctl: lock: --signal 'STOP': expected TERM, INT, QUIT, HUP, USR1, USR2, WINCH, ABRT, KILL, or the "
		 "number of a signal that does not suspend or resume a process; try 'lockctl lock --help'\n"},
		{"campaign a b --forever --wait soon",
		 "lockctl: campaign: --wait 'soon': invalid duration; expected numbers with units in the order "
		 "d, h, m, s, ms (default: s), such as 10s, 500ms or 1h30m, or 'forever'; try 'lockctl campaign --help'\n"},
		{"lock a --try --wait 1s",
		 "lockctl: lock: --try and --wait cannot be combined; try 'lockctl lock --help'\n"},
		{"lock a --kill-after 1s", "lockctl: lock: --kill-after needs a COMMAND; try 'lockctl lock --help'\n"},
		{"lock a --kill-after 4s -- true", "lockctl: lock: --kill-after '4s': out of range; expected 0s to "
						   "3333ms; try 'lockctl lock --help'\n"},
		{"lock a --json -- true", "lockctl: lock: --json and a COMMAND cannot be combined: the command uses "
					  "standard output; try 'lockctl lock --help'\n"},
		{"lock a -E 256", "lockctl: lock: --conflict-exit-code '256': expected a number from 0 to 255; try "
				  "'lockctl lock --help'\n"},
		{"observe a --count 0",
		 "lockctl: observe: --count '0': expected a whole number of at least 1; "
		 "try 'lockctl observe --help'\n"},
		{"ls --frob",
		 "lockctl: ls: unknown option '--frob', allowed: --read, --at-least, --node, --partial, --output, --json, "
		 "--endpoints, --tls-ca, --tls-cert, --tls-key, --tls-crl, --timeout, --help; try "
		 "'lockctl ls --help'\n"},
		{"ls -x", "lockctl: ls: unknown option '-x', allowed: --read, --at-least, --node, --partial, --output, --json, "
			  "--endpoints, "
			  "--tls-ca, --tls-cert, --tls-key, --tls-crl, --timeout, --help; try 'lockctl ls "
			  "--help'\n"},
		{"ls --ttl 10s",
		 "lockctl: ls: unknown option '--ttl', allowed: --read, --at-least, --node, --partial, --output, --json, "
		 "--endpoints, --tls-ca, --tls-cert, --tls-key, --tls-crl, --timeout, --help; try "
		 "'lockctl ls --help'\n"},
		{"cluster",
		 "lockctl: unknown subcommand 'cluster', allowed: cluster members, cluster add, cluster remove, "
		 "cluster "
		 "promote, "
		 "cluster demote, cluster spare, cluster replace, cluster change, cluster address, cluster prefer, cluster transfer, "
		 "cluster groups, "
		 "cluster grow, cluster move, cluster balance, cluster copies, cluster recover, cluster resume; try 'lockctl --help'\n"},
		{"cluster add", "lockctl: cluster add: ID is missing: lockctl cluster add ID [OPTION…]; try 'lockctl "
				"cluster add --help'\n"},
		{"cluster add x",
		 "lockctl: cluster add: ID 'x': expected a node ID from 1 to 65535 (see 'lockctl cluster members');"
		 " try 'lockctl cluster "
		 "add --help'\n"},
		{"cluster remove 0",
		 "lockctl: cluster remove: ID '0': expected a node ID from 1 to 65535 (see 'lockctl cluster members');"
		 " try 'lockctl "
		 "cluster remove --help'\n"},
		{"cluster remove 4 --learner",
		 "lockctl: cluster remove: unknown option '--learner', allowed: --endpoints, "
		 "--tls-ca, --tls-cert, --tls-key, --tls-crl, --timeout, --help; try 'lockctl cluster remove --help'\n"},
		{"cluster add 4 --priority 256",
		 "lockctl: cluster add: --priority '256': expected a number from 0 to 255; try "
		 "'lockctl cluster add --help'\n"},
		{"cluster add 4 --peer-address 0.0.0.0:7601",
		 "lockctl: cluster add: --peer-address '0.0.0.0:7601': other hosts cannot connect to a wildcard address; use "
		 "the node's IP address or host name; try 'lockctl cluster add --help'\n"},
		{"cluster add 4 --peer-address nonsense",
		 "lockctl: cluster add: --peer-address 'nonsense': invalid address; expected HOST:PORT, such as "
		 "node4.example:7601, 10.0.0.4:7601 or [fd00::4]:7601; try 'lockctl cluster add --help'\n"},
		{"cluster add 4 --client-address ''",
		 "lockctl: cluster add: --client-address '': invalid address; expected HOST:PORT, such as "
		 "node4.example:7601, 10.0.0.4:7601 or [fd00::4]:7601; try 'lockctl cluster add --help'\n"},
		{"cluster prefer 4", "lockctl: cluster prefer: PRIORITY is missing: lockctl cluster prefer ID PRIORITY "
				     "[OPTION…]; try 'lockctl cluster prefer --help'\n"},
		{"cluster prefer 4 256",
		 "lockctl: cluster prefer: PRIORITY '256': expected a number from 0 to 255; try 'lockctl "
		 "cluster prefer --help'\n"},
		{"cluster replace 1", "lockctl: cluster replace: NEW is missing: lockctl cluster replace OLD NEW "
				      "[OPTION…]; try 'lockctl cluster replace --help'\n"},
		{"cluster transfer 1 2",
		 "lockctl: cluster transfer: unexpected argument '2'; try 'lockctl cluster transfer "
		 "--help'\n"},
		{"cluster change", "lockctl: cluster change: CHANGE is missing: lockctl cluster change CHANGE… "
				   "[OPTION…]; try 'lockctl cluster change --help'\n"},
		{"cluster change 4", "lockctl: cluster change: '4': expected +ID or -ID; try 'lockctl cluster change "
				     "--help'\n"},
		{"cluster change +4 -0", "lockctl: cluster change: '-0': expected +ID or -ID; try 'lockctl cluster "
					 "change --help'\n"},
		{"cluster change +4 -4",
		 "lockctl: cluster change: node 4 is listed twice; try 'lockctl cluster change --help'\n"},
		{"cluster change +1 +2 +3 +4 +5 +6 +7 +8 +9 +10 +11 +12 +13 +14 +15 +16 +17 +18 -19",
		 "lockctl: cluster change: more than 18 changes; try 'lockctl cluster change --help'\n"},
		{"cluster change +4 -- true",
		 "lockctl: cluster change: 'true': expected +ID or -ID; try 'lockctl cluster change --help'\n"},
		{"ls -4", "lockctl: ls: unknown option '-4', allowed: --read, --at-least, --node, --partial, --output, --json, "
			  "--endpoints, "
			  "--tls-ca, --tls-cert, --tls-key, --tls-crl, --timeout, --help; try 'lockctl ls --help'\n"},
		{"ls --read weak", "lockctl: ls: --read 'weak': expected linearizable, session or stale; try 'lockctl "
				   "ls --help'\n"},
		{"ls --at-least 5", "lockctl: ls: --at-least needs --read session; try 'lockctl ls --help'\n"},
		{"ls --node 0",
		 "lockctl: ls: --node '0': expected a node ID from 1 to 65535 (see 'lockctl cluster members');"
		 " try 'lockctl ls --help'\n"},
		{"--frob", "lockctl: unknown option '--frob', allowed: --endpoints, --tls-ca, --tls-cert, --tls-key, --tls-crl, "
			   "--timeout, --help, --version; try 'lockctl "
			   "--help'\n"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		struct process process;
		char *log;

		process_run(&process, rows[i].line);
		assert_string_equal(process.err, rows[i].says);
		assert_string_equal(process.out, "");
		assert_int_equal(process.status, EXIT_USAGE);
		process_free(&process);
		log = process_log();
		assert_string_equal(log, "");
		free(log);
	}
}

/* What the result points to lives until the next call. */
static int parse(const char *line, struct arguments *ret) {
	static char copy[1024], *argv[32];
	char *rest, *word;
	int argc = 0;

	assert_true(strlen(line) < sizeof copy);
	memcpy(copy, line, strlen(line) + 1);
	for (word = strtok_r(copy, " ", &rest); word; word = strtok_r(NULL, " ", &rest))
		argv[argc++] = word;
	argv[argc] = NULL;
	return arguments_parse(argc, argv, ret);
}

static void test_arguments__refuses_a_name_that_is_too_long(void **state) {
	char line[32 + LIMIT_NAME_BYTES_MAX + 1] = "lockctl show ";
	size_t before = strlen(line);
	struct arguments arguments;

	(void)state;
	memset(line + before, 'a', LIMIT_NAME_BYTES_MAX + 1);
	assert_int_equal(parse(line, &arguments), EXIT_USAGE);
	line[before + LIMIT_NAME_BYTES_MAX] = '\0';
	assert_int_equal(parse(line, &arguments), 0);
}

static int parse_address(const char *address, struct arguments *ret) {
	char line[64 + ARGUMENT_ADDRESS_BYTES_MAX + 1];

	snprintf(line, sizeof line, "lockctl cluster add 4 --peer-address=%s", address);
	return parse(line, ret);
}

static void test_arguments__refuses_what_nobody_could_dial(void **state) {
	static const char *const malformed[] = {"a",    "a:",   "a:0",  "a:65536", "a:1x",   ":1",   "fd00::4:1",
						"[]:1", "[a:1", "[a]1", "[a]b:1",  "a\tb:1", "a:-1", "a]:1"};
	static const char *const fine[] = {"a:1", "a-b_c.d:65535", "10.0.0.4:7601", "[fd00::4]:7601",
					   "[fe80::1%eth0]:1"};
	char text[ARGUMENT_ADDRESS_BYTES_MAX + 2];
	struct arguments arguments;

	(void)state;
	for (size_t i = 0; i < sizeof malformed / sizeof *malformed; i++)
		if (parse_address(malformed[i], &arguments) != EXIT_USAGE)
			fail_msg("'%s' is taken", malformed[i]);
	for (size_t i = 0; i < sizeof fine / sizeof *fine; i++) {
		if (parse_address(fine[i], &arguments))
			fail_msg("'%s' is refused", fine[i]);
		assert_string_equal(arguments.peer_address, fine[i]);
		assert_null(arguments.client_address);
	}
	memset(text, 'a', sizeof text);
	memcpy(text + sizeof text - 3, ":1", 3);
	assert_int_equal(parse_address(text, &arguments), EXIT_USAGE);
	assert_int_equal(parse_address(text + 1, &arguments), 0);
}

static void test_arguments__takes_options_anywhere_before_the_command(void **state) {
	struct arguments arguments;

	(void)state;
	assert_int_equal(parse("lockctl --endpoints a,b lock --ttl=20 name -E3 -- sh --json", &arguments), 0);
	assert_string_equal(arguments.verb->name, "lock");
	assert_string_equal(arguments.operands[0], "name");
	assert_string_equal(arguments.endpoints, "a,b");
	assert_int_equal(arguments.ttl_ms, 20000);
	assert_int_equal(arguments.conflict_exit_code, 3);
	assert_string_equal(arguments.command[0], "sh");
	assert_string_equal(arguments.command[1], "--json");
	assert_null(arguments.command[2]);
	assert_false(arguments_given(&arguments, OPTION_JSON));
}

static void test_arguments__takes_unique_abbreviations(void **state) {
	struct arguments arguments;

	(void)state;
	assert_int_equal(parse("lockctl lock a --kill 1s -- true", &arguments), EXIT_USAGE);
	assert_int_equal(parse("lockctl lock a --kill-a 1s --delay 3s -- true", &arguments), 0);
	assert_int_equal(arguments.kill_after_ms, 1000);
	assert_int_equal(arguments.delay_ms, 3000);
	assert_int_equal(parse("lockctl lock a --de 2s --not -- true", &arguments), 0);
	assert_int_equal(arguments.delay_ms, 2000);
	assert_true(arguments_given(&arguments, OPTION_NOTIFY));
}

static void test_arguments__takes_a_signal_by_name_or_number(void **state) {
	static const char *const lines[] = {"lockctl lock a --signal INT -- true", "lockctl lock a --signal sigint -- true",
					    "lockctl lease run a 1 --signal 2 -- true"};
	struct arguments arguments;

	(void)state;
	for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
		assert_int_equal(parse(lines[i], &arguments), 0);
		assert_int_equal(arguments.stop_signal, SIGINT);
	}
	assert_int_equal(parse("lockctl lock a --signal 0 -- true", &arguments), EXIT_USAGE);
	assert_int_equal(parse("lockctl lock a --signal 65536 -- true", &arguments), EXIT_USAGE);
}

static void test_arguments__takes_names_that_begin_with_a_dash(void **state) {
	struct arguments arguments;

	(void)state;
	assert_int_equal(parse("lockctl lock -- -x", &arguments), 0);
	assert_string_equal(arguments.operands[0], "-x");
	assert_null(arguments.command);
	assert_int_equal(parse("lockctl campaign -n -- -x -4 -- sh -- --json", &arguments), 0);
	assert_string_equal(arguments.operands[0], "-x");
	assert_string_equal(arguments.operands[1], "-4");
	assert_string_equal(arguments.command[0], "sh");
	assert_string_equal(arguments.command[1], "--");
	assert_int_equal(arguments.wait_ms, LOCKD_TRY);
	assert_int_equal(parse("lockctl ls -- --json", &arguments), 0);
	assert_string_equal(arguments.operands[0], "--json");
	assert_int_equal(parse("lockctl ls --", &arguments), 0);
	assert_null(arguments.operands[0]);
}

static void test_arguments__has_the_letters_of_flock(void **state) {
	struct arguments arguments;

	(void)state;
	assert_int_equal(parse("lockctl lock name -n -E 0 -- true", &arguments), 0);
	assert_int_equal(arguments.wait_ms, LOCKD_TRY);
	assert_int_equal(parse("lockctl lock -w 10 name -- true", &arguments), 0);
	assert_int_equal(arguments.wait_ms, 10000);
}

static void test_arguments__has_the_documented_defaults(void **state) {
	struct arguments arguments;

	(void)state;
	assert_int_equal(parse("lockctl lock name -- true", &arguments), 0);
	assert_int_equal(arguments.ttl_ms, 10000);
	assert_int_equal(arguments.timeout_ms, 5000);
	assert_int_equal(arguments.wait_ms, LOCKD_FOREVER);
	assert_int_equal(arguments.kill_after_ms, 2000);
	assert_int_equal(arguments.conflict_exit_code, EXIT_NOT_ACQUIRED);
	assert_int_equal(parse("lockctl lock name --ttl 1m -- true", &arguments), 0);
	assert_int_equal(arguments.kill_after_ms, 5000);
}

static void test_arguments__finds_verbs_of_two_words(void **state) {
	struct arguments arguments;

	(void)state;
	assert_int_equal(parse("lockctl session ls --json", &arguments), 0);
	assert_string_equal(arguments.verb->name, "session ls");
	assert_true(arguments_given(&arguments, OPTION_JSON));
}

static void test_arguments__takes_changes_with_either_sign(void **state) {
	struct arguments arguments;

	(void)state;
	assert_int_equal(parse("lockctl cluster change +4 -1 --timeout 2m +5 -12", &arguments), 0);
	assert_int_equal(arguments.n_changes, 4);
	assert_int_equal(arguments.changes[0].kind, LOCKD_MEMBER_VOTER);
	assert_int_equal(arguments.changes[0].node, 4);
	assert_int_equal(arguments.changes[1].kind, LOCKD_MEMBER_ABSENT);
	assert_int_equal(arguments.changes[1].node, 1);
	assert_int_equal(arguments.changes[2].node, 5);
	assert_int_equal(arguments.changes[3].kind, LOCKD_MEMBER_ABSENT);
	assert_int_equal(arguments.changes[3].node, 12);
	assert_int_equal(arguments.timeout_ms, 120000);
}

static void test_arguments__a_change_of_members_has_more_time(void **state) {
	struct arguments arguments;

	(void)state;
	assert_int_equal(parse("lockctl cluster transfer", &arguments), 0);
	assert_int_equal(arguments.timeout_ms, 60000);
	assert_int_equal(arguments.numbers[0], 0);
	assert_int_equal(parse("lockctl cluster transfer 3 --timeout 1s", &arguments), 0);
	assert_int_equal(arguments.timeout_ms, 1000);
	assert_int_equal(arguments.numbers[0], 3);
	assert_int_equal(parse("lockctl cluster members", &arguments), 0);
	assert_int_equal(arguments.timeout_ms, 5000);
}

static void test_arguments__help_needs_nothing_else(void **state) {
	struct process process;
	char line[64];

	(void)state;
	for (size_t i = 0; i < n_verbs; i++) {
		snprintf(line, sizeof line, "%s --help", verbs[i].name);
		process_run(&process, line);
		assert_int_equal(process.status, 0);
		assert_string_equal(process.err, "");
		assert_non_null(strstr(process.out, verbs[i].name));
		for (int id = 0; id < N_OPTIONS; id++) {
			snprintf(line, sizeof line, "--%s ", option_rows[id].name);
			assert_int_equal(strstr(process.out, line) != NULL, verbs[i].options[id]);
		}
		process_free(&process);
	}
}

static void test_arguments__help_is_a_verb_too(void **state) {
	struct process process, option;

	(void)state;
	process_run(&process, "help session ls");
	process_run(&option, "session ls --help");
	assert_int_equal(process.status, 0);
	assert_string_equal(process.out, option.out);
	process_free(&process);
	process_free(&option);
	process_run(&process, "help");
	process_run(&option, "--help");
	assert_int_equal(process.status, 0);
	assert_string_equal(process.out, option.out);
	process_free(&process);
	process_free(&option);
}

static void test_arguments__help_lists_a_family_of_subcommands(void **state) {
	static const char *const families[] = {"cluster", "session", "rule", "cert", "setup"};
	struct process help, option;
	char line[64];

	(void)state;
	for (size_t f = 0; f < sizeof families / sizeof *families; f++) {
		snprintf(line, sizeof line, "help %s", families[f]);
		process_run(&help, line);
		snprintf(line, sizeof line, "%s --help", families[f]);
		process_run(&option, line);
		assert_int_equal(option.status, 0);
		assert_string_equal(option.err, "");
		assert_string_equal(help.out, option.out);
		for (size_t i = 0; i < n_verbs; i++) {
			snprintf(line, sizeof line, "\n  %s  ", verbs[i].name);
			assert_int_equal(strstr(help.out, line) != NULL,
					 strncmp(verbs[i].name, families[f], strlen(families[f])) == 0);
		}
		process_free(&help);
		process_free(&option);
	}
	process_run(&help, "cluster frob --help");
	assert_int_equal(help.status, EXIT_USAGE);
	process_free(&help);
}

static void expect_80_columns(const char *text) {
	int column = 0;

	for (const char *c = text; *c; c++) {
		column = *c == '\n' ? 0 : column + ((*c & 0xc0) != 0x80);
		if (column > 80)
			fail_msg("line is too long: %.81s", c - 80);
	}
}

static void test_arguments__help_is_grouped_and_fits_80_columns(void **state) {
	struct process overview, help;
	char line[64];

	(void)state;
	process_run(&overview, "--help");
	assert_non_null(strstr(overview.out, ".\n\nLocks:\n  lock "));
	assert_non_null(strstr(overview.out, "\n\nElections:\n  campaign "));
	expect_80_columns(overview.out);
	for (size_t i = 0; i < n_verbs; i++) {
		snprintf(line, sizeof line, "\n  %s  ", verbs[i].name);
		assert_non_null(strstr(overview.out, line));
		snprintf(line, sizeof line, "%s --help", verbs[i].name);
		process_run(&help, line);
		expect_80_columns(help.out);
		process_free(&help);
	}
	process_free(&overview);
}

static void test_arguments__version_is_printed(void **state) {
	struct process process;

	(void)state;
	process_run(&process, "--version");
	assert_int_equal(process.status, 0);
	assert_int_equal(strncmp(process.out, "lockctl ", 8), 0);
	process_free(&process);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_arguments__refuses_and_names_the_argument),
		cmocka_unit_test(test_arguments__refuses_a_name_that_is_too_long),
		cmocka_unit_test(test_arguments__refuses_what_nobody_could_dial),
		cmocka_unit_test(test_arguments__takes_options_anywhere_before_the_command),
		cmocka_unit_test(test_arguments__takes_names_that_begin_with_a_dash),
		cmocka_unit_test(test_arguments__takes_unique_abbreviations),
		cmocka_unit_test(test_arguments__takes_a_signal_by_name_or_number),
		cmocka_unit_test(test_arguments__has_the_letters_of_flock),
		cmocka_unit_test(test_arguments__has_the_documented_defaults),
		cmocka_unit_test(test_arguments__finds_verbs_of_two_words),
		cmocka_unit_test(test_arguments__takes_changes_with_either_sign),
		cmocka_unit_test(test_arguments__a_change_of_members_has_more_time),
		cmocka_unit_test(test_arguments__help_needs_nothing_else),
		cmocka_unit_test(test_arguments__help_is_a_verb_too),
		cmocka_unit_test(test_arguments__help_lists_a_family_of_subcommands),
		cmocka_unit_test(test_arguments__help_is_grouped_and_fits_80_columns),
		cmocka_unit_test(test_arguments__version_is_printed),
	};

	return cmocka_run_group_tests(tests, process_setup, process_teardown);
}
