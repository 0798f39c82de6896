/* SPDX-License-Identifier: Apache-2.0 */
#include "error.h"

#include "common/discovery/lookup.h"

#include <nng/nng.h>

int error_of_lookup(int error) {
	return ERROR_LOOKUP - error;
}

const char *error_text(int error) {
	if (error == ERROR_UNTRIED)
		return "this machine has no IPv6 address other than loopback: use an IPv4 address";
	return error > ERROR_LOOKUP ? lookup_error_text(ERROR_LOOKUP - error) : nng_strerror(error);
}
