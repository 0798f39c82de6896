/* SPDX-License-Identifier: Apache-2.0 */
/* What a configuration may say, and how it is told off otherwise. */
#include "lockd/server/config/config.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#define FILE_NAME "test_config.conf"

static struct config config;
static struct config_error error;

static int parse(const char *const *flags) {
	char name[] = "lockd", *argv[16] = {name};
	int argc = 1;

	memset(&config, 0xee, sizeof config);
	memset(&error, 0, sizeof error);
	while (*flags)
		argv[argc++] = (char *)*flags++;
	return config_parse(argc, argv, &config, &error);
}

#define PARSE(...) parse((const char *const[]){__VA_ARGS__, NULL})

static void write_file(const char *text, size_t n) {
	FILE *file = fopen(FILE_NAME, "w");

	assert_non_null(file);
	assert_int_equal(fwrite(text, 1, n, file), n);
	assert_int_equal(fclose(file), 0);
}

static void write_text(const char *text) {
	write_file(text, strlen(text));
}

static void assert_file_error(const char *text, const char *expected) {
	write_text(text);
	assert_int_equal(PARSE("--config", FILE_NAME), -1);
	assert_string_equal(error.text, expected);
}

static void assert_flag_error(const char *flag, const char *value, const char *expected) {
	assert_int_equal(PARSE(flag, value), -1);
	assert_string_equal(error.text, expected);
}

static void test_config__rejects_unknown_keys_with_the_nearest_one(void **state) {
	(void)state;
	assert_flag_error("--hartbeat-ms", "50", "unknown flag --hartbeat-ms; did you mean --heartbeat-ms?");
	assert_flag_error("--haertbaet-sm", "50", "unknown flag --haertbaet-sm; did you mean --heartbeat-ms?");
	assert_flag_error("--heartbeat-ms-max", "50", "unknown flag --heartbeat-ms-max");
	assert_flag_error("--colour", "blue", "unknown flag --colour");
	assert_file_error("node = 1\nlisten-clients = 1.2.3.4:5\n",
			  FILE_NAME ":2: unknown key listen-clients; did you mean listen-client?");
}

static void test_config__rejects_what_is_no_flag(void **state) {
	(void)state;
	assert_int_equal(PARSE("node"), -1);
	assert_string_equal(error.text, "node: expected --KEY VALUE; --help lists the keys");
	assert_int_equal(PARSE("--node"), -1);
	assert_string_equal(error.text, "--node: needs a value");
	assert_int_equal(PARSE("--"), -1);
	assert_string_equal(error.text, "--: expected --KEY VALUE; --help lists the keys");
}

static void test_config__rejects_numbers_out_of_range(void **state) {
	(void)state;
	assert_flag_error("--node", "0", "--node 0: must be a whole number from 1 to 65535, or ordinal");
	assert_flag_error("--node", "65536", "--node 65536: must be a whole number from 1 to 65535, or ordinal");
	assert_flag_error("--node", "-1", "--node -1: must be a whole number from 1 to 65535, or ordinal");
	assert_flag_error("--node", "1x", "--node 1x: must be a whole number from 1 to 65535, or ordinal");
	assert_flag_error("--node", "", "--node : must be a whole number from 1 to 65535, or ordinal");
	assert_flag_error("--node", "18446744073709551617",
			  "--node 18446744073709551617: must be a whole number from 1 to 65535, or ordinal");
	assert_file_error("\n\ndrift-ppm = 300001\n",
			  FILE_NAME ":3: drift-ppm = 300001: must be a whole number from 0 to 300000");
}

static void test_config__rejects_addresses(void **state) {
	static const char *const bad[] = {"7600",  "host",  ":7600", "host:", "host:65536",
					  "a b:1", "a/b:1", "[]:1",  "[::1:1"};
	char expected[128];

	(void)state;
	for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
		snprintf(expected, sizeof expected, "--listen-client %s: must be host:port with a port from 0 to 65535",
			 bad[i]);
		assert_flag_error("--listen-client", bad[i], expected);
	}
}

