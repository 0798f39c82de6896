/* SPDX-License-Identifier: Apache-2.0 */
#include "connection.h"

#include "api/bytes.h"
#include "lockd/io/system/clock.h"
#include "lockd/io/metrics.h"
#include "lockd/io/network/url.h"
#include "lockd/io/system/local_user.h"
#include "lockd/io/system/mutex.h"

#include <assert.h>
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
	INPUT_BYTES_MIN = 4 << 10, /* an idle client costs this much */
	INPUT_BYTES_KEPT = 64 << 10,
	OUTPUT_BYTES_KEPT = 64 << 10,
	/* Of one callback of nng's, which has but a few threads for all connections. */
	TURNS_PER_CALLBACK_MAX = 16,
};

/* What arrives on the stream. */
enum wire {
	WIRE_PLAIN,
	WIRE_UNKNOWN, /* the first bytes will tell */
	WIRE_TLS,
};

struct connection {
	nng_stream *stream;
	nng_aio *recv_aio, *send_aio;
	nng_aio *try_aio; /* has no callback */
	struct inbox *inbox;
	enum frame_kind kind;
	void *owner; /* used by the loop alone, like … */
	bool carries_client;
	char remote[URL_BYTES_MAX], principal[TLS_PRINCIPAL_BYTES_MAX];
	bool local;
	struct security *security;
	char *address; /* that was dialled with TLS; NULL: accepted, or plain */

	pthread_mutex_t lock; /* protects all below */
	size_t frame_bytes_max, output_bytes_high, inbox_bytes_high;
	size_t inbox_bytes; /* of batches that the loop has not taken */
	struct buffer input; /* touched by the receive callback, or while no receive is posted */
	struct buffer filling, sending;
	size_t sent; /* of `sending` */
	bool recv_posted, send_posted;
	bool inbox_overfull; /* reading waits for connection_resume() */
	bool held;           /* reading waits for connection_hold() */
	bool finishing;
	bool dead; /* nothing is posted from here on */
	bool closed_posted;
	bool malformed;
	bool drained_wanted, drained_posted;
	size_t drained_bytes;
	const char *reason;
	struct inbox_item closed, drained;

	enum wire wire;
	struct tls *tls;       /* used under the lock, but during a handshake by its thread alone */
	struct buffer raw; /* as it arrived; touched like `input` */
	struct handshake handshake;
	bool shaking;       /* the handshake's thread has it, and no receive is posted */
	bool ready;         /* the handshake is done */
	bool refused;       /* its last words leave, and what still comes is thrown away until it closes */
	raft_usec heard_at; /* of the last step of its handshake */
	raft_usec received_at;
};

/* ---- The end ------------------------------------------------------------------------------------------------------
 */

/* Under the lock. Closing completes both aios, so that the callbacks end the connection. */
static void die(struct connection *c, const char *reason) {
	if (c->dead)
		return;
	c->dead = true;
	if (!c->reason[0])
		c->reason = reason;
	nng_stream_close(c->stream);
}

/* Under the lock; true for exactly one caller, who posts INBOX_CLOSED after unlocking and touches nothing afterwards:
 * the loop frees the connection as soon as it sees the item. */
static bool take_end(struct connection *c) {
	if (!c->dead || c->recv_posted || c->send_posted || c->shaking || c->closed_posted)
		return false;
	c->closed_posted = true;
	return true;
}

static void unlock_and_end(struct connection *c) {
	bool end = take_end(c);

	pthread_mutex_unlock(&c->lock);
	if (end)
		inbox_post(c->inbox, &c->closed);
}

/* ---- Reading ------------------------------------------------------------------------------------------------------
 */

static size_t output_bytes(const struct connection *c) {
	return c->filling.n + c->sending.n - c->sent;
}

static bool may_read(const struct connection *c) {
	if (c->dead || c->recv_posted || c->shaking)
		return false;
	return c->refused || (!c->finishing && !c->held && !c->inbox_overfull && c->inbox_bytes <= c->inbox_bytes_high && output_bytes(c) <= c->output_bytes_high);
}

/* Room for the rest of the frame that has begun, if its length is known, and for some more anyway. */
static int make_input_room(struct connection *c) {
	size_t need = INPUT_BYTES_MIN;

	if (c->input.n >= 4)
		need = 4 + (size_t)bytes_get_u32(c->input.bytes);
	if (need < c->input.n + INPUT_BYTES_MIN / 2)
		need = c->input.n + INPUT_BYTES_MIN / 2;
	if (need > c->input.max || (c->input.n == 0 && c->input.max > INPUT_BYTES_KEPT))
		return buffer_resize(&c->input, need) ? 0 : -ENOMEM;
	return 0;
}

