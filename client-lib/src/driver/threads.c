/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/driver/threads.h"

#include "client-lib/src/base/cancellation.h"
#include "client-lib/src/client.h"
#include "client-lib/src/driver/canceller.h"
#include "client-lib/src/driver/process_exit.h"
#include "client-lib/src/driver/relock.h"
#include "client-lib/src/driver/socket.h"
#include "client-lib/src/driver/system_clock.h"

#include <assert.h>
#include <errno.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <unistd.h>

/* Threads that were woken together tend to make their next requests together. Output therefore waits while this many
 * have yet to run, and one of the last writes it. The delay is limited, because such a thread may be suspended.
 * It does not apply to a call that returns at once, after which the process may exit. */
enum { WOKEN_MIN = 3, WOKEN_DELAY_US = 500 };

struct lockd__sleeper {
	struct lockd__sleeper *next, **link; /* link is NULL once the sleeper has left the condition */
	struct lockd__poller *poller;        /* set for the reader; other threads wait on `cond` */
	pthread_cond_t cond;
	struct lockd_client *client;
	struct lockd__condition *condition;
	const struct lockd__cancellation *cancellation; /* NULL: the wait is not a cancellation point */
	int cancel_state;                               /* the thread's own setting */
	LIST_ENTRY(lockd__sleeper) cancellable;
};

/* Incremented in the child of a fork. Comparing process IDs would add a system call to every library call. */
static _Atomic unsigned forks;
static bool counts_forks;

static void count_fork(void) {
	atomic_fetch_add(&forks, 1);
	lockd__canceller_forget_fd();
	lockd__exit_forget_all();
	lockd__relock_forget_all();
}

static void register_fork_handler(void) {
	counts_forks = pthread_atfork(NULL, NULL, count_fork) == 0;
}

bool lockd__driver_is_forked(const struct lockd_client *client) {
	return client->driver->forks != atomic_load_explicit(&forks, memory_order_relaxed);
}

const void *lockd__driver_thread(void) {
	return &errno; /* each thread has its own */
}

int lockd__driver_defer_cancellation(void) {
	int state;

	(void)pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &state);
	return state;
}

void lockd__driver_restore_cancellation(int state) {
	(void)pthread_setcancelstate(state, &state);
}

void lockd__driver_random(void *bytes, size_t n) {
	int state = lockd__driver_defer_cancellation();
	ssize_t r;

	do
		r = getrandom(bytes, n, 0);
	while (r < 0 && errno == EINTR);
	assert(r == (ssize_t)n);
	lockd__driver_restore_cancellation(state);
}

/* The thread blocks all signals, so that they are delivered to the program's threads. */
static bool start_thread(void *(*run)(void *), struct lockd_client *client, pthread_t *ret) {
	sigset_t all, before;
	int r;

	(void)sigfillset(&all);
	(void)pthread_sigmask(SIG_SETMASK, &all, &before);
	r = pthread_create(ret, NULL, run, client);
	(void)pthread_sigmask(SIG_SETMASK, &before, NULL);
	return r == 0;
}

/* ---- Requests of the core --------------------------------------------------------------------------------------- */

static void *run_callbacks(void *arg);

bool lockd__driver_prepare_callbacks(struct lockd_client *client) {
	struct lockd__driver *driver = client->driver;

	if (!driver->has_callback_thread && !client->polled && !client->handle.calling && !driver->stopping)
		driver->has_callback_thread = start_thread(run_callbacks, client, &driver->callback_thread);
	return driver->has_callback_thread || client->polled;
}

static void schedule_callbacks(struct lockd_client *client) {
	struct lockd__driver *driver = client->driver;

	client->handle.callbacks_due = false;
	if (client->polled) {
		lockd__driver_event_post(driver->poll_fd);
		return;
	}
	driver->callbacks_wanted = true;
	lockd__driver_signal(&driver->callbacks);
	if (!lockd__driver_prepare_callbacks(client))
		client->handle.kicked = true;
}

static void serve_requests(struct lockd_client *client) {
	struct lockd__driver *driver = client->driver;

	if (client->handle.output_pending && !lockd__client_is_caller(client)) {
		int state = lockd__driver_defer_cancellation();
		int64_t delay_us =
			client->handle.output_delayable ? LOCKD__NOWAIT_DELAY_US : client->handle.batch_delay_us;

		if (delay_us == 0 && driver->n_woken >= WOKEN_MIN &&
		    client->frame_id_at_wait == client->handle.next_frame_id)
			delay_us = WOKEN_DELAY_US;
		if (delay_us == 0 || !lockd__output_timer_start(&driver->output_timer, &driver->poller, delay_us))
			lockd__sockets_write(client);
		lockd__driver_restore_cancellation(state);
	}
	if (client->handle.callbacks_due)
		schedule_callbacks(client);
	if (client->handle.kicked && driver->io_sleeping) {
		driver->io_sleeping = false;
		lockd__poller_wake(&driver->poller, LOCKD__IO_THREAD);
	}
}

