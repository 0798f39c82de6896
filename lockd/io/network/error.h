/* SPDX-License-Identifier: Apache-2.0 */
/* Error codes for an address that could not be used: nng's own errors, and errors that occur before nng is called. */
#ifndef LOCKD_IO_NETWORK_ERROR_H
#define LOCKD_IO_NETWORK_ERROR_H

/* These values are greater than all of nng's error codes. */
enum {
	ERROR_UNTRIED = 0x40000000, /* nng cannot use an address on this machine, although other programs can */
	ERROR_LOOKUP,
};

/* Converts a getaddrinfo() error, which is negative, to an error code. */
int error_of_lookup(int error);

/* Returns a static, human-readable description. */
const char *error_text(int error);

#endif
