/* SPDX-License-Identifier: Apache-2.0 */
#include "dial.h"

#include "common/discovery/lookup.h"
#include "error.h"
#include "url.h"

#include <assert.h>
#include <netdb.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>

/* Each address has its own dialer, because nng 1.5.2 panics if a dialer is reused after its attempt was cancelled. */
struct attempt {
	struct dial *dial;
	nng_stream_dialer *dialer;
	nng_aio *aio;
	nng_stream *connecting; /* a stream that nng returned before it was connected */
};

struct dial {
	char host[LOOKUP_HOST_BYTES_MAX], port[URL_PORT_BYTES_MAX];
	pthread_mutex_t lock; /* protects the fields below */
	nng_aio *result;      /* the caller's aio; NULL before dial_begin() and after completion */
	struct lookup lookup;
	struct address_queue queue;
	struct attempt attempts[ADDRESS_QUEUE_MAX]; /* one for each address taken from `queue` */
	size_t n_begun;
	nng_aio *pause; /* allocated on first use, because most hosts have one address */
	nng_aio *wait;  /* limits the wait for the lookup; NULL if the result was there at once */
	bool looking_up, pausing, waiting;
	unsigned connecting;
	int error; /* the most informative error of all attempts */
	bool freed;
};

/* Requires the lock. */
static void complete(struct dial *dial, int error, nng_stream *stream) {
	nng_aio *result = dial->result;

	if (!result)
		return;
	dial->result = NULL;
	if (dial->looking_up && lookup_cancel(&dial->lookup))
		dial->looking_up = false;
	if (dial->pausing)
		nng_aio_cancel(dial->pause);
	if (dial->waiting)
		nng_aio_cancel(dial->wait);
	for (size_t i = 0; i < dial->n_begun; i++) {
		if (dial->attempts[i].dialer)
			nng_stream_dialer_close(dial->attempts[i].dialer);
		if (dial->attempts[i].connecting)
			nng_stream_close(dial->attempts[i].connecting);
	}
	if (stream)
		nng_aio_set_output(result, 0, stream);
	nng_aio_finish(result, error);
}

static void free_memory(struct dial *dial) {
	pthread_mutex_destroy(&dial->lock);
	free(dial);
}

/* Every callback ends with this call. After dial_free(), the last callback frees the memory. */
static void unlock(struct dial *dial) {
	bool last = dial->freed && !dial->looking_up && !dial->pausing && !dial->waiting && dial->connecting == 0;

	pthread_mutex_unlock(&dial->lock);
	if (last)
		free_memory(dial);
}

static bool is_path(const char *address) {
	return address[0] == '/';
}

static void on_connected(void *arg);

static int connect_to(struct dial *dial, const char *url, struct attempt *attempt) {
	int r = nng_stream_dialer_alloc(&attempt->dialer, url);

	attempt->dial = dial;
	if (r == 0 && !is_path(dial->host)) {
		r = nng_stream_dialer_set_bool(attempt->dialer, NNG_OPT_TCP_NODELAY, true);
		if (r == 0)
			r = nng_stream_dialer_set_bool(attempt->dialer, NNG_OPT_TCP_KEEPALIVE, true);
	}
	if (r == 0)
		r = nng_aio_alloc(&attempt->aio, on_connected, attempt);
	if (r != 0)
		return r;
	dial->connecting++;
	nng_stream_dialer_dial(attempt->dialer, attempt->aio);
	return 0;
}

/* Keeps the most informative error. An unreachable address ranks below one that refused the connection, which ranks
 * below one that could not be tried. */
static void note_error(struct dial *dial, int error) {
	if (dial->error == 0 || dial->error == NNG_EUNREACHABLE || error == ERROR_UNTRIED)
		dial->error = error;
}

static void on_pause_over(void *arg);

/* If the timer cannot be allocated, the next address is tried only after the current one has failed. */
static bool has_pause(struct dial *dial) {
	return dial->pause || nng_aio_alloc(&dial->pause, on_pause_over, dial) == 0;
}

/* Requires the lock and a pending result. */
static void try_next(struct dial *dial) {
	const struct lookup_address *address;
	char url[URL_BYTES_MAX];
	int r = -1;

	while (r != 0 && (address = address_queue_take(&dial->queue))) {
		struct attempt *attempt = &dial->attempts[dial->n_begun++];

		r = url_write(address, dial->port, url) ? connect_to(dial, url, attempt) : ERROR_UNTRIED;
		if (r != 0)
			note_error(dial, r);
	}
	if (dial->connecting == 0 && address_queue_is_exhausted(&dial->queue)) {
		complete(dial, dial->queue.lookup_error ? error_of_lookup(dial->queue.lookup_error) : dial->error,
			 NULL);
	} else if (address_queue_has_next(&dial->queue) && !dial->pausing && has_pause(dial)) {
		dial->pausing = true;
		nng_sleep_aio(DIAL_NEXT_MS, dial->pause);
	}
}

/* nng 1.5.2 polls a socket before it connects, and may mistake the hang-up of the unconnected socket for success. */
static bool is_connected(const nng_stream *stream) {
	nng_sockaddr remote;

	return nng_stream_get_addr((nng_stream *)stream, NNG_OPT_REMADDR, &remote) == 0;
}

