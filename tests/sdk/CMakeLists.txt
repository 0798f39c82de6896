# SPDX-License-Identifier: Apache-2.0
# Tests of the packages in sdk/, beyond what the conformance suite covers.
lockd_test(lint.java full COMPUTES COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/java_lint.sh)
lockd_test(sdk.java_mock full WAITS PROCESSORS 2 TIMEOUT 300 COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/java_mock.sh)
integration_test(java_gateway full)
integration_test(java_readme full)
integration_test(go full WAITS PROCESSORS 2 ARGS ${PROJECT_SOURCE_DIR})
integration_test(node full WAITS ARGS ${PROJECT_SOURCE_DIR} ${PROJECT_VERSION})
lockd_test(lint.go full COMPUTES
           COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/go_lint.sh ${PROJECT_BINARY_DIR} ${PROJECT_SOURCE_DIR})
lockd_test(lint.typescript full COMPUTES COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/node_types.sh ${PROJECT_SOURCE_DIR})
