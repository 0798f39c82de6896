/* SPDX-License-Identifier: Apache-2.0 */
/* The event loop of lockd-redis: the listening socket, signals, periodic work and the callbacks of the library. */
#ifndef GATEWAYS_REDIS_SERVER_H
#define GATEWAYS_REDIS_SERVER_H

#include "gateways/base/options.h"

#include <signal.h>

/* Serves until SIGTERM or SIGINT. `options` is the first member of a struct redis_options. Returns the exit status. */
int server_run(const struct options *options, const sigset_t *signals);

#endif