static void on_connected(void *arg) {
	struct attempt *attempt = arg;
	struct dial *dial = attempt->dial;
	int r = nng_aio_result(attempt->aio);
	nng_stream *stream = NULL;

	pthread_mutex_lock(&dial->lock);
	if (attempt->connecting) {
		stream = attempt->connecting;
		attempt->connecting = NULL;
		if (dial->result && r == 0 && !is_connected(stream)) { /* qemu-user ends an empty write at once */
			nng_stream_free(stream);
			nng_stream_dialer_dial(attempt->dialer, attempt->aio);
			pthread_mutex_unlock(&dial->lock);
			return;
		}
		if (r == NNG_ECLOSED || r == NNG_ECONNSHUT) /* nng reports any hang-up like this */
			r = NNG_ECONNREFUSED;
	} else if (r == 0) {
		stream = nng_aio_get_output(attempt->aio, 0);
		if (dial->result && !is_connected(stream)) {
			/* An empty write ends when the connection is established or has failed. */
			attempt->connecting = stream;
			nng_stream_send(stream, attempt->aio);
			pthread_mutex_unlock(&dial->lock);
			return;
		}
	}
	dial->connecting--;
	if (dial->result && r == 0) {
		complete(dial, 0, stream);
		stream = NULL;
	} else if (dial->result) {
		note_error(dial, r);
		try_next(dial);
	}
	unlock(dial);
	if (stream) /* it failed, another address connected first, or the dial was closed */
		nng_stream_free(stream);
}

static void on_pause_over(void *arg) {
	struct dial *dial = arg;

	pthread_mutex_lock(&dial->lock);
	dial->pausing = false;
	if (dial->result)
		try_next(dial);
	unlock(dial);
}

static void on_wait_over(void *arg) {
	struct dial *dial = arg;

	pthread_mutex_lock(&dial->lock);
	dial->waiting = false;
	if (dial->result && dial->queue.waiting) {
		address_queue_stop_waiting(&dial->queue);
		try_next(dial);
	}
	unlock(dial);
}

static void on_found(void *arg, const struct lookup_answer *answer) {
	struct dial *dial = arg;

	pthread_mutex_lock(&dial->lock);
	dial->looking_up = false;
	address_queue_resolve(&dial->queue, answer);
	if (dial->result && (dial->connecting == 0 || !dial->pausing))
		try_next(dial);
	unlock(dial);
}

int dial_new(const char *address, struct dial **ret) {
	struct dial *dial = calloc(1, sizeof *dial);

	if (!dial)
		return NNG_ENOMEM;
	if (is_path(address) ? strlen(address) >= sizeof((struct sockaddr_un *)0)->sun_path
			     : !url_split(address, dial->host, dial->port)) {
		free(dial);
		return NNG_EADDRINVAL;
	}
	if (is_path(address))
		(void)snprintf(dial->host, sizeof dial->host, "%s", address);
	pthread_mutex_init(&dial->lock, NULL);
	*ret = dial;
	return 0;
}

/* Requires the lock and a pending result. */
static void look_up(struct dial *dial, const struct address_hint *hint) {
	struct lookup_answer answer;
	int r;

	lookup_last_good(dial->host, &answer);
	address_queue_init(&dial->queue, &answer, 0, hint);
	r = lookup_begin(&dial->lookup, dial->host, on_found, dial, &answer);
	dial->looking_up = r == 0;
	if (r != 0) {
		address_queue_resolve(&dial->queue, r > 0 ? &answer : &(struct lookup_answer){.error = EAI_MEMORY});
	} else if (nng_aio_alloc(&dial->wait, on_wait_over, dial) == 0) {
		dial->waiting = true;
		nng_sleep_aio(ADDRESS_QUEUE_WAIT_MS, dial->wait);
	} else {
		address_queue_stop_waiting(&dial->queue);
	}
	try_next(dial);
}

/* Requires the lock and a pending result. */
static void connect_to_path(struct dial *dial) {
	char url[URL_BYTES_MAX];
	int r;

	url_write_path(dial->host, url);
	dial->n_begun = 1;
	r = connect_to(dial, url, &dial->attempts[0]);
	if (r != 0)
		complete(dial, r, NULL);
}

void dial_begin(struct dial *dial, const struct address_hint *hint, nng_aio *aio) {
	if (!nng_aio_begin(aio))
		return;
	pthread_mutex_lock(&dial->lock);
	dial->result = aio;
	if (is_path(dial->host))
		connect_to_path(dial);
	else
		look_up(dial, hint);
	pthread_mutex_unlock(&dial->lock);
}

void dial_close(struct dial *dial) {
	pthread_mutex_lock(&dial->lock);
	complete(dial, dial->looking_up && dial->n_begun == 0 ? error_of_lookup(EAI_AGAIN) : NNG_ECLOSED, NULL);
	pthread_mutex_unlock(&dial->lock);
}

struct dial *dial_free(struct dial *dial) {
	assert(!dial->result);
	for (size_t i = 0; i < dial->n_begun; i++) {
		if (dial->attempts[i].dialer)
			nng_stream_dialer_free(dial->attempts[i].dialer);
		if (dial->attempts[i].aio)
			nng_aio_reap(dial->attempts[i].aio);
	}
	if (dial->pause)
		nng_aio_reap(dial->pause);
	if (dial->wait)
		nng_aio_reap(dial->wait);
	pthread_mutex_lock(&dial->lock);
	dial->freed = true;
	unlock(dial);
	return NULL;
}
