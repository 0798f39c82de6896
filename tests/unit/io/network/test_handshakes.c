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
	order[n_done++] = handshake->between_nodes ? 'n' : (char)('0' + handshake->steps - 1);
	sem_post(&done);
}

/* Queues a step for each letter ('n' for a node; a digit for a client that has had that many steps) while all threads
 * are busy. Then releases one thread, and returns the order in which it ran them. */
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
		steps[i].steps = steps[i].between_nodes ? 0 : (unsigned)(arrivals[i] - '0');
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
	assert_string_equal(run("000n00n"), "nn00000");
}

static void test_handshakes__nodes_do_not_starve_clients(void **state) {
	(void)state;
	assert_string_equal(run("00nnnnnnnnnnnnnnnnnn"), "nnnnnnnnnnnnnnnn0nn0");
}

static void test_handshakes__begun_ones_go_first_for_a_few_steps(void **state) {
	(void)state;
	assert_string_equal(run("00143n"), "n31004");
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_handshakes__nodes_go_first),
		cmocka_unit_test(test_handshakes__nodes_do_not_starve_clients),
		cmocka_unit_test(test_handshakes__begun_ones_go_first_for_a_few_steps),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
