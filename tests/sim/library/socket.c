/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/library/socket.h"

#include "api/frame.h"
#include "client-lib/src/client.h"
#include "common/discovery/address_queue.h"
#include "tests/sim/sim.h"
#include "tests/sim/util/memory.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

enum { SYN_RETRY_US = 1000000, RETRANSMIT_US_MIN = 200000, COPY_DELAY_US_MAX = 1500000 };
enum { LATE_US_SHORT = 2000000, LATE_US_MAX = 30000000 };

static const sim_usec NEVER = UINT64_MAX;

struct lockd__socket {
	struct lockd__socket *next;
	struct process *process;
	struct lockd__connection *connection;
	uint32_t node;      /* 0: the balancer */
	node_connection id; /* 0 until it is connected */
	sim_usec connect_at, reset_at;
	sim_usec stalled_until; /* no data moves until the end of an outage; 0: not stalled */
	sim_usec syn_retry;     /* doubles with each lost SYN */
	bool resolving;         /* it has no address to connect to yet */
	struct address_queue addresses;
	struct resolver_lookup lookup;
	sim_usec wait_end_at;
	bool drops_input, drops_output;
	bool passes_only_greeting;
	uint8_t *input;
	size_t n_input, input_size;
};

static sim_usec round_trip(const struct process *process) {
	return 2 * (process->sim->plan.latency_min + process->distance);
}

/* The peer has lost the connection or given it up, and resets it when a packet arrives after the failure. */
static void drop_all(struct lockd__socket *socket) {
	struct process *process = socket->process;
	sim_usec until = MAX(process->sim->network.failure.until, process->sim->now);

	socket->drops_input = socket->drops_output = true;
	socket->reset_at = until + prng_range(&process->prng, 0, until - process->sim->now);
	process_wake_io(process, socket->reset_at);
}

bool lockd__driver_connect(struct lockd__connection *connection, const char *address) {
	struct process *process = (struct process *)connection->client->driver;
	struct lockd__socket *socket = memory_new(sizeof *socket);
	const char *entry = connection->path->kind == LOCKD__PATH_TUNNEL ? connection->path->address : address;
	const bool is_balancer = strcmp(entry, SOCKET_BALANCER) == 0 || strcmp(entry, SOCKET_GATEWAY) == 0;

	*socket = (struct lockd__socket){
		.next = process->sockets,
		.process = process,
		.connection = connection,
		.node = is_balancer ? 0 : (uint32_t)(entry[1] - '0'),
		.connect_at = process->sim->now + round_trip(process),
		.reset_at = NEVER,
		.syn_retry = SYN_RETRY_US,
		.resolving = process->sim->plan.disturbances, /* in other seeds, the names are addresses */
	};
	process->sockets = connection->socket = socket;
	return true;
}

/* ---- Output ----------------------------------------------------------------------------------------------------- */

static void trace_request(const struct lockd__socket *socket, const struct frame *frame) {
	Client__Request *request = client__request__unpack(NULL, frame->body_bytes, frame->body);
	const ProtobufCFieldDescriptor *body =
		protobuf_c_message_descriptor_get_field(&client__request__descriptor, request->body_case);

	TRACE("p%u > n%u %s id=%" PRIu64 " g%u session=%" PRIx64 " seq=%" PRIu64 " floor=%" PRIu64 "%s",
	      socket->process->id, socket->connection->node ? socket->connection->node->id : 0, body->name, frame->id,
	      request->session ? request->session->group : request->group,
	      request->session ? request->session->opened : 0, request->sequence, request->floor,
	      request->park ? " park" : "");
	client__request__free_unpacked(request, NULL);
}

static Client__Request__BodyCase kind_of(const struct frame *frame) {
	Client__Request *request = client__request__unpack(NULL, frame->body_bytes, frame->body);
	Client__Request__BodyCase kind = request->body_case;

	client__request__free_unpacked(request, NULL);
	return kind;
}