void lockd__driver_lock(struct lockd_client *client) {
	pthread_mutex_lock(&client->driver->mutex);
}

void lockd__driver_unlock(struct lockd_client *client) {
	serve_requests(client);
	pthread_mutex_unlock(&client->driver->mutex);
}

int lockd__driver_poll_fd(struct lockd_client *client) {
	if (client->driver->poll_fd < 0)
		client->driver->poll_fd = lockd__driver_event_open();
	return client->driver->poll_fd;
}

void lockd__driver_poll_reset(struct lockd_client *client) {
	int state = lockd__driver_defer_cancellation();
	eventfd_t count;

	(void)eventfd_read(client->driver->poll_fd, &count); /* fails only if it is already unreadable */
	lockd__driver_restore_cancellation(state);
}

/* ---- Waiting ---------------------------------------------------------------------------------------------------- */

static void add_sleeper(struct lockd__condition *condition, struct lockd__sleeper *sleeper) {
	sleeper->next = condition->first;
	sleeper->link = &condition->first;
	if (sleeper->next)
		sleeper->next->link = &sleeper->next;
	condition->first = sleeper;
}

static void remove_sleeper(struct lockd__sleeper *sleeper) {
	if (!sleeper->link) {
		sleeper->client->driver->n_woken--;
		return;
	}
	*sleeper->link = sleeper->next;
	if (sleeper->next)
		sleeper->next->link = sleeper->link;
	sleeper->link = NULL;
}

void lockd__driver_signal(struct lockd__condition *condition) {
	for (struct lockd__sleeper *sleeper = condition->first; sleeper; sleeper = sleeper->next) {
		sleeper->link = NULL;
		sleeper->client->driver->n_woken++;
		if (sleeper->poller)
			lockd__poller_wake(sleeper->poller, LOCKD__READER);
		else
			pthread_cond_signal(&sleeper->cond);
	}
	condition->first = NULL;
}

static bool has_canceller(const struct lockd__sleeper *sleeper) {
	return sleeper->cancellation && sleeper->cancellation->canceller;
}

static void begin_wait(struct lockd__sleeper *sleeper, bool reads) {
	struct lockd__driver *driver = sleeper->client->driver;

	if (reads) {
		sleeper->poller = &driver->poller;
		driver->has_reader = true;
	} else {
		int r = lockd__clock_cond_init(&sleeper->cond);

		assert(r == 0); /* it allocates nothing on Linux */
	}
	add_sleeper(sleeper->condition, sleeper);
	if (has_canceller(sleeper))
		LIST_INSERT_HEAD(&driver->cancellable, sleeper, cancellable);
}

/* `fds` are the sockets that the reader has found ready. */
static void end_wait(struct lockd__sleeper *sleeper, const int *fds, int n) {
	remove_sleeper(sleeper);
	if (has_canceller(sleeper))
		LIST_REMOVE(sleeper, cancellable);
	if (sleeper->poller) {
		sleeper->client->driver->has_reader = false;
		lockd__sockets_serve(sleeper->client, fds, n);
	} else {
		(void)pthread_cond_destroy(&sleeper->cond);
	}
}

/* A condition variable has reacquired the mutex at this point. The reader may have been the only thread that was
 * notified of some input. */
static void unwind(void *arg) {
	struct lockd__sleeper *sleeper = arg;
	int fds[LOCKD__POLLER_EVENTS_MAX], n = 0;

	(void)lockd__driver_defer_cancellation();
	if (sleeper->poller) {
		n = lockd__poller_wait(sleeper->poller, LOCKD__READER, 0, fds);
		lockd__driver_lock(sleeper->client);
	}
	end_wait(sleeper, fds, n);
	sleeper->cancellation->unwind(sleeper->cancellation->arg);
}

static int block(struct lockd__sleeper *sleeper, int64_t deadline_us, int ret_fds[LOCKD__POLLER_EVENTS_MAX]) {
	if (sleeper->poller)
		return lockd__poller_wait(sleeper->poller, LOCKD__READER, deadline_us, ret_fds);
	if (sleeper->link)
		lockd__clock_wait(&sleeper->cond, &sleeper->client->driver->mutex, deadline_us);
	return 0;
}