static void test_config__serves_metrics_only_where_it_is_told(void **state) {
	(void)state;
	assert_flag_error("--listen-metrics", "",
			  "--listen-metrics : must be off, or host:port with a port from 0 to 65535");
	assert_flag_error("--listen-metrics", "7602",
			  "--listen-metrics 7602: must be off, or host:port with a port from 0 to 65535");
	assert_int_equal(PARSE("--node", "1"), 0);
	assert_string_equal(config.listen_metrics, "");
	write_text("listen-metrics = 127.0.0.1:7602\n");
	assert_int_equal(PARSE("--config", FILE_NAME), 0);
	assert_string_equal(config.listen_metrics, "127.0.0.1:7602");
	assert_int_equal(PARSE("--config", FILE_NAME, "--listen-metrics", "off"), 0);
	assert_string_equal(config.listen_metrics, "");
}

static void test_config__takes_a_socket_where_it_is_told(void **state) {
	char path[128] = "/", expected[256];

	(void)state;
	memset(path + 1, 'a', 107);
	snprintf(expected, sizeof expected,
		 "--listen-local %s: must be off, or an absolute path of at most 107 bytes", path);
	assert_flag_error("--listen-local", path, expected);
	assert_flag_error("--listen-local", "socket",
			  "--listen-local socket: must be off, or an absolute path of at most 107 bytes");
	assert_int_equal(PARSE("--node", "1"), 0);
	assert_string_equal(config.listen_local, "");
	path[107] = '\0';
	assert_int_equal(PARSE("--listen-local", path), 0);
	assert_string_equal(config.listen_local, path);
}

static void test_config__rejects_peers(void **state) {
	(void)state;
	assert_flag_error(
		"--peer", "1 a:1",
		"--peer 1 a:1: must be ID PEER_ADDRESS CLIENT_ADDRESS, such as 2 10.0.0.2:7601 10.0.0.2:7600");
	assert_flag_error(
		"--peer", "1 a:1 b:2 c",
		"--peer 1 a:1 b:2 c: must be ID PEER_ADDRESS CLIENT_ADDRESS, such as 2 10.0.0.2:7601 10.0.0.2:7600");
	assert_flag_error(
		"--peer", "0 a:1 b:2",
		"--peer 0 a:1 b:2: must be ID PEER_ADDRESS CLIENT_ADDRESS, such as 2 10.0.0.2:7601 10.0.0.2:7600");
	assert_flag_error(
		"--peer", "1 a b:2",
		"--peer 1 a b:2: the peer address must be HOST:PORT, with a host name or IP address and a port "
		"of at most 65535");
	assert_flag_error(
		"--peer", "1 a:1 b:99999",
		"--peer 1 a:1 b:99999: the client address must be HOST:PORT, with a host name or IP address and "
		"a port of at most 65535");
	assert_file_error("peer = 1 a:1 b:2\npeer = 1 c:1 d:2\n",
			  FILE_NAME ":2: peer = 1 c:1 d:2: this node ID is listed twice");
	assert_file_error("peer = 1 a:1 b:2\npeer = 2 a:1 d:2\n",
			  FILE_NAME ":2: peer = 2 a:1 d:2: this peer address is listed twice");
	assert_file_error("node = 3\npeer = 1 a:1 b:2\npeer = 2 c:1 d:2\n",
			  FILE_NAME ":1: node = 3: the list of peers does not include this node; add a peer line for "
				    "it, or correct the node ID");
}

static void test_config__rejects_more_peers_than_a_cluster_has(void **state) {
	char text[1024] = "";
	size_t n = 0;

	(void)state;
	for (int i = 1; i <= LIMIT_NODES_MAX + 1; i++)
		n += (size_t)snprintf(text + n, sizeof text - n, "peer = %d a:%d b:%d\n", i, i, i);
	assert_file_error(text, FILE_NAME ":10: peer = 10 a:10 b:10: a cluster has at most 9 nodes");
}

