# SPDX-License-Identifier: Apache-2.0
# lockd-sim: whole clusters of node_step() under virtual time, with faults, from one seed.
file(GLOB_RECURSE sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *.c)
list(REMOVE_ITEM sources disk/unbacked.c test_plan.c)
add_library(sim OBJECT ${sources})
target_include_directories(sim PUBLIC ${PROJECT_SOURCE_DIR})
# The core of the client library, and lockd_run(), without the rest of the driver.
set(driver ${PROJECT_SOURCE_DIR}/client-lib/src/driver)
add_library(sim-client STATIC $<TARGET_OBJECTS:lockd-core> ${driver}/canceller.c ${driver}/run.c)
target_compile_definitions(sim-client PRIVATE _GNU_SOURCE)
target_compile_options(sim-client PRIVATE -fexceptions)
target_include_directories(sim-client PUBLIC ${PROJECT_SOURCE_DIR}/client-lib/include PRIVATE ${LIBBSD_INCLUDE_DIRS})
target_link_libraries(sim-client PUBLIC api common-discovery PkgConfig::LIBMD)
target_link_libraries(sim PUBLIC invariants node sim-client)
target_link_options(sim INTERFACE -Wl,--wrap=state_new) # environment/next_version.c
add_executable(lockd-sim disk/unbacked.c)
target_link_libraries(lockd-sim PRIVATE sim)

add_executable(test-sim-plan test_plan.c plan.c switches.c util/prng.c)
target_include_directories(test-sim-plan PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(test-sim-plan PRIVATE node case-filter)
lockd_test(sim.plan quick COMPUTES COMMAND test-sim-plan)

lockd_test(sim.calls quick COMPUTES NEEDS sim
           COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/calls.sh ${PROJECT_SOURCE_DIR} $<TARGET_OBJECTS:sim>)

# ThreadSanitizer does not follow the fibers of the simulated programs.
if(LOCKD_SANITIZE MATCHES thread)
  set(sim_options --set programs=0)
endif()
function(seeds_test name tier seeds)
  lockd_test(sim.${name} ${tier} COMPUTES PROCESSORS 2
             COMMAND lockd-sim --seeds ${seeds} --jobs 2 ${sim_options} ${ARGN})
endfunction()
seeds_test(seeds quick 1..200)
# Few of those seeds make a holder wait before it reconnects. These small runs do.
if(NOT LOCKD_SANITIZE MATCHES thread)
  seeds_test(retention quick 1..12
             --set covered,silent_failures,programs=2,clients=0,groups=0,leases=0,handshake=0,spread)
  # Few of them use many cached, shared or inherited holds.
  seeds_test(holds quick 1..100 --seconds 5
             --set programs=2,busy_workers,handovers,clients=0,readers=0,leases=0,voters=3,rules_every=0)
endif()
# Sanitizers make a step ten times slower: fewer seeds there, and no mutants.
if(NOT LOCKD_SANITIZE)
  seeds_test(more_seeds full 201..1200)
  # In a short run, a rollback is more likely to meet the restart of all nodes that ends the faults.
  seeds_test(late_rollback full 1..600 --seconds 4
             --set unrestricted,programs=0,groups=0,old_copy_every,rules_every,first_admin)
  lockd_test(sim.rare_events full COMPUTES COMMAND lockd-sim --rare-events --seeds 1..5000)
  set(mutants ${PROJECT_SOURCE_DIR}/tests/mutants)
  lockd_test(sim.mutants_apply full COMPUTES COMMAND ${mutants}/apply.sh ${PROJECT_SOURCE_DIR})
  lockd_test(sim.mutants full COMPUTES PROCESSORS 2 ON_CHANGE tests/mutants/run.sh tests/sim/checkers
             COMMAND ${mutants}/run.sh --sample ${PROJECT_SOURCE_DIR} ${CMAKE_CURRENT_BINARY_DIR}/mutants)
endif()
