/* SPDX-License-Identifier: Apache-2.0 */
/* Names as a test wants them, in place of the system's: "both" is ::1, then 127.0.0.1; whoever asks for a name that begins
 * with "stuck" waits until names_release(), and gets 127.0.0.1; nobody knows any other. Numbers are numbers.
 * "pair" is 127.0.0.2, then 127.0.0.1. */
#ifndef TESTS_NET_FAKE_RESOLVER_H
#define TESTS_NET_FAKE_RESOLVER_H

/* How often a name has been asked for since the last names_hold(). */
unsigned names_asked(void);
void names_hold(void);
void names_release(void);

#endif
