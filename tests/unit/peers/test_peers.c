/* SPDX-License-Identifier: Apache-2.0 */
/* Three nodes replace their broken connections, in virtual time (ADR 81).
 *
 * Node 1 sends heartbeats, the others answer them, and all send health reports. The recovery time of a run is the time
 * from the fault to the sending of the last message that is lost or late. */
#include "fake_network.h"

#include "common/log/log.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>

#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))

enum {
	LEADER = 1,
	PHASES = 9,
	HEARTBEAT_MS = 50,
	REPORT_MS = 250,
	RARE_REPORT_MS = 3000, /* too rare for a silence to show, so only the kernel notices a fault */
	/* A silence begins and ends with a message, and each can be one interval away. */
	SILENCE_MS = PEERS_SILENCE_MS_MAX + 2 * REPORT_MS,
	REDIAL_MS = 2 * PEER_BACKOFF_MS_MIN,
	/* Longer than every timer, so that a needless replacement shows. */
	OBSERVATION_MS = LIMIT_HELLO_MS + 1000,
};

enum { NEAR, FAR, QUIET };

static const struct setting {
	uint32_t latency_ms, follower_report_ms;
} settings[] = {[NEAR] = {1, REPORT_MS}, [FAR] = {40, REPORT_MS}, [QUIET] = {1, RARE_REPORT_MS}};

/* 0 in `to`: all connections of the node `from`. */
static const struct target {
	uint32_t from, to;
} targets[] = {{1, 2}, {2, 1}, {1, 3}, {3, 1}, {2, 3}, {3, 2}, {1, 0}, {2, 0}, {3, 0}};

struct scenario {
	struct fault fault;
	struct handshake_fault second; /* `dial` counts from the first fault */
	uint32_t recovery_ms_max;      /* without the round trips of the handshakes */
	unsigned dials_max;            /* after a fault of one connection */
	unsigned node_dials_max;       /* after a fault of all connections of a node */
};

struct message {
	uint64_t number;
	raft_usec sent_at, previous_sent_at;
	bool is_heartbeat;
};

/* The messages from one node to another. */
struct flow {
	struct message sent, received; /* the latest ones */
	raft_usec report_at;
	raft_usec disturbed_at; /* when the latest lost or late message was sent */
};

static struct {
	const struct setting *setting;
	const struct target *target;
	char name[160];
	struct peers peers[NODES + 1];
	raft_usec deadlines[NODES + 1];
	struct flow flows[NODES + 1][NODES + 1];
	raft_usec heartbeat_at;
	uint32_t random;
} run;

static struct events events;

#define expect(condition, format, ...)                                                                                 \
	do {                                                                                                           \
		if (!(condition))                                                                                      \
			fail_msg("%s: " format, run.name, __VA_ARGS__);                                                \
	} while (0)

__attribute__((visibility("default"))) typeof(getrandom) fake_getrandom __asm__("__wrap_getrandom");

ssize_t fake_getrandom(void *buffer, size_t n, unsigned flags) {
	(void)flags;
	for (size_t i = 0; i < n; i++) {
		run.random = run.random * 1664525 + 1013904223;
		((uint8_t *)buffer)[i] = (uint8_t)(run.random >> 24);
	}
	return (ssize_t)n;
}

static raft_usec after_ms(uint32_t ms) {
	return network.now + (raft_usec)ms * MS;
}

static raft_usec earlier(raft_usec a, raft_usec b) {
	return a < b ? a : b;
}

/* ---- Traffic ---- */

static uint32_t report_ms(uint32_t from, uint32_t to) {
	return from == LEADER || to == LEADER ? REPORT_MS : run.setting->follower_report_ms;
}

static void send_message(uint32_t from, uint32_t to, bool is_heartbeat) {
	struct message *sent = &run.flows[from][to].sent;

	*sent = (struct message){sent->number + 1, network.now, sent->sent_at, is_heartbeat};
	peers_send(&run.peers[from], &(struct node_peer_frame){.peer = to,
							       .type = FRAME_PEER_MESSAGE,
							       .body = (uint8_t *)sent,
							       .body_bytes = sizeof *sent});
}

static void receive_message(uint32_t from, uint32_t to, const uint8_t *body) {
	struct flow *flow = &run.flows[from][to];
	struct message message;

	memcpy(&message, body, sizeof message);
	expect(message.number > flow->received.number, "a message from %u to %u arrives out of order", from, to);
	if (message.sent_at + network.latency < network.now)
		flow->disturbed_at = message.sent_at;
	else if (message.number > flow->received.number + 1)
		flow->disturbed_at = message.previous_sent_at;
	flow->received = message;
	if (message.is_heartbeat)
		send_message(to, from, false);
}

