/* SPDX-License-Identifier: Apache-2.0 */
/* Runs iterations on fake clocks, with a fake log. */
#include "common/log/log.h"
#include "lockd/io/system/clock.h"
#include "lockd/server/monitoring/iterations.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static struct iterations iterations;
static struct node_effects effects;
static struct events events;
static raft_usec now, cpu;
static unsigned cpu_readings;
static char line[256];

raft_usec clock_mono(void) {
	return now;
}

raft_usec clock_thread_cpu(void) {
	cpu_readings++;
	return cpu;
}

void log_line(enum log_level level, const char *format, ...) {
	va_list arguments;

	(void)level;
	va_start(arguments, format);
	(void)vsnprintf(line, sizeof line, format, arguments);
	va_end(arguments);
}

/* Returns the line that the iteration logs. */
static const char *run(raft_usec cpu_us, raft_usec wall_us) {
	line[0] = '\0';
	iterations_begin(&iterations, now);
	cpu += cpu_us;
	now += wall_us;
	iterations_end(&iterations, &(struct raft_timing){.heartbeat = 50000, .election_min = 400000}, &events,
		       &effects);
	return line;
}

static void test_iterations__short_ones_rarely_read_the_cpu_clock(void **unused) {
	(void)unused;
	for (int i = 0; i < 10000; i++)
		assert_string_equal(run(20, 20), "");
	assert_in_range(cpu_readings, 1, 100);
	assert_int_equal(iterations.durations.buckets[0], 10000);
}

static void test_iterations__a_wait_is_no_overload(void **unused) {
	(void)unused;
	assert_string_equal(run(1000, 200000), "");
	assert_string_equal(run(1000, 900000),
			    "long event loop iteration: cpu_ms=1 wall_ms=900 work=waiting unreported=0");
	assert_int_equal(iterations.longest_ms, 0);
}

static void test_iterations__reports_the_kind_of_work(void **unused) {
	static struct node_event snapshot = {.kind = NODE_SNAPSHOT_STAGED, .n_rows = 500000};

	(void)unused;
	effects.read_work = 10;
	assert_string_equal(run(26000, 26000),
			    "long event loop iteration: cpu_ms=26 wall_ms=26 work=other unreported=0");
	assert_string_equal(run(26000, 26000), "");
	effects.read_work = 3000000;
	assert_string_equal(run(30000, 40000),
			    "long event loop iteration: cpu_ms=30 wall_ms=40 work=reads unreported=1");
	assert_int_equal(iterations.longest_ms, 0);
	events = (struct events){.all = &snapshot, .n = 1};
	(void)run(500000, 560000);
	assert_int_equal(iterations.longest_ms, 560);
	assert_string_equal(iterations.longest_work, "snapshot");
	now += 60000000;
	(void)run(20, 20);
	assert_int_equal(iterations.longest_ms, 0);
}

static void test_iterations__reports_a_pause_once_but_not_its_own_work(void **unused) {
	(void)unused;
	effects.paused_ms += 200;
	assert_string_equal(run(20, 20), "");
	effects.paused_ms += 3000;
	assert_string_equal(run(20, 20), "this process was paused or starved: paused_ms=3000");
	assert_string_equal(run(20, 20), "");
	(void)run(900000, 900000);
	effects.paused_ms += 850;
	assert_string_equal(run(20, 20), "");
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_iterations__short_ones_rarely_read_the_cpu_clock),
		cmocka_unit_test(test_iterations__a_wait_is_no_overload),
		cmocka_unit_test(test_iterations__reports_the_kind_of_work),
		cmocka_unit_test(test_iterations__reports_a_pause_once_but_not_its_own_work),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
