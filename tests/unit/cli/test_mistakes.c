/* SPDX-License-Identifier: Apache-2.0 */
/* The refusals, warnings and corrected commands for probable mistakes. The only program in PATH is a file named kubectl. */
#include "cli/args/arguments.h"
#include "cli/args/mistakes.h"
#include "cli/base/report.h"
#include "tests/unit/cli/harness/process.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>
#include <wordexp.h>

#include <cmocka.h>

struct row {
	const char *line, *corrected;
};

static char messages[8192];

/* Splits the line as a shell does, parses it, and stores the messages. */
static int parse(const char *line) {
	int saved = dup(STDERR_FILENO), file = memfd_create("stderr", 0), r;
	struct arguments arguments;
	char command[1024];
	wordexp_t words;

	snprintf(command, sizeof command, "lockctl %s", line);
	assert_int_equal(wordexp(command, &words, WRDE_NOCMD), 0);
	assert_int_equal(dup2(file, STDERR_FILENO), STDERR_FILENO);
	r = arguments_parse((int)words.we_wordc, words.we_wordv, &arguments);
	assert_int_equal(dup2(saved, STDERR_FILENO), STDERR_FILENO);
	memset(messages, 0, sizeof messages);
	assert_true(pread(file, messages, sizeof messages - 1, 0) >= 0);
	close(file);
	close(saved);
	wordfree(&words);
	return r;
}

static void expect_silence(const char *line) {
	if (parse(line) != 0 || *messages)
		fail_msg("%s: %s", line, messages);
}

static void expect_correction(const struct row *row, int status) {
	char expected[1024];

	snprintf(expected, sizeof expected, "\nlockctl: did you mean: lockctl %s\n", row->corrected);
	if (parse(row->line) != status || !strstr(messages, expected) || (status == 0 && !strstr(messages, "warning")))
		fail_msg("%s: %s", row->line, messages);
	if (!strstr(row->corrected, "TOKEN") && !strstr(row->corrected, "NODE"))
		expect_silence(row->corrected);
}

