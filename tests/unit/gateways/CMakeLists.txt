# SPDX-License-Identifier: Apache-2.0
unit_test(web-election_feed test_election_feed.c LIBS web)
target_link_options(test-web-election_feed PRIVATE -Wl,--wrap=lockd_observe_with,--wrap=lockd_observe_stop)
unit_test(web-lock_cache test_lock_cache.c LIBS web)
target_link_options(test-web-lock_cache PRIVATE
  -Wl,--wrap=clock_gettime,--wrap=visibility_read,--wrap=lock_snapshot_read)
unit_test(web-lock_snapshot test_lock_snapshot.c LIBS web)
target_link_options(test-web-lock_snapshot PRIVATE -Wl,--wrap=lockd_look_next,--wrap=lockd_views_free)
unit_test(web-workers test_workers.c LIBS web)
unit_test(web-filter test_filter.c LIBS web)
unit_test(web-member_table test_member_table.c LIBS web)
target_link_options(test-web-member_table PRIVATE -Wl,--wrap=clock_gettime,--wrap=node_poller_reaches_cluster)
unit_test(web-session_cache test_session_cache.c LIBS web)
target_link_options(test-web-session_cache PRIVATE -Wl,--wrap=lockd_get_decision,--wrap=lockd_decision_free
  -Wl,--wrap=clock_gettime,--wrap=lockd_sessions_partial,--wrap=lockd_session_list_free)

# tests/mutants/run.sh finds a test's directory by the first word of its name.
unit_test(gateways-users test_users.c LIBS redis-gateway)
target_link_options(test-gateways-users PRIVATE -Wl,--wrap=text_file_read,--wrap=report)
unit_test(gateways-jwt test_jwt.c LIBS redis-gateway PkgConfig::CJOSE)
target_link_options(test-gateways-jwt PRIVATE -Wl,--wrap=text_file_read,--wrap=cjose_jws_verify)
unit_test(gateways-patterns test_patterns.c LIBS redis-gateway)
target_link_options(test-gateways-patterns PRIVATE -Wl,--wrap=report)
add_library(redis-command-harness OBJECT redis/commands/harness.c)
target_link_libraries(redis-command-harness PUBLIC redis-gateway PkgConfig::CMOCKA)
target_link_options(redis-command-harness INTERFACE -Wl,--wrap=clock_gettime)
foreach(name command multi read_commands sandbox scripts write_commands)
  unit_test(gateways-redis_${name} test_${name}.c LIBS redis-command-harness redis-gateway)
endforeach()