static void test_config__rejects_broken_relations_of_timing(void **state) {
	(void)state;
	assert_flag_error("--heartbeat-ms", "101",
			  "--heartbeat-ms 101: must be at most half of promise-ms; it conflicts with promise-ms = 200 "
			  "(the default)");
	assert_flag_error(
		"--promise-ms", "328",
		"--promise-ms 328: must be at most check-quorum-ms × (1 − drift) / (1 + drift); it conflicts with "
		"check-quorum-ms = 400 (the default)");
	assert_file_error("election-ms-min = 399\n",
			  "check-quorum-ms = 400 (the default): must be at most election-ms-min; "
			  "it conflicts with " FILE_NAME ":1: election-ms-min = 399");
	assert_int_equal(PARSE("--election-ms-min", "800"), -1);
	assert_string_equal(
		error.text,
		"--election-ms-min 800: must be less than election-ms-max; it conflicts with election-ms-max = "
		"800 (the default)");
	assert_flag_error(
		"--heartbeat-ms", "81",
		"--heartbeat-ms 81: must be at most a fifth of election-ms-min; it conflicts with election-ms-min = "
		"400 (the default)");
}

static void test_config__rejects_profiles_and_switches(void **state) {
	(void)state;
	assert_flag_error("--profile", "moon", "--profile moon: must be lan or wan");
	assert_flag_error("--leader-lease", "true", "--leader-lease true: must be yes or no");
	assert_flag_error("--first-admin", "user:*",
			  "--first-admin user:*: must be one principal of 1 to 255 bytes, such as user:admin");
	assert_flag_error("--repair", "never", "--repair never: must be yes or no");
	assert_flag_error("--reserve-mib", "1025", "--reserve-mib 1025: must be a whole number from 0 to 1024");
	assert_flag_error("--stall-ms", "240001",
			  "--stall-ms 240001: must be a whole number from 0 to 240000, or a duration in that range, "
			  "such as 1.5s");
	assert_int_equal(PARSE("--stall-ms", "1m30s", "--promise-ms", "0.25s"), 0);
	assert_int_equal(config.node.stall, 90 * 1000 * 1000);
	assert_int_equal(config.promise_ms, 250);
	assert_int_equal(PARSE("--stall-ms", "5m"), -1);
	assert_int_equal(PARSE("--stall-ms", "1.5"), -1);
	assert_int_equal(PARSE("--reserve-mib", "1s"), -1);
	assert_int_equal(PARSE("--profile", "wan", "--heartbeat-ms", "751"), -1);
	assert_string_equal(error.text,
			    "--heartbeat-ms 751: must be at most half of promise-ms; it conflicts with promise-ms "
			    "= 1500 (the default of the wan profile)");
}

static void test_config__rejects_the_flags_of_recovery_elsewhere(void **state) {
	(void)state;
	assert_flag_error("--epoch", "7", "unknown flag --epoch");
	assert_int_equal(PARSE("--yes"), -1);
	assert_int_equal(PARSE("recover", "--epoch", "0"), -1);
	assert_string_equal(error.text, "--epoch 0: must be a whole number from 1 to 4294967295");
	assert_int_equal(PARSE("recover", "--epoch", "4294967296"), -1);
	assert_int_equal(PARSE("--yes", "recover"), -1);
}

static void test_config__accepts_the_edge_of_each_relation(void **state) {
	(void)state;
	assert_int_equal(PARSE("--heartbeat-ms", "80"), 0);
	assert_int_equal(PARSE("--heartbeat-ms", "100", "--election-ms-min", "500"), 0);
	assert_int_equal(PARSE("--promise-ms", "327"), 0);
	assert_int_equal(PARSE("--check-quorum-ms", "400", "--election-ms-min", "799"), 0);
	assert_int_equal(PARSE("--drift-ppm", "300000", "--promise-ms", "215"), 0);
}

