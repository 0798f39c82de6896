/* SPDX-License-Identifier: Apache-2.0 */
/* Prints the assignment of slots to Raft groups, as a table or as JSON. */
#ifndef CLI_FORMAT_SLOT_TABLE_H
#define CLI_FORMAT_SLOT_TABLE_H

#include "cli/args/arguments.h"

/* Prints one row per group, or only that of the named lock's group. Returns 0 or an exit status. */
int slot_table_print(const struct lockd_layout *layout, const char *name, const struct arguments *arguments);

/* Reports the slots that could not be moved, with cause and remedy, and returns their number. NULL: all slots. */
size_t slot_table_report_hindered(const struct lockd_layout *layout, const struct slots *among, const char *verb);

#endif
