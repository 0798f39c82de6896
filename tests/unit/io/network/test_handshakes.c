/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the order in which the handshake threads take their work. */
#include "lockd/io/network/handshakes.h"

#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

enum { STEPS_MAX = 32 };

static sem_t started, released, done;
static char order[STEPS_MAX + 1];
static size_t n_done;

static void block(struct handshake *handshake) {
	(void)handshake;
	sem_post(&started);
	sem_wait(&released);
}

static void record(struct handshake *handshake) {
	order[n_done++] = handshake->between_nodes ? 'n' : 'c';
	sem_post(&done);
}

/* Queues a step for each letter ('n' for a node, 'c' for a client) while all threads are busy. Then releases one
 * thread, and returns the order in which it ran them. */
static const char *run(const char *arrivals) {
	struct handshake blockers[HANDSHAKES_THREADS_MAX], steps[STEPS_MAX];
	struct handshakes handshakes;

	sem_init(&started, 0, 0);
	sem_init(&released, 0, 0);
	sem_init(&done, 0, 0);
	memset(order, 0, sizeof order);
	n_done = 0;
	handshakes_init(&handshakes);
	handshakes_start(&handshakes);
	for (int i = 0; i < handshakes.n_threads; i++) {
		blockers[i] = (struct handshake){.go_on = block};
		handshakes_add(&handshakes, &blockers[i]);
		sem_wait(&started);
	}
	for (size_t i = 0; arrivals[i]; i++) {
		steps[i] = (struct handshake){.go_on = record, .between_nodes = arrivals[i] == 'n'};
		handshakes_add(&handshakes, &steps[i]);
	}
	sem_post(&released);
	for (size_t i = 0; arrivals[i]; i++)
		sem_wait(&done);
	for (int i = 1; i < handshakes.n_threads; i++)
		sem_post(&released);
	handshakes_deinit(&handshakes);
	return order;
}

static void test_handshakes__nodes_go_first(void **state) {
	(void)state;
	assert_string_equal(run("cccnccn"), "nnccccc");
}

static void test_handshakes__nodes_do_not_starve_clients(void **state) {
	(void)state;
	assert_string_equal(run("ccnnnnnnnnnnnnnnnnnn"), "nnnnnnnnnnnnnnnncnnc");
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_handshakes__nodes_go_first),
		cmocka_unit_test(test_handshakes__nodes_do_not_starve_clients),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
