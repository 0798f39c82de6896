# SPDX-License-Identifier: Apache-2.0
# Compatibility tests: the data of every release opens, and the programs of the latest one work with the current ones.
# release.bash lists the releases.
add_executable(released-calls abi_client.c)
set_target_properties(released-calls PROPERTIES OUTPUT_NAME calls) # as in the archives
target_link_libraries(released-calls PRIVATE lockd-shared)
add_executable(replay resend_requests.c)
target_link_libraries(replay PRIVATE api)

add_executable(record-log record_log.c ../sim/disk/unbacked.c)
target_link_libraries(record-log PRIVATE sim)
target_link_options(record-log PRIVATE LINKER:--wrap=state_apply)

file(GLOB archives CONFIGURE_DEPENDS logs/*.tar.xz)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS release.bash ${archives})
foreach(archive ${archives})
  get_filename_component(version ${archive} NAME_WE)
  file(ARCHIVE_EXTRACT INPUT ${archive} DESTINATION ${CMAKE_CURRENT_BINARY_DIR}/logs/${version})
endforeach()
add_executable(test-logs test_logs.c)
target_include_directories(test-logs PRIVATE ${PROJECT_SOURCE_DIR})
target_compile_definitions(test-logs PRIVATE LOGS="${CMAKE_CURRENT_BINARY_DIR}/logs")
target_link_libraries(test-logs PRIVATE invariants state case-filter)
lockd_test(released.logs quick COMMAND test-logs)

integration_test(0.1.0/data quick WAITS NAME released.data_0.1.0 NEEDS replay)
integration_test(0.1.0/backup full NAME released.backup_0.1.0)
file(STRINGS release.bash rows REGEX "^\t\\[[0-9.-]+\\]=")
list(POP_FRONT rows)
foreach(row ${rows})
  string(REGEX MATCH "[0-9.-]+" version "${row}")
  integration_test(data full NAME released.data_${version} ARGS ${version})
endforeach()
integration_test(setup full WAITS)
integration_test(stored_swap full WAITS)

integration_test(upgrade full)
integration_test(programs full WAITS)
if(NOT LOCKD_SANITIZE) # A program without sanitizers cannot load the library.
  integration_test(preinst full NEEDS lockd-web lockd-redis)
  foreach(state plain tls setup setup_without_rules)
    integration_test(hosts full ALONE NAME released.hosts_${state} ARGS ${state}
                     ON_CHANGE debian systemd cli/setup lockd/server/config lockd/server/startup gateways/base
                               tests/released/release.bash commands:docs/OPERATIONS.md)
  endforeach()
  integration_test(symbols full)
endif()
