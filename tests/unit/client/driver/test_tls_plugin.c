/* SPDX-License-Identifier: Apache-2.0 */
/* LD_LIBRARY_PATH leads to the plug-in of harness/short_plugin.c. */
#include "client-lib/src/driver/tls_plugin.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void test_tls_plugin__is_refused_if_it_lacks_a_function(void **unused) {
	char why[LOCKD__PLUGIN_WHY_BYTES_MAX];

	(void)unused;
	assert_null(lockd__plugin_load(why));
	assert_string_equal(why, "liblockd-tls.so.0 is older than liblockd; upgrade it");
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_tls_plugin__is_refused_if_it_lacks_a_function),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
