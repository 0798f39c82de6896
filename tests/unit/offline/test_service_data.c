/* SPDX-License-Identifier: Apache-2.0 */
/* The offline commands' choice of the data directory, in a temporary root directory with a unit file. */
#include "lockd/offline/service_data.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#define UNIT "usr/lib/systemd/system/lockd.service"
#define DROP_IN "etc/systemd/system/lockd.service.d/local.conf"

static char root[64], data[256], notes[512];
static struct store_error error;
static bool restores;

static void shell(const char *command) {
	assert_int_equal(system(command), 0);
}

static int setup(void **state) {
	(void)state;
	restores = false;
	(void)snprintf(root, sizeof root, "/tmp/lockd-service-XXXXXX");
	assert_non_null(mkdtemp(root));
	assert_int_equal(chdir(root), 0);
	shell("mkdir -p usr/lib/systemd/system etc/systemd/system/lockd.service.d var/lib/private lockd-data &&"
	      "touch service.conf other.conf &&"
	      "printf '[Service]\\nExecStart=/sbin/lockd --config service.conf\\nStateDirectory=lockd\\n"
	      "StateDirectoryMode=0700\\n# ExecStart=/sbin/lockd --data x\\n' >" UNIT);
	return 0;
}

static int teardown(void **state) {
	char command[128];

	(void)state;
	assert_int_equal(chdir("/"), 0);
	(void)snprintf(command, sizeof command, "rm -r %s", root);
	shell(command);
	return 0;
}

/* Returns the chosen directory, or the error. `given` is NULL for the default. */
static const char *resolve(const char *config, const char *given) {
	struct service_data_query query = {.root = ".", .config = config, .is_default = !given, .creates = restores};
	int r;

	memset(notes, 0, sizeof notes);
	query.notes = fmemopen(notes, sizeof notes, "w");
	assert_non_null(query.notes);
	(void)snprintf(data, sizeof data, "%s", given ? given : "./lockd-data");
	r = service_data_resolve(&query, data, sizeof data, &error);
	assert_int_equal(fclose(query.notes), 0);
	return r < 0 ? error.text : data;
}

static void test_service_data__follows_the_configuration_file(void **state) {
	(void)state;
	assert_string_equal(resolve("var/../service.conf", NULL), "./var/lib/lockd");
	assert_string_equal(notes, "");
	assert_string_equal(resolve("service.conf", "/srv/data"), "/srv/data");
	assert_string_equal(resolve("other.conf", NULL), "./lockd-data");
	assert_string_equal(resolve(NULL, NULL), "./lockd-data");
	assert_non_null(strstr(notes, "specify --config service.conf"));
	shell("rm " UNIT);
	assert_string_equal(resolve("service.conf", NULL), "./lockd-data");
	assert_string_equal(notes, "");
}

static void test_service_data__reads_drop_ins_and_a_masked_unit(void **state) {
	(void)state;
	shell("ln -s /dev/null etc/systemd/system/lockd.service");
	assert_string_equal(resolve("service.conf", NULL), "./var/lib/lockd");
	shell("printf '[Service]\\nExecStart=\\nExecStart=/sbin/lockd \\\\\\n --config=other.conf --node 2\\n"
	      "StateDirectory=\\nStateDirectory = locks' >" DROP_IN);
	assert_string_equal(resolve("other.conf", NULL), "./var/lib/locks");
	assert_string_equal(resolve("service.conf", NULL), "./lockd-data");
}

static void test_service_data__does_not_guess(void **state) {
	(void)state;
	shell("echo 'ExecStart=/sbin/lockd --config service.conf --data /srv' >" DROP_IN);
	assert_non_null(strstr(resolve("service.conf", NULL), "systemctl cat lockd"));
	shell("echo 'Environment=LOCKD_CONF_DATA=/srv' >" DROP_IN);
	assert_non_null(strstr(resolve("service.conf", NULL), "systemctl cat lockd"));
	shell("rm " DROP_IN " && touch lockd-data/superblock");
	assert_string_equal(resolve("service.conf", NULL), "./lockd-data");
	shell("mkdir var/lib/lockd");
	assert_non_null(strstr(resolve("service.conf", NULL), "specify one of the two directories"));
}

