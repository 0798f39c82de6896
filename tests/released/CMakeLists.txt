# SPDX-License-Identifier: Apache-2.0
# Compatibility tests: data written by earlier releases still opens, and their programs work with the current ones.
# release.bash lists the releases.
# These two programs have the same names as their binaries in the archives.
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

integration_test(0.1.0/data quick WAITS NAME released.data_0.1.0 NEEDS replay)
integration_test(0.1.0/backup full NAME released.backup_0.1.0)

# CI opens the data of every release. It runs the programs of the first release of each state machine version, of 0.6.0
# and of the latest release, and those of the others only after a change of their tests.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS release.bash)
file(STRINGS release.bash rows REGEX "^\t\\[[0-9.-]+\\]=")
list(GET rows -1 latest)
set(previous_machine)
foreach(row ${rows})
  string(REGEX MATCH "([0-9.-]+)\\]='[0-9a-f]+ ([0-9]+)'" _ "${row}")
  set(version ${CMAKE_MATCH_1})
  set(machine ${CMAKE_MATCH_2})
  set(options ARGS ${version})
  if(machine EQUAL previous_machine AND NOT version STREQUAL 0.6.0 AND NOT row STREQUAL latest)
    list(APPEND options ON_CHANGE tests/released/state.bash)
  endif()
  set(previous_machine ${machine})

  if(NOT version STREQUAL 0.1.0)
    integration_test(data full NAME released.data_${version} ARGS ${version})
  endif()
  if(NOT version MATCHES "^(0.1.0-2|0.2.0)$") # from_history.sh tests these
    integration_test(upgrade full NAME released.upgrade_${version} ${options})
    integration_test(programs full WAITS NAME released.programs_${version} ${options})
  endif()
  if(version VERSION_GREATER_EQUAL 0.4.0)
    integration_test(setup full WAITS NAME released.setup_${version} ${options})
    integration_test(swap_back full WAITS NAME released.swap_back_${version} ${options})
    if(NOT LOCKD_SANITIZE) # A program without sanitizers cannot load the library.
      integration_test(symbols full NAME released.symbols_${version} ARGS ${version})
    endif()
  endif()
endforeach()
integration_test(common_names full WAITS ARGS 0.7.0)
integration_test(recovery full WAITS ARGS 0.7.1)
integration_test(revocations full WAITS ARGS 0.4.0)
integration_test(spares full WAITS ARGS 0.3.0)
integration_test(superseded full WAITS ARGS 0.3.0)
integration_test(superseded_undo full WAITS ARGS 0.4.0)
foreach(release 0.1.0 0.4.0)
  integration_test(recover_live_cluster full WAITS NAME released.recover_live_cluster_${release} ARGS ${release})
endforeach()
