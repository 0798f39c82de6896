/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the commands of one lockd-redis connection as execution.c does, without a cluster and in virtual time. */
#ifndef TESTS_UNIT_GATEWAYS_REDIS_COMMANDS_HARNESS_H
#define TESTS_UNIT_GATEWAYS_REDIS_COMMANDS_HARNESS_H

#include "gateways/redis/commands/command.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

/* What a read of any key finds. A holder has the value "v", the fencing token 7 and 5500 ms left. */
enum lock {
	FREE,
	HELD,
	EXTENDED,   /* HELD with a later TTL version */
	REACQUIRED, /* HELD with the fencing token 8 */
	REVOKED,
	FOREIGN,  /* held by a session */
	EXPIRING, /* HELD with no time left, and FREE at the second read */
	PREDICTED_FREE,
	PREDICTED_HELD,
};

#define OK "+OK\r\n"
#define NIL "$-1\r\n"
#define VALUE "$1\r\nv\r\n"
#define INT(n) ":" #n "\r\n"
#define INCOMPLETE "incomplete" /* in place of a reply: the command does not rely on the prediction */
#define NONE "none"

struct fixture {
	struct redis_options options;
	struct gateway gateway;
	struct client client;
	bool authorized;
	int64_t now_ms, tick_ms; /* each reading of a clock advances it by tick_ms */
	unsigned n_deferrals;
};

int fixture_setup(void **state);
int fixture_teardown(void **state);
/* Runs a command, and fails unless it has the given reply and change.
 * line:   percent-encoded words. Backquotes enclose a word with spaces, and "word<N>" is padded to N bytes with spaces.
 * reply:  the exact bytes. "-CODE text" matches any error with that code that contains the text.
 * change: "acquire LOCK VALUE TTL_MS", "update LOCK TTL_MS", "release LOCK" or NONE. */
void check(struct fixture *fixture, enum lock lock, const char *line, const char *reply, const char *change);
/* The result is valid until the next call. */
const char *format_line(const char *format, ...) __attribute__((format(printf, 1, 2)));

#define COMMAND_TEST(test) cmocka_unit_test_setup_teardown(test, fixture_setup, fixture_teardown)

#endif