static int block_cancellable(struct lockd__sleeper *sleeper, int64_t deadline_us,
			     int ret_fds[LOCKD__POLLER_EVENTS_MAX]) {
	int n;

	pthread_cleanup_push(unwind, sleeper);
	lockd__driver_restore_cancellation(sleeper->cancel_state);
	n = block(sleeper, deadline_us, ret_fds);
	(void)lockd__driver_defer_cancellation();
	pthread_cleanup_pop(0);
	return n;
}

static void wait_for(struct lockd_client *client, struct lockd__condition *condition, int64_t deadline_us,
		     const struct lockd__cancellation *cancellation, bool idle) {
	struct lockd__sleeper sleeper = {
		.client = client,
		.condition = condition,
		.cancellation = cancellation,
		.cancel_state = lockd__driver_defer_cancellation(),
	};
	int fds[LOCKD__POLLER_EVENTS_MAX], n;

	client->handle.output_delayable = false; /* this thread may be waiting for the reply */
	client->frame_id_at_wait = client->handle.next_frame_id;
	if (!idle && condition != &client->driver->callbacks)
		client->driver->callback_thread_reads = false;
	begin_wait(&sleeper, !idle && !client->driver->has_reader);
	if (sleeper.poller)
		lockd__driver_unlock(client);
	else
		serve_requests(client);
	n = cancellation ? block_cancellable(&sleeper, deadline_us, fds) : block(&sleeper, deadline_us, fds);
	if (sleeper.poller)
		lockd__driver_lock(client);
	end_wait(&sleeper, fds, n);
	lockd__driver_restore_cancellation(sleeper.cancel_state);
}

void lockd__driver_wait(struct lockd_client *client, struct lockd__condition *condition, int64_t deadline_us) {
	wait_for(client, condition, deadline_us, NULL, false);
}

void lockd__driver_wait_cancellable(struct lockd_client *client, struct lockd__condition *condition,
				    int64_t deadline_us, const struct lockd__cancellation *cancellation) {
	wait_for(client, condition, deadline_us, cancellation, cancellation->idle);
}

bool lockd__driver_watch_cancellers(struct lockd_client *client) {
	struct lockd__driver *driver = client->driver;
	int fd = lockd__canceller_fd();

	if (driver->canceller_fd < 0 && fd >= 0 && lockd__poller_add_event(&driver->poller, fd))
		driver->canceller_fd = fd;
	return driver->canceller_fd >= 0;
}

static void wake_cancelled(struct lockd_client *client) {
	struct lockd__sleeper *sleeper;

	LIST_FOREACH (sleeper, &client->driver->cancellable, cancellable)
		if (sleeper->link && lockd__is_cancelled(sleeper->cancellation->canceller))
			lockd__driver_signal(sleeper->condition);
	lockd__signals_update_all(client);
	lockd__calls_interrupt(client);
}

/* ---- Threads ---------------------------------------------------------------------------------------------------- */

static void end_thread(struct lockd_client *client) {
	const struct lockd__plugin *plugin = client->driver->credentials.plugin;

	lockd__driver_unlock(client);
	if (plugin)
		plugin->end_thread(NULL);
}

static void *run_callbacks(void *arg) {
	struct lockd_client *client = arg;
	struct lockd__driver *driver = client->driver;

	(void)prctl(PR_SET_NAME, "lockd-callback");
	(void)lockd__driver_defer_cancellation(); /* a callback can reveal this thread's ID to the program */
	lockd__driver_lock(client);
	while (!driver->stopping) {
		if (driver->callbacks_wanted || (client->handle.callbacks_due && !client->polled)) {
			/* Replies that this thread has read may have unblocked the requests of other threads. */
			if (client->handle.output_pending)
				lockd__sockets_write(client);
			driver->callbacks_wanted = false;
			driver->callback_thread_reads = true;
			lockd__callbacks_run(client);
			serve_requests(client);
		} else {
			wait_for(client, &driver->callbacks, LOCKD__NEVER, NULL, !driver->callback_thread_reads);
		}
	}
	end_thread(client);
	return NULL;
}

