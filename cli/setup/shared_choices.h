/* SPDX-License-Identifier: Apache-2.0 */
/* A CA directory of 0.4.0 has no record of the choices for all hosts. If it has several hosts, the names and the validity
 * period that all of them have count as such choices. */
#ifndef CLI_SETUP_SHARED_CHOICES_H
#define CLI_SETUP_SHARED_CHOICES_H

#include "cli/cert/issuing.h"
#include "cli/setup/host_list.h"

/* Gets those that the history does not explain. Returns 0, or prints an error and returns an exit status. */
int shared_choices_find(const struct authority *authority, const struct host_list *list, struct issuing_choices *ret);

#endif
