/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/library/process.h"

#include "client-lib/src/base/cancellation.h"
#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"
#include "tests/sim/library/fiber.h"
#include "tests/sim/library/retention.h"
#include "tests/sim/library/socket.h"
#include "tests/sim/sim.h"
#include "tests/sim/util/memory.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

enum {
	MILLION = 1000 * 1000,
	WAKE_US_MEAN = 30, /* between a signal and the moment when the thread runs */
	CANCELLER_POLL_US = 100 * 1000,
	IO_RUNS_PER_SECOND_MAX = 10000,
};

static const sim_usec NEVER = UINT64_MAX;

struct thread {
	struct thread *next;
	struct process *process;
	struct fiber *fiber;
	uint64_t wait; /* counts its waits, so that the timeout of an earlier one is ignored */
};

struct lockd__sleeper {
	struct lockd__sleeper *next;
	struct thread *thread;
};

struct wake_up {
	struct thread *thread;
	uint64_t wait;
};

/* The code that is running. The I/O thread is not a fiber: it runs with `running_thread` NULL. */
static struct process *running;
static struct thread *running_thread;

static struct process *process_of(const struct lockd_client *client) {
	assert((struct process *)client->driver == running);
	return running;
}

/* ---- Time ------------------------------------------------------------------------------------------------------- */

int64_t lockd__clock_us(void) {
	return (int64_t)running->id * 1000 * MILLION +
	       (int64_t)running->sim->now * (MILLION + running->drift_ppm) / MILLION;
}

uint64_t lockd__clock_wall_ms(void) {
	return (uint64_t)lockd__clock_us() / 1000;
}

sim_usec process_true_us(const struct process *process, int64_t duration_us) {
	return duration_us > 0 ? (sim_usec)(duration_us * MILLION / (MILLION + process->drift_ppm)) : 0;
}

static sim_usec true_time_of(int64_t clock_us) {
	if (clock_us == LOCKD__NEVER)
		return NEVER;
	return running->sim->now + process_true_us(running, clock_us - lockd__clock_us()) + 2;
}

/* One wake-up in a hundred finds the processor busy. */
static sim_usec after_scheduling(struct process *process) {
	sim_usec mean = prng_chance(&process->prng, 10000) ? 100 * WAKE_US_MEAN : WAKE_US_MEAN;

	return process->sim->now + 1 + prng_exponential(&process->prng, mean);
}

void process_pause(struct process *process, sim_usec until) {
	if (process->paused_until > process->sim->now)
		return;
	process->paused_total += until - process->sim->now;
	process->paused_until = until;
}

/* ---- Threads ---------------------------------------------------------------------------------------------------- */

static void wake_at(struct thread *thread, sim_usec at);

static void resume(struct sim *sim, void *item) {
	const struct wake_up *wake_up = item;
	struct thread *thread = wake_up->thread;

	if (wake_up->wait != thread->wait)
		return;
	if (thread->process->paused_until > sim->now) {
		wake_at(thread, thread->process->paused_until + prng_range(&thread->process->prng, 0, 200));
		return;
	}
	thread->wait++;
	running = thread->process;
	running_thread = thread;
	if (!fiber_resume(thread->fiber))
		running->n_running--;
	assert(!running->locked);
	running = NULL;
	running_thread = NULL;
}

static void wake_at(struct thread *thread, sim_usec at) {
	const struct wake_up wake_up = {thread, thread->wait};

	if (at != NEVER)
		queue_push(&thread->process->sim->queue, at, resume, memory_copy(&wake_up, sizeof wake_up));
}

void process_start_thread(struct process *process, void (*run)(void *argument), void *argument) {
	struct thread *thread = memory_new(sizeof *thread);

	*thread = (struct thread){.next = process->threads, .process = process, .fiber = fiber_new(run, argument)};
	process->threads = thread;
	process->n_running++;
	wake_at(thread, after_scheduling(process));
}

void process_sleep(sim_usec duration) {
	wake_at(running_thread, running->sim->now + duration);
	fiber_yield();
}

