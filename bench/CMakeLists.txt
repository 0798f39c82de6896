# SPDX-License-Identifier: Apache-2.0
add_subdirectory(load)
add_subdirectory(counts)

# Tests the runner's statistics, tables, plots, run order and background load detection on synthetic data.
lockd_test(bench.runner search WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}
           COMMAND python3 -B -m unittest sidebyside/results/test_sample.py sidebyside/system/test_background_load.py)

lockd_test(bench.delay_relay search WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}
           ENVIRONMENT DELAY_RELAY=$<TARGET_FILE:delay-relay>
           COMMAND python3 -B -m unittest sidebyside/test_delay_relay.py)

lockd_test(bench.disturbances search WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}
           ENVIRONMENT SYNC_DELAY=$<TARGET_FILE:sync-delay>
           COMMAND python3 -B -m unittest sidebyside/test_disturbances.py)

if(NOT LOCKD_SANITIZE) # Python cannot load a library with sanitizers, and they slow the load too much.
  lockd_test(bench.forms search PROCESSORS 2 TIMEOUT 600 WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}
             ENVIRONMENT LOCKD_BUILD=${PROJECT_BINARY_DIR} COMMAND python3 -B -m sidebyside.test_forms)
  lockd_test(bench.mistakes search PROCESSORS 2 TIMEOUT 600 WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}
             ENVIRONMENT LOCKD_BUILD=${PROJECT_BINARY_DIR} COMMAND python3 -B -m sidebyside.test_mistakes)
  lockd_test(bench.fleet search TIMEOUT 600 WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}
             ENVIRONMENT LOCKD_BUILD=${PROJECT_BINARY_DIR} COMMAND python3 -B -m sidebyside.test_fleet)
  lockd_test(bench.http_fleet search TIMEOUT 600 WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}
             ENVIRONMENT LOCKD_BUILD=${PROJECT_BINARY_DIR} COMMAND python3 -B -m sidebyside.test_http_fleet)
endif()