static void test_config__rejects_what_is_no_pair(void **state) {
	char line[512] = "data = ";

	(void)state;
	assert_file_error("node = 1\nwhat\n", FILE_NAME ":2: expected KEY = VALUE");
	assert_file_error("[cluster]\nnode = 1\n", FILE_NAME ":1: sections are not supported; remove [cluster]");
	assert_file_error("node = 1\nnode = 2\n", FILE_NAME ":2: node = 2: is given twice");
	assert_flag_error("--config", "no/such/file", "no/such/file: cannot be read: No such file or directory");

	memset(line + strlen(line), 'x', 300);
	line[strlen(line)] = '\n';
	write_text(line);
	assert_int_equal(PARSE("--config", FILE_NAME), -1);
	assert_non_null(strstr(error.text, FILE_NAME ":1: data = xxx"));

	write_file("node = 1\nno\0de = 2\n", 19);
	assert_int_equal(PARSE("--config", FILE_NAME), -1);
	assert_string_equal(error.text, FILE_NAME ":2: the line contains a NUL byte: save the file as UTF-8");
}

static void test_config__rejects_what_only_a_shell_understands(void **state) {
	(void)state;
	assert_file_error("data = \"/srv/lockd\"\n",
			  FILE_NAME ":1: data = \"/srv/lockd\": quotes would become part of the name: remove them");
	assert_file_error("data = “/srv/lockd”\n",
			  FILE_NAME ":1: data = “/srv/lockd”: quotes would become part of the name: remove them");
	assert_flag_error("--log-level", "'debug'", "--log-level 'debug': values must not be quoted");
	assert_flag_error("--data", "~/lockd",
			  "--data ~/lockd: ~ is not expanded: specify the full path");
	assert_flag_error("--data", "/srv/${HOST}",
			  "--data /srv/${HOST}: variables are not expanded: specify the full path");
	assert_flag_error("--data", "$HOME/lockd", "--data $HOME/lockd: variables are not expanded: specify the full "
						   "path");
	assert_flag_error("--data", "/srv/my\\ lockd",
			  "--data /srv/my\\ lockd: a backslash would become part of the name: remove it");
	assert_int_equal(PARSE("--data", "/srv/5$ or ~ or no#1"), 0);
}

static void make_folder(const char *name) {
	char path[64];
	FILE *file;

	snprintf(path, sizeof path, "%s/superblock", name);
	assert_int_equal(mkdir(name, 0700), 0);
	file = fopen(path, "w");
	assert_non_null(file);
	assert_int_equal(fclose(file), 0);
}

static void remove_folder(const char *name) {
	char path[64];

	snprintf(path, sizeof path, "%s/superblock", name);
	(void)unlink(path);
	(void)rmdir(name);
}

static void test_config__finds_the_folder_that_was_named_with_its_comment(void **state) {
	(void)state;
	write_text("data = test_config.d # SSD ; fast\n");
	assert_int_equal(PARSE("--config", FILE_NAME), 0);
	assert_string_equal(config.data, "test_config.d");

	make_folder("test_config.d # SSD");
	assert_int_equal(PARSE("--config", FILE_NAME), -1);
	assert_non_null(strstr(error.text, "mv -T 'test_config.d # SSD' 'test_config.d'"));
	assert_int_equal(PARSE("--config", FILE_NAME, "--data", "elsewhere"), 0);

	make_folder("test_config.d");
	assert_int_equal(PARSE("--config", FILE_NAME), -1);
	assert_non_null(strstr(error.text, "there is data in both test_config.d and 'test_config.d # SSD'"));
	remove_folder("test_config.d # SSD");
	assert_int_equal(PARSE("--config", FILE_NAME), 0);
}

static void test_config__finds_the_folder_that_was_named_with_quotes(void **state) {
	(void)state;
	make_folder("'quoted'");
	assert_int_equal(PARSE("--data", "'quoted'"), -1);
	assert_non_null(strstr(error.text, "stored a node's data there. Move that directory"));
}