static void test_mistakes__refuses_forms_that_change_the_effect(void **state) {
	static const struct row rows[] = {
		{"lock m kubectl exec db-0 -- touch \"a b'c\"", "lock m -- kubectl exec db-0 -- touch 'a b'\\''c'"},
		{"lock m ./kubectl exec -n prod -- x", "lock m -- ./kubectl exec -n prod -- x"},
		{"campaign db kubectl", "campaign db VALUE -- kubectl"},
		{"lock job --once-per 20 h -- x", "lock job --once-per 20h -- x"},
		{"lock job --once-per 20 H -- x", "lock job --once-per 20h -- x"},
		{"lock job --once-per 1 week -- x", "lock job --once-per 7d -- x"},
		{"lock --wait 1 h 30 min job -- x", "lock --wait 1h30min job -- x"},
		{"lock job -w1h 30m kubectl -- x", "lock job -w1h30m -- kubectl -- x"},
		{"lock job 30s -- x", "lock job --wait 30s -- x"},
		{"lock job ttl=30 -- x", "lock job '--ttl=30' -- x"},
		{"lock job \xe2\x80\x93try -- x", "lock job --try -- x"},
		{"lock job --label --try -- x", "lock job --label TEXT --try -- x"},
		{"lease acquire e 15m", "lease acquire e --ttl 15m"},
		{"lease acquire e 900", "lease acquire e --ttl 900"},
		{"lease acquire e --ttl 15 m", "lease acquire e --ttl 15m"},
		{"rule set user:bob see lock", "rule set user:bob see,lock"},
		{"rule set u see --limit locks=1,waiters=2,locks=3", "rule set u see --limit 'waiters=2,locks=3'"},
		{"ls 'batch/*'", "ls batch/"},
		{"top '*'", "top"},
		{"ls -o name token", "ls -o name,token"},
		{"ls --endpoints a:7600 b:7600", "ls --endpoints a:7600,b:7600"},
		{"cluster move --slots 1 5-9 --to 2", "cluster move --slots 1,5-9 --to 2"},
		{"cluster move --slots 1 --slots 2 --to 2", "cluster move --slots 1,2 --to 2"},
		{"cert user bob --days 2 years", "cert user bob --days 730"},
		{"cert user bob 90", "cert user bob --days 90"},
		{"cert nodes f --also a:7600,fd00::1", "cert nodes f --also a,fd00::1"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
		expect_correction(&rows[i], EXIT_USAGE);
	assert_int_equal(parse("lock a kubectl version -- x"), EXIT_USAGE);
	assert_non_null(strstr(messages, "to run two commands, use -- sh -c"));
	assert_int_equal(setenv(MISTAKES_VARIABLE, "off", 1), 0);
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
		expect_silence(rows[i].line);
	assert_int_equal(unsetenv(MISTAKES_VARIABLE), 0);
}

static void test_mistakes__only_warns_of_an_overridden_option(void **state) {
	(void)state;
	expect_correction(&(struct row){"lock job -qw 5 --wait 6", "lock job -q --wait 6"}, 0);
	expect_correction(&(struct row){"ls --endpoints a --endpoints b --endpoints c", "ls --endpoints a,b,c"}, 0);
}

static void test_mistakes__corrects_refused_commands(void **state) {
	static const struct row rows[] = {
		{"health --can-stop --wait 1s", "health --can-stop NODE --wait 1s"},
		{"ls --endpoints --json", "ls --endpoints LIST --json"},
		{"lock m kubectl --version", "lock m -- kubectl --version"},
		{"lock m kubectl -h", "lock m -- kubectl -h"},
		{"lock m kubectl exec -it db-0 -- sh", "lock m -- kubectl exec -it db-0 -- sh"},
		{"lock m ./missing.sh now", "lock m -- ./missing.sh now"},
		{"lock m -wait 5 -- x", "lock m --wait 5 -- x"},
		{"campaign db v kubectl exec -- x", "campaign db v -- kubectl exec -- x"},
		{"singleton worker --once-per 20 hours", "singleton worker --once-per 20hours"},
		{"ls -w json", "ls --json"},
		{"-wjson health", "--json health"},
		{"status --endpoints a b", "status --endpoints a,b"},
		{"rule set u see lock break pay/", "rule set u see,lock,break pay/"},
		{"rule set u see revoke pay/", "rule set u see,revoke pay/"},
		{"cert nodes --also a b f", "cert nodes --also a,b f"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
		expect_correction(&rows[i], EXIT_USAGE);
}

static void test_mistakes__prints_no_token(void **state) {
	(void)state;
	expect_correction(&(struct row){"lease renew e 4711 15m", "lease renew e TOKEN --ttl 15m"}, EXIT_USAGE);
	assert_null(strstr(messages, "4711"));
	expect_correction(&(struct row){"lock token-job kubectl -- x --token 4711 'Authorization: Bearer 4711' y",
					"lock token-job -- kubectl -- x --token REDACTED REDACTED y"},
			  EXIT_USAGE);
}

static void test_mistakes__accepts_ordinary_commands_silently(void **state) {
	static const char *const lines[] = {
		"lock kubectl -- kubectl exec db-0 -- x",
		"lock db/a db/b 3 -- x",
		"lock --ttl 20 h -- x",
		"lock a --ttl 20 --ttl 20",
		"lock a --label=--try",
		"campaign db --endpoints a:7600 10.0.0.1:5432 -- kubectl",
		"campaign db 15m",
		"lease acquire e 15m --ttl 1h",
		"lease acquire -- e 15m",
		"lease acquire e 1234567",
		"lease acquire e 4711815d",
		"rule set u see locks/",
		"rule test u see lock",
		"ls -- 'a*'",
		"ls --endpoints a:7600 jobs/",
		"cluster remove 70000",
		"lock a --wait 24d20h --timeout 24d20h",
		"complete -- lock a kubectl --ttl 5 --ttl 6",
	};

	(void)state;
	for (size_t i = 0; i < sizeof lines / sizeof *lines; i++)
		expect_silence(lines[i]);
}

static void test_mistakes__names_the_cause_of_a_refusal(void **state) {
	static const struct {
		const char *line, *says;
	} rows[] = {
		{"health --can-stop --wait 1s", "--can-stop needs a value, but is followed by '--wait'"},
		{"health --can-stop N --wait 1s", "--can-stop 'N': expected a node ID from 1 to 65535"},
		{"cluster add 65536", "expected a node ID from 1 to 65535"},
		{"cluster change +65536", "expected a node ID from 1 to 65535"},
		{"cluster add 4 --peer-address fd00::4:7601", "put an IPv6 address in brackets: [fd00::4]:7601"},
		{"rule set user:bob all ''", "PREFIX is empty; give a prefix, or omit PREFIX"},
		{"rule set -- user:bob all ''", "PREFIX is empty"},
		{"rule remove user:bob ''", "PREFIX is empty"},
		{"lock a --shared --once-per 1h -- x", "exclusively; remove --shared"},
		{"lock a --permits 1/2 --once-per 1h -- x", "exclusively; remove --permits"},
		{"cert ls --dir ''", "--dir is empty"},
		{"lock a --wait 30d", "expected 0s to 24d20h;"},
		{"lock a --ttl 30m1h", "in the order d, h, m, s, ms"},
		{"lock a -c 'echo hi'", "use -- sh -c 'COMMAND'"},
		{"lock -s a -- x", "use --shared"},
		{"lock a -x -- x", "exclusive by default"},
		{"lock --nonblock a -- x", "use --try"},
		{"--write-out=json ls", "use --json"},
		{"member list", "you mean 'cluster members'"},
		{"endpoint health", "you mean 'health'"},
		{"snapshot save f", "you mean 'backup FILE'"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
		if (parse(rows[i].line) != EXIT_USAGE || !strstr(messages, rows[i].says))
			fail_msg("%s: %s", rows[i].line, messages);
}

static int setup(void **state) {
	const char *directory;

	if (process_setup(state) != 0 || !(directory = getenv("FOLDER")) || chdir(directory) != 0)
		return -1;
	return setenv("PATH", directory, 1) || unsetenv(MISTAKES_VARIABLE) || close(creat("kubectl", 0700));
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_mistakes__refuses_forms_that_change_the_effect),
		cmocka_unit_test(test_mistakes__only_warns_of_an_overridden_option),
		cmocka_unit_test(test_mistakes__corrects_refused_commands),
		cmocka_unit_test(test_mistakes__prints_no_token),
		cmocka_unit_test(test_mistakes__accepts_ordinary_commands_silently),
		cmocka_unit_test(test_mistakes__names_the_cause_of_a_refusal),
	};

	return cmocka_run_group_tests(tests, setup, process_teardown);
}
