/* SPDX-License-Identifier: Apache-2.0 */
#include "announced_address.h"

#include "common/net/address.h"
#include "lockd/io/network/url.h"

#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static bool is_local(const struct lookup_address *address) {
	const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_STREAM};
	struct addrinfo *found;
	bool local;
	int fd;

	if (getaddrinfo(address->number, NULL, &hints, &found) != 0)
		return false;
	fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
	local = fd >= 0 && bind(fd, found->ai_addr, found->ai_addrlen) == 0;
	if (fd >= 0)
		(void)close(fd);
	freeaddrinfo(found);
	return local;
}

void announced_address_find_own(const char *peer_address, struct lookup_address *ret) {
	char host[LOOKUP_HOST_BYTES_MAX], port[URL_PORT_BYTES_MAX];
	struct lookup_answer answer;

	*ret = (struct lookup_address){0};
	if (!url_split(peer_address, host, port))
		return;
	lookup_wait(host, ANNOUNCED_LOOKUP_S, &answer);
	for (const struct lookup_address *address = answer.addresses; address < answer.addresses + answer.n;
	     address++) {
		/* A numeric host needs no announcement, and an interface name means nothing on another machine. */
		if (strcmp(address->number, host) != 0 && !strchr(address->number, '%') && is_local(address)) {
			*ret = *address;
			return;
		}
	}
}

const struct address_hint *announced_address_hint(const struct announced_address *announced, const char *peer_address) {
	return announced->hint.address.number[0] && strcmp(announced->peer_address, peer_address) == 0
		       ? &announced->hint
		       : NULL;
}

static bool take(struct announced_address *announced, const char *peer_address, struct lookup_address address,
		 const char *remote) {
	/* Many systems map their own name to a loopback address, which would lead to the wrong machine here. */
	if (address_is_loopback(address.number) && !address_is_loopback(remote))
		address = (struct lookup_address){0};
	if (strcmp(address.number, announced->hint.address.number) == 0 &&
	    strcmp(peer_address, announced->peer_address) == 0)
		return false;
	snprintf(announced->peer_address, sizeof announced->peer_address, "%s", peer_address);
	announced->hint = (struct address_hint){.address = address};
	return address.number[0] != '\0';
}

bool announced_address_on_inbound(struct announced_address *announced, const struct hello *hello, const char *remote) {
	announced->inbound_ended_at = 0;
	return !announced->may_be_running && take(announced, hello->peer_address, hello->resolved_address, remote);
}

void announced_address_on_outbound(struct announced_address *announced, const struct hello *hello, const char *remote) {
	announced->inbound_ended_at = 0;
	announced->may_be_running = false;
	(void)take(announced, hello->peer_address, hello->resolved_address, remote);
}

bool announced_address_on_relay(struct announced_address *announced, const char *peer_address,
				const struct lookup_address *address, const char *remote) {
	return !announced->may_be_running && take(announced, peer_address, *address, remote);
}

void announced_address_on_failed_handshake(struct announced_address *announced, bool was_first) {
	announced->hint.first = !was_first;
}

void announced_address_on_inbound_end(struct announced_address *announced, raft_usec now) {
	announced->inbound_ended_at = now;
}

void announced_address_on_outbound_end(struct announced_address *announced, raft_usec now) {
	if (announced->inbound_ended_at != 0 && now - announced->inbound_ended_at > ANNOUNCED_EXIT_MS * 1000)
		announced->may_be_running = true;
}

void announced_address_on_failed_probe(struct announced_address *announced) {
	announced->may_be_running = true;
}
