/* SPDX-License-Identifier: Apache-2.0 */
/* The swaps of a voter and a spare that are still in effect, and the warnings about them (ADR 52). */
#ifndef COMMON_VIEWS_SWAPS_H
#define COMMON_VIEWS_SWAPS_H

#include "common/views/warnings.h"

#include <lockd/admin.h>

/* Adds a warning for each voter that a spare has replaced. `view` is the row with the most current members. */
void swaps_warn(const struct lockd_node_list *list, const struct lockd_node_info *view, struct warnings *warnings);

/* Adds a warning for each swap that the changes make permanent, with the commands that undo it. `view` shows the
 * members before the changes. */
void swaps_warn_of_change(const struct lockd_node_list *list, const struct lockd_node_info *view,
			  const struct lockd_member_change *changes, size_t n, struct warnings *warnings);

#endif