/* Returns the time of the node's next message. */
static raft_usec send_due_messages(uint32_t from) {
	bool heartbeat_is_due = from == LEADER && run.heartbeat_at <= network.now;
	raft_usec next;

	if (heartbeat_is_due)
		run.heartbeat_at = after_ms(HEARTBEAT_MS);
	next = from == LEADER ? run.heartbeat_at : UINT64_MAX;
	for (uint32_t to = 1; to <= NODES; to++) {
		struct flow *flow = &run.flows[from][to];

		if (to == from)
			continue;
		if (heartbeat_is_due)
			send_message(from, to, true);
		if (flow->report_at <= network.now) {
			send_message(from, to, false);
			flow->report_at = after_ms(report_ms(from, to));
		}
		next = earlier(next, flow->report_at);
	}
	return next;
}

/* In the order of lockd/server/loop.c. */
static void take_turn(uint32_t id) {
	struct peers *peers = &run.peers[id];
	raft_usec next_message_at;

	peers_tick(peers, network.now, &events);
	fake_network_deliver(peers, &events);
	for (size_t i = 0; i < events.n; i++)
		if (events.all[i].kind == NODE_PEER_FRAME)
			receive_message(events.all[i].peer, id, events.all[i].body);
	events_clear(&events);
	next_message_at = send_due_messages(id);
	peers_flush(peers);
	run.deadlines[id] = earlier(next_message_at, peers_deadline(peers));
}

static void run_until(raft_usec end) {
	for (;;) {
		raft_usec next = end;
		uint32_t due = 0;

		for (uint32_t id = 1; id <= NODES; id++) {
			raft_usec at = earlier(run.deadlines[id], fake_network_deadline(id));

			if (at < next) {
				next = at;
				due = id;
			}
		}
		if (next > network.now)
			network.now = next;
		if (due == 0)
			return;
		take_turn(due);
	}
}

/* ---- One run ---- */

/* The phase shifts the nodes' timers against each other and against the fault. */
static void start_cluster(unsigned phase) {
	fake_network_init((raft_usec)1000 * 1000 * MS, (raft_usec)run.setting->latency_ms * MS);
	memset(run.flows, 0, sizeof run.flows);
	run.heartbeat_at = 0;
	run.random = phase;
	for (uint32_t id = 1; id <= NODES; id++) {
		peers_init(&run.peers[id], &(struct peers_config){.inbox = (struct inbox *)&run.peers[id], .self = id});
		run.deadlines[id] = 0;
		for (uint32_t to = 1; to <= NODES; to++)
			run.flows[id][to].report_at = after_ms(phase * id * 37 % REPORT_MS);
	}
	run_until(after_ms(1000 + phase * 613));
	assert_int_equal(network.dials, NODES * (NODES - 1));
}

static void stop_cluster(void) {
	expect(network.objects == 2 * NODES * (NODES - 1), "%u diallers and connections remain", network.objects);
	for (uint32_t id = 1; id <= NODES; id++) {
		assert_int_equal(run.peers[id].n_strangers, 0);
		peers_close(&run.peers[id]);
		take_turn(id);
		peers_deinit(&run.peers[id]);
	}
	assert_int_equal(network.objects, 0);
	fake_network_deinit();
	events_deinit(&events);
}

static bool is_target(uint32_t from, uint32_t to) {
	if (run.target->to == 0)
		return from != to && (from == run.target->from || to == run.target->from);
	return from == run.target->from && to == run.target->to;
}

/* 0 for a pair of nodes without a fault. */
static uint32_t recovery_ms_max(const struct scenario *scenario, uint32_t from, uint32_t to) {
	uint32_t ms = scenario->recovery_ms_max + 10 * run.setting->latency_ms;

	if (!is_target(from, to) && !is_target(to, from))
		return 0;
	/* The kernel's timeout starts with the next message, and takes the place of the silence. */
	if (report_ms(from, to) == RARE_REPORT_MS && scenario->recovery_ms_max >= SILENCE_MS)
		ms += RARE_REPORT_MS + LIMIT_PEER_SILENCE_MS - SILENCE_MS + REDIAL_MS;
	return ms;
}

static void check_flow(const struct scenario *scenario, uint32_t from, uint32_t to, raft_usec fault_at) {
	const struct flow *flow = &run.flows[from][to];
	raft_usec limit = fault_at + (raft_usec)recovery_ms_max(scenario, from, to) * MS;

	expect(flow->received.sent_at >= network.now - network.latency - (raft_usec)report_ms(from, to) * MS,
	       "messages from %u to %u do not arrive", from, to);
	expect(flow->disturbed_at <= limit, "messages from %u to %u are lost or late for %u ms", from, to,
	       (unsigned)((flow->disturbed_at - fault_at) / MS));
	expect(network.dialled_at[from][to] <= limit, "node %u dials node %u after %u ms", from, to,
	       (unsigned)((network.dialled_at[from][to] - fault_at) / MS));
}

