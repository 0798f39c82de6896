/* SPDX-License-Identifier: Apache-2.0 */
/* The power fails at every point of a story, or the process alone dies there: whatever was acknowledged is there, what was under way
 * is there whole, or not at all, or in the one part that may come first; the folder is never refused. */
#ifndef TESTS_FAULT_CUTS_H
#define TESTS_FAULT_CUTS_H

#include "tests/fault/report.h"

/* One row per policy of a power cut, and one for the end of the process, which leaves the page cache. */
enum { CUTS_KILL = MEDIUM_POLICIES, CUTS_ROWS };
void cuts_try(const struct run *prepared, const struct selection *selection, struct report_row rows[CUTS_ROWS]);

#endif
