/* SPDX-License-Identifier: Apache-2.0 */
/* Configuration from environment variables, and the node ID from the host name. */
#include "lockd/server/config/config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#define FILE_NAME "./test_config_environment.conf"
#define LIST(...) ((const char *[]){__VA_ARGS__, NULL})

static struct config config;
static struct config_error error;
static const char *host_name = "";

/* Replaces the C library's function. */
int gethostname(char *name, size_t len) {
	snprintf(name, len, "%s", host_name);
	return 0;
}

static int parse(const char **variables, const char **flags) {
	char name[] = "lockd", *argv[16] = {name}, **saved = environ;
	int argc = 1, r;

	while (flags && *flags)
		argv[argc++] = (char *)*flags++;
	environ = (char **)variables;
	r = config_parse(argc, argv, &config, &error);
	environ = saved;
	return r;
}

static void assert_rejected(const char *variable, const char *expected) {
	assert_int_equal(parse(LIST(variable), NULL), -1);
	assert_string_equal(error.text, expected);
}

static void test_config_environment__rejects_bad_variables(void **state) {
	(void)state;
	assert_rejected("LOCKD_CONF_GROUPS=0", "LOCKD_CONF_GROUPS=0: must be a whole number from 1 to 64");
	assert_rejected("LOCKD_CONF_DATA=", "LOCKD_CONF_DATA=: must be 1 to 255 bytes long");
	assert_rejected("LOCKD_CONF_TLS='off'", "LOCKD_CONF_TLS='off': values must not be quoted");
	assert_rejected("LOCKD_CONF_PEERS=1 a:1 a:2",
			"unknown environment variable LOCKD_CONF_PEERS; did you mean LOCKD_CONF_PEER?");
	assert_rejected("LOCKD_CONF_log-level=info",
			"unknown environment variable LOCKD_CONF_log-level; did you mean LOCKD_CONF_LOG_LEVEL?");
	assert_rejected("LOCKD_CONF_CLIENT_PORT=7600",
			"unknown environment variable LOCKD_CONF_CLIENT_PORT; --help lists the keys");
	assert_rejected(
		"LOCKD_CONF_PEER= ,\n",
		"LOCKD_CONF_PEER=: must be ID PEER_ADDRESS CLIENT_ADDRESS, such as 2 10.0.0.2:7601 10.0.0.2:7600");
	assert_rejected("LOCKD_CONF_PEER=1 a:1 a:2, 1 b:1 b:2",
			"LOCKD_CONF_PEER=1 b:1 b:2: this node ID is listed twice");
	assert_int_equal(parse(LIST("LOCKD_CONF_PEERS="), LIST("--help")), CONFIG_HELP);
}

static void assert_error_contains(const char *expected) {
	if (!strstr(error.text, expected))
		fail_msg("'%s' lacks '%s'", error.text, expected);
}

static void test_config_environment__rejects_text_that_a_file_would_remove(void **state) {
	const char *const settings[][3] = {
		{"DATA", "--data", "/lockd"},
		{"LISTEN_LOCAL", "--listen-local", "/socket"},
		{"LISTEN_LOCAL", "--listen-local", "off"},
		{"TLS_CA", "--tls-ca", "ca.crt"},
		{"TLS_CERT", "--tls-cert", "node.crt"},
		{"TLS_KEY", "--tls-key", "node.key"},
		{"TLS_CRL", "--tls-crl", "ca.crl"},
		{"TLS", "--tls", "off"},
		{"GROUPS", "--groups", "2"},
		{"LISTEN_CLIENT", "--listen-client", "a:1"},
	};
	const char *const mistakes[][3] = {
		{"", " # on the SSD", "includes a comment"},
		{"", "\t; see /etc/fstab", "includes a comment"},
		{"", " # not /tmp/", "includes a comment"},
		{"", "\r", "carriage return"},
		{"", "\n", "newline"},
		{"", " ", "whitespace"},
		{" ", "", "whitespace"},
		{"", "\xc2\xa0", "no-break space"},
	};
	char value[64], variable[128];

	(void)state;
	for (size_t i = 0; i < sizeof settings / sizeof *settings; i++) {
		for (size_t j = 0; j < sizeof mistakes / sizeof *mistakes; j++) {
			snprintf(value, sizeof value, "%s%s%s", mistakes[j][0], settings[i][2], mistakes[j][1]);
			snprintf(variable, sizeof variable, "LOCKD_CONF_%s=%s", settings[i][0], value);
			assert_int_equal(parse(LIST(variable), NULL), -1);
			assert_error_contains(mistakes[j][2]);
			assert_int_equal(parse(LIST("PATH=/bin"), LIST(settings[i][1], value)), -1);
			assert_error_contains(mistakes[j][2]);
		}
	}
	assert_rejected("LOCKD_CONF_DATA=/a\r",
			"LOCKD_CONF_DATA=/a\\r: the value ends with a carriage return: save its "
			"file with LF line endings");
	assert_rejected("STATE_DIRECTORY=/a ",
			"STATE_DIRECTORY=/a : the value begins or ends with whitespace: remove it");
}