/* A request that is refused and repeated runs after the session's later ones. */
static bool is_reordered(struct process *process, Client__Request__BodyCase kind) {
	const struct sim *sim = process->sim;

	return sim->plan.busy_workers && sim->plan.level == LEVEL_UNRESTRICTED && !sim->healed &&
	       (kind == CLIENT__REQUEST__BODY_TAKE || kind == CLIENT__REQUEST__BODY_GIVE ||
		kind == CLIENT__REQUEST__BODY_RELEASE || kind == CLIENT__REQUEST__BODY_CANCEL) &&
	       prng_chance(&process->prng, 150000);
}

/* Imitates an overload. A node also rarely refuses a release and accepts the request behind it, so the socket does. */
static bool refuse(struct lockd__socket *socket, const struct frame *frame) {
	struct process *process = socket->process;
	struct sim *sim = process->sim;
	Client__Reply reply = CLIENT__REPLY__INIT;
	uint8_t body[32];

	if (frame->type != FRAME_REQUEST)
		return false;
	if (process->refusals > 0 &&
	    (kind_of(frame) == CLIENT__REQUEST__BODY_LEASE || kind_of(frame) == CLIENT__REQUEST__BODY_SHOW))
		process->refusals--;
	else if (sim->plan.nowait && sim->plan.level == LEVEL_UNRESTRICTED && !sim->healed &&
		 kind_of(frame) == CLIENT__REQUEST__BODY_GIVE && prng_chance(&process->prng, 200000))
		sim->totals.nowait_refusals++;
	else if (!is_reordered(process, kind_of(frame)))
		return false;
	reply.status = LOCKD_BUSY;
	socket_received(process, socket->id, FRAME_REPLY, frame->id, body, client__reply__pack(&reply, body));
	return true;
}

struct delayed_copy {
	node_connection connection;
	uint64_t id;
	size_t n;
	uint8_t body[];
};

/* The library ignores the reply, because it has no request with this ID. */
static void send_copy(struct sim *sim, void *item) {
	const struct delayed_copy *copy = item;

	network_client_to_node(sim, copy->connection, FRAME_REQUEST, copy->id, copy->body, copy->n);
}

/* Few transmissions are stalled at the right moment, so the socket also repeats some lease requests later. It omits
 * changes with LOCKD_LEASE_ONCE, whose refusal is final only if the library knows of no other transmission. */
static void delay_copy(const struct lockd__socket *socket, const struct frame *frame) {
	struct process *process = socket->process;
	struct sim *sim = process->sim;
	struct delayed_copy *copy;
	Client__Request *request;

	if (!sim->plan.leases || sim->plan.level != LEVEL_UNRESTRICTED || sim->healed || frame->type != FRAME_REQUEST)
		return;
	request = client__request__unpack(NULL, frame->body_bytes, frame->body);
	if (request->body_case == CLIENT__REQUEST__BODY_LEASE && request->lease_version == 0 &&
	    prng_chance(&process->prng, 300000)) {
		copy = memory_new(sizeof *copy + frame->body_bytes);
		*copy = (struct delayed_copy){.connection = socket->id, .id = ~frame->id, .n = frame->body_bytes};
		memcpy(copy->body, frame->body, copy->n);
		queue_push(&sim->queue, sim->now + prng_range(&process->prng, 1, COPY_DELAY_US_MAX), send_copy, copy);
		if (request->lease->action == COMMAND__LEASE__ACTION__RELEASE)
			process->release_copied_at = sim->now;
	}
	client__request__free_unpacked(request, NULL);
}

static void write_output(struct lockd__socket *socket) {
	const struct buffer *output = &socket->connection->output;
	struct frame frame;

	for (size_t at = 0, n; at < output->n && !socket->drops_output && !socket->process->crashed; at += n) {
		int r = frame_parse(FRAME_CLIENT, output->bytes + at, output->n - at, LIMIT_FRAME_BYTES_MAX, &frame,
				    &n);

		assert(r == 0);
		if (verdict_is_tracing() && frame.type == FRAME_REQUEST)
			trace_request(socket, &frame);
		if (refuse(socket, &frame))
			continue;
		delay_copy(socket, &frame);
		network_client_to_node(socket->process->sim, socket->id, frame.type, frame.id, frame.body,
				       frame.body_bytes);
	}
	lockd__connection_written(socket->connection, output->n);
}

