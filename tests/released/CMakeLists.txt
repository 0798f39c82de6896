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

integration_test(data_directories quick WAITS NEEDS replay)
foreach(name backup programs upgrade groups_data)
  integration_test(${name} full)
endforeach()
set(latest 3e22e30)
foreach(release 026181a ${latest})
  integration_test(leases_data full NAME released.data_${release} ARGS ${release})
endforeach()
integration_test(leases_upgrade full NAME released.upgrade_${latest} ARGS ${latest})
integration_test(spares full WAITS NAME released.spares ARGS 3e22e30)
integration_test(leases_programs full NAME released.programs_${latest} ARGS ${latest})
integration_test(superseded full WAITS ARGS ${latest})
