/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/base/stop_signal.h"
#include "cli/base/signals.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

const struct stop_signal stop_signals[] = {
	{"TERM", SIGTERM}, {"INT", SIGINT},     {"QUIT", SIGQUIT}, {"HUP", SIGHUP},   {"USR1", SIGUSR1},
	{"USR2", SIGUSR2}, {"WINCH", SIGWINCH}, {"ABRT", SIGABRT}, {"KILL", SIGKILL}, {NULL, 0},
};

int stop_signal_parse(const char *text) {
	const char *name = strncasecmp(text, "SIG", strlen("SIG")) == 0 ? text + strlen("SIG") : text;
	char *end;
	long number = strtol(text, &end, 10);

	for (const struct stop_signal *row = stop_signals; row->name; row++)
		if (strcasecmp(name, row->name) == 0)
			return row->number;
	if (*text < '1' || *text > '9' || *end || number > SIGRTMAX)
		return 0;
	return number == SIGSTOP || number == SIGCONT || signal_stops((int)number) ? 0 : (int)number;
}
