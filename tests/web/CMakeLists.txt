# SPDX-License-Identifier: Apache-2.0
# Tests of lockd-web against a real cluster, including its API against the OpenAPI description and the documentation.
add_executable(web-workload workload.c)
target_link_libraries(web-workload PRIVATE lockd-shared Threads::Threads)
target_compile_definitions(web-workload PRIVATE _GNU_SOURCE)

add_test(NAME web.api COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/api.sh ${PROJECT_BINARY_DIR} ${PROJECT_SOURCE_DIR})
set_tests_properties(web.api PROPERTIES TIMEOUT 180 LABELS integration SKIP_RETURN_CODE 77)
add_test(NAME web.http_manual COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/http_manual.sh ${PROJECT_BINARY_DIR} ${PROJECT_SOURCE_DIR})
set_tests_properties(web.http_manual PROPERTIES TIMEOUT 90 LABELS integration SKIP_RETURN_CODE 77)
add_test(NAME web.page COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/page.sh ${PROJECT_BINARY_DIR} ${PROJECT_SOURCE_DIR})
add_test(NAME web.page_groups COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/page_groups.sh ${PROJECT_BINARY_DIR} ${PROJECT_SOURCE_DIR})
set_tests_properties(web.page web.page_groups PROPERTIES TIMEOUT 240 LABELS integration SKIP_RETURN_CODE 77)
add_test(NAME web.authentication COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/authentication.sh ${PROJECT_BINARY_DIR})
add_test(NAME web.reload COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/reload.sh ${PROJECT_BINARY_DIR})
set_tests_properties(web.authentication web.reload PROPERTIES TIMEOUT 90 LABELS integration)
foreach(name default_ttl partial_lists overload_and_proxies https_certificates lock_cache)
  add_test(NAME web.${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${name}.sh ${PROJECT_BINARY_DIR})
  set_tests_properties(web.${name} PROPERTIES TIMEOUT 240 LABELS integration)
endforeach()

add_test(NAME web.leases COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/leases.sh ${PROJECT_BINARY_DIR})
# scripts/search.sh also runs election_examples.sh with Go and Java.
add_test(NAME web.election_examples COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/election_examples.sh ${PROJECT_BINARY_DIR} ${PROJECT_SOURCE_DIR} node)
foreach(name failover election_haproxy)
  add_test(NAME web.${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${name}.sh ${PROJECT_BINARY_DIR} ${PROJECT_SOURCE_DIR})
endforeach()
set_tests_properties(web.leases web.election_examples web.failover web.election_haproxy PROPERTIES
  TIMEOUT 240 LABELS integration SKIP_RETURN_CODE 77)
