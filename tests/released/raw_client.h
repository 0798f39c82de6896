/* SPDX-License-Identifier: Apache-2.0 */
/* The client protocol on a blocking socket, without liblockd. A transport error ends the process with status 2. */
#ifndef TESTS_RELEASED_RAW_CLIENT_H
#define TESTS_RELEASED_RAW_CLIENT_H

#include "api/client.pb-c.h"
#include "api/frame.h"

#include <arpa/inet.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

enum { FRAME_BYTES_MAX = 4096 };

struct message {
	uint8_t bytes[FRAME_BYTES_MAX];
	size_t n;
};

static inline void give_up(const char *what) {
	perror(what);
	exit(2);
}

static inline int connect_to(const char *host, const char *port) {
	struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons((uint16_t)strtoul(port, NULL, 10))};
	int fd = socket(AF_INET, SOCK_STREAM, 0);

	if (fd < 0 || inet_pton(AF_INET, host, &address.sin_addr) != 1 ||
	    connect(fd, (struct sockaddr *)&address, sizeof address) < 0)
		give_up(host);
	return fd;
}

/* Reads the next frame of `type` and skips frames of other types. Returns false at the end of the input. */
static inline bool receive(int fd, uint8_t type, struct message *ret) {
	struct frame frame;
	size_t taken;

	do {
		ret->n = 0;
		while (frame_parse(FRAME_CLIENT, ret->bytes, ret->n, FRAME_BYTES_MAX, &frame, &taken) != 0) {
			if (ret->n == FRAME_BYTES_MAX || read(fd, ret->bytes + ret->n, 1) != 1)
				return false;
			ret->n++;
		}
	} while (frame.type != type);
	return true;
}

static inline void exchange(int node, const struct message *request, uint8_t type, struct message *ret) {
	if (write(node, request->bytes, request->n) != (ssize_t)request->n || !receive(node, type, ret))
		give_up("the node does not answer");
}

static inline void greet(int fd) {
	Client__Hello hello = CLIENT__HELLO__INIT;
	struct message message, reply;
	size_t n;

	hello.protocol_min = PROTOCOL_VERSION_MIN;
	hello.protocol_max = PROTOCOL_VERSION_MAX;
	hello.follows = true;
	n = client__hello__pack(&hello, message.bytes + FRAME_HEADER_BYTES);
	frame_seal(FRAME_CLIENT, FRAME_HELLO, 0, n, message.bytes);
	message.n = frame_bytes(FRAME_CLIENT, n);
	exchange(fd, &message, FRAME_HELLO_REPLY, &reply);
}

static inline Client__Reply *unpack(const struct message *message) {
	Client__Reply *reply;
	struct frame frame;
	size_t taken;

	if (frame_parse(FRAME_CLIENT, message->bytes, message->n, FRAME_BYTES_MAX, &frame, &taken) != 0)
		give_up("the answer is no frame");
	reply = client__reply__unpack(NULL, frame.body_bytes, frame.body);
	if (!reply)
		give_up("the answer is no reply");
	return reply;
}

#endif