void sockets_write(struct process *process) {
	process->client->handle.output_pending = false;
	for (struct lockd__socket *socket = process->sockets; socket; socket = socket->next)
		if (socket->id && !socket->stalled_until && socket->connection->output.n > 0)
			write_output(socket);
}

/* Returns when a stalled path delivers again. Most delays are short, because most runs are. Like every fault, a delay
 * ends when the faults are healed. */
static sim_usec draw_stall_end(struct process *process) {
	const struct sim *sim = process->sim;
	sim_usec limit = prng_chance(&process->prng, 750000) ? LATE_US_SHORT : LATE_US_MAX;

	return MIN(sim->now + prng_range(&process->prng, 1, limit), MAX(sim->now, sim->plan.chaos));
}

/* The real driver discards unsent output, but a proxy can deliver what it has already received. The output of a stalled
 * socket can therefore arrive after the library has repeated it elsewhere. */
static void close_stalled(struct lockd__socket *socket) {
	struct process *process = socket->process;

	socket->drops_output = socket->drops_output || process->crashed || prng_chance(&process->prng, 200000);
	if (socket->drops_output)
		return;
	process->sim->totals.library_late_outputs += socket->connection->output.n > 0;
	network_delay_to_node(process->sim, socket->id, draw_stall_end(process));
}

void lockd__driver_disconnect(struct lockd__connection *connection) {
	struct lockd__socket *socket = connection->socket;

	if (!socket->id)
		return;
	if (socket->stalled_until)
		close_stalled(socket);
	write_output(socket);
	network_hang_up(socket->process->sim, socket->id, socket->drops_output);
	socket->id = 0;
}

/* ---- Input ------------------------------------------------------------------------------------------------------ */

static struct lockd__socket *find(const struct process *process, node_connection id) {
	struct lockd__socket *socket = process->sockets;

	while (socket && socket->id != id)
		socket = socket->next;
	return socket;
}

static void trace_input(const struct process *process, uint8_t type, uint64_t frame, const uint8_t *body, size_t n) {
	Client__Reply *reply = type == FRAME_REPLY ? client__reply__unpack(NULL, n, body) : NULL;
	Client__Event *event = type == FRAME_EVENT ? client__event__unpack(NULL, n, body) : NULL;

	if (reply)
		TRACE("p%u < %s id=%" PRIu64 " token=%" PRIx64 " revision=%" PRIx64 " held=%zu", process->id,
		      lockd_status_name((int)reply->status), frame, reply->token, reply->revision, reply->n_held);
	if (event)
		TRACE("p%u < event %d id=%" PRIu64 " token=%" PRIx64 " revision=%" PRIx64 " %.*s%s", process->id,
		      (int)event->kind, frame, event->token, event->revision, (int)event->name.len,
		      event->name.len ? (const char *)event->name.data : "", event->whole ? " whole" : "");
	client__reply__free_unpacked(reply, NULL);
	client__event__free_unpacked(event, NULL);
}

void socket_received(struct process *process, node_connection id, uint8_t type, uint64_t frame, const uint8_t *body,
		     size_t n) {
	struct lockd__socket *socket = find(process, id);
	size_t bytes = frame_bytes(FRAME_CLIENT, n);

	if (!socket || socket->drops_input || process->crashed)
		return;
	if (verdict_is_tracing())
		trace_input(process, type, frame, body, n);
	if (process->sim->healed && type == FRAME_REPLY) {
		Client__Reply *reply = client__reply__unpack(NULL, n, body);

		process->busy_replies += reply->status == LOCKD_BUSY;
		client__reply__free_unpacked(reply, NULL);
	}
	socket->input = memory_fit(socket->input, &socket->input_size, socket->n_input + bytes, 1);
	memcpy(socket->input + socket->n_input + FRAME_HEADER_BYTES, body, n);
	frame_seal(FRAME_CLIENT, type, frame, n, socket->input + socket->n_input);
	socket->n_input += bytes;
	if (socket->passes_only_greeting && process->sim->network.failure.until > process->sim->now)
		drop_all(socket);
	socket->passes_only_greeting = false;
	process_wake_io(process, process->sim->now);
}

void socket_closed(struct process *process, node_connection id) {
	struct lockd__socket *socket = find(process, id);

	if (!socket || socket->drops_input)
		return;
	socket->reset_at = process->sim->now;
	process_wake_io(process, process->sim->now);
}

