/* SPDX-License-Identifier: Apache-2.0 */
/* The rows of gateway_limits[] in lockd-redis. */
#ifndef GATEWAYS_REDIS_PROTOCOL_USAGE_H
#define GATEWAYS_REDIS_PROTOCOL_USAGE_H

#include "gateways/base/limit.h"

enum usage { USAGE_CONNECTIONS, USAGE_SCRIPT_CACHE, USAGE_SLOW_SCRIPTS, USAGE_BUFFERS, USAGE_COUNT };

#endif