static void test_config__rejects_a_flag_given_twice(void **state) {
	(void)state;
	assert_int_equal(PARSE("--node", "1", "--node=2"), -1);
	assert_string_equal(error.text, "--node 2: is given twice");
}

static void test_config__is_a_cluster_of_one_without_arguments(void **state) {
	char name[] = "lockd", *argv[] = {name, NULL};

	(void)state;
	assert_int_equal(config_parse(1, argv, &config, &error), 0);
	assert_int_equal(config.node.node, 1);
	assert_int_equal(config.n_peers, 0);
	assert_true(config.data_is_default);
	assert_string_equal(config.listen_client, "127.0.0.1:7600");
	assert_string_equal(config.listen_peer, "127.0.0.1:7601");
	assert_int_equal(config.node.timing.heartbeat, 50000);
	assert_int_equal(config.promise_ms, 200);
	assert_int_equal(config.node.timing.check_quorum, 400000);
	assert_int_equal(config.node.timing.election_min, 400000);
	assert_int_equal(config.node.timing.election_max, 800000);
	assert_int_equal(config.drift_ppm, 100000);
	assert_int_equal(config.groups, 1);
	assert_int_equal(config.log_level, LOG_LEVEL_INFO);
	assert_true(config.node.leader_lease);
	assert_true(config.repair);
	assert_int_equal(config.node.stall, 0);
	assert_int_equal(config.reserve_bytes, 16 << 20);
}

static void test_config__lets_the_profile_choose_what_is_not_given(void **state) {
	(void)state;
	write_text("heartbeat-ms = 200\nprofile = wan\nleader-lease = no\nrepair = no\nstall-ms = 2500\nreserve-mib = 0\n");
	assert_int_equal(PARSE("--config", FILE_NAME, "--election-ms-max", "9000"), 0);
	assert_int_equal(config.node.timing.heartbeat, 200000);
	assert_int_equal(config.promise_ms, 1500);
	assert_int_equal(config.node.timing.check_quorum, 3000000);
	assert_int_equal(config.node.timing.election_min, 3000000);
	assert_int_equal(config.node.timing.election_max, 9000000);
	assert_false(config.node.leader_lease);
	assert_false(config.repair);
	assert_int_equal(config.node.stall, 2500000);
	assert_int_equal(config.reserve_bytes, 0);
	assert_int_equal(PARSE("--profile", "wan"), 0);
	assert_int_equal(config.node.timing.heartbeat, 250000);
	assert_int_equal(PARSE("--config", FILE_NAME, "--profile", "lan"), -1); /* 200 ms are too long for it */
}

static void test_config__takes_the_word_recover_first(void **state) {
	(void)state;
	assert_int_equal(PARSE("recover", "--node", "3"), CONFIG_RECOVER);
	assert_int_equal(config.node.node, 3);
	assert_int_equal(config.recovery_epoch, 0);
	assert_false(config.recovery_confirmed);
	assert_int_equal(PARSE("recover", "--yes", "--epoch=77"), CONFIG_RECOVER);
	assert_int_equal(config.recovery_epoch, 77);
	assert_true(config.recovery_confirmed);
	assert_false(config.recovery_supersedes);
	assert_int_equal(PARSE("recover", "--supersede"), CONFIG_RECOVER);
	assert_true(config.recovery_supersedes);
	assert_int_equal(PARSE("recover", "--supersede", "--drill"), -1);
	assert_int_equal(PARSE("reset", "--supersede"), -1);
}