/* Input that the library accepts must come from a node's only connection in use, or two orders of events would mix. */
static void receive_first(struct lockd__socket *socket, size_t n) {
	const struct lockd__connection *connection = socket->connection;
	bool was_silent = connection->state == LOCKD__SILENT;

	lockd__connection_received(socket->connection, socket->input, n);
	if (!was_silent || connection->dead)
		return;
	socket->process->sim->totals.library_silences_ended++;
	if (connection->state == LOCKD__SILENT || connection->node->connection != connection)
		verdict_fail(VERDICT_SAFETY, "P12 superseded-connection-used",
			     "p%u takes input from a silent connection to n%u that it has replaced",
			     socket->process->id, connection->node->id);
}

/* Input arrives in two pieces, which can split a frame anywhere. */
void sockets_read(struct process *process) {
	for (struct lockd__socket *socket = process->sockets; socket; socket = socket->next) {
		size_t n, first;

		if (socket->stalled_until > process->sim->now)
			continue;
		if (socket->stalled_until && socket->id) {
			socket->stalled_until = 0;
			write_output(socket);
		}
		n = socket->n_input; /* with the refusals that write_output() has added */
		first = n > 0 ? prng_range(&process->prng, 1, n) : 0;
		socket->n_input = 0;
		if (first > 0 && !socket->connection->dead)
			receive_first(socket, first);
		if (first < n && !socket->connection->dead)
			lockd__connection_received(socket->connection, socket->input + first, n - first);
		if (socket->reset_at <= process->sim->now)
			lockd__connection_fail(socket->connection, "connection reset");
	}
}

/* ---- Connecting ------------------------------------------------------------------------------------------------- */

static bool is_reachable(const struct process *process, uint32_t node) {
	if (process->crashed || (process->behind_balancer != (node == 0) && !process->uses_tunnels))
		return false;
	return node == 0 || process->confined_until <= process->sim->now || process->confined_to == node;
}

static bool is_cut_off(const struct lockd__socket *socket) {
	const struct process *process = socket->process;

	return process->cut.until > process->sim->now && process->cut.nodes >> socket->node & 1;
}

static bool is_backend(struct sim *sim, uint32_t node) {
	if (network_failure_of(sim, node) != NETWORK_NO_FAILURE)
		return checker_raft_member(sim, node) && sim->now < sim->network.failure.ejected_at;
	return checker_raft_member(sim, node) && sim_host(sim, node)->up;
}

static uint32_t choose_backend(struct process *process) {
	struct sim *sim = process->sim;
	uint32_t backends[SIM_NODES_MAX], n = 0;

	for (uint32_t node = 1; node <= sim->plan.nodes; node++)
		if (is_backend(sim, node))
			backends[n++] = node;
	return n > 0 ? backends[prng_range(&process->prng, 0, n - 1)]
		     : (uint32_t)prng_range(&process->prng, 1, sim->plan.nodes);
}

/* Follows client-lib/src/driver/connector.c, and leaves the choice of the address to the same code. Returns when to
 * call it again. */
static sim_usec resolve(struct lockd__socket *socket) {
	struct process *process = socket->process;
	struct address_queue *addresses = &socket->addresses;
	sim_usec now = process->sim->now;
	const uint32_t name = process->uses_tunnels ? 0 : socket->node; /* a tunnel looks up only its gateway */
	struct lookup_answer answer;

	if (socket->connection->phase == LOCKD__CREATED) {
		lockd__connection_advance(socket->connection, LOCKD__RESOLVING);
		answer = resolver_last_good(&process->resolver, name, now);
		address_queue_init(addresses, &answer, socket->connection->first_address, NULL);
		socket->lookup = resolver_begin(&process->resolver, name, now, process->offline_until);
		socket->wait_end_at = now + (sim_usec)ADDRESS_QUEUE_WAIT_MS * 1000;
		socket->connect_at = NEVER;
	}
	if (addresses->resolving && socket->lookup.end_at <= now) {
		answer = resolver_answer(socket->lookup.succeeds);
		address_queue_resolve(addresses, &answer);
	}
	if (socket->wait_end_at <= now)
		address_queue_stop_waiting(addresses);

	if (address_queue_take(addresses)) {
		process->sim->totals.last_good_addresses += addresses->resolving || addresses->lookup_error;
		lockd__connection_advance(socket->connection, LOCKD__CONNECTING);
		socket->resolving = false;
		socket->connect_at = now + round_trip(process);
		return NEVER;
	}
	if (address_queue_is_exhausted(addresses)) {
		lockd__connection_fail(socket->connection, "the host name cannot be resolved");
		return NEVER;
	}
	return socket->wait_end_at > now && socket->wait_end_at < socket->lookup.end_at ? socket->wait_end_at
											: socket->lookup.end_at;
}

