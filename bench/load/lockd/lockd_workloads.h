/* SPDX-License-Identifier: Apache-2.0 */
/* The workloads of load-lockd; bench/README.md says what each does and prints. */
#ifndef BENCH_LOAD_LOCKD_WORKLOADS_H
#define BENCH_LOAD_LOCKD_WORKLOADS_H

#include "bench/load/common/options.h"

void lockd_pairs(const struct options *options);
void lockd_handoff(const struct options *options);
void lockd_keepalive(const struct options *options);
void lockd_gap(const struct options *options);
void lockd_hold(const struct options *options);
void lockd_wait(const struct options *options);
void lockd_idle(const struct options *options);
void lockd_flood(const struct options *options);
void lockd_blocking_client(const struct options *options);
void lockd_kept(const struct options *options);
void lockd_recall(const struct options *options);
void lockd_holder(const struct options *options);
void lockd_probe(const struct options *options);
void lockd_steady(const struct options *options);
void lockd_watches(const struct options *options);
void lockd_observers(const struct options *options);
void lockd_lists(const struct options *options);
void lockd_histories(const struct options *options);
void lockd_reads(const struct options *options);
void lockd_leak(const struct options *options);
void lockd_cooldowns(const struct options *options);
void lockd_holders(const struct options *options);

#endif