static void test_config__takes_the_word_check_with_a_folder(void **state) {
	(void)state;
	assert_int_equal(PARSE("check"), -1);
	assert_int_equal(PARSE("check", "a", "b"), -1);
	assert_int_equal(PARSE("check", "--node", "a"), -1);
	assert_non_null(strstr(error.text, "unknown flag --node"));
	assert_int_equal(PARSE("check", ""), -1);
	assert_int_equal(PARSE("check", "--help"), CONFIG_HELP);
	assert_int_equal(PARSE("check", "/a/b"), CONFIG_EXAMINE);
	assert_string_equal(config.data, "/a/b");
	assert_false(config.examination_json);
	assert_int_equal(PARSE("check", "/a/b", "--json"), CONFIG_EXAMINE);
	assert_true(config.examination_json);
}

static void test_config__gives_offline_commands_the_file_without_its_credentials(void **state) {
	(void)state;
	write_text("tls = require\n");
	assert_int_equal(PARSE("--config", FILE_NAME), -1);
	assert_int_equal(PARSE("recover", "--config", FILE_NAME), CONFIG_RECOVER);
	assert_int_equal(PARSE("reset", "--config", FILE_NAME, "--epoch", "1"), -1);
	assert_int_equal(PARSE("reset", "--config", FILE_NAME, "--yes"), CONFIG_RESET);
	assert_true(config.recovery_confirmed);
	assert_true(config.data_is_default);
	assert_string_equal(config.file, FILE_NAME);
	write_text("data = /a/b\n");
	assert_int_equal(PARSE("check", "--config", FILE_NAME), CONFIG_EXAMINE);
	assert_string_equal(config.data, "/a/b");
	assert_false(config.data_is_default);
}

static void test_config__reads_a_file_and_lets_flags_override_it(void **state) {
	(void)state;
	write_text("# three nodes\nnode = 2\n  peer = 1 10.0.0.1:7601 10.0.0.1:7600\n"
		   "peer = 2 [::1]:7601 [::1]:7600 ; this one\nlog-level = debug\nheartbeat-ms = 40\n");
	assert_int_equal(PARSE("--heartbeat-ms=30", "--config", FILE_NAME), 0);
	assert_int_equal(config.node.node, 2);
	assert_int_equal(config.node.timing.heartbeat, 30000);
	assert_int_equal(config.log_level, LOG_LEVEL_DEBUG);
	assert_int_equal(config.n_peers, 2);
	assert_int_equal(config.peers[0].node, 1);
	assert_string_equal(config.peers[0].client_address, "10.0.0.1:7600");
	assert_string_equal(config.listen_client, "[::1]:7600");
	assert_string_equal(config.listen_peer, "[::1]:7601");
}

static void test_config__replaces_the_list_of_the_file_as_a_whole(void **state) {
	(void)state;
	write_text("peer = 1 a:1 b:1\npeer = 2 c:1 d:1\n");
	assert_int_equal(PARSE("--config", FILE_NAME, "--peer", "1 e:1 f:1"), 0);
	assert_int_equal(config.n_peers, 1);
	assert_string_equal(config.peers[0].peer_address, "e:1");
}

static void test_config__takes_its_folders_from_the_service_manager(void **state) {
	(void)state;
	setenv("STATE_DIRECTORY", "/var/lib/lockd", 1);
	setenv("RUNTIME_DIRECTORY", "/run/lockd", 1);
	setenv("CREDENTIALS_DIRECTORY", ".", 1);
	close(open("./lockd.node.key", O_CREAT | O_WRONLY, 0600));
	assert_int_equal(PARSE("--tls", "off"), 0);
	assert_string_equal(config.data, "/var/lib/lockd");
	assert_string_equal(config.listen_local, "/run/lockd/socket");
	assert_string_equal(config.tls_key, "./lockd.node.key");
	assert_string_equal(config.tls_cert, "");
	assert_int_equal(PARSE("--listen-local", "off", "--tls", "off"), 0);
	assert_string_equal(config.listen_local, "");
	/* TLS files imply tls = require, which turns the socket off unless it is set. */
	assert_int_equal(PARSE("--node", "1"), -1);
	assert_int_equal(PARSE("--tls-ca", "a", "--tls-cert", "b"), 0);
	assert_int_equal(config.tls, SECURITY_REQUIRE);
	assert_string_equal(config.listen_local, "");
	assert_int_equal(PARSE("--tls-ca", "a", "--tls-cert", "b", "--listen-local", "/run/x"), 0);
	assert_string_equal(config.listen_local, "/run/x");
}

