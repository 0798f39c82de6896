/* SPDX-License-Identifier: Apache-2.0 */
/* Counts the answered requests and measures their latency. All functions are thread-safe. */
#ifndef GATEWAYS_BASE_REQUEST_METRICS_H
#define GATEWAYS_BASE_REQUEST_METRICS_H

#include <stdint.h>
#include <stdio.h>

/* Returns the time in microseconds, for request_metrics_add(). */
int64_t request_metrics_now_us(void);
/* `request` is a route or a command, and must be a string constant. `code` is the result. Clients must not be able to
 * invent values of either, because each combination is a time series. */
void request_metrics_add(const char *request, const char *code, int64_t began_us);
void request_metrics_write(FILE *out);

#endif