static void test_config_environment__accepts_unusual_names_that_are_intended(void **state) {
	(void)state;
	assert_int_equal(parse(LIST("LOCKD_CONF_DATA=/my disk/a#1;2", "LOCKD_CONF_PEER=1 a:1 a:2 \r"), NULL), 0);
	assert_int_equal(parse(LIST("STATE_DIRECTORY=/var/lib/a\\x2db"), NULL), 0);
	assert_int_equal(parse(LIST("STATE_DIRECTORY=/unused ", "LOCKD_CONF_DATA=/a"), NULL), 0);

	(void)mkdir("disk #2", 0700); /* a failed run may have left it */
	assert_int_equal(
		parse(LIST("LOCKD_CONF_DATA=disk #2/lockd", "LOCKD_CONF_TLS_CA=disk #2"), LIST("--tls", "off")), 0);
	assert_string_equal(config.data, "disk #2/lockd");
	assert_int_equal(parse(LIST("LOCKD_CONF_DATA=disk #2"), NULL), -1); /* it contains no data */
	assert_int_equal(parse(LIST("LOCKD_CONF_DATA=disk #2/"), NULL), -1);
	assert_int_equal(rmdir("disk #2"), 0);
}

static void test_config_environment__ignores_variables_of_clients_and_services(void **state) {
	struct config defaults;
	char changed[256];

	(void)state;
	assert_int_equal(parse(LIST("PATH=/bin"), NULL), 0);
	defaults = config;
	assert_int_equal(parse(LIST("LOCKD_TLS_CA=a", "LOCKD_TLS_CERT=b", "LOCKD_TLS_KEY=c", "LOCKD_TLS_CRL=d",
				    "LOCKD_ENDPOINTS=e:1", "LOCKD_PORT=tcp://10.0.0.1:7600",
				    "LOCKD_SERVICE_HOST=10.0.0.1", "LOCKD_PEER_PORT=tcp://10.0.0.1:7601",
				    "LOCKD_CONF_SERVICE_HOST=10.0.0.2", "LOCKD_CONF_SERVICE_PORT_HTTP=80",
				    "LOCKD_CONF_PORT=tcp://10.0.0.2:80", "LOCKD_CONF_UI_PORT_80_TCP_PROTO=tcp"),
			       NULL),
			 0);
	assert_int_equal(config_list_changes(&defaults, &config, changed, sizeof changed), 0);
}

static void test_config_environment__overrides_the_file_and_yields_to_flags(void **state) {
	FILE *file = fopen(FILE_NAME, "w");

	(void)state;
	assert_non_null(file);
	fputs("groups = 2\nreserve-mib = 1\nlog-level = error\npeer = 1 file:1 file:2\n", file);
	assert_int_equal(fclose(file), 0);
	assert_int_equal(parse(LIST("LOCKD_CONF_GROUPS=3", "LOCKD_CONF_LOG_LEVEL=debug", "LOCKD_CONF_TLS_CA=ca.crt",
				    "LOCKD_CONF_PEER=1 a:1 a:2, 2 b:1 b:2\r\n  3 c:1 c:2\n",
				    "LOCKD_CONF_HEARTBEAT_MS=100", "LOCKD_CONF_PROFILE=wan"),
			       LIST("--groups", "4", "--config", FILE_NAME, "--tls", "off")),
			 0);
	assert_int_equal(unlink(FILE_NAME), 0);
	assert_int_equal(config.reserve_bytes, 1 << 20);
	assert_int_equal(config.log_level, LOG_LEVEL_DEBUG);
	assert_int_equal(config.groups, 4);
	assert_string_equal(config.tls_ca, "ca.crt");
	assert_int_equal(config.node.timing.heartbeat, 100000);
	assert_int_equal(config.promise_ms, 1500);
	assert_int_equal(config.n_peers, 3);
	assert_string_equal(config.listen_peer, "a:1");
	assert_string_equal(config.peers[2].client_address, "c:2");
	assert_int_equal(parse(LIST("LOCKD_CONF_PEER=1 a:1 a:2,2 b:1 b:2"), LIST("--peer", "1 c:1 c:2")), 0);
	assert_int_equal(config.n_peers, 1);
}

