/* SPDX-License-Identifier: Apache-2.0 */
/* The probe asks a fake node 1, which is one of two voters. Node 2 cannot be reached directly. */
#include "lockd/peers/leader_probe.h"

#include "api/client.pb-c.h"
#include "api/frame.h"

#include <arpa/inet.h>
#include <lockd/status.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

enum { LONG_LIMIT_US = 600000000, SHORT_LIMIT_US = 100000 };

static const struct node_uuid cluster = {{7}};
static struct leader_probe_target *targets; /* two, shared with the probe's process */
static int listener;
/* Node 1 sends `first` and then `last`, unless that has no node ID. It answers a proxy request with `proxied`. */
static Client__HelloReply first, last, proxied;

static Client__HelloReply reply_of(uint32_t node, uint32_t leader) {
	Client__HelloReply reply = CLIENT__HELLO_REPLY__INIT;

	reply.incarnation = (ProtobufCBinaryData){.data = (uint8_t *)cluster.bytes, .len = sizeof cluster.bytes};
	reply.node = node;
	reply.leader = leader;
	reply.passes = true;
	return reply;
}

static void send_reply(int fd, const Client__HelloReply *reply) {
	uint8_t frame[256];
	size_t n = client__hello_reply__pack(reply, frame + FRAME_HEADER_BYTES);

	frame_seal(FRAME_CLIENT, FRAME_HELLO_REPLY, 0, n, frame);
	(void)send(fd, frame, frame_bytes(FRAME_CLIENT, n), MSG_NOSIGNAL);
}

static void answer(int fd) {
	Client__Hello *hello;
	struct frame frame;
	uint8_t bytes[256];
	size_t n = 0, taken;

	while (frame_parse(FRAME_CLIENT, bytes, n, sizeof bytes, &frame, &taken) != 0)
		if (n == sizeof bytes || read(fd, bytes + n++, 1) != 1)
			return;
	hello = client__hello__unpack(NULL, frame.body_bytes, frame.body);
	send_reply(fd, hello->toward != 0 ? &proxied : &first);
	if (hello->toward == 0 && last.node != 0)
		send_reply(fd, &last);
	client__hello__free_unpacked(hello, NULL);
}

/* Closes each connection after its answers, so that the probe ends without a time limit. */
static void *serve(void *arg) {
	for (int fd; (fd = accept(listener, NULL, NULL)) >= 0; close(fd))
		answer(fd);
	return arg;
}

static int set_up(void **state) {
	struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t n = sizeof address;

	(void)state;
	targets = mmap(NULL, 2 * sizeof *targets, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	assert_true(targets != MAP_FAILED);
	listener = socket(AF_INET, SOCK_STREAM, 0);
	assert_int_equal(bind(listener, (struct sockaddr *)&address, n), 0);
	assert_int_equal(listen(listener, 8), 0);
	assert_int_equal(getsockname(listener, (struct sockaddr *)&address, &n), 0);
	targets[0] = (struct leader_probe_target){.node = 1, .voter = true};
	targets[1] = (struct leader_probe_target){.node = 2, .voter = true, .address = "unknown:1"};
	(void)snprintf(targets[0].address, sizeof targets[0].address, "127.0.0.1:%u", ntohs(address.sin_port));
	first = last = proxied = reply_of(0, 0);
	return 0;
}

static int tear_down(void **state) {
	(void)state;
	return close(listener) || munmap(targets, 2 * sizeof *targets);
}

/* A process can run only one probe. */
static pid_t start_probe(raft_usec time_limit) {
	char fault[TLS_REASON_BYTES_MAX];
	pid_t pid;

	(void)fflush(NULL);
	pid = fork();
	assert_true(pid >= 0);
	if (pid > 0)
		return pid;
	leader_probe_run(&(struct leader_probe_config){.time_limit = time_limit}, &cluster, targets, 2, fault);
	exit(*fault ? EXIT_FAILURE : EXIT_SUCCESS);
}

static void await_probe(pid_t pid) {
	int status;

	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_int_equal(status, 0);
	assert_int_equal(targets[1].outcome, LEADER_PROBE_SILENT);
}

static void assert_leader(uint32_t leader, uint32_t group) {
	pid_t probe = start_probe(LONG_LIMIT_US);
	pthread_t thread;

	assert_int_equal(pthread_create(&thread, NULL, serve, NULL), 0);
	await_probe(probe);
	assert_int_equal(shutdown(listener, SHUT_RDWR), 0);
	assert_int_equal(pthread_join(thread, NULL), 0);
	assert_int_equal(targets[0].outcome, LEADER_PROBE_ANSWERED);
	assert_memory_equal(&targets[0].cluster, &cluster, sizeof cluster);
	assert_int_equal(targets[0].leader, leader);
	assert_int_equal(targets[0].group, group);
}

static void test_leader_probe__ends_despite_a_frozen_node_and_a_stalled_lookup(void **state) {
	(void)state;
	(void)snprintf(targets[1].address, sizeof targets[1].address, "stuck:1");
	await_probe(start_probe(SHORT_LIMIT_US));
	assert_int_equal(targets[0].outcome, LEADER_PROBE_SILENT);
	assert_string_equal(targets[0].reason, "timed out");
	assert_string_equal(targets[1].reason, "timed out");
}

static void test_leader_probe__ignores_a_leader_that_steps_down(void **state) {
	(void)state;
	first = reply_of(1, 1);
	last = reply_of(1, 0);
	assert_leader(0, 0);
}

static void test_leader_probe__ignores_a_named_leader_that_does_not_answer(void **state) {
	(void)state;
	first = reply_of(1, 2);
	proxied.status = LOCKD_UNREACHABLE;
	assert_leader(0, 0);
}

static void test_leader_probe__waits_for_an_election(void **state) {
	(void)state;
	first = reply_of(1, 0);
	last = reply_of(1, 1);
	assert_leader(1, 1);
}

static void test_leader_probe__reaches_the_leader_through_a_follower(void **state) {
	(void)state;
	first = reply_of(1, 2);
	proxied = reply_of(2, 2);
	assert_leader(2, 1);
}

static void test_leader_probe__believes_a_voter_that_cannot_proxy(void **state) {
	(void)state;
	first = reply_of(1, 2);
	first.passes = false;
	assert_leader(2, 1);
}

static void test_leader_probe__ignores_a_learner_that_cannot_proxy(void **state) {
	(void)state;
	first = reply_of(1, 2);
	first.passes = targets[0].voter = false;
	assert_leader(0, 0);
}

static void test_leader_probe__finds_the_leader_of_any_group(void **state) {
	Client__Group group = CLIENT__GROUP__INIT, *groups[] = {&group};

	(void)state;
	group.group = 3;
	group.leader = 1;
	first = reply_of(1, 0);
	first.groups = groups;
	first.n_groups = 1;
	assert_leader(1, 3);
}

#define TEST(name) cmocka_unit_test_setup_teardown(test_leader_probe__##name, set_up, tear_down)

int main(void) {
	const struct CMUnitTest tests[] = {
		TEST(ends_despite_a_frozen_node_and_a_stalled_lookup),
		TEST(ignores_a_leader_that_steps_down),
		TEST(ignores_a_named_leader_that_does_not_answer),
		TEST(waits_for_an_election),
		TEST(reaches_the_leader_through_a_follower),
		TEST(believes_a_voter_that_cannot_proxy),
		TEST(ignores_a_learner_that_cannot_proxy),
		TEST(finds_the_leader_of_any_group),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
