/* SPDX-License-Identifier: Apache-2.0 */
/* Error codes for an address that could not be used: nng's own errors, and errors that occur before nng is called. */
#ifndef NET_ERROR_H
#define NET_ERROR_H

/* Above all errors of nng. */
enum {
	ERROR_UNTRIED = 0x40000000, /* an address is left that nng cannot use on this machine, where others can */
	ERROR_LOOKUP,
};

/* An error of getaddrinfo(), which is negative. */
int error_of_lookup(int error);

/* For people. Static. */
const char *error_text(int error);

#endif
