/* SPDX-License-Identifier: Apache-2.0 */
/* The signals that --signal accepts. */
#ifndef CLI_BASE_STOP_SIGNAL_H
#define CLI_BASE_STOP_SIGNAL_H

struct stop_signal {
	const char *name; /* without "SIG"; NULL ends the table */
	int number;
};

extern const struct stop_signal stop_signals[];

/* Parses "INT", "SIGINT", "int" or "2". Returns 0 for any other text, and for a signal that cannot end a process. */
int stop_signal_parse(const char *text);

#endif
