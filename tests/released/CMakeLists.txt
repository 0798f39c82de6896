# SPDX-License-Identifier: Apache-2.0
# Compatibility tests: data written by earlier releases still opens, and their programs work with the current ones.
# released.bash describes the fixture of the first release.
# These two programs have the same names as their binaries in the fixture.
add_executable(released-calls abi_client.c)
add_executable(released-work upgrade_workload.c)
foreach(program calls work)
  set_target_properties(released-${program} PROPERTIES OUTPUT_NAME ${program})
  target_link_libraries(released-${program} PRIVATE lockd-shared)
endforeach()
add_executable(replay resend_requests.c)
target_link_libraries(replay PRIVATE api)
add_executable(group-rule group_rule_tool.c)
target_link_libraries(group-rule PRIVATE api)

foreach(name data_directories backup programs upgrade groups_data)
  add_test(NAME released.${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${name}.sh ${PROJECT_BINARY_DIR})
  set_tests_properties(released.${name} PROPERTIES TIMEOUT 180 LABELS integration SKIP_RETURN_CODE 77)
endforeach()
