/* SPDX-License-Identifier: Apache-2.0 */
/* The additional names and the validity period that apply to all hosts, and therefore to a future one. Functions return
 * 0, or print an error and return an exit status. */
#ifndef CLI_CERT_SETUP_CLUSTER_CHOICES_H
#define CLI_CERT_SETUP_CLUSTER_CHOICES_H

#include "cli/cert/issuing.h"
#include "cli/cert/setup/host_list.h"

struct cluster_choices {
	struct hosts also;
	int days; /* 0: none */
};

/* A choice applies to all hosts if the history says so, or if there are several hosts and each has it. */
int cluster_choices_read(const struct authority *authority, const struct host_list *list, struct cluster_choices *ret);
/* Records the choices that differ from `before`. */
int cluster_choices_write(struct authority *authority, const struct cluster_choices *choices,
			  const struct cluster_choices *before);

#endif