static void test_config__prefers_credentials_that_a_reload_has_provided(void **state) {
	(void)state;
	close(open("./lockd.node.key", O_CREAT | O_WRONLY, 0600));
	setenv("CREDENTIALS_DIRECTORY", ".", 1);
	setenv("RUNTIME_DIRECTORY", "./.", 1);
	assert_int_equal(PARSE("--tls", "off"), 0);
	assert_string_equal(config.tls_key, "././lockd.node.key");
}

static void test_config__looks_for_tls_files_beside_the_file(void **state) {
	(void)state;
	close(open("./lockd.node.key", O_CREAT | O_WRONLY, 0600));
	write_text("tls-ca = ca.crt\ntls-cert = /node.crt\ntls-key = lockd.node.key\n");
	assert_int_equal(PARSE("--config", "././" FILE_NAME, "--tls-crl", "ca.crl"), 0);
	assert_string_equal(config.tls_ca, "././ca.crt");
	assert_string_equal(config.tls_cert, "/node.crt");
	assert_string_equal(config.tls_key, "lockd.node.key");
	assert_string_equal(config.tls_crl, "ca.crl");
}

static void test_config__tells_what_was_asked_for(void **state) {
	(void)state;
	assert_int_equal(PARSE("--help"), CONFIG_HELP);
	assert_int_equal(PARSE("--version"), CONFIG_VERSION);
	assert_int_equal(PARSE("--check-config"), CONFIG_CHECK);
	assert_int_equal(PARSE("--check-config", "--node", "0"), -1);
}

static int clean(void **state) {
	(void)state;
	unsetenv("STATE_DIRECTORY");
	unsetenv("RUNTIME_DIRECTORY");
	unsetenv("CREDENTIALS_DIRECTORY");
	(void)unlink("lockd.node.key");
	(void)unlink(FILE_NAME); /* most tests write none */
	remove_folder("test_config.d");
	remove_folder("test_config.d # SSD");
	remove_folder("'quoted'");
	return 0;
}

