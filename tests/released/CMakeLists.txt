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
foreach(version 0.1.0-2 0.2.0 0.3.0 0.4.0 0.5.0 0.6.0 0.6.1 0.6.2 0.6.3 0.6.4 0.7.0)
  integration_test(data full NAME released.data_${version} ARGS ${version})
endforeach()
foreach(version 0.1.0 0.3.0 0.4.0 0.5.0 0.6.0 0.6.1 0.6.2 0.6.3 0.6.4 0.7.0) # from_history.sh tests the others
  integration_test(upgrade full NAME released.upgrade_${version} ARGS ${version})
  integration_test(programs full WAITS NAME released.programs_${version} ARGS ${version})
endforeach()
foreach(version 0.4.0 0.5.0 0.6.0 0.6.1 0.6.2 0.6.3 0.6.4 0.7.0)
  integration_test(setup full WAITS NAME released.setup_${version} ARGS ${version})
  integration_test(swap_back full WAITS NAME released.swap_back_${version} ARGS ${version})
  if(NOT LOCKD_SANITIZE) # A program without sanitizers cannot load the library.
    integration_test(symbols full NAME released.symbols_${version} ARGS ${version})
  endif()
endforeach()
integration_test(common_names full WAITS ARGS 0.7.0)
integration_test(revocations full WAITS ARGS 0.4.0)
integration_test(spares full WAITS ARGS 0.3.0)
integration_test(superseded full WAITS ARGS 0.3.0)
integration_test(superseded_undo full WAITS ARGS 0.4.0)
foreach(release 0.1.0 0.4.0)
  integration_test(recover_live_cluster full WAITS NAME released.recover_live_cluster_${release} ARGS ${release})
endforeach()