static void *run_io(void *arg) {
	struct lockd_client *client = arg;
	struct lockd__driver *driver = client->driver;
	int fds[LOCKD__POLLER_EVENTS_MAX], n;
	int64_t tick_us = 0, wake_us, local_us;

	(void)prctl(PR_SET_NAME, "lockd-io");
	(void)lockd__driver_defer_cancellation();
	lockd__driver_lock(client);
	for (;;) {
		if (client->handle.kicked || lockd__clock_us() >= tick_us)
			tick_us = lockd__client_tick(client);
		local_us = lockd__local_node_tick(&driver->local_node, client);
		wake_us = lockd__sockets_tick(client);
		if (local_us < wake_us)
			wake_us = local_us;
		if (driver->stopping && LIST_EMPTY(&driver->sockets))
			break;
		/* The callback thread could not be started, so there is no session that a callback could delay. */
		if (driver->callbacks_wanted && !driver->has_callback_thread) {
			driver->callbacks_wanted = false;
			lockd__callbacks_run(client);
		}

		driver->io_sleeping = true;
		lockd__driver_unlock(client);
		n = lockd__poller_wait(&driver->poller, LOCKD__IO_THREAD, wake_us < tick_us ? wake_us : tick_us, fds);
		lockd__driver_lock(client);
		driver->io_sleeping = false;
		lockd__sockets_serve(client, fds, n);
		for (int i = 0; i < n; i++) {
			if (fds[i] == driver->canceller_fd)
				wake_cancelled(client);
			else if (fds[i] == driver->output_timer.fd)
				lockd__sockets_write(client);
		}
	}
	end_thread(client);
	return NULL;
}

/* The program may drop its privileges or change its root directory as soon as lockd_open() returns. After a failure,
 * each connection tries again. A Unix socket needs no credentials. */
static void read_credentials(struct lockd_client *client) {
	struct lockd__driver *driver = client->driver;
	struct lockd__bearer_token *token = driver->gateways ? &driver->gateways->token : NULL;
	const struct lockd__path *path = client->transport.paths;
	char why[LOCKD__PLUGIN_WHY_BYTES_MAX];

	while (path->kind == LOCKD__PATH_SOCKET)
		path++;
	if (path->kind == LOCKD__PATH_UNUSED || !lockd__credentials_wanted(&driver->credentials))
		return;
	lockd__driver_lock(client);
	if (token && !lockd__bearer_token_reload(client, token) && !token->newest.text)
		(void)snprintf(client->error, sizeof client->error, "%s", token->fault);
	if (!lockd__credentials_load(&driver->credentials, why))
		(void)snprintf(client->error, sizeof client->error, "%s", why);
	lockd__driver_unlock(client);
}

bool lockd__driver_start(struct lockd_client *client, const struct lockd_access *access,
			 struct lockd__gateways *gateways, const char *file) {
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	struct lockd__driver *driver;

	(void)pthread_once(&once, register_fork_handler);
	driver = counts_forks ? calloc(1, sizeof *driver) : NULL;
	if (!driver)
		return false;
	client->driver = driver;
	driver->forks = forks;
	driver->gateways = gateways;
	driver->credentials.is_https = gateways != NULL;
	driver->poll_fd = driver->canceller_fd = driver->output_timer.fd = -1;
	driver->mutex = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
	if (credential_paths_init(&driver->credentials.paths, access) < 0)
		goto free_driver;
	client->ignored_settings = driver->credentials.paths.ignored;
	if (file)
		lockd__local_node_start(&driver->local_node, client, file);
	if (!lockd__poller_init(&driver->poller))
		goto free_credentials;
	read_credentials(client);
	if (start_thread(run_io, client, &driver->io_thread)) {
		lockd__exit_register(client);
		return true;
	}

	lockd__poller_deinit(&driver->poller);
free_credentials:
	lockd__credentials_deinit(&driver->credentials);
free_driver:
	free(driver);
	return false;
}

void lockd__driver_stop(struct lockd_client *client) {
	struct lockd__driver *driver = client->driver;
	int state = lockd__driver_defer_cancellation();

	driver->stopping = client->handle.kicked = true;
	lockd__driver_signal(&driver->callbacks);
	lockd__driver_unlock(client);
	lockd__exit_unregister(client);
	(void)pthread_join(driver->io_thread, NULL);
	if (driver->has_callback_thread)
		(void)pthread_join(driver->callback_thread, NULL);

	if (driver->poll_fd >= 0)
		(void)close(driver->poll_fd);
	lockd__output_timer_deinit(&driver->output_timer);
	lockd__poller_deinit(&driver->poller);
	lockd__credentials_deinit(&driver->credentials);
	lockd__gateways_free(driver->gateways);
	(void)pthread_mutex_destroy(&driver->mutex);
	free(driver);
	lockd__driver_restore_cancellation(state);
}
