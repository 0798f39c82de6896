# SPDX-License-Identifier: Apache-2.0
# Tests of lockd-web against a real cluster, including its API against the OpenAPI description and the documentation.
add_executable(web-workload workload.c)
target_link_libraries(web-workload PRIVATE lockd-shared Threads::Threads)
target_compile_definitions(web-workload PRIVATE _GNU_SOURCE)

integration_test(api quick 180 WAITS NEEDS lockd-web ARGS ${PROJECT_SOURCE_DIR})
integration_test(http_manual full 90 ARGS ${PROJECT_SOURCE_DIR})
integration_test(page full 240 ARGS ${PROJECT_SOURCE_DIR})
integration_test(page_groups full 240 ARGS ${PROJECT_SOURCE_DIR})
integration_test(authentication full 90)
integration_test(reload full 90)
integration_test(default_ttl full 240)
integration_test(partial_lists full 240)
integration_test(overload_and_proxies full 240)
integration_test(https_certificates full 240 WAITS)
integration_test(lock_cache full 240 WAITS)
integration_test(unpolled_acquires full 240 WAITS)
integration_test(replaced_cluster full 240 WAITS)
integration_test(leases full 240)
# scripts/search.sh also runs election_examples.sh with Go and Java.
integration_test(election_examples full 240 WAITS ARGS ${PROJECT_SOURCE_DIR} node)
integration_test(failover full 240 WAITS ARGS ${PROJECT_SOURCE_DIR})
integration_test(election_haproxy full 240 WAITS ARGS ${PROJECT_SOURCE_DIR})