/* The buffer grows with one that fills it at once. What it held has been decrypted into `input`. */
static int make_raw_room(struct connection *c) {
	size_t max = c->raw.max ? c->raw.max : INPUT_BYTES_MIN;

	if (c->raw.n == max && max < INPUT_BYTES_KEPT)
		max *= 2;
	c->raw.n = 0;
	if (c->input.n == 0)
		buffer_clear(&c->input, INPUT_BYTES_KEPT);
	if (max == c->raw.max)
		return 0;
	return buffer_resize(&c->raw, max) ? 0 : -ENOMEM;
}

static void post_recv(struct connection *c) {
	nng_iov iov;

	if (!may_read(c))
		return;
	if ((c->wire == WIRE_TLS ? make_raw_room(c) : make_input_room(c)) < 0) {
		die(c, "out of memory");
		return;
	}
	if (c->wire == WIRE_TLS)
		iov = (nng_iov){.iov_buf = c->raw.bytes, .iov_len = c->raw.max};
	else
		iov = (nng_iov){.iov_buf = c->input.bytes + c->input.n, .iov_len = c->input.max - c->input.n};
	nng_aio_set_iov(c->recv_aio, 1, &iov);
	c->recv_posted = true;
	nng_stream_recv(c->stream, c->recv_aio);
}

/* Hands over a copy of the frames, which lie in one run of `taken` bytes at `from`. */
static int post_batch(struct connection *c, const uint8_t *from, size_t taken, const struct frame *frames, uint32_t n) {
	size_t head = sizeof(struct connection_batch) + n * sizeof *frames;
	struct connection_batch *batch = blocks_take(&c->inbox->blocks, head + taken);
	uint8_t *bytes = (uint8_t *)batch + head;

	if (!batch)
		return -ENOMEM;

	batch->item = (struct inbox_item){.kind = INBOX_FRAMES, .bytes = blocks_room(head + taken)};
	batch->connection = c;
	batch->n = n;
	memcpy(bytes, from, taken);
	for (uint32_t i = 0; i < n; i++) {
		batch->frames[i] = frames[i];
		batch->frames[i].body = bytes + (frames[i].body - from);
	}
	c->inbox_bytes += batch->item.bytes;
	if (!inbox_leave(c->inbox, &batch->item))
		c->inbox_overfull = true;
	return 0;
}

/* Takes up to CONNECTION_BATCH_FRAMES_MAX frames from `from`. 0 or a result of frame_parse() that ended the run. */
static int take_batch(struct connection *c, const uint8_t *from, size_t n, size_t *ret_taken) {
	struct frame frames[CONNECTION_BATCH_FRAMES_MAX];
	uint32_t count = 0;
	size_t taken = 0, one;
	int r = 0;

	while (count < CONNECTION_BATCH_FRAMES_MAX) {
		r = frame_parse(c->kind, from + taken, n - taken, c->frame_bytes_max, &frames[count], &one);
		if (r != 0)
			break;
		taken += one;
		count++;
	}
	if (count > 0 && post_batch(c, from, taken, frames, count) < 0)
		die(c, "out of memory");
	*ret_taken = taken;
	return r;
}

static void take_frames(struct connection *c) {
	size_t at = 0, taken;
	int r;

	do {
		r = take_batch(c, c->input.bytes + at, c->input.n - at, &taken);
		at += taken;
	} while (r == 0 && !c->dead);

	if (r != 0 && r != FRAME_INCOMPLETE) {
		c->malformed = true;
		die(c, frame_error_text(r));
	}
	buffer_consume(&c->input, at, SIZE_MAX);
}

/* ---- TLS ---- */

static void post_send(struct connection *c);

/* One side refuses the other, or makes no sense. Should we close at once behind our last words, the kernel would tell the
 * other end that the connection is broken, and it might never read them. A stranger has a deadline anyway. */
static void part_with(struct connection *c) {
	c->malformed = true;
	c->reason = tls_reason(c->tls);
	if (c->kind == FRAME_CLIENT &&
	    (tls_get_failure(c->tls) == TLS_FAILURE_UNTRUSTED || tls_get_failure(c->tls) == TLS_FAILURE_CA_REJECTED))
		metrics_add(METRICS_CA_MISMATCHES, 1);
	c->refused = !c->ready && tls_owed_bytes(c->tls) > 0;
	if (!c->refused)
		die(c, c->reason);
}