static void wait_for(struct lockd__condition *condition, sim_usec deadline) {
	struct lockd__sleeper sleeper = {.next = condition->first, .thread = running_thread};

	assert(running_thread);
	condition->first = &sleeper;
	wake_at(running_thread, deadline);
	fiber_yield();
	if (!sleeper.thread)
		return;
	for (struct lockd__sleeper **link = &condition->first;; link = &(*link)->next) {
		if (*link == &sleeper) {
			*link = sleeper.next;
			return;
		}
	}
}

void lockd__driver_signal(struct lockd__condition *condition) {
	for (struct lockd__sleeper *sleeper = condition->first; sleeper; sleeper = sleeper->next) {
		wake_at(sleeper->thread, after_scheduling(running));
		sleeper->thread = NULL;
	}
	condition->first = NULL;
}

void lockd__driver_wait(struct lockd_client *client, struct lockd__condition *condition, int64_t deadline_us) {
	lockd__driver_unlock(client);
	wait_for(condition, true_time_of(deadline_us));
	lockd__driver_lock(client);
}

const void *lockd__driver_thread(void) {
	return running_thread ? (const void *)running_thread : running;
}

bool lockd__driver_is_forked(const struct lockd_client *client) {
	(void)client;
	return false;
}

void lockd__driver_random(void *bytes, size_t n) {
	for (size_t i = 0; i < n; i++)
		((uint8_t *)bytes)[i] = (uint8_t)prng_next(&running->prng);
}

/* ---- The mutex, the I/O thread and the callback thread ---------------------------------------------------------- */

void lockd__driver_lock(struct lockd_client *client) {
	assert(!process_of(client)->locked);
	running->locked = true;
}

void lockd__driver_unlock(struct lockd_client *client) {
	struct process *process = process_of(client);

	assert(process->locked);
	if (process->peeking) {
		process->locked = false;
		return;
	}
	if (client->handle.output_pending && !lockd__client_is_caller(client))
		sockets_write(process);
	if (client->handle.callbacks_due) {
		client->handle.callbacks_due = false;
		process->callbacks_wanted = true;
		lockd__driver_signal(&process->callbacks);
	}
	if (client->handle.kicked)
		process_wake_io(process, after_scheduling(process));
	process->locked = false;
}

enum lockd_signal process_peek_signal(struct process *process, struct lockd_hold *hold) {
	struct process *caller = running;
	enum lockd_signal signal;

	running = process;
	process->peeking = true;
	signal = lockd_hold_signal(hold);
	process->peeking = false;
	running = caller;
	return signal;
}

static void check_not_spinning(struct process *process) {
	if (process->sim->now > process->busy_since + MILLION) {
		process->busy_since = process->sim->now;
		process->busy_runs = 0;
	}
	if (++process->busy_runs > IO_RUNS_PER_SECOND_MAX)
		verdict_fail(VERDICT_LIVENESS, "L2 busy-client", "the I/O thread of p%u does not sleep", process->id);
}

static void run_io(struct sim *sim, void *item) {
	struct process *process = *(struct process **)item;
	struct lockd_client *client = process->client;

	if (!client || process->io_at != sim->now)
		return;
	process->io_at = NEVER;
	if (process->paused_until > sim->now) {
		process_wake_io(process, process->paused_until + prng_range(&process->prng, 0, 200));
		return;
	}
	check_not_spinning(process);
	running = process;
	lockd__driver_lock(client);
	retention_check(process);
	sockets_read(process);
	if (client->handle.kicked || lockd__clock_us() >= process->tick_us)
		process->tick_us = lockd__client_tick(client);
	process_wake_io(process, sockets_tick(process));
	process_wake_io(process, true_time_of(process->tick_us));
	lockd__driver_unlock(client);
	running = NULL;
}

void process_wake_io(struct process *process, sim_usec at) {
	if (at >= process->io_at)
		return;
	process->io_at = at;
	queue_push(&process->sim->queue, at, run_io, memory_copy(&process, sizeof(struct process *)));
}