static bool loses_syn(struct lockd__socket *socket) {
	struct process *process = socket->process;
	enum network_failure_kind failure = network_failure_of(process->sim, socket->node);

	if (process->offline_until > process->sim->now || is_cut_off(socket) || failure == NETWORK_POWER_OFF)
		return true;
	for (int direction = 0; direction < 2 && failure == NETWORK_LOSSY; direction++)
		if (prng_chance(&process->prng, NETWORK_LOSS_PPM))
			return true;
	return false;
}

/* Returns false if the node refuses the connection. */
static bool attach(struct lockd__socket *socket, uint32_t node) {
	struct sim *sim = socket->process->sim;
	enum network_failure_kind failure = network_failure_of(sim, node);

	TRACE("p%u connects to n%u for n%u", socket->process->id, node, socket->connection->toward);
	if (failure == NETWORK_POWER_OFF || failure == NETWORK_TCP_ONLY) {
		drop_all(socket);
		return true;
	}
	socket->passes_only_greeting = failure == NETWORK_GREETINGS_ONLY;
	socket->id = network_connect(sim, CALLER_PROCESS + socket->process->id, node);
	if (!socket->id)
		return false;
	network_get(sim, socket->id)->distance = socket->process->distance;
	network_get(sim, socket->id)->balanced = socket->node == 0;
	return true;
}

/* The handshake of TLS 1.3 takes one round trip, and needs the node's process. */
static void begin_tls(struct lockd__socket *socket) {
	struct sim *sim = socket->process->sim;
	const struct connection *connection = network_get(sim, socket->id);

	lockd__connection_advance(socket->connection, LOCKD__HANDSHAKING);
	if (!connection)
		return;
	socket->connect_at =
		network_failure_of(sim, connection->entry) == NETWORK_FROZEN ? sim->network.failure.until : sim->now;
	socket->connect_at += round_trip(socket->process) + network_draw_loss_delay(sim, connection);
	socket->connect_at += network_draw_loss_delay(sim, connection);
}

static void end_tls(struct lockd__socket *socket) {
	socket->connect_at = socket->stalled_until > socket->process->sim->now ? socket->stalled_until : NEVER;
	if (socket->connect_at == NEVER && !socket->drops_input)
		lockd__connection_advance(socket->connection, LOCKD__CONNECTED);
}

/* A firewall either rejects a connection or drops it. */
static void try_connect(struct lockd__socket *socket) {
	struct process *process = socket->process;

	if (socket->connection->phase != LOCKD__CONNECTING)
		lockd__connection_advance(socket->connection, LOCKD__CONNECTING);
	if (is_cut_off(socket) && process->cut.rejects) {
		lockd__connection_fail(socket->connection, "no route to host");
		return;
	}
	if (loses_syn(socket)) {
		socket->connect_at = process->sim->now + socket->syn_retry;
		socket->syn_retry *= 2;
		return;
	}
	socket->connect_at = NEVER;
	if (!is_reachable(process, socket->node) && process->id % 2)
		return;
	if (!is_reachable(process, socket->node) ||
	    !attach(socket, socket->node ? socket->node : choose_backend(process)))
		lockd__connection_fail(socket->connection, "connection refused");
	else if (process->sim->plan.tls)
		begin_tls(socket);
	else
		lockd__connection_advance(socket->connection, LOCKD__CONNECTED);
}

