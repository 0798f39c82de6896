/* SPDX-License-Identifier: Apache-2.0 */
/* Breaks the link between two of three sites (plan_site_of()), for their nodes and their programs, or leaves each
 * program only one node. Every program still reaches a node that reaches the leader, so P17 applies. */
#ifndef TESTS_SIM_SITE_LINKS_H
#define TESTS_SIM_SITE_LINKS_H

#include "tests/sim/faults/disturbance.h"

disturbance_function site_links_begin;

#endif
