/* SPDX-License-Identifier: Apache-2.0 */
/* Replaces the system's name resolver. "both" resolves to ::1, then 127.0.0.1. "pair" resolves to 127.0.0.2, then
 * 127.0.0.1. A lookup of a name that starts with "stuck" blocks until fake_resolver_release(), then returns 127.0.0.1.
 * Names that start with "dynamic" behave as set by fake_resolver_set().
 * Numeric addresses and names that contain a dot go to the real resolver. All other names are unknown. */
#ifndef TESTS_NET_FAKE_RESOLVER_H
#define TESTS_NET_FAKE_RESOLVER_H

/* Returns the number of lookups of "stuck" names since the last fake_resolver_hold(). */
unsigned fake_resolver_asked(void);
/* "dynamic" names resolve to `number`, which is static. With NULL they fail, and with "stuck" they block. */
void fake_resolver_set(const char *number);
void fake_resolver_hold(void);
void fake_resolver_release(void);

#endif
