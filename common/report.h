/* SPDX-License-Identifier: Apache-2.0 */
/* Exit statuses and error messages of lockctl and the gateways. */
#ifndef COMMON_REPORT_H
#define COMMON_REPORT_H

enum exit_status {
	EXIT_NOTHING = 1,       /* show, leader, resign: nobody holds it */
	EXIT_DEGRADED = 1,      /* health: the cluster serves, but has a problem; status: two clusters respond */
	EXIT_USAGE = 64,        /* sysexits: EX_USAGE */
	EXIT_DAMAGED = 65,      /* sysexits: EX_DATAERR */
	EXIT_UNREACHABLE = 69,  /* sysexits: EX_UNAVAILABLE */
	EXIT_OTHER = 70,        /* sysexits: EX_SOFTWARE */
	EXIT_NOT_ACQUIRED = 75, /* sysexits: EX_TEMPFAIL; members: not now */
	EXIT_DENIED = 77,       /* sysexits: EX_NOPERM */
	EXIT_LEASE_LOST = 79,   /* the first number behind those of sysexits */
	EXIT_NOT_EXECUTABLE = 126,
	EXIT_NOT_FOUND = 127,
	EXIT_SIGNALLED = 128, /* plus the number of the signal */
};

/* Each program defines this function. lockctl prints a line to standard error, and a gateway logs an error. */
void report(const char *format, ...) __attribute__((format(printf, 1, 2)));

#endif
