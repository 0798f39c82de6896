/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/base/log.h"
#include "common/report.h"
#include "gateways/base/program.h"

#include <stdarg.h>
#include <stdio.h>

static enum log_format log_format;

void gateway_log_start(enum log_format format) {
	log_format = format;
	log_init(LOG_LEVEL_INFO);
	log_set_format(format);
}

__attribute__((format(printf, 2, 0))) static void write_line(enum log_level level, const char *format,
							     va_list arguments) {
	const char *mark = log_format == LOG_FORMAT_PLAIN && level == LOG_LEVEL_WARNING ? "warning: " : "";
	char line[1024];

	(void)vsnprintf(line, sizeof line, format, arguments);
	if (log_format == LOG_FORMAT_JSON)
		log_line(level, "%s", line);
	else
		log_line(level, "%s: %s%s", program.name, mark, line);
}

void gateway_log(enum log_level level, const char *format, ...) {
	va_list arguments;

	va_start(arguments, format);
	write_line(level, format, arguments);
	va_end(arguments);
}

void gateway_log_pause(long long late_ms) {
	if (late_ms >= LOG_PAUSE_MS)
		gateway_log(LOG_LEVEL_INFO, LOG_PAUSE_FORMAT, late_ms);
}

void report(const char *format, ...) {
	va_list arguments;

	va_start(arguments, format);
	write_line(LOG_LEVEL_ERROR, format, arguments);
	va_end(arguments);
}
