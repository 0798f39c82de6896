/* SPDX-License-Identifier: Apache-2.0 */
#include "hostname_wait.h"

#include "common/log/log.h"
#include "lockd/io/network/error.h"
#include "lockd/io/network/url.h"
#include "lockd/io/system/clock.h"

#include <arpa/inet.h>
#include <errno.h>
#include <signal.h>
#include <string.h>
#include <strings.h>

enum { RETRY_MS = 250 };

static bool has_host(const char *address, const char *host) {
	char other[LOOKUP_HOST_BYTES_MAX], port[URL_PORT_BYTES_MAX];

	return url_split(address, other, port) && strcasecmp(host, other) == 0;
}

static bool is_own_name(const struct config *config, const char *address) {
	char host[LOOKUP_HOST_BYTES_MAX], port[URL_PORT_BYTES_MAX];
	const struct config_peer *self = config_find_peer(config, config->node.node);
	struct in_addr number;

	if (*address == '[' || !url_split(address, host, port) || inet_pton(AF_INET, host, &number) == 1)
		return false;
	return self && (has_host(self->peer_address, host) || has_host(self->client_address, host));
}

/* Returns false if a stop signal interrupted the pause. SIGHUP stays pending for the running node. */
static bool pause_before_retry(void) {
	const struct timespec pause = {.tv_nsec = RETRY_MS * 1000000L};
	sigset_t stop;

	sigemptyset(&stop);
	sigaddset(&stop, SIGTERM);
	sigaddset(&stop, SIGINT);
	return sigtimedwait(&stop, NULL, &pause) < 0;
}

int hostname_wait_listen(const struct config *config, struct listener *listener, const char *address,
			 struct inbox *inbox) {
	const raft_usec deadline = clock_mono() + HOSTNAME_WAIT_S * 1000000ull;
	int logged = 0;

	for (;;) {
		int r = listener_open(listener, address, inbox);

		if ((r != NNG_EADDRINVAL && r <= ERROR_LOOKUP) || !is_own_name(config, address) ||
		    clock_mono() >= deadline)
			return r;
		if (r != logged)
			log_warning("waiting for this node's host name to resolve: address=%s reason=\"%s\" limit_s=%d",
				    address,
				    r == NNG_EADDRINVAL ? "the host name does not resolve to an address of this machine"
							: error_text(r),
				    HOSTNAME_WAIT_S);
		logged = r;
		if (!pause_before_retry())
			return -EINTR;
	}
}
