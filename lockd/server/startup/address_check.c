/* SPDX-License-Identifier: Apache-2.0 */
#include "address_check.h"

#include "common/log/log.h"
#include "common/net/address.h"
#include "lockd/io/network/error.h"

#include <nng/nng.h>
#include <string.h>

int address_check_peer_lines(const struct config *config, struct loop_error *error) {
	for (const struct config_peer *peer = config->peers; peer < config->peers + config->n_peers; peer++) {
		bool is_peer_address = address_is_wildcard(peer->peer_address);

		if (!is_peer_address && !address_is_wildcard(peer->client_address))
			continue;
		return loop_fail(error,
				 "the peer line of node %u advertises %s, a wildcard address to which other hosts "
				 "cannot connect. Use the node's IP address or host name instead. To listen on all "
				 "interfaces, put the wildcard address in %s",
				 peer->node, is_peer_address ? peer->peer_address : peer->client_address,
				 is_peer_address ? "listen-peer" : "listen-client");
	}
	return 0;
}

int address_check_advertised(const struct config *config, const struct node *node, struct loop_error *error) {
	struct node_member member;

	if (address_check_peer_lines(config, error) < 0) {
		if (node_is_blank(node) && config->n_peers > 1)
			return -1;
		log_warning("%s", error->text);
	}
	for (size_t i = 0; node_get_member(node, i, &member); i++) {
		if (member.node != config->node.node || !member.peer_address ||
		    !address_is_wildcard(member.peer_address))
			continue;
		log_warning(
			"new nodes cannot connect to this node, because its address in the member list is a wildcard; "
			"run 'lockctl cluster address %u --peer-address HOST:PORT --client-address HOST:PORT': address=%s",
			member.node, member.peer_address);
	}
	return 0;
}

static bool is_listed_twice(const struct config *config, const char *address) {
	const char *const addresses[] = {config->listen_peer, config->listen_client, config->listen_metrics};
	unsigned n = 0;

	for (size_t i = 0; i < sizeof addresses / sizeof *addresses; i++)
		n += strcmp(addresses[i], address) == 0;
	return n > 1;
}

const char *address_check_remedy(const struct config *config, const char *address, int error) {
	if (address[0] == '/')
		return error == NNG_EADDRINUSE ? "stop the process that uses the socket, or choose another path"
					       : "specify a path in an existing, writable directory";
	if (error == NNG_EADDRINUSE && is_listed_twice(config, address))
		return "this node is configured to use the address twice: give peers, clients and metrics different ports";
	if (error == NNG_EADDRINUSE)
		return "stop the process that uses the port, or choose another port";
	if (error == NNG_EPERM)
		return "choose a port above 1023, or grant the capability CAP_NET_BIND_SERVICE";
	if (error == NNG_EADDRINVAL)
		return "no interface of this machine has this address: check the node ID and its peer line, or listen "
		       "on a local address if the node is behind NAT";
	return error > ERROR_LOOKUP ? "correct the host name, or use an IP address"
				    : "specify a local address as host:port";
}
