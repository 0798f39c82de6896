# SPDX-License-Identifier: Apache-2.0
# Scenarios (scenario.h) that each answer one design question. They are built into the simulator. Each scenario is a
# test whose output must match its file in golden/.
target_sources(sim PRIVATE
  ${CMAKE_CURRENT_SOURCE_DIR}/commit.c
  ${CMAKE_CURRENT_SOURCE_DIR}/corruption.c
  ${CMAKE_CURRENT_SOURCE_DIR}/disruption.c
  ${CMAKE_CURRENT_SOURCE_DIR}/election.c
  ${CMAKE_CURRENT_SOURCE_DIR}/fuzz.c
  ${CMAKE_CURRENT_SOURCE_DIR}/invariants.c
  ${CMAKE_CURRENT_SOURCE_DIR}/lease.c
  ${CMAKE_CURRENT_SOURCE_DIR}/membership.c
  ${CMAKE_CURRENT_SOURCE_DIR}/network.c
  ${CMAKE_CURRENT_SOURCE_DIR}/questions.c
  ${CMAKE_CURRENT_SOURCE_DIR}/replication.c
  ${CMAKE_CURRENT_SOURCE_DIR}/restart.c
  ${CMAKE_CURRENT_SOURCE_DIR}/scenario.c
  ${CMAKE_CURRENT_SOURCE_DIR}/service/compaction.c
  ${CMAKE_CURRENT_SOURCE_DIR}/service/controller.c
  ${CMAKE_CURRENT_SOURCE_DIR}/service/replication_factor.c
  ${CMAKE_CURRENT_SOURCE_DIR}/service/crash.c
  ${CMAKE_CURRENT_SOURCE_DIR}/service/distance.c
  ${CMAKE_CURRENT_SOURCE_DIR}/service/split_brain_checker.c
  ${CMAKE_CURRENT_SOURCE_DIR}/service/group_recovery.c
  ${CMAKE_CURRENT_SOURCE_DIR}/service/leaders.c
  ${CMAKE_CURRENT_SOURCE_DIR}/service/load.c
  ${CMAKE_CURRENT_SOURCE_DIR}/service/moves.c
  ${CMAKE_CURRENT_SOURCE_DIR}/service/program.c
  ${CMAKE_CURRENT_SOURCE_DIR}/service/reads.c
  ${CMAKE_CURRENT_SOURCE_DIR}/service/repair.c
  ${CMAKE_CURRENT_SOURCE_DIR}/service/slots_harness.c
  ${CMAKE_CURRENT_SOURCE_DIR}/service/leader_churn.c
  ${CMAKE_CURRENT_SOURCE_DIR}/service/world.c
  ${CMAKE_CURRENT_SOURCE_DIR}/stage.c
  ${CMAKE_CURRENT_SOURCE_DIR}/story.c
  ${CMAKE_CURRENT_SOURCE_DIR}/telling.c)

file(GLOB golden CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}/golden golden/*.txt)
foreach(text ${golden})
  string(REGEX REPLACE "\\.txt$" "" name ${text})
  add_test(NAME scenario.${name}
           COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/golden.sh check $<TARGET_FILE:lockd-sim> ${name})
endforeach()
# Every scenario has a golden text, and every golden text a scenario.
add_test(NAME scenario.golden COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/golden.sh names $<TARGET_FILE:lockd-sim>)
