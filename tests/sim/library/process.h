/* SPDX-License-Identifier: Apache-2.0 */
/* A simulated client process: a drifting clock, threads, and one handle of the real client library. process.c and
 * socket.c implement the library's driver (client-lib/src/base/driver.h) in virtual time. */
#ifndef TESTS_SIM_LIBRARY_PROCESS_H
#define TESTS_SIM_LIBRARY_PROCESS_H

#include "client-lib/src/base/driver.h"
#include "tests/sim/environment/queue.h"
#include "tests/sim/library/resolver.h"
#include "tests/sim/util/prng.h"

#include <lockd/lockd.h>

struct process {
	struct sim *sim;
	uint32_t id; /* from 1, never reused */
	struct prng prng;
	int32_t drift_ppm;
	bool polled;          /* it runs its callbacks with lockd_dispatch() */
	bool behind_balancer; /* it is given only one address, and without tunnels it reaches no other */
	bool uses_tunnels;    /* that address is a gateway's, which also connects to a chosen node */
	bool crashed;         /* it has no network any more, and runs only to free its memory */
	sim_usec distance;    /* added to the latency to each node and to the balancer */
	sim_usec paused_until, paused_total;
	sim_usec confined_until; /* until then it reaches only `confined_to` */
	uint32_t confined_to;
	sim_usec offline_until; /* until then all its packets are lost */
	uint32_t site;          /* if the plan has sites */
	struct process_cut {
		uint32_t nodes; /* bit i: the process cannot reach node i */
		sim_usec until;
		bool rejects; /* connections are reset and refused; otherwise packets are dropped */
	} cut;
	struct resolver resolver;
	uint32_t refusals;     /* its sockets answer this many further lease requests and reads with BUSY */
	uint32_t busy_replies; /* after the faults have ended, including those */

	sim_usec release_copied_at; /* when a socket last copied the release of a lease by name */

	struct lockd_client *client; /* NULL unless it is open */
	bool locked;                 /* the client's mutex */
	bool peeking;                /* in process_peek_signal() */
	bool callbacks_wanted, stopping;
	struct lockd__condition callbacks, callback_thread_ended;
	struct lockd__socket *sockets;
	sim_usec io_at;  /* of the next run of the I/O thread */
	int64_t tick_us; /* of the next lockd__client_tick() */
	sim_usec busy_since;
	uint32_t busy_runs; /* of the I/O thread since then */
	struct thread *threads;
	uint32_t n_running; /* threads that have not returned */
};

/* Requires `sim`, `id` and `prng`. Opens the client. */
void process_open(struct process *process);
void process_deinit(struct process *process);
void process_start_thread(struct process *process, void (*run)(void *argument), void *argument);
/* Stops all threads, like SIGSTOP. Clocks and the network continue. */
void process_pause(struct process *process, sim_usec until);
/* Runs the I/O thread soon. */
void process_wake_io(struct process *process, sim_usec at);
/* Converts a duration on the process's clock to true time. */
sim_usec process_true_us(const struct process *process, int64_t duration_us);
/* Returns what lockd_hold_signal() would return to the process at this instant, even if it is paused. Any simulated
 * thread may call it. It draws no random number and schedules nothing, so it does not change the run. */
enum lockd_signal process_peek_signal(struct process *process, struct lockd_hold *hold);

/* For the threads of the process. */
void process_sleep(sim_usec duration);
/* Calls lockd_run_cancel(), and does what the real I/O thread then does. */
void process_cancel(struct lockd_canceller *canceller);

#endif
