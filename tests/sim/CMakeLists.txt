# SPDX-License-Identifier: Apache-2.0
# lockd-sim: whole clusters of node_step() under virtual time, with faults, from one seed.
file(GLOB_RECURSE sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *.c)
list(REMOVE_ITEM sources disk/unbacked.c)
add_library(sim OBJECT ${sources})
target_include_directories(sim PUBLIC ${PROJECT_SOURCE_DIR})
# The core of the client library, without its driver.
add_library(sim-client STATIC $<TARGET_OBJECTS:lockd-core>)
target_include_directories(sim-client INTERFACE ${PROJECT_SOURCE_DIR}/client-lib/include)
target_link_libraries(sim-client PUBLIC api PkgConfig::LIBMD)
target_link_libraries(sim PUBLIC node sim-client)
add_executable(lockd-sim disk/unbacked.c)
target_link_libraries(lockd-sim PRIVATE sim)

# Sanitizers make a step ten times slower: fewer seeds there, and no mutants.
if(LOCKD_SANITIZE)
  set(sim_seeds 1..150)
else()
  set(sim_seeds 1..400)
endif()
add_test(NAME sim.seeds COMMAND lockd-sim --seeds ${sim_seeds} --jobs 2)
# Clusters of several groups (plan.h).
add_test(NAME sim.groups COMMAND lockd-sim --seeds 1000000..1000059 --jobs 2)
add_test(NAME sim.moves COMMAND lockd-sim --seeds 2000000..2000199 --jobs 2)
add_test(NAME sim.copies COMMAND lockd-sim --seeds 3000000..3000099 --jobs 2)
add_test(NAME sim.recovery COMMAND lockd-sim --seeds 4000000..4000199 --jobs 2)
# ThreadSanitizer does not follow the fibers of the simulated programs.
if(NOT LOCKD_SANITIZE MATCHES thread)
  add_test(NAME sim.library COMMAND lockd-sim --seeds 5000000..5000299 --jobs 2)
  add_test(NAME sim.leases COMMAND lockd-sim --seeds 6000000..6000149 --jobs 2)
  set_tests_properties(sim.library sim.leases PROPERTIES TIMEOUT 1500 PROCESSORS 2)
endif()
add_test(NAME sim.regressions COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/regressions.sh $<TARGET_FILE:lockd-sim>
         ${CMAKE_CURRENT_SOURCE_DIR}/seeds.txt)
set_tests_properties(sim.seeds sim.groups sim.moves sim.copies sim.recovery PROPERTIES TIMEOUT 1500 PROCESSORS 2)
set_tests_properties(sim.regressions PROPERTIES TIMEOUT 1500)
if(NOT LOCKD_SANITIZE)
  add_test(NAME sim.mutants COMMAND ${PROJECT_SOURCE_DIR}/tests/mutants/run.sh --sample ${PROJECT_SOURCE_DIR}
           ${CMAKE_CURRENT_BINARY_DIR}/mutants)
  set_tests_properties(sim.mutants PROPERTIES TIMEOUT 1500 PROCESSORS 2)
endif()
