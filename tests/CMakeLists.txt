# SPDX-License-Identifier: Apache-2.0
# The tests fill arrays of bytes from strings of exactly their length.
add_compile_options($<$<COMPILE_LANGUAGE:C>:-Wno-unterminated-string-initialization>)

lockd_test(harness.scheduling full WAITS TIMEOUT 300 COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/harness/scheduling.sh)

add_subdirectory(unit)
add_subdirectory(sim)
add_subdirectory(fault)
add_subdirectory(fuzz)
add_subdirectory(scenarios)
add_subdirectory(models)
add_subdirectory(integration)
add_subdirectory(web)
add_subdirectory(redis)
add_subdirectory(gateways)
add_subdirectory(conformance)
add_subdirectory(sdk)
add_subdirectory(services)
add_subdirectory(retention)
add_subdirectory(containers)
add_subdirectory(released)
add_subdirectory(lint)
add_subdirectory(platforms)
