/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the configuration files of lockd and lockctl, and the user file of lockd-web. No path or address in them is
 * opened. */
#include "tests/fuzz/target.h"

#include "api/settings.h"
#include "cli/base/report.h"
#include "cli/cert/hosts.h"
#include "common/discovery/client_file.h"
#include "common/text/endpoints.h"
#include "gateways/base/log.h"
#include "gateways/base/user_file.h"
#include "lockd/server/config/config.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

static char said[4096];

void gateway_log(enum log_level level, const char *format, ...) {
	(void)level;
	(void)format;
}

/* Replaces lockctl's report(), which would flood the terminal. */
void report(const char *format, ...) {
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(said, sizeof said, format, arguments);
	va_end(arguments);
}

/* A rejected file must produce an error message. */
static void read_as_node(char *path) {
	char program[] = "lockd", key[] = "--config", check[] = "--check-config";
	char *argv[] = {program, key, path, check, NULL};
	static struct config config;
	struct config_error error = {0};
	int r = config_parse(4, argv, &config, &error);

	REQUIRE(r == CONFIG_CHECK || r == -1);
	REQUIRE((r == -1) == (error.text[0] != '\0'));
	REQUIRE(memchr(error.text, '\0', sizeof error.text));
}

static void read_as_client(const char *path) {
	static char text[CLIENT_FILE_BYTES_MAX + 1], endpoints[sizeof text];
	const ssize_t n = client_file_read(path, text);
	struct client_settings settings;

	if (n < 0)
		return;
	settings_parse_client(text, (size_t)n, endpoints, &settings);
	REQUIRE(memchr(settings.fault, '\0', sizeof settings.fault));
	if (!settings.fault[0] && settings.has_endpoints)
		endpoints_trim(endpoints);
}

static void read_as_lockctl_cert(const char *path) {
	static struct nodes nodes;
	int r;

	said[0] = '\0';
	r = nodes_read(path, &nodes);
	REQUIRE((r == 0 && nodes.n > 0) || (r == EXIT_USAGE && said[0]));
}

static void read_as_user_file(const char *path) {
	struct user_file users = {0};
	int r;

	said[0] = '\0';
	r = user_file_read(path, &users);
	REQUIRE(r == 0 || (r == EXIT_USAGE && said[0]));
	for (size_t i = 0; r == 0 && i < users.n; i++)
		REQUIRE(strlen(users.entries[i].tokens[0]) >= USER_FILE_TOKEN_BYTES_MIN ||
			(users.entries[i].cert && strcmp(users.entries[i].tokens[0], "-") == 0));
	user_file_free(&users);
}

void target_run(const uint8_t *bytes, size_t n) {
	int file = memfd_create("configuration", MFD_CLOEXEC);
	char path[64];

	REQUIRE(file >= 0 && write(file, bytes, n) == (ssize_t)n && fchmod(file, 0600) == 0);
	(void)snprintf(path, sizeof path, "/proc/self/fd/%d", file);
	read_as_node(path);
	read_as_client(path);
	read_as_lockctl_cert(path);
	read_as_user_file(path);
	(void)close(file);
}

size_t target_make(struct prng *prng, uint8_t *out, size_t room) {
	static const char *const keys[] = {"node",          "data",           "peer",      "listen-peer",
					   "listen-client", "listen-metrics", "profile",   "heartbeat-ms",
					   "election-ms",   "promise-ms",     "log-level", "reserve-mib",
					   "endpoints",     "no-such-key",    "[section]", "visitor",
					   "subject",       "certificate",    "issuer",    "jwt"};
	static const char *const values[] = {"1",
					     "0",
					     "4294967296",
					     "lockd-data",
					     "/var/lib/lockd # disk",
					     "1 127.0.0.1:7611 127.0.0.1:7610",
					     "2 [::1]:1 host:2",
					     "wan",
					     "debug",
					     "a:1, b:2 ,c",
					     "\"quoted\"",
					     "~/x",
					     "50 ms",
					     "ann 0123456789abcdef",
					     "ann 0123456789abcdeh",
					     "ann spiffe://corp/*",
					     "bob spiffe://corp/app",
					     "bob 0123456789abcdeg b.crt b.key"};
	static const char *const middles[] = {"=", " = ", ":", " ", "\t=\t"};
	static const char *const ends[] = {"\n", "\r\n", " # why\n", " ;x\n", "\n\n"};
	int n = snprintf((char *)out, room, "%s%s%s%s", keys[prng_range(prng, 0, sizeof keys / sizeof *keys - 1)],
			 middles[prng_range(prng, 0, sizeof middles / sizeof *middles - 1)],
			 values[prng_range(prng, 0, sizeof values / sizeof *values - 1)],
			 ends[prng_range(prng, 0, sizeof ends / sizeof *ends - 1)]);

	return (size_t)n < room ? (size_t)n : 0;
}
