/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the command lines of lockctl and lockd-web. The flags of lockd are the keys that config_files.c covers. */
#include "tests/fuzz/words.h"

#include "cli/args/arguments.h"
#include "cli/base/report.h"
#include "gateways/http/base/key_download.h"
#include "gateways/http/base/options.h"

#include <getopt.h>
#include <string.h>

static bool reported;

/* The linker replaces report(), which would flood the terminal. */
void record_report(const char *format, ...) __asm__("__wrap_report");
void record_report(const char *format, ...) {
	(void)format;
	reported = true;
}

struct json_t *key_download(const char *, const atomic_bool *, char[KEY_FAULT_BYTES]) {
	return NULL;
}

/* A rejected command line must produce an error message. */
static void parse_as_lockctl(int argc, char **argv) {
	struct arguments arguments;
	int r;

	reported = false;
	r = arguments_parse(argc, argv, &arguments);
	REQUIRE(r == 0 || (r == EXIT_USAGE && reported));
	if (r != 0 || arguments_given(&arguments, OPTION_HELP) || arguments_given(&arguments, OPTION_VERSION))
		return;
	REQUIRE(arguments.verb);
	REQUIRE(!arguments.command || (arguments.verb->takes_command && arguments.command[0]));
	REQUIRE(arguments.ttl_ms > 0 && arguments.ttl_ms <= ARGUMENT_TTL_MS_MAX);
	REQUIRE(!arguments.tls_cert == !arguments.tls_key);
}

static void parse_as_web(int argc, char **argv) {
	struct web_options options = {0};
	int r;

	reported = false;
	optind = 0;
	r = options_parse(argc, argv, &options.common);
	REQUIRE(r == 0 || (r == EXIT_USAGE && reported));
	REQUIRE(r != 0 ||
		(options.common.listen && options.common.timeout_ms > 0 && options.n_hosts <= OPTIONS_HOSTS_MAX));
}

void target_run(const uint8_t *bytes, size_t n) {
	struct words words = {.at = {strdup("program")}, .n = 1};

	words_split(&words, bytes, n);
	parse_as_lockctl(words.n, words.at);
	parse_as_web(words.n, words.at);
	words_free(&words);
}

size_t target_make(struct prng *prng, uint8_t *out, size_t room) {
	static const char *const web_options[] = {"listen", "host", "timeout", "log-format", "visitors"};
	const struct verb *verb = &verbs[prng_range(prng, 0, n_verbs - 1)];
	const char *second = strchr(verb->name, ' ');
	size_t n;

	if (prng_chance(prng, 100000))
		return words_print(out, room, "--%s=%s", PICK(prng, web_options), words_value(prng));
	n = words_print(out, room, "%.*s", (int)strcspn(verb->name, " "), verb->name);
	if (second)
		n += words_print(out + n, room - n, "%s", second + 1);
	for (size_t i = 0; i < verb->operands_min; i++)
		n += words_print(out + n, room - n, "%s", words_value(prng));
	for (int id = 0; id < N_OPTIONS; id++) {
		if (!verb->options[id] || !prng_chance(prng, 100000))
			continue;
		n += words_print(out + n, room - n, "--%s", option_rows[id].name);
		if (option_rows[id].argument)
			n += words_print(out + n, room - n, "%s", words_value(prng));
	}
	if (verb->takes_command && prng_chance(prng, 500000))
		n += words_print(out + n, room - n, "--%ctrue", 0);
	return n;
}