sim_usec sockets_tick(struct process *process) {
	sim_usec next = NEVER;

	for (struct lockd__socket **link = &process->sockets, *socket; (socket = *link);) {
		sim_usec due = !socket->connection->dead && socket->resolving ? resolve(socket) : NEVER;

		if (!socket->connection->dead && socket->connect_at <= process->sim->now)
			(socket->connection->phase == LOCKD__HANDSHAKING ? end_tls : try_connect)(socket);
		if (socket->connection->dead) {
			*link = socket->next;
			lockd__connection_free(socket->connection);
			free(socket->input);
			free(socket);
			continue;
		}
		next = socket->connect_at < next ? socket->connect_at : next;
		next = due < next ? due : next;
		due = socket->stalled_until ? socket->stalled_until : socket->reset_at;
		next = due < next ? due : next;
		link = &socket->next;
	}
	return next;
}

/* ---- Faults ----------------------------------------------------------------------------------------------------- */

void sockets_interrupt(struct process *process, sim_usec until) {
	for (struct lockd__socket *socket = process->sockets; socket; socket = socket->next) {
		if (!socket->id || socket->drops_input || prng_chance(&process->prng, 400000))
			continue;
		socket->drops_input = true;
		socket->drops_output = prng_chance(&process->prng, 300000);
		socket->reset_at = until;
		process_wake_io(process, until);
	}
}

void sockets_stall(struct process *process) {
	for (struct lockd__socket *socket = process->sockets; socket; socket = socket->next)
		if (socket->id && !socket->stalled_until && prng_chance(&process->prng, 600000))
			socket->stalled_until = draw_stall_end(process) + prng_range(&process->prng, 0, LATE_US_SHORT);
	process_wake_io(process, process->sim->now);
}

void socket_silence(struct lockd__socket *socket) {
	socket->drops_input = true;
}

/* TCP doubles its retransmission timeout, so a connection can stay silent for twice the length of the outage. */
void sockets_go_offline(struct process *process, sim_usec until) {
	sim_usec length = until - process->sim->now;

	process->offline_until = until;
	for (struct lockd__socket *socket = process->sockets; socket; socket = socket->next)
		if (socket->id)
			socket->stalled_until = until + prng_range(&process->prng, 0, RETRANSMIT_US_MIN + length);
	process_wake_io(process, process->sim->now);
}

void sockets_cut(struct process *process, struct process_cut cut) {
	sim_usec now = process->sim->now;

	process->cut = cut;
	for (struct lockd__socket *socket = process->sockets; socket; socket = socket->next) {
		if (!socket->id || !is_cut_off(socket))
			continue;
		if (cut.rejects)
			socket->reset_at = now;
		else
			socket->stalled_until = cut.until + prng_range(&process->prng, 0, cut.until - now);
	}
	process_wake_io(process, now);
}

void sockets_begin_failure(struct process *process) {
	const struct network_failure *failure = &process->sim->network.failure;

	for (struct lockd__socket *socket = process->sockets; socket; socket = socket->next) {
		const struct connection *connection = network_get(process->sim, socket->id);

		if (!connection || failure->kind == NETWORK_LOSSY)
			continue;
		if (failure->kind == NETWORK_FROZEN) {
			if (connection->through == failure->node)
				socket->stalled_until = failure->until;
		} else if (connection->entry == failure->node ||
			   (failure->kind == NETWORK_POWER_OFF &&
			    (connection->through == failure->node || connection->node == failure->node))) {
			drop_all(socket);
		}
	}
	process_wake_io(process, process->sim->now);
}

void sockets_forget(struct process *process) {
	for (struct lockd__socket *socket = process->sockets; socket; socket = socket->next)
		if (socket->id)
			socket->drops_input = socket->drops_output = true;
}

void sockets_heal(struct process *process) {
	process->offline_until = process->cut.until = 0;
	resolver_heal(&process->resolver, process->sim->now);
	for (struct lockd__socket *socket = process->sockets; socket; socket = socket->next)
		if (socket->stalled_until)
			socket->stalled_until = process->sim->now;
}

void sockets_reset(struct process *process) {
	for (struct lockd__socket *socket = process->sockets; socket; socket = socket->next)
		if (socket->drops_input || (socket->id && !is_reachable(process, socket->node)))
			socket->reset_at = process->sim->now;
	process_wake_io(process, process->sim->now);
}