static void run_callbacks(void *argument) {
	struct process *process = argument;

	while (!process->stopping) {
		if (!process->callbacks_wanted) {
			wait_for(&process->callbacks, NEVER);
			continue;
		}
		process->callbacks_wanted = false;
		if (process->polled) {
			(void)lockd_dispatch(process->client); /* CLOSED while another thread closes the client */
			continue;
		}
		lockd__driver_lock(process->client);
		lockd__callbacks_run(process->client);
		lockd__driver_unlock(process->client);
	}
	lockd__driver_signal(&process->callback_thread_ended);
}

bool lockd__driver_prepare_callbacks(struct lockd_client *client) {
	(void)client;
	return true;
}

int lockd__driver_poll_fd(struct lockd_client *client) {
	return (int)process_of(client)->id;
}

void lockd__driver_poll_reset(struct lockd_client *client) {
	process_of(client)->callbacks_wanted = false;
}

/* Simulated threads are never cancelled, and simulated processes have no descriptors. */

void lockd__driver_wait_cancellable(struct lockd_client *client, struct lockd__condition *condition,
				    int64_t deadline_us, const struct lockd__cancellation *cancellation) {
	int64_t poll_us = cancellation->canceller ? lockd__clock_us() + CANCELLER_POLL_US : LOCKD__NEVER;

	lockd__driver_wait(client, condition, poll_us < deadline_us ? poll_us : deadline_us);
}

bool lockd__driver_watch_cancellers(struct lockd_client *client) {
	(void)client;
	return true;
}

void process_cancel(struct lockd_canceller *canceller) {
	if (lockd__is_cancelled(canceller))
		return;
	lockd_run_cancel(canceller);
	lockd__driver_lock(running->client);
	lockd__calls_interrupt(running->client);
	lockd__driver_unlock(running->client);
}

void lockd__driver_warn(const char *format, ...) {
	(void)format;
}

int lockd__driver_defer_cancellation(void) {
	return 0;
}

void lockd__driver_restore_cancellation(int state) {
	(void)state;
}

void lockd__driver_relock(void (*relock)(void *state), void *state) {
	relock(state);
}

int64_t lockd__driver_relock_send_delay_us(void) {
	return 0;
}

int lockd__driver_event_open(void) {
	return -1;
}

void lockd__driver_event_post(int fd) {
	(void)fd;
}

void lockd__driver_event_close(int fd) {
	(void)fd;
}

/* ---- Opening and closing ---------------------------------------------------------------------------------------- */

void process_open(struct process *process) {
	char endpoints[SIM_NODES_MAX * sizeof "n1:7000,"] = SOCKET_BALANCER;
	enum lockd_status status;
	size_t n = 0;
	int fd;

	for (uint32_t node = 1; node <= process->sim->plan.nodes && !process->behind_balancer; node++)
		n += (size_t)snprintf(endpoints + n, sizeof endpoints - n, "%sn%u:7000", n ? "," : "", node);
	running = process;
	status = lockd__client_new(process->uses_tunnels ? SOCKET_GATEWAY : endpoints, "owner", "host", process->id,
				   &process->client);
	assert(status == LOCKD_OK);
	process->client->driver = (struct lockd__driver *)process;
	process->io_at = NEVER;
	process_wake_io(process, process->sim->now);
	process_start_thread(process, run_callbacks, process);
	status = process->polled ? lockd_poll_fd(process->client, &fd) : LOCKD_OK;
	assert(status == LOCKD_OK);
	running = NULL;
}

void lockd__driver_stop(struct lockd_client *client) {
	struct process *process = process_of(client);

	process->stopping = true;
	lockd__driver_signal(&process->callbacks);
	(void)sockets_tick(process);
	assert(!process->sockets);
	process->client = NULL;
	process->locked = false;
	wait_for(&process->callback_thread_ended, NEVER);
}

void process_deinit(struct process *process) {
	assert(process->n_running == 0);
	while (process->threads) {
		struct thread *thread = process->threads;

		process->threads = thread->next;
		free(thread);
	}
}
