/* SPDX-License-Identifier: Apache-2.0 */
/* Checks of the private data structures of the Raft core and the state machine, for the tests and the simulator. */
#ifndef TESTS_INVARIANTS_H
#define TESTS_INVARIANTS_H

#include "raft/include/raft/raft.h"

struct raft__progress;
struct raft__saves;
struct raft__trail;
struct state;

/* These call raft_panic() if an invariant is broken. They are cheap enough for every step of a simulation. */
void raft_check(const struct raft *raft);
void raft_check_progress(const struct raft__progress *progress, const struct raft_limits *limits, raft_index base,
			 raft_index last);
void raft_check_saves(const struct raft__saves *saves, raft_index last);
void raft_check_trail(const struct raft__trail *trail);

/* Asserts the conditions of lockd/state/README.md, by walking all rows. */
void state_check(const struct state *state);

#endif
