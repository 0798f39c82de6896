/* SPDX-License-Identifier: Apache-2.0 */
/* The gateway that a new tunnel uses while gateways drain. */
#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"
#include "client-lib/src/driver/tunnel/tunnel.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

/* Each gateway counts as draining for so many more minutes. The last one has answered last. Returns an index. */
static size_t choose(size_t n, const int *minutes) {
	static struct lockd_client client;
	struct lockd__connection connection = {.client = &client, .endpoint = client.endpoints, .address = "node:7600"};
	struct lockd__gateways *gateways = calloc(1, sizeof *gateways + n * sizeof *gateways->all);
	const int64_t now_us = lockd__clock_us();
	struct lockd__tunnel *tunnel;
	size_t chosen;

	assert_non_null(gateways);
	gateways->n = n;
	gateways->preferred = n - 1;
	for (size_t i = 0; i < n; i++)
		gateways->all[i].draining_until_us = now_us + minutes[i] * INT64_C(60000000);
	tunnel = lockd__tunnel_new(gateways, &connection);
	assert_non_null(tunnel);
	chosen = (size_t)(tunnel->gateway - gateways->all);
	lockd__tunnel_free(tunnel);
	free(gateways);
	return chosen;
}

static void test_gateway_choice__avoids_a_gateway_only_while_it_drains(void **unused) {
	(void)unused;
	assert_int_equal(choose(2, (int[]){0, 1}), 0);
	assert_int_equal(choose(2, (int[]){-1, 0}), 1);
	assert_int_equal(choose(3, (int[]){1, 0, 2}), 1);
}

/* A tunnel that returns to the draining gateway ends when that exits, together with all others that did so. */
static void test_gateway_choice__returns_to_the_first_gateway_in_a_rolling_restart(void **unused) {
	(void)unused;
	assert_int_equal(choose(2, (int[]){1, 2}), 0);
	assert_int_equal(choose(3, (int[]){2, 1, 3}), 1);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_gateway_choice__avoids_a_gateway_only_while_it_drains),
		cmocka_unit_test(test_gateway_choice__returns_to_the_first_gateway_in_a_rolling_restart),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