static void test_service_data__survives_the_removal_of_the_link_or_its_target(void **state) {
	(void)state;
	shell("mkdir var/lib/private/lockd");
	assert_string_equal(resolve("service.conf", NULL), "./var/lib/private/lockd");
	assert_string_equal(resolve(NULL, "./var/lib/lockd"), "./var/lib/private/lockd");
	shell("ln -s private/lockd var/lib/lockd");
	assert_string_equal(resolve("service.conf", NULL), "./var/lib/lockd");
	shell("rmdir var/lib/private/lockd");
	assert_string_equal(resolve("service.conf", NULL), "./var/lib/private/lockd");
	shell("ln -sfn /unmounted/lockd var/lib/lockd");
	assert_string_equal(resolve("service.conf", NULL), "./var/lib/lockd");
}

static void assert_refused(const char *config) {
	assert_non_null(strstr(resolve(config, NULL), "put its settings in service.conf"));
}

static void test_service_data__restores_beside_an_unused_service(void **state) {
	(void)state;
	restores = true;
	shell("rmdir lockd-data && printf '# node = 1\\n\\n ; tls = off' >service.conf && echo 'node = 2' >other.conf");
	assert_string_equal(resolve("other.conf", NULL), "./lockd-data");
	assert_string_equal(resolve(NULL, NULL), "./lockd-data");
	assert_string_equal(resolve("service.conf", NULL), "./var/lib/lockd");
	shell("cp service.conf other.conf");
	assert_refused("other.conf");
}

static void test_service_data__does_not_restore_beside_a_used_service(void **state) {
	(void)state;
	restores = true;
	shell("rmdir lockd-data && printf '# comment\\nnode = 1' >service.conf");
	assert_refused("other.conf");
	assert_refused(NULL);
	assert_string_equal(resolve("other.conf", "./lockd-data"), "./lockd-data");
	shell(": >service.conf && mkdir var/lib/private/lockd");
	assert_refused(NULL);
	shell("rmdir var/lib/private/lockd && mkdir etc/credstore && touch etc/credstore/lockd.node.key");
	assert_refused("other.conf");
	shell("rm -r etc/credstore && echo 'ExecStart=/sbin/lockd --node 2' >" DROP_IN);
	assert_non_null(strstr(resolve(NULL, NULL), "systemctl cat lockd"));
}

static void test_service_data__asks_if_a_node_was_started_by_hand(void **state) {
	(void)state;
	shell("echo 'node = 1' | tee service.conf >copy.conf && mkdir lockd-data/previous-1");
	restores = true;
	assert_refused("copy.conf");
	assert_non_null(strstr(resolve("service.conf", NULL), "specify one of the two directories"));
	shell("mkdir var/lib/lockd");
	assert_refused("other.conf");
	assert_string_equal(resolve("service.conf", NULL), "./var/lib/lockd");
	assert_refused("copy.conf");
	restores = false;
	assert_string_equal(resolve(NULL, NULL), "./lockd-data");
	assert_refused("copy.conf");
}

#define TEST(function) cmocka_unit_test_setup_teardown(function, setup, teardown)

int main(void) {
	const struct CMUnitTest tests[] = {
		TEST(test_service_data__follows_the_configuration_file),
		TEST(test_service_data__reads_drop_ins_and_a_masked_unit),
		TEST(test_service_data__does_not_guess),
		TEST(test_service_data__survives_the_removal_of_the_link_or_its_target),
		TEST(test_service_data__restores_beside_an_unused_service),
		TEST(test_service_data__does_not_restore_beside_a_used_service),
		TEST(test_service_data__asks_if_a_node_was_started_by_hand),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
