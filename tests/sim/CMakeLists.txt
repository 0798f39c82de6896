# SPDX-License-Identifier: Apache-2.0
# lockd-sim: whole clusters of node_step() under virtual time, with faults, from one seed.
file(GLOB_RECURSE sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *.c)
list(REMOVE_ITEM sources disk/unbacked.c)
add_library(sim OBJECT ${sources})
target_include_directories(sim PUBLIC ${PROJECT_SOURCE_DIR})
# The core of the client library, without its driver.
add_library(sim-client STATIC $<TARGET_OBJECTS:lockd-core>)
target_include_directories(sim-client INTERFACE ${PROJECT_SOURCE_DIR}/client-lib/include)
target_link_libraries(sim-client PUBLIC api lookup PkgConfig::LIBMD)
target_link_libraries(sim PUBLIC node sim-client)
add_executable(lockd-sim disk/unbacked.c)
target_link_libraries(lockd-sim PRIVATE sim)

# Sanitizers make a step ten times slower: fewer seeds there, and no mutants.
if(LOCKD_SANITIZE)
  set(sim_seeds 1..150)
else()
  set(sim_seeds 1..400)
endif()
function(seeds_test name tier seeds)
  lockd_test(sim.${name} ${tier} COMPUTES TIMEOUT 1500 PROCESSORS 2 COMMAND lockd-sim --seeds ${seeds} --jobs 2)
endfunction()
seeds_test(seeds quick ${sim_seeds})
# Clusters of several groups (plan.h).
seeds_test(groups full 1000000..1000059)
seeds_test(moves full 2000000..2000199)
seeds_test(copies full 3000000..3000099)
seeds_test(recovery full 4000000..4000199)
seeds_test(spares full 10000000..10000099)
seeds_test(switchovers full 14000000..14000099)
# ThreadSanitizer does not follow the fibers of the simulated programs.
if(NOT LOCKD_SANITIZE MATCHES thread)
  seeds_test(library quick 5000000..5000299)
  seeds_test(leases full 6000000..6000149)
  seeds_test(slow_faults full 7000000..7000079)
  seeds_test(slow_leader full 12000000..12000019)
  seeds_test(nowait full 8000000..8000149)
  seeds_test(once full 9000000..9000059)
  seeds_test(lease_modes full 13000000..13000059)
  seeds_test(settling quick 15000000..15000047)
  seeds_test(sites full 11000000..11000015)
endif()
if(NOT LOCKD_SANITIZE)
  lockd_test(sim.mutants full COMPUTES TIMEOUT 3000 PROCESSORS 2
             COMMAND ${PROJECT_SOURCE_DIR}/tests/mutants/run.sh --sample ${PROJECT_SOURCE_DIR}
                     ${CMAKE_CURRENT_BINARY_DIR}/mutants)
endif()
