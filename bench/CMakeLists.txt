# SPDX-License-Identifier: Apache-2.0
add_subdirectory(load)
add_subdirectory(counts)

# Tests the runner's statistics, tables, plots, run order and background load detection on synthetic data.
add_test(NAME bench.runner COMMAND python3 -B -m unittest sidebyside/results/test_sample.py
  sidebyside/system/test_background_load.py
         WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})

add_test(NAME bench.delay_relay COMMAND python3 -B -m unittest sidebyside/test_delay_relay.py
         WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
set_tests_properties(bench.delay_relay PROPERTIES ENVIRONMENT DELAY_RELAY=$<TARGET_FILE:delay-relay>)
