/* SPDX-License-Identifier: Apache-2.0 */
/* A driver for the library's core (client-lib/src/base/driver.h) that runs thousands of clients in one thread. Dialling,
 * back-off, proxies and keep-alives are those of the library. Blocking calls abort, and so does a lack of memory.
 *
 * Only the driver uses the core's private interface. It must also compile with the core of release 0.7.0. */
#ifndef BENCH_FLEET_DRIVER_H
#define BENCH_FLEET_DRIVER_H

#include <lockd/lockd.h>
#include <stdint.h>

struct driver_counts {
	int64_t dials, handshakes, resumed; /* `handshakes` are the completed ones, including those that were resumed */
	int64_t lag_us;                     /* the longest delay of a timer; the reader resets it */
};

struct driver_lease {
	int64_t sent_us; /* of the latest request that renewed it */
	int64_t end_us;
};

extern struct driver_counts driver_counts;

/* driver_run() also waits for input on `control_fd`. */
void driver_init(int control_fd);

/* Creates a client whose source address is 127.1.0.1 plus `number`. `after_run` is called whenever its core has run. */
struct lockd_client *driver_open(const char *endpoints, uint32_t number, void (*after_run)(void *user), void *user);

/* Must follow a call of the library outside its callbacks. */
void driver_wake(struct lockd_client *client);

/* Runs all clients until `control_fd` is readable. */
void driver_run(void);

/* CLOCK_MONOTONIC. */
int64_t driver_now_us(void);

/* Whether the client has direct connections to this many nodes. */
bool driver_is_connected(const struct lockd_client *client, int nodes);
struct driver_lease driver_get_lease(const struct lockd_session *session);
/* lockd_session_close() without waiting. Not from a callback. */
void driver_discard(struct lockd_session *session);

#endif
