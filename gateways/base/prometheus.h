/* SPDX-License-Identifier: Apache-2.0 */
/* Writes Prometheus's text format. */
#ifndef GATEWAYS_BASE_PROMETHEUS_H
#define GATEWAYS_BASE_PROMETHEUS_H

#include <stdio.h>

static inline void prometheus_begin(FILE *out, const char *name, const char *type, const char *help) {
	(void)fprintf(out, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

/* Writes a metric that has one series. */
static inline void prometheus_write(FILE *out, const char *name, const char *type, const char *help, double value) {
	prometheus_begin(out, name, type, help);
	(void)fprintf(out, "%s %.16g\n", name, value);
}

#endif
