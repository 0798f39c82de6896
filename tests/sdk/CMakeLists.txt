# SPDX-License-Identifier: Apache-2.0
# Tests of the packages in sdk/, beyond what the conformance suite covers.
foreach(language go java) # also for tests/conformance and tests/web
  lockd_test(sdk.build_${language} full PREPARES ${language}_programs
             COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/build_programs.sh ${PROJECT_BINARY_DIR} ${language})
endforeach()
lockd_test(lint.java full COMPUTES ON_CHANGE *.java sdk/java/checkstyle.xml tests/sdk/java_lint.sh
           COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/java_lint.sh)
integration_test(java_unit full)
integration_test(java_label full)
integration_test(java_gateway full WAITS)
integration_test(java_faults full WAITS)
integration_test(java_readme full)
integration_test(go full WAITS PROCESSORS 2 ARGS ${PROJECT_SOURCE_DIR})
integration_test(node full WAITS TIMED ARGS ${PROJECT_SOURCE_DIR} ${PROJECT_VERSION})
integration_test(python_http full WAITS)
integration_test(kinds full WAITS PROCESSORS 2)
set_tests_properties(sdk.kinds PROPERTIES FIXTURES_REQUIRED "go_programs;java_programs")
set_tests_properties(sdk.java_unit sdk.java_label sdk.java_gateway sdk.java_faults
                     PROPERTIES FIXTURES_REQUIRED java_programs)
set_tests_properties(sdk.go PROPERTIES FIXTURES_REQUIRED go_programs)
lockd_test(sdk.go_clock full COMPUTES COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/go_clock.sh ${PROJECT_SOURCE_DIR})
lockd_test(lint.go full COMPUTES COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/go_lint.sh ${PROJECT_SOURCE_DIR})
lockd_test(lint.typescript full COMPUTES
           ON_CHANGE *.ts sdk/node/*.js gateways/http/page/*.js tests/sdk/npm tests/sdk/node_types.sh
           COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/node_types.sh ${PROJECT_SOURCE_DIR})