static void take_encrypted(struct connection *c) {
	if (tls_receive(c->tls, c->raw.bytes, c->raw.n, &c->input) < 0)
		part_with(c);
	else
		take_frames(c);
}

static void begin_handshake(struct connection *c) {
	c->shaking = true;
	handshakes_add(&c->security->handshakes, &c->handshake);
}

/* The first bytes tell whether it speaks TLS. It cannot if this node does not. */
static void tell_wire(struct connection *c) {
	if (c->input.n < TLS_HELLO_BYTES)
		return;
	c->wire = tls_is_hello(c->input.bytes) && security_get_mode(c->security) != SECURITY_OFF ? WIRE_TLS : WIRE_PLAIN;
	if (c->wire == WIRE_PLAIN)
		return;
	c->raw = c->input;
	c->input = (struct buffer){0};
}

static void take_received(struct connection *c, size_t n) {
	metrics_add(METRICS_BYTES_RECEIVED + c->kind, n);
	if (c->wire == WIRE_TLS)
		c->raw.n = n;
	else
		c->input.n += n;
	if (c->wire == WIRE_UNKNOWN)
		tell_wire(c);

	if (c->refused)
		return;
	if (c->wire == WIRE_PLAIN)
		take_frames(c);
	else if (c->wire == WIRE_TLS && c->ready)
		take_encrypted(c);
	else if (c->wire == WIRE_TLS)
		begin_handshake(c);
}

/* What an older node does, too, that takes the first bytes for the length of a frame. */
static const char *why_closed(const struct connection *c) {
	if (c->address && !c->ready)
		return "the peer does not accept TLS: set 'tls = accept' in the peer's configuration";
	return "the peer closed the connection";
}

static void on_recv(void *arg) {
	struct connection *c = arg;
	struct inbox *inbox = c->inbox;
	int r;

	pthread_mutex_lock(&c->lock);
	c->recv_posted = false;
	r = nng_aio_result(c->recv_aio);
	if (r != 0) {
		die(c, why_closed(c));
	} else if (!c->dead && !c->finishing) {
		c->received_at = clock_mono();
		take_received(c, nng_aio_count(c->recv_aio));
		if (!c->shaking && c->tls && tls_owed_bytes(c->tls) > 0)
			post_send(c);
	}
	post_recv(c);
	unlock_and_end(c);
	inbox_serve(inbox, TURNS_PER_CALLBACK_MAX); /* may free the connection */
}

/* ---- Writing ------------------------------------------------------------------------------------------------------
 */

static void set_output(const struct connection *c, nng_aio *aio) {
	nng_iov iov = {.iov_buf = c->sending.bytes + c->sent, .iov_len = c->sending.n - c->sent};

	nng_aio_set_iov(aio, 1, &iov);
}

static void count_sent(struct connection *c, nng_aio *aio) {
	c->sent += nng_aio_count(aio);
	metrics_add(METRICS_BYTES_SENT + c->kind, nng_aio_count(aio));
}

/* Records stand in `sending` from here on, so that a cancelled send is taken up again in the middle of one. */
static void encrypt(struct connection *c) {
	size_t n = c->ready && !c->dead ? c->filling.n : 0;

	buffer_clear(&c->sending, OUTPUT_BYTES_KEPT);
	c->sent = 0;
	if (tls_send(c->tls, c->filling.bytes, n, &c->sending) < 0 && !c->refused)
		die(c, tls_reason(c->tls));
	if (n > 0)
		buffer_clear(&c->filling, OUTPUT_BYTES_KEPT);
}

static void take_filled(struct connection *c) {
	struct buffer filled = c->filling;

	if (c->wire == WIRE_TLS) {
		encrypt(c);
		return;
	}
	buffer_clear(&c->sending, OUTPUT_BYTES_KEPT);
	c->filling = c->sending;
	c->sending = filled;
	c->sent = 0;
}

/* What the socket has room for is sent when the call returns, and the callback of an aio would only wake one of nng's
 * threads to say so. Hence an aio without one; what it could not send is cancelled, which on a plain stream takes back
 * nothing that was sent. */
static void try_send(struct connection *c) {
	set_output(c, c->try_aio);
	nng_stream_send(c->stream, c->try_aio);
	nng_aio_cancel(c->try_aio);
	nng_aio_wait(c->try_aio);
	count_sent(c, c->try_aio);
}

