/* SPDX-License-Identifier: Apache-2.0 */
/* The remedy for an IPv6 address that was written without brackets, for the error messages of all programs. */
#ifndef COMMON_NET_IPV6_HINT_H
#define COMMON_NET_IPV6_HINT_H

enum { IPV6_HINT_BYTES = 160 };

/* Examines addresses that are separated by commas or spaces. Writes "; put an IPv6 address in brackets:
 * [fd00::4]:7601" for the first one that lacks its brackets, or else an empty string. Returns `ret`. */
const char *ipv6_hint(const char *addresses, char ret[IPV6_HINT_BYTES]);

#endif
