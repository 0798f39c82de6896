# SPDX-License-Identifier: Apache-2.0
# Tests of the packages in sdk/, beyond what the conformance suite covers.
lockd_test(lint.java full COMPUTES COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/java_lint.sh)
lockd_test(sdk.java_mock full WAITS TIMEOUT 300 COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/java_mock.sh)
integration_test(java_gateway full 300)
integration_test(java_readme full 300)