/* A send may complete short, on TCP as well; the rest goes with the next one. Errors show there, too. */
static void post_send(struct connection *c) {
	if (c->dead || c->send_posted || (c->wire == WIRE_TLS && (c->shaking || !c->tls)))
		return;
	if (c->sent == c->sending.n) {
		take_filled(c);
		if (c->sending.n > 0 && !c->dead)
			try_send(c);
	}
	if (c->dead)
		return;
	if (c->sent < c->sending.n) {
		set_output(c, c->send_aio);
		c->send_posted = true;
		nng_stream_send(c->stream, c->send_aio);
	} else if (c->finishing && !c->refused) {
		die(c, "finished");
	}
}

static void post_drained(struct connection *c) {
	if (c->dead || !c->drained_wanted || c->drained_posted || output_bytes(c) > c->drained_bytes)
		return;
	c->drained_wanted = false;
	c->drained_posted = true;
	inbox_post(c->inbox, &c->drained);
}

static void on_sent(void *arg) {
	struct connection *c = arg;
	int r;

	pthread_mutex_lock(&c->lock);
	c->send_posted = false;
	r = nng_aio_result(c->send_aio);
	if (r == 0)
		count_sent(c, c->send_aio);
	else
		die(c, "the peer closed the connection");
	post_send(c);
	post_drained(c);
	post_recv(c);
	unlock_and_end(c);
}

void connection_send(struct connection *c, uint8_t type, uint64_t id, const void *body, size_t body_bytes) {
	size_t bytes = frame_bytes(c->kind, body_bytes);

	pthread_mutex_lock(&c->lock);
	if (!c->dead && !c->finishing) {
		if (!buffer_reserve(&c->filling, bytes)) {
			die(c, "out of memory");
		} else {
			uint8_t *out = c->filling.bytes + c->filling.n;

			if (body_bytes > 0)
				memcpy(out + FRAME_HEADER_BYTES, body, body_bytes);
			frame_seal(c->kind, type, id, body_bytes, out);
			c->filling.n += bytes;
		}
	}
	unlock_and_end(c);
}

void connection_flush(struct connection *c) {
	pthread_mutex_lock(&c->lock);
	post_send(c);
	unlock_and_end(c);
}

size_t connection_output_bytes(struct connection *c) {
	MUTEX_LOCK_SCOPED(&c->lock);
	return output_bytes(c);
}

void connection_await_drained(struct connection *c, size_t bytes) {
	pthread_mutex_lock(&c->lock);
	c->drained_wanted = true;
	c->drained_bytes = bytes;
	post_drained(c);
	pthread_mutex_unlock(&c->lock);
}

void connection_take_drained(struct connection *c) {
	pthread_mutex_lock(&c->lock);
	c->drained_posted = false;
	post_drained(c);
	pthread_mutex_unlock(&c->lock);
}

/* Whether the other end has closed the connection while its first message waited. Further input is added to `raw`. As in
 * try_send(), the aio has no callback, and is cancelled if it would block. */
static bool is_abandoned(struct connection *c) {
	nng_iov iov = {.iov_buf = c->raw.bytes + c->raw.n, .iov_len = c->raw.max - c->raw.n};
	int r;

	if (iov.iov_len == 0)
		return false;
	nng_aio_set_iov(c->try_aio, 1, &iov);
	nng_stream_recv(c->stream, c->try_aio);
	nng_aio_cancel(c->try_aio);
	nng_aio_wait(c->try_aio);
	r = nng_aio_result(c->try_aio);
	if (r == 0)
		c->raw.n += nng_aio_count(c->try_aio);
	return r != 0 && r != NNG_ECANCELED;
}

