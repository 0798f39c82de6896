# SPDX-License-Identifier: Apache-2.0
unit_test(web-election_feed test_election_feed.c LIBS web)
target_link_options(test-web-election_feed PRIVATE -Wl,--wrap=lockd_observe_with,--wrap=lockd_observe_stop)
unit_test(web-lock_cache test_lock_cache.c LIBS web)
target_link_options(test-web-lock_cache PRIVATE
  -Wl,--wrap=clock_gettime,--wrap=visibility_read,--wrap=lock_snapshot_read)
unit_test(web-workers test_workers.c LIBS web)

# tests/mutants/run.sh finds a test's directory by the first word of its name.
add_library(redis-command-harness OBJECT redis/commands/harness.c)
target_link_libraries(redis-command-harness PUBLIC redis-gateway PkgConfig::CMOCKA)
target_link_options(redis-command-harness INTERFACE -Wl,--wrap=clock_gettime)
foreach(name command multi read_commands sandbox scripts write_commands)
  unit_test(gateways-redis_${name} test_${name}.c LIBS redis-command-harness redis-gateway)
endforeach()
