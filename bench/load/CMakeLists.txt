# SPDX-License-Identifier: Apache-2.0
# Load generators. Those for lockd are always available. The generator for another service requires its client library
# (bench/packages.sh).
add_library(load-parts STATIC common/blocking_client.c common/latency.c common/options.c common/report.c)
target_include_directories(load-parts PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(load-parts PUBLIC m)

add_executable(load-lockd
  lockd/lockd.c lockd/lockd_fleet.c lockd/lockd_flood.c lockd/lockd_gap.c lockd/lockd_handoff.c lockd/lockd_hold.c
  lockd/lockd_keepalive.c lockd/lockd_mistakes.c lockd/lockd_pairs.c lockd/lockd_steady.c
  lockd/lockd_blocking_client.c lockd/lockd_cached.c lockd/lockd_disturbed.c lockd/lockd_holders.c lockd/scrape.c)
target_link_libraries(load-lockd PRIVATE load-parts lockd-shared Threads::Threads ${CMAKE_DL_LIBS})
# bench --compare selects another liblockd with LD_LIBRARY_PATH, which overrides DT_RUNPATH but not DT_RPATH.
target_link_options(load-lockd PRIVATE LINKER:--enable-new-dtags)
target_compile_definitions(load-lockd PRIVATE _GNU_SOURCE)

add_executable(load-forms forms/forms.c)
target_link_libraries(load-forms PRIVATE load-parts lockd-shared Threads::Threads)
target_link_options(load-forms PRIVATE LINKER:--enable-new-dtags)

add_executable(load-fleet
  fleet/buffer.c fleet/driver.c fleet/driver_system.c fleet/fleet.c fleet/timers.c fleet/tls_client.c fleet/tls_keys.c)
target_link_libraries(load-fleet PRIVATE lockd-core PkgConfig::OPENSSL)
target_compile_definitions(load-fleet PRIVATE _GNU_SOURCE)

add_executable(load-leases http/leases.c http/connection.c)
target_link_libraries(load-leases PRIVATE load-parts)
target_compile_definitions(load-leases PRIVATE _GNU_SOURCE)

add_executable(delay-relay delay_relay.c)
target_link_libraries(delay-relay PRIVATE load-parts)
target_compile_definitions(delay-relay PRIVATE _GNU_SOURCE)

add_executable(sync-delay sync_delay.c)
target_link_libraries(sync-delay PRIVATE load-parts Threads::Threads)
target_compile_definitions(sync-delay PRIVATE _GNU_SOURCE)

# EXCLUDE_FROM_ALL: the default build and its tests do not need the other services.
pkg_check_modules(HIREDIS IMPORTED_TARGET hiredis)
if(HIREDIS_FOUND)
  add_executable(load-redis EXCLUDE_FROM_ALL redis.c)
  target_link_libraries(load-redis PRIVATE load-parts PkgConfig::HIREDIS)
  target_compile_definitions(load-redis PRIVATE _GNU_SOURCE)
endif()

find_library(ZOOKEEPER_MT zookeeper_mt)
if(ZOOKEEPER_MT)
  add_executable(load-zookeeper EXCLUDE_FROM_ALL zookeeper/zookeeper.c zookeeper/zookeeper_lock.c)
  target_link_libraries(load-zookeeper PRIVATE load-parts ${ZOOKEEPER_MT} Threads::Threads)
  target_compile_definitions(load-zookeeper PRIVATE _GNU_SOURCE)
endif()
