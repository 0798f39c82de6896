/* SPDX-License-Identifier: Apache-2.0 */
/* The log of a gateway, in the formats of lockd. report() logs an error. */
#ifndef GATEWAYS_BASE_LOG_H
#define GATEWAYS_BASE_LOG_H

#include "common/log/log.h"

/* Call before the first line, and while no other threads exist. A later call changes the format. */
void gateway_log_start(enum log_format format);

void gateway_log(enum log_level level, const char *format, ...) __attribute__((format(printf, 2, 3)));
void gateway_log_pause(long long late_ms);

#endif
