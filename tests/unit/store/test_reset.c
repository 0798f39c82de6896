/* SPDX-License-Identifier: Apache-2.0 */
/* A reset moves a whole store aside and loses nothing. A node never opens a part of the old store. */
#include "tests/unit/store/harness/scene.h"

#include "lockd/store/reset.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

enum { GROUP = 1 };

/* Simulates a crash: after this many calls that change or sync a directory, all further ones fail. -1 disables it. */
static int calls_left = -1;

static bool has_crashed(void) {
	if (calls_left != 0) {
		calls_left -= calls_left > 0;
		return false;
	}
	errno = EIO;
	return true;
}

/* NOLINTBEGIN(*-reserved-identifier): the linker defines these names. */
int __real_renameat(int from, const char *name, int into, const char *new_name);
int __wrap_renameat(int from, const char *name, int into, const char *new_name);
int __wrap_renameat(int from, const char *name, int into, const char *new_name) {
	return has_crashed() ? -1 : __real_renameat(from, name, into, new_name);
}

int __real_mkdirat(int directory, const char *name, mode_t mode);
int __wrap_mkdirat(int directory, const char *name, mode_t mode);
int __wrap_mkdirat(int directory, const char *name, mode_t mode) {
	return has_crashed() ? -1 : __real_mkdirat(directory, name, mode);
}

int __real_fsync(int fd);
int __wrap_fsync(int fd);
int __wrap_fsync(int fd) {
	return has_crashed() ? -1 : __real_fsync(fd);
}
/* NOLINTEND(*-reserved-identifier) */

static struct scene scene;
static struct node_uuid old_uuid;
static struct node old_contents;
static char name[RESET_NAME_BYTES_MAX];

/* Leaves the store of a killed node, so that its WAL contains committed entries. */
static int setup(void **state) {
	(void)state;
	scene_init(&scene);
	scene_choose(&scene, "data");
	scene_must_open(&scene);
	store_get_uuid(scene.store, &old_uuid);
	scene_must_write(&scene,
			 &(struct node_save){.group = GROUP, .identity = true, .incarnation = {{0xab}}, .epoch = 7});
	scene_must_write(&scene, &(struct node_save){.group = GROUP, .hard = true, .term = 5, .vote = 2});
	scene_must_append(&scene, GROUP, 1, 3, 5);
	assert_int_equal(scene_checkpoint(&scene, GROUP, 2, "H2", &(struct scene_row){1, "row-one"}, 1), 0);
	scene_reopen(&scene);
	old_contents = scene.node;
	assert_int_equal(store_keep_reserve(scene.store, 4096, &scene.error), 0);
	scene_crash(&scene);
	return 0;
}

static int teardown(void **state) {
	(void)state;
	calls_left = -1;
	scene_deinit(&scene);
	return 0;
}

static int reset(void) {
	return reset_directory(scene.folder, RESET_JOIN_ONLY, name, &scene.error);
}

static const char *path_of(const char *file) {
	static char path[256];

	(void)snprintf(path, sizeof path, "%s/%s", scene.folder, file);
	return path;
}

static bool has(const char *file) {
	return access(path_of(file), F_OK) == 0;
}

static void create(const char *file) {
	FILE *stream = fopen(path_of(file), "we");

	assert_non_null(stream);
	assert_int_equal(fclose(stream), 0);
}

static bool is_old_store(void) {
	struct node_uuid uuid;

	store_get_uuid(scene.store, &uuid);
	return memcmp(&uuid, &old_uuid, sizeof uuid) == 0;
}

static void assert_old_store_in(const char *directory) {
	scene_choose(&scene, directory);
	scene_must_open(&scene);
	assert_true(is_old_store());
	assert_string_equal(scene.node.trace, old_contents.trace);
	scene_crash(&scene);
	scene_choose(&scene, "data");
}

static void assert_blank(void) {
	struct store_past past;

	scene_must_open(&scene);
	assert_false(is_old_store());
	assert_string_equal(scene.node.trace, "");
	store_get_past(scene.store, &past);
	assert_int_equal(past.n, 0);
	scene_stop(&scene);
}

static void test_reset__refuses_a_directory_in_use(void **state) {
	(void)state;
	scene_must_open(&scene);
	assert_int_equal(reset(), -EBUSY);
	scene_crash(&scene);
	assert_old_store_in("data");
}

static void test_reset__refuses_a_subdirectory_in_use(void **state) {
	struct folder inner;

	(void)state;
	assert_int_equal(folder_open(&inner, path_of("damaged-1"), &scene.error), 0);
	assert_int_equal(reset(), -EBUSY);
	folder_close(&inner);
	assert_int_equal(reset(), 0);
}

static void test_reset__refuses_a_directory_without_data_and_creates_nothing(void **state) {
	(void)state;
	scene_choose(&scene, "typo");
	assert_int_equal(reset(), -ENOENT);
	assert_int_equal(mkdir(scene.folder, 0700), 0);
	assert_int_equal(reset(), -ENOENT);
	assert_false(has("lock"));
}