static void test_config_environment__takes_the_node_id_from_the_host_name(void **state) {
	const char *const invalid[] = {"lockd", "lockd0", "lockd-", "lockd-1a", "a.b-1", "lockd-65535", ""};

	(void)state;
	for (size_t i = 0; i < sizeof invalid / sizeof *invalid; i++) {
		host_name = invalid[i];
		assert_int_equal(parse(LIST("LOCKD_CONF_NODE=ordinal"), NULL), -1);
	}
	host_name = "db";
	assert_rejected("LOCKD_CONF_NODE=ordinal", "LOCKD_CONF_NODE=ordinal: the host name 'db' does not end in -N "
						   "with N from 0 to 65534; rename the host, or specify the node ID");
	assert_int_equal(parse(LIST("LOCKD_CONF_NODE=ordinal"), LIST("--node", "7")), 0);
	assert_int_equal(config.node.node, 7);

	host_name = "lockd-0";
	assert_int_equal(parse(LIST("LOCKD_CONF_NODE=5"), LIST("--node", "ordinal")), 0);
	assert_int_equal(config.node.node, 1);
	host_name = "eu-2-lockd-11.lockd.team-7.svc";
	assert_int_equal(parse(LIST("LOCKD_CONF_NODE=ordinal"), NULL), 0);
	assert_int_equal(config.node.node, 12);
	assert_int_equal(parse(LIST("LOCKD_CONF_NODE=ordinal"), LIST("--peer", "11 a:1 a:2")), -1);
	assert_string_equal(error.text, "LOCKD_CONF_NODE=ordinal (ID 12): the list of peers does not include this "
					"node; add a peer line for it, or correct the node ID");
}

static void test_config_environment__takes_a_list_of_node_principals(void **state) {
	const char **variables = LIST("LOCKD_CONF_TLS=require", "LOCKD_CONF_TLS_CA=a", "LOCKD_CONF_TLS_CERT=b",
				      "LOCKD_CONF_TLS_KEY=c", "LOCKD_CONF_NODE_PRINCIPAL=node:*, lockd node\n");
	const char *const invalid[][2] = {
		{"", "1 to 255 bytes"},          {"a\nb", "newline"},     {"a ", "whitespace"},
		{"\xff", "principal of"},        {"*", "after a prefix"}, {"a*b", "only at the end"},
		{"\"a\"", "must not be quoted"},
	};
	char list[2 * TLS_PATTERNS_BYTES_MAX] = "LOCKD_CONF_NODE_PRINCIPAL=";

	(void)state;
	assert_int_equal(parse(variables, NULL), 0);
	assert_string_equal(config.node_principals, "node:*\nlockd node\n");
	assert_int_equal(parse(variables, LIST("--node-principal", "a,b", "--node-principal=c", "--node", "1")), 0);
	assert_string_equal(config.node_principals, "a,b\nc\n");
	for (size_t i = 0; i < sizeof invalid / sizeof *invalid; i++) {
		assert_int_equal(parse(variables, LIST("--node-principal", invalid[i][0])), -1);
		assert_error_contains(invalid[i][1]);
	}
	for (const char **mode = LIST("off", "accept", "dial"); *mode; mode++) {
		assert_int_equal(parse(variables, LIST("--tls", *mode)), -1);
		assert_error_contains("node-principal needs tls = require");
	}
	assert_int_equal(parse(LIST("LOCKD_CONF_NODE_PRINCIPAL="), NULL), -1);
	for (size_t i = strlen(list); i < sizeof list - 1; i++)
		list[i] = i % 2 ? ',' : 'a';
	assert_int_equal(parse(LIST(list), NULL), -1);
	assert_error_contains("the list is too long");
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_config_environment__rejects_bad_variables),
		cmocka_unit_test(test_config_environment__rejects_text_that_a_file_would_remove),
		cmocka_unit_test(test_config_environment__accepts_unusual_names_that_are_intended),
		cmocka_unit_test(test_config_environment__ignores_variables_of_clients_and_services),
		cmocka_unit_test(test_config_environment__overrides_the_file_and_yields_to_flags),
		cmocka_unit_test(test_config_environment__takes_the_node_id_from_the_host_name),
		cmocka_unit_test(test_config_environment__takes_a_list_of_node_principals),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