static void test_config__explains_unusable_addresses(void **state) {
	static const struct {
		const char *flag, *value, *says;
	} rows[] = {
		{"--peer", "1 a:0 a:7600", "cannot connect to port 0"},
		{"--peer", "1 a:7601 [::1]:00", "cannot connect to port 0"},
		{"--peer", "1 a:7601 fd00::4:7600", "in brackets: [fd00::4]:7600"},
		{"--listen-client", ":::7600", "in brackets: [::]:7600"},
		{"--listen-peer", "fe80::1%eth0:7601", "in brackets: [fe80::1%eth0]:7601"},
		{"--listen-metrics", "fd00::1:2", "in brackets: [fd00::1:2]:PORT"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		assert_int_equal(PARSE(rows[i].flag, rows[i].value), -1);
		if (!strstr(error.text, rows[i].says))
			fail_msg("%s", error.text);
	}
}

static void test_config__corrects_the_command_line(void **state) {
	(void)state;
	write_text("groups = 2\n");
	assert_int_equal(PARSE("--data", "--check-config"), -1);
	assert_string_equal(error.text, "--data: needs a value, but is followed by --check-config; did you mean: lockd "
					"--data VALUE --check-config");
	assert_int_equal(PARSE("--data", "ann's data", "reset", "--yes"), -1);
	assert_string_equal(error.text, "reset: a command must be the first argument; did you mean: lockd reset --data "
					"'ann'\\''s data' --yes");
	assert_int_equal(PARSE(FILE_NAME), -1);
	assert_non_null(strstr(error.text, "did you mean: lockd --config " FILE_NAME));

	assert_int_equal(PARSE("--config", FILE_NAME, "--config", FILE_NAME), 0);
	assert_string_equal(config.warning, "");
	assert_int_equal(PARSE("--config=first", "--config", FILE_NAME), 0);
	assert_int_equal(config.groups, 2);
	assert_string_equal(config.warning, "--config first is ignored, because lockd reads only the last configuration "
					    "file; did you mean: lockd --config " FILE_NAME);
	assert_int_equal(PARSE("check", "--config", FILE_NAME, "here"), CONFIG_EXAMINE);
	assert_non_null(strstr(config.warning, "a directory is given; did you mean: lockd check here"));
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_config__explains_unusable_addresses),
		cmocka_unit_test(test_config__corrects_the_command_line),
		cmocka_unit_test_setup_teardown(test_config__rejects_unknown_keys_with_the_nearest_one, clean, clean),
		cmocka_unit_test_setup_teardown(test_config__rejects_what_is_no_flag, clean, clean),
		cmocka_unit_test_setup_teardown(test_config__rejects_numbers_out_of_range, clean, clean),
		cmocka_unit_test_setup_teardown(test_config__rejects_addresses, clean, clean),
		cmocka_unit_test_setup_teardown(test_config__serves_metrics_only_where_it_is_told, clean, clean),
		cmocka_unit_test_setup_teardown(test_config__rejects_peers, clean, clean),
		cmocka_unit_test_setup_teardown(test_config__rejects_more_peers_than_a_cluster_has, clean, clean),
		cmocka_unit_test_setup_teardown(test_config__rejects_broken_relations_of_timing, clean, clean),
		cmocka_unit_test_setup_teardown(test_config__takes_a_socket_where_it_is_told, clean, clean),
		cmocka_unit_test_setup_teardown(test_config__takes_its_folders_from_the_service_manager, clean, clean),
		cmocka_unit_test_setup_teardown(test_config__prefers_credentials_that_a_reload_has_provided, clean, clean),
		cmocka_unit_test_setup_teardown(test_config__looks_for_tls_files_beside_the_file, clean, clean),
		cmocka_unit_test_setup_teardown(test_config__rejects_profiles_and_switches, clean, clean),
		cmocka_unit_test_setup_teardown(test_config__rejects_the_flags_of_recovery_elsewhere, clean, clean),
		cmocka_unit_test_setup_teardown(test_config__lets_the_profile_choose_what_is_not_given, clean, clean),
		cmocka_unit_test_setup_teardown(test_config__takes_the_word_recover_first, clean, clean),
		cmocka_unit_test_setup_teardown(test_config__takes_the_word_check_with_a_folder, clean, clean),
		cmocka_unit_test_setup_teardown(test_config__gives_offline_commands_the_file_without_its_credentials, clean, clean),
		cmocka_unit_test_setup_teardown(test_config__accepts_the_edge_of_each_relation, clean, clean),
		cmocka_unit_test_setup_teardown(test_config__rejects_what_is_no_pair, clean, clean),
		cmocka_unit_test_setup_teardown(test_config__rejects_a_flag_given_twice, clean, clean),
		cmocka_unit_test_setup_teardown(test_config__rejects_what_only_a_shell_understands, clean, clean),
		cmocka_unit_test_setup_teardown(test_config__finds_the_folder_that_was_named_with_its_comment, clean, clean),
		cmocka_unit_test_setup_teardown(test_config__finds_the_folder_that_was_named_with_quotes, clean, clean),
		cmocka_unit_test_setup_teardown(test_config__is_a_cluster_of_one_without_arguments, clean, clean),
		cmocka_unit_test_setup_teardown(test_config__reads_a_file_and_lets_flags_override_it, clean, clean),
		cmocka_unit_test_setup_teardown(test_config__replaces_the_list_of_the_file_as_a_whole, clean, clean),
		cmocka_unit_test_setup_teardown(test_config__tells_what_was_asked_for, clean, clean),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