static void test_reset__moves_nothing_in_a_dry_run(void **state) {
	(void)state;
	assert_int_equal(reset_directory(scene.folder, RESET_DRY_RUN, name, &scene.error), 0);
	assert_string_equal(name, "previous-1");
	assert_true(has("reserve"));
	assert_old_store_in("data");
}

static void test_reset__keeps_each_store_and_leaves_other_files(void **state) {
	(void)state;
	create("notes.txt");
	assert_int_equal(reset(), 0);
	assert_int_equal(reset(), -EALREADY);
	assert_blank();
	assert_int_equal(reset(), 0);
	assert_string_equal(name, "previous-2");
	assert_true(has("notes.txt"));
	assert_old_store_in("data/previous-1");
}

static bool is_join_only(void) {
	struct store_past past;

	scene_must_open(&scene);
	store_get_past(scene.store, &past);
	scene_crash(&scene);
	return past.join_only;
}

static void test_reset__forbids_a_bootstrap_until_a_start_over(void **state) {
	(void)state;
	assert_false(is_join_only());
	assert_int_equal(reset(), 0);
	assert_int_equal(reset_directory(scene.folder, RESET_DRY_RUN, name, &scene.error), -EALREADY);
	assert_true(is_join_only());
	assert_int_equal(store_set_aside(scene.folder, "a test", &scene.error), 0);
	assert_true(is_join_only());
	assert_int_equal(reset_directory(scene.folder, RESET_START_OVER, name, &scene.error), 0);
	assert_false(has(FOLDER_JOIN_ONLY));
	assert_int_equal(reset(), -EALREADY);
	assert_true(has(FOLDER_JOIN_ONLY));
	assert_int_equal(reset_directory(scene.folder, RESET_START_OVER, name, &scene.error), -EALREADY);
	assert_false(is_join_only());
}

static void test_reset__clears_every_reason_to_refuse_a_start(void **state) {
	(void)state;
	assert_int_equal(store_set_aside(scene.folder, "a test", &scene.error), 0);
	create("old-copy");
	create("found-damaged");
	create("restoring");
	assert_int_equal(reset(), 0);
	assert_blank();
	assert_true(has("previous-1/past"));
	assert_old_store_in("data/previous-1/damaged-1");
}

/* A repeated restore discards the files of the interrupted one. */
static void test_reset__allows_a_restore_that_keeps_the_old_store(void **state) {
	struct store *store;

	(void)state;
	assert_int_equal(store_check_to_restore(scene.folder, &scene.error), -EEXIST);
	assert_non_null(strstr(scene.error.text, "lockd reset"));
	assert_int_equal(reset(), 0);
	for (int attempt = 0; attempt < 2; attempt++) {
		assert_int_equal(store_check_to_restore(scene.folder, &scene.error), 0);
		assert_int_equal(store_open_to_restore(scene.folder, &store, &scene.error), 0);
		store_close(store, false);
	}
	assert_old_store_in("data/previous-1");
}

static void test_reset__survives_a_crash_at_every_step(void **state) {
	int refusals = 0;

	for (int calls = 0;; calls++) {
		struct store *store;
		int r;

		calls_left = calls;
		r = reset();
		calls_left = -1;
		if (r == 0)
			break;
		if (has("resetting")) {
			assert_int_equal(scene_open(&scene), -ECANCELED);
			assert_non_null(strstr(scene.error.text, "run `lockd reset` again"));
			assert_int_equal(store_open_to_restore(scene.folder, &store, &scene.error), -ECANCELED);
			assert_int_equal(store_set_aside(scene.folder, "a test", &scene.error), -ECANCELED);
			refusals++;
		} else {
			assert_old_store_in(has("previous-1") ? "data/previous-1" : "data");
			assert_true(has(FOLDER_JOIN_ONLY) || !has("previous-1"));
		}
		r = has("previous-1") ? -EALREADY : 0;
		assert_int_equal(reset(), r);
		assert_blank();
		assert_old_store_in("data/previous-1");
		teardown(state);
		setup(state);
	}
	assert_true(refusals >= 5);
}

#define TEST(function) cmocka_unit_test_setup_teardown(function, setup, teardown)

int main(void) {
	const struct CMUnitTest tests[] = {
		TEST(test_reset__refuses_a_directory_in_use),
		TEST(test_reset__refuses_a_subdirectory_in_use),
		TEST(test_reset__refuses_a_directory_without_data_and_creates_nothing),
		TEST(test_reset__moves_nothing_in_a_dry_run),
		TEST(test_reset__keeps_each_store_and_leaves_other_files),
		TEST(test_reset__forbids_a_bootstrap_until_a_start_over),
		TEST(test_reset__clears_every_reason_to_refuse_a_start),
		TEST(test_reset__allows_a_restore_that_keeps_the_old_store),
		TEST(test_reset__survives_a_crash_at_every_step),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
