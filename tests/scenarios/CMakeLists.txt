# SPDX-License-Identifier: Apache-2.0
# Scenarios (runner/scenario.h) that each answer one design question. They are built into the simulator. Each scenario is a
# test whose output must match its file in golden/.
file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.c)
target_sources(sim PRIVATE ${sources})

file(GLOB golden CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}/golden golden/*.txt)
foreach(text ${golden})
  string(REGEX REPLACE "\\.txt$" "" name ${text})
  lockd_test(scenario.${name} quick COMPUTES
             COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/golden.sh check $<TARGET_FILE:lockd-sim> ${name})
endforeach()
# Every scenario has a golden text, and every golden text a scenario.
lockd_test(scenario.golden quick COMPUTES
           COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/golden.sh names $<TARGET_FILE:lockd-sim>)
