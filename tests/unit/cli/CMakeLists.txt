# SPDX-License-Identifier: Apache-2.0
# The complete lockctl, linked with a fake client library whose replies the test controls. The binary must be named
# lockctl, because `resign` checks the process name.
add_executable(lockctl-fake harness/fake_lockd.c harness/fake_lease.c)
target_link_libraries(lockctl-fake PRIVATE cli-main cli api)
target_compile_definitions(lockctl-fake PRIVATE _GNU_SOURCE)
set_target_properties(lockctl-fake PROPERTIES OUTPUT_NAME lockctl)

function(cli_test name)
  unit_test(cli-${name} test_${name}.c harness/pseudo_terminal.c harness/process.c harness/fake_lockd.c
    harness/fake_lease.c LIBS cli api PkgConfig::JANSSON)
  target_compile_definitions(test-cli-${name} PRIVATE
    _GNU_SOURCE LOCKCTL_PATH="$<TARGET_FILE:lockctl-fake>" SOURCE_DIR="${PROJECT_SOURCE_DIR}")
  add_dependencies(test-cli-${name} lockctl-fake)
endfunction()

foreach(name arguments child duration endpoints job_control ladder line_queue manual mistakes report table escape verb_backup verb_cluster verb_election verb_raft_groups verb_list verb_lock)
  cli_test(${name})
endforeach()

lockd_test(unit.cli-manual-conf quick COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/manual_conf.sh $<TARGET_FILE:lockd>
           ${PROJECT_SOURCE_DIR}/docs/man/lockd.conf.5.scd)
lockd_test(unit.cli-manual-margins quick NEEDS lockctl-fake COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/manual_margins.sh
           $<TARGET_FILE:lockctl-fake> ${PROJECT_SOURCE_DIR})

cli_test(help)
cli_test(switchover)
cli_test(wait_notice)
target_link_options(test-cli-wait_notice PRIVATE -Wl,--wrap=isatty,--wrap=lockd_look,--wrap=report)
cli_test(hold)
target_link_options(test-cli-hold PRIVATE -Wl,--wrap=lockd_hold_signal,--wrap=report_queue_start)

unit_test(cli-top test_top.c LIBS top cli lockd-client)
target_compile_definitions(test-cli-top PRIVATE _GNU_SOURCE)

unit_test(cli-process_sessions test_process_sessions.c ${PROJECT_SOURCE_DIR}/cli/singleton/cgroup.c
  ${PROJECT_SOURCE_DIR}/cli/singleton/process_sessions.c ${PROJECT_SOURCE_DIR}/common/system/files.c)
target_compile_definitions(test-cli-process_sessions PRIVATE _GNU_SOURCE)

unit_test(cli-environment_file test_environment_file.c ${PROJECT_SOURCE_DIR}/cli/setup/environment_file.c)

unit_test(cli-lease_keeper test_lease_keeper.c ${PROJECT_SOURCE_DIR}/cli/run/lease_keeper.c)
target_include_directories(test-cli-lease_keeper PRIVATE $<TARGET_PROPERTY:lockd-core,INTERFACE_INCLUDE_DIRECTORIES>)
target_compile_definitions(test-cli-lease_keeper PRIVATE _GNU_SOURCE)
