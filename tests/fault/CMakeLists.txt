# SPDX-License-Identifier: Apache-2.0
# An in-memory disk (memory_disk/medium.h). In a program that links it, SQLite and the calls in memory_disk/calls.list can access mounted media.
file(STRINGS memory_disk/calls.list calls REGEX "^[^#]")
list(TRANSFORM calls PREPEND "-Wl,--wrap=")
add_library(medium STATIC memory_disk/calls.c memory_disk/content.c memory_disk/cut.c memory_disk/harm.c
  memory_disk/medium.c memory_disk/mount.c memory_disk/names.c memory_disk/vfs.c
  ${PROJECT_SOURCE_DIR}/tests/sim/util/prng.c)
target_include_directories(medium PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(medium PUBLIC PkgConfig::SQLITE PkgConfig::XXHASH)
target_compile_definitions(medium PRIVATE _GNU_SOURCE)
target_link_options(medium INTERFACE ${calls})
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS memory_disk/calls.list)

# lockd-fault: the real store on that disk.
add_executable(lockd-fault fault_sweeps/cuts.c fault_sweeps/damage.c fault_sweeps/errors.c oracle/judge.c
  oracle/ledger.c main.c report.c workloads/run.c workloads/stories.c)
target_include_directories(lockd-fault PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(lockd-fault PRIVATE store medium PkgConfig::XXHASH)
target_compile_definitions(lockd-fault PRIVATE _GNU_SOURCE)
lockd_test(fault.sample full COMPUTES COMMAND lockd-fault --sample --stride 67)

# Checks that the store makes the same calls on that disk and on a real one.
add_executable(same-calls memory_disk/same_calls.c oracle/ledger.c)
target_link_libraries(same-calls PRIVATE store medium)
lockd_test(fault.same_calls full COMPUTES
           COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/memory_disk/same_calls.sh $<TARGET_FILE:same-calls>)

# lockd-sim-store: the simulator with the real store backing each simulated disk. The store's node_restore_*() calls go
# through feed.c.
add_executable(lockd-sim-store sim_with_real_store/backing.c sim_with_real_store/feed.c sim_with_real_store/scene.c)
target_include_directories(lockd-sim-store PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(lockd-sim-store PRIVATE sim store medium node PkgConfig::XXHASH)
foreach(piece identity hard header row base entry)
  target_link_options(lockd-sim-store PRIVATE -Wl,--wrap=node_restore_${piece})
endforeach()

# Sanitizers add symbols of their own, so only plain builds are checked.
if(NOT LOCKD_SANITIZE)
  lockd_test(fault.calls quick COMPUTES COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/memory_disk/calls.sh
    ${CMAKE_CURRENT_SOURCE_DIR}/memory_disk/calls.list
           $<TARGET_FILE:store> $<TARGET_FILE:api> $<TARGET_FILE:node>)
endif()

add_executable(test-fault-medium memory_disk/test_medium.c)
target_link_libraries(test-fault-medium PRIVATE medium case-filter)
target_compile_definitions(test-fault-medium PRIVATE _GNU_SOURCE)
lockd_test(fault.medium full COMPUTES COMMAND test-fault-medium)

# A power failure is simulated at every node crash, and at a random 1 in 50 fault points in the store's calls.
if(LOCKD_SANITIZE)
  set(cluster_seeds 1..20)
else()
  set(cluster_seeds 1..40)
endif()
lockd_test(fault.cluster full COMPUTES PROCESSORS 2
           COMMAND lockd-sim-store --seeds ${cluster_seeds} --points 50 --jobs 2)
lockd_test(fault.same_world full COMPUTES COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/sim_with_real_store/same_world.sh
           $<TARGET_FILE:lockd-sim> $<TARGET_FILE:lockd-sim-store> 2 3 5 8 1000001)