static void run_once(const struct scenario *scenario, unsigned phase) {
	const struct handshake_fault *second = &scenario->second;
	unsigned dials, dials_max = run.target->to == 0 ? scenario->node_dials_max : scenario->dials_max;
	raft_usec fault_at;
	uint32_t ms = 0;

	snprintf(run.name, sizeof run.name,
		 "fault=%d/%u second=%d/%u dial=%u step=%d setting=%td target=%u-%u phase=%u", scenario->fault.kind,
		 scenario->fault.stall_ms, second->fault.kind, second->fault.stall_ms, second->dial, second->step,
		 run.setting - settings, run.target->from, run.target->to, phase);
	start_cluster(phase);
	fault_at = network.now;
	dials = network.dials;
	network.planned = *second;
	network.planned.dial += dials;
	for (uint32_t from = 1; from <= NODES; from++) {
		for (uint32_t to = 1; to <= NODES; to++) {
			if (is_target(from, to))
				fake_network_break(from, to, scenario->fault);
			if (recovery_ms_max(scenario, from, to) > ms)
				ms = recovery_ms_max(scenario, from, to);
		}
	}
	run_until(after_ms(ms + OBSERVATION_MS));

	for (uint32_t from = 1; from <= NODES; from++)
		for (uint32_t to = 1; to <= NODES; to++)
			if (from != to)
				check_flow(scenario, from, to, fault_at);
	dials = network.dials - dials;
	expect(dials <= dials_max, "the nodes dial %u times", dials);
	assert_int_equal(network.planned.fault.kind, FAULT_NONE);
	stop_cluster();
}

static void run_targets(const struct scenario *scenario, unsigned phase) {
	for (run.target = targets; run.target < targets + COUNT(targets); run.target++)
		run_once(scenario, phase);
}

static void expect_recovery(struct fault fault, uint32_t ms_max, unsigned dials_max) {
	const struct scenario scenario = {.fault = fault,
					  .recovery_ms_max = ms_max,
					  .dials_max = dials_max,
					  .node_dials_max = dials_max > 0 ? 2 * (NODES - 1) : 0};

	for (unsigned phase = 0; phase < PHASES; phase++) {
		run.setting = &settings[phase % COUNT(settings)];
		run_targets(&scenario, phase);
	}
}

/* ---- Tests ---- */

static void test_peers__replace_a_forgotten_connection(void **state) {
	(void)state;
	expect_recovery((struct fault){.kind = FAULT_FORGET}, SILENCE_MS, 2);
}

static void test_peers__keep_a_connection_that_stalls_briefly(void **state) {
	(void)state;
	expect_recovery((struct fault){FAULT_STALL, 1500}, 1500, 0);
}

/* The stall ends before, during or after the replacement, or after the kernel's timeout. */
static void test_peers__replace_a_stalled_connection_and_drop_its_late_frames(void **state) {
	static const uint32_t stalls_ms[] = {2100, 2300, 2800, 7000};

	(void)state;
	for (size_t i = 0; i < COUNT(stalls_ms); i++)
		expect_recovery((struct fault){FAULT_STALL, stalls_ms[i]}, SILENCE_MS, 2);
}

static void test_peers__dial_at_once_after_a_reset(void **state) {
	(void)state;
	expect_recovery((struct fault){.kind = FAULT_RESET}, REDIAL_MS, 1);
	expect_recovery((struct fault){.kind = FAULT_RESET_DIALLER}, REDIAL_MS, 1);
}

static void test_peers__replace_a_connection_whose_reset_the_dialler_misses(void **state) {
	(void)state;
	expect_recovery((struct fault){.kind = FAULT_RESET_ACCEPTOR}, SILENCE_MS, 2);
}

/* A forgotten connection takes two dials: that of its receiver, and then that of its sender. */
static void test_peers__recover_from_a_fault_of_the_replacement(void **state) {
	static const struct fault faults[] = {{FAULT_FORGET, 0},
					      {FAULT_STALL, 3000},
					      {FAULT_RESET, 0},
					      {FAULT_RESET_DIALLER, 0},
					      {FAULT_RESET_ACCEPTOR, 0}};
	struct scenario scenario = {.fault = {.kind = FAULT_FORGET},
				    .recovery_ms_max = SILENCE_MS + LIMIT_HELLO_MS + REDIAL_MS,
				    .dials_max = 5,
				    .node_dials_max = 7};
	unsigned n = 0;

	(void)state;
	for (size_t i = 0; i < COUNT(faults); i++) {
		for (unsigned dial = 0; dial < 2; dial++) {
			for (enum handshake_step step = 0; step < STEPS; step++, n++) {
				scenario.second = (struct handshake_fault){faults[i], dial, step};
				run.setting = &settings[n % 3 == 0 ? FAR : NEAR];
				run_targets(&scenario, n % PHASES);
			}
		}
	}
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_peers__replace_a_forgotten_connection),
		cmocka_unit_test(test_peers__keep_a_connection_that_stalls_briefly),
		cmocka_unit_test(test_peers__replace_a_stalled_connection_and_drop_its_late_frames),
		cmocka_unit_test(test_peers__dial_at_once_after_a_reset),
		cmocka_unit_test(test_peers__replace_a_connection_whose_reset_the_dialler_misses),
		cmocka_unit_test(test_peers__recover_from_a_fault_of_the_replacement),
	};

	log_set_level(LOG_LEVEL_ERROR);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
