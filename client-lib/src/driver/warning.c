/* SPDX-License-Identifier: Apache-2.0 */
#include "api/log_quote.h"
#include "client-lib/src/base/driver.h"
#include "client-lib/src/base/text.h"

#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* Does not use the stream, whose lock another thread may hold while it is blocked. */
void lockd__driver_warn(const char *format, ...) {
	enum { WAIT_MS = 100, BYTES_MAX = 1024 };
	struct pollfd output = {.fd = STDERR_FILENO, .events = POLLOUT};
	char line[3 * BYTES_MAX]; /* with room for escapes */
	va_list arguments;
	size_t n;

	va_start(arguments, format);
	(void)vsnprintf(line, BYTES_MAX, format, arguments);
	va_end(arguments);
	n = log_escape(line, strlen(line));
	line[n - 1] = '\0'; /* the newline, or the end of a truncated line */
	lockd__text_make_printable(line);
	line[n - 1] = '\n';
	if (poll(&output, 1, WAIT_MS) > 0 && output.revents == POLLOUT)
		(void)!write(STDERR_FILENO, line, n);
}
