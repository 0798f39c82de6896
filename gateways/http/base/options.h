/* SPDX-License-Identifier: Apache-2.0 */
/* The command line of lockd-web. */
#ifndef GATEWAYS_HTTP_BASE_OPTIONS_H
#define GATEWAYS_HTTP_BASE_OPTIONS_H

#include "gateways/base/options.h"

enum { OPTIONS_HOSTS_MAX = 16 };

struct web_options {
	struct options common;
	const char *hosts[OPTIONS_HOSTS_MAX]; /* additional names accepted in the Host header */
	size_t n_hosts;
	int drain_ms;      /* 0: SIGTERM stops the gateway at once */
	bool allow_writes; /* allow anonymous writes from this host */
	bool tunnels;
	bool no_anonymous; /* overrides common.anonymous_local */
};

static inline const struct web_options *web_options_of(const struct options *common) {
	return (const struct web_options *)common;
}

#endif
