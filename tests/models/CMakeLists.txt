# SPDX-License-Identifier: Apache-2.0
# Protocol models, checked by exhaustive state search.
add_executable(model-moves lock.c move_commands.c main.c leader.c client.c search.c)
target_include_directories(model-moves PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(model-moves PRIVATE PkgConfig::XXHASH)
lockd_test(model.moves search COMPUTES
           COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/moves.sh $<TARGET_FILE:model-moves>)

set(leases ${CMAKE_CURRENT_SOURCE_DIR}/leases)
lockd_test(model.leases_sample full COMPUTES COMMAND ${leases}/check.sh sample)
lockd_test(model.leases full COMPUTES
           ON_CHANGE tests/models/leases raft/src lockd/state lockd/node client-lib/src/session client-lib/src/rpc
                     client-lib/src/base/clock.c cli/run/lease_keeper.c sdk/python/lockd/core/named_lease.py
           COMMAND ${leases}/check.sh all)
lockd_test(model.leases_can_fail full COMPUTES ON_CHANGE tests/models/leases/*.sh COMMAND ${leases}/test_check.sh)