/* One step of a handshake, with what has arrived since the last one. */
static void go_on(struct handshake *handshake) {
	struct connection *c = (struct connection *)((char *)handshake - offsetof(struct connection, handshake));
	enum tls_callers callers = c->kind == FRAME_PEER ? TLS_NODES_ONLY : TLS_ANY_CALLER;
	struct inbox *inbox = c->inbox;
	bool abandoned = !c->tls && !c->address && is_abandoned(c);
	const char *distrust;
	int r = -1;

	if (!c->tls && !abandoned)
		c->tls = c->address ? security_dial(c->security, c->address) : security_accept(c->security, callers);
	if (c->tls)
		r = tls_receive(c->tls, c->raw.bytes, c->raw.n, &c->input);

	pthread_mutex_lock(&c->lock);
	c->shaking = false;
	/* Two or three times in all: a few bytes now and then are no step. */
	if (c->tls && (tls_owed_bytes(c->tls) > 0 || tls_is_ready(c->tls)))
		c->heard_at = clock_mono();
	/* The trusted CAs or the CRLs may have changed during the handshake, after the open connections were checked. */
	distrust = c->tls && r == 0 ? security_find_distrust(c->security, c->tls) : NULL;
	if (distrust) {
		die(c, distrust);
	} else if (abandoned) {
		die(c, "the peer closed the connection before its handshake began");
	} else if (!c->tls) {
		die(c, "cannot start the TLS handshake: TLS has just been disabled, or the node is out of memory");
	} else if (r < 0) {
		part_with(c);
	} else if (!c->dead && tls_is_ready(c->tls)) {
		c->ready = true;
		snprintf(c->principal, sizeof c->principal, "%s", tls_principal(c->tls));
		take_frames(c);
	}
	post_send(c);
	post_recv(c);
	unlock_and_end(c);
	inbox_serve(inbox, 1); /* may free the connection */
}

/* ---- Life ---------------------------------------------------------------------------------------------------------
 */

/* A process on this machine: the kernel says whose. */
static void name_local(struct connection *c) {
	uint64_t pid, uid;

	c->local = nng_stream_get_uint64(c->stream, NNG_OPT_IPC_PEER_PID, &pid) == 0;
	if (c->local)
		snprintf(c->remote, sizeof c->remote, "pid:%llu", (unsigned long long)pid);
	if (nng_stream_get_uint64(c->stream, NNG_OPT_IPC_PEER_UID, &uid) == 0)
		user_name_principal((uid_t)uid, c->principal);
}

static void name_remote(struct connection *c) {
	nng_sockaddr address;

	if (nng_stream_get_addr(c->stream, NNG_OPT_REMADDR, &address) != 0)
		address.s_family = NNG_AF_UNSPEC;
	url_describe(&address, c->remote);
	name_local(c);
}

/* false: out of memory. */
static bool choose_wire(struct connection *c, const struct connection_config *config) {
	c->security = config->security;
	c->handshake.go_on = go_on;
	c->handshake.between_nodes = config->kind == FRAME_PEER && !config->proxies_client;
	c->handshake.steps = config->proxies_client; /* it continues the client's own handshake */
	c->heard_at = clock_mono();
	if (!c->security || c->local)
		return true;
	if (!config->address) {
		c->wire = WIRE_UNKNOWN;
	} else if (security_get_mode(c->security) >= SECURITY_DIAL) {
		c->wire = WIRE_TLS;
		c->address = strdup(config->address);
		return c->address != NULL;
	}
	return true;
}

int connection_new(const struct connection_config *config, nng_stream *stream, struct connection **ret) {
	struct connection *c = calloc(1, sizeof *c);

	if (!c || nng_aio_alloc(&c->recv_aio, on_recv, c) != 0)
		goto no_memory;
	if (nng_aio_alloc(&c->send_aio, on_sent, c) != 0 || nng_aio_alloc(&c->try_aio, NULL, NULL) != 0)
		goto no_memory;

	c->stream = stream;
	c->inbox = config->inbox;
	c->kind = config->kind;
	c->owner = config->owner;
	c->carries_client = config->kind == FRAME_CLIENT;
	c->frame_bytes_max = config->frame_bytes_max;
	c->output_bytes_high = config->output_bytes_high;
	c->inbox_bytes_high = config->inbox_bytes_high;
	c->reason = "";
	c->closed = (struct inbox_item){.kind = INBOX_CLOSED};
	c->drained = (struct inbox_item){.kind = INBOX_DRAINED};
	pthread_mutex_init(&c->lock, NULL);
	name_remote(c);
	if (!choose_wire(c, config))
		goto no_memory;
	*ret = c;
	return 0;

no_memory:
	nng_stream_free(stream);
	if (c) {
		nng_aio_free(c->recv_aio);
		nng_aio_free(c->send_aio);
		nng_aio_free(c->try_aio);
	}
	free(c);
	return -ENOMEM;
}

void connection_start(struct connection *c) {
	pthread_mutex_lock(&c->lock);
	if (c->address && !c->dead)
		begin_handshake(c);
	post_recv(c);
	unlock_and_end(c);
}

