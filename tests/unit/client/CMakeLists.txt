# SPDX-License-Identifier: Apache-2.0
foreach(noun admin backup clock credentials endpoint proxy_via_node pool client fork session request leader group migration keepalive roll lock observe watch look lock_options nowait named_lease recall_subscription poll_fd threads)
  unit_test(client-${noun} test_${noun}.c harness/fake.c LIBS lockd-parts tls)
endforeach()
unit_test(client-failure_kinds transport/test_failure_kinds.c harness/fake.c LIBS lockd-parts tls)
target_compile_definitions(test-client-threads PRIVATE _GNU_SOURCE)
target_link_options(test-client-threads PRIVATE -Wl,--wrap=recv)

unit_test(client-batching driver/test_batching.c harness/fake.c LIBS lockd-parts tls)
target_link_options(test-client-batching PRIVATE
                    -Wl,--wrap=send,--wrap=lockd__driver_relock_send_delay_us,--wrap=lockd__clock_wait)

unit_test(client-relock driver/test_relock.c ${PROJECT_SOURCE_DIR}/client-lib/src/driver/relock.c LIBS Threads::Threads)
target_include_directories(test-client-relock PRIVATE $<TARGET_PROPERTY:lockd-core,INTERFACE_INCLUDE_DIRECTORIES>)
target_compile_definitions(test-client-relock PRIVATE _GNU_SOURCE)

unit_test(client-connector driver/test_connector.c harness/fake.c ../net/fake_resolver.c LIBS lockd-parts tls
  ${CMAKE_DL_LIBS})
target_compile_definitions(test-client-connector PRIVATE _GNU_SOURCE)

foreach(noun url response)
  unit_test(client-${noun} test_${noun}.c LIBS lockd-parts)
endforeach()
unit_test(client-bearer_token test_bearer_token.c harness/single_thread.c
  ${PROJECT_SOURCE_DIR}/client-lib/src/driver/tunnel/bearer_token.c LIBS lockd-parts)
target_compile_definitions(test-client-bearer_token PRIVATE _GNU_SOURCE
  TOKEN_FILES="${PROJECT_SOURCE_DIR}/tests/conformance/token_files.txt")

# The transport alone.
file(GLOB transport CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/client-lib/src/transport/*.c)
unit_test(client-schedule test_schedule.c ${transport} LIBS api)
target_include_directories(test-client-schedule PRIVATE $<TARGET_PROPERTY:lockd-core,INTERFACE_INCLUDE_DIRECTORIES>)
target_compile_definitions(test-client-schedule PRIVATE _GNU_SOURCE)

# The core alone, with simulated time.
foreach(noun dialling follower_links leader_news lease_modes lease_once load_balancer loss_diagnosis proxy_choice race
    reply_dispatch rejection request_order resumption run_async silence slowdown subsession timeout tunnels)
  unit_test(client-${noun} test_${noun}.c harness/virtual_cluster.c harness/single_thread.c LIBS lockd-core api)
  target_compile_definitions(test-client-${noun} PRIVATE _GNU_SOURCE)
endforeach()
unit_test(client-hold test_hold.c harness/virtual_cluster.c harness/single_thread.c ../state/harness/replica.c
  LIBS lockd-core state api)
target_compile_definitions(test-client-hold PRIVATE _GNU_SOURCE)
unit_test(client-pacing test_pacing.c harness/virtual_fleet.c harness/single_thread.c LIBS lockd-core api)
target_compile_definitions(test-client-pacing PRIVATE _GNU_SOURCE)
foreach(noun rejection slowdown)
  target_sources(test-client-${noun} PRIVATE ${PROJECT_SOURCE_DIR}/client-lib/src/driver/run.c
    ${PROJECT_SOURCE_DIR}/client-lib/src/driver/warning.c)
  target_compile_options(test-client-${noun} PRIVATE -fexceptions)
endforeach()

# A forked child runs the same code. TSan terminates a child that starts threads, and a child can inherit ASan's
# allocator in a locked state.
if(NOT LOCKD_SANITIZE)
  foreach(noun client observe threads)
    lockd_test(unit.client-${noun}-inherited quick WAITS TIMEOUT 120 ENVIRONMENT FAKE_INHERITED=1
               COMMAND test-client-${noun})
  endforeach()
endif()

# Tests which TLS peers are accepted and rejected. LD_LIBRARY_PATH lets the library find its TLS plug-in.
unit_test(client-tls_stream driver/test_tls_stream.c harness/fake.c ../tls/certificate_generator.c LIBS lockd-parts tls)
target_compile_definitions(test-client-tls_stream PRIVATE _GNU_SOURCE)
target_link_options(test-client-tls_stream PRIVATE -Wl,--wrap=lockd__plugin_load,--wrap=lockd__poller_add_connecting)
add_dependencies(test-client-tls_stream lockd-tls)
set_tests_properties(unit.client-tls_stream PROPERTIES
  ENVIRONMENT "LD_LIBRARY_PATH=$<TARGET_FILE_DIR:lockd-tls>")

add_library(short-plugin SHARED EXCLUDE_FROM_ALL harness/short_plugin.c)
target_include_directories(short-plugin PRIVATE $<TARGET_PROPERTY:lockd-core,INTERFACE_INCLUDE_DIRECTORIES>)
set_target_properties(short-plugin PROPERTIES OUTPUT_NAME lockd-tls SOVERSION 0 LIBRARY_OUTPUT_DIRECTORY short-plugin)
unit_test(client-tls_plugin driver/test_tls_plugin.c LIBS lockd-parts)
add_dependencies(test-client-tls_plugin short-plugin)
set_tests_properties(unit.client-tls_plugin PROPERTIES ENVIRONMENT "LD_LIBRARY_PATH=$<TARGET_FILE_DIR:short-plugin>")

target_link_options(test-client-look PRIVATE -Wl,--wrap=lockd__request_tick,--wrap=lockd__leader_tick)

# Runs the tests above again over TLS.
foreach(noun client session request lock observe endpoint keepalive lock_options look backup threads)
  lockd_test(unit.client-${noun}-secured quick WAITS TIMEOUT 120 NEEDS lockctl lockctl-cert lockd-tls
             COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/harness/with_tls.sh ${PROJECT_BINARY_DIR}
                     $<TARGET_FILE:test-client-${noun}>)
endforeach()

# The public header works in C++, and the shared library exports the functions that it declares.
add_executable(test-client-cplusplus linking/test_cplusplus.cc)
target_link_libraries(test-client-cplusplus PRIVATE lockd-shared)
lockd_test(unit.client-cplusplus quick COMMAND test-client-cplusplus)

# A thread may still wait for a name server when a program unloads the library.
add_executable(test-client-unload linking/test_unload.c)
target_link_libraries(test-client-unload PRIVATE ${CMAKE_DL_LIBS})
add_dependencies(test-client-unload lockd-shared)
lockd_test(unit.client-unload quick COMMAND test-client-unload $<TARGET_FILE:lockd-shared>)
add_library(test-client-plugin MODULE linking/plugin.c)
target_link_libraries(test-client-plugin PRIVATE lockd-static)
add_dependencies(test-client-unload test-client-plugin)
lockd_test(unit.client-unload_static quick COMMAND test-client-unload $<TARGET_FILE:test-client-plugin>)

# The static library is self-contained, and its symbols do not collide with those of the program that links it.
add_executable(test-client-names linking/test_names.c)
target_link_libraries(test-client-names PRIVATE lockd-static)
lockd_test(unit.client-names quick COMMAND test-client-names)
