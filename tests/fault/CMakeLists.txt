# SPDX-License-Identifier: Apache-2.0
# An in-memory disk (medium.h). In a program that links it, SQLite and the calls in calls.list can access mounted media.
file(STRINGS calls.list calls REGEX "^[^#]")
list(TRANSFORM calls PREPEND "-Wl,--wrap=")
add_library(medium STATIC calls.c content.c cut.c harm.c medium.c mount.c names.c vfs.c ${PROJECT_SOURCE_DIR}/tests/sim/prng.c)
target_include_directories(medium PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(medium PUBLIC PkgConfig::SQLITE PkgConfig::XXHASH)
target_compile_definitions(medium PRIVATE _GNU_SOURCE)
target_link_options(medium INTERFACE ${calls})
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS calls.list)

# lockd-fault: the real store on that disk.
add_executable(lockd-fault cuts.c damage.c errors.c judge.c ledger.c main.c report.c run.c stories.c)
target_include_directories(lockd-fault PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(lockd-fault PRIVATE store medium PkgConfig::XXHASH)
target_compile_definitions(lockd-fault PRIVATE _GNU_SOURCE)
add_test(NAME fault.sample COMMAND lockd-fault --sample)
set_tests_properties(fault.sample PROPERTIES TIMEOUT 1500)

# Checks that the store makes the same calls on that disk and on a real one.
add_executable(same-calls same_calls.c ledger.c)
target_link_libraries(same-calls PRIVATE store medium)
add_test(NAME fault.same_calls COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/same_calls.sh $<TARGET_FILE:same-calls>)
set_tests_properties(fault.same_calls PROPERTIES SKIP_RETURN_CODE 77)

# lockd-sim-store: the simulator with the real store backing each simulated disk. The store's node_restore_*() calls go
# through feed.c.
add_executable(lockd-sim-store backing.c feed.c scene.c)
target_include_directories(lockd-sim-store PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(lockd-sim-store PRIVATE sim store medium node PkgConfig::XXHASH)
foreach(piece identity hard header row base entry)
  target_link_options(lockd-sim-store PRIVATE -Wl,--wrap=node_restore_${piece})
endforeach()

# Sanitizers add symbols of their own, so only plain builds are checked.
if(NOT LOCKD_SANITIZE)
  add_test(NAME fault.calls COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/calls.sh ${CMAKE_CURRENT_SOURCE_DIR}/calls.list
           $<TARGET_FILE:store> $<TARGET_FILE:api> $<TARGET_FILE:node>)
endif()

add_executable(test-fault-medium test_medium.c)
target_link_libraries(test-fault-medium PRIVATE medium PkgConfig::CMOCKA)
target_compile_definitions(test-fault-medium PRIVATE _GNU_SOURCE)
add_test(NAME fault.medium COMMAND test-fault-medium)

# A power failure is simulated at every node crash, and at a random 1 in 50 fault points in the store's calls.
if(LOCKD_SANITIZE)
  set(cluster_seeds 111..130)
else()
  set(cluster_seeds 141..180)
endif()
add_test(NAME fault.cluster COMMAND lockd-sim-store --seeds ${cluster_seeds} --points 50 --jobs 2)
add_test(NAME fault.same_world COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/same_world.sh $<TARGET_FILE:lockd-sim>
         $<TARGET_FILE:lockd-sim-store> 2 3 5 8 1000001)
set_tests_properties(fault.cluster PROPERTIES TIMEOUT 1500 PROCESSORS 2)