struct connection *connection_free(struct connection *c) {
	assert(c->closed_posted);
	/* The callback that posted the end may still be on its way out of nng: reaping waits for it elsewhere. */
	nng_stream_free(c->stream);
	nng_aio_reap(c->recv_aio);
	nng_aio_reap(c->send_aio);
	nng_aio_reap(c->try_aio);
	pthread_mutex_destroy(&c->lock);
	free(c->input.bytes);
	free(c->filling.bytes);
	free(c->sending.bytes);
	free(c->raw.bytes);
	free(c->address);
	tls_free(c->tls);
	free(c);
	return NULL;
}

void connection_take_batch(const struct connection_batch *batch) {
	struct connection *c = batch->connection;

	pthread_mutex_lock(&c->lock);
	c->inbox_bytes -= batch->item.bytes;
	post_recv(c);
	unlock_and_end(c);
}

void connection_resume(struct connection *c) {
	pthread_mutex_lock(&c->lock);
	c->inbox_overfull = false;
	post_recv(c);
	unlock_and_end(c);
}

void connection_hold(struct connection *c, bool held) {
	pthread_mutex_lock(&c->lock);
	c->held = held;
	post_recv(c);
	unlock_and_end(c);
}

void connection_finish(struct connection *c) {
	pthread_mutex_lock(&c->lock);
	c->finishing = true;
	post_send(c);
	unlock_and_end(c);
}

void connection_close(struct connection *c, const char *reason) {
	pthread_mutex_lock(&c->lock);
	die(c, reason);
	unlock_and_end(c);
}

void connection_set_frame_bytes_max(struct connection *c, size_t bytes) {
	pthread_mutex_lock(&c->lock);
	c->frame_bytes_max = bytes;
	pthread_mutex_unlock(&c->lock);
}

bool connection_carries_client(const struct connection *c) {
	return c->carries_client;
}

void connection_give_to_client(struct connection *c, void *owner, size_t output_bytes_high, size_t inbox_bytes_high) {
	c->owner = owner;
	c->carries_client = true;
	pthread_mutex_lock(&c->lock);
	c->output_bytes_high = output_bytes_high;
	c->inbox_bytes_high = inbox_bytes_high;
	pthread_mutex_unlock(&c->lock);
}

void *connection_owner(const struct connection *c) {
	return c->owner;
}
const char *connection_remote(const struct connection *c) {
	return c->remote;
}
const char *connection_principal(const struct connection *c) {
	return c->principal;
}
int64_t connection_certificate_warning(const struct connection *c) {
	return c->wire == WIRE_TLS ? tls_peer_warning(c->tls) : 0;
}

int64_t connection_certificate_end(const struct connection *c) {
	return c->wire == WIRE_TLS ? tls_peer_end(c->tls) : 0;
}
uint64_t connection_certificate_issuer(const struct connection *c) {
	return c->wire == WIRE_TLS ? tls_peer_issuer(c->tls) : 0;
}
enum connection_cover connection_cover(const struct connection *c) {
	return c->wire == WIRE_TLS ? CONNECTION_TLS : c->local ? CONNECTION_LOCAL : CONNECTION_OPEN;
}

bool connection_may_be_at(struct connection *c, const char *address) {
	MUTEX_LOCK_SCOPED(&c->lock);
	return !c->ready || tls_peer_is_at(c->tls, address);
}

const char *connection_find_fault(struct connection *c) {
	if (!c->security || c->local)
		return NULL;
	MUTEX_LOCK_SCOPED(&c->lock);
	if (c->wire == WIRE_PLAIN && security_get_mode(c->security) == SECURITY_REQUIRE)
		return "this node requires TLS";
	return c->ready ? security_find_distrust(c->security, c->tls) : NULL;
}

raft_usec connection_silent_since(struct connection *c) {
	MUTEX_LOCK_SCOPED(&c->lock);
	return c->shaking ? UINT64_MAX : c->heard_at;
}

raft_usec connection_received_at(struct connection *c) {
	MUTEX_LOCK_SCOPED(&c->lock);
	return c->received_at;
}

const char *connection_reason(const struct connection *c) {
	return c->reason;
}
bool connection_is_malformed(const struct connection *c) {
	return c->malformed;
}

struct connection *connection_of_closed(struct inbox_item *item) {
	return (struct connection *)((char *)item - offsetof(struct connection, closed));
}

struct connection *connection_of_drained(struct inbox_item *item) {
	return (struct connection *)((char *)item - offsetof(struct connection, drained));
}
