# SPDX-License-Identifier: Apache-2.0
# Fuzz targets for the parsers of untrusted input. Each target is a test that takes a few seconds. With LOCKD_FUZZ
# (run.sh), it is also built as a libFuzzer program.

add_library(fuzz-common STATIC target.c random_message.c words.c ${PROJECT_SOURCE_DIR}/tests/sim/util/prng.c)
target_link_libraries(fuzz-common PUBLIC api)

# The library without a network: fake_socket.c takes precedence over the archive's socket.c.
add_library(fuzz-client STATIC fake_socket.c)
target_link_libraries(fuzz-client PUBLIC fuzz-common lockd-parts)

# fuzz_target(name SOURCES sources… LIBS libraries…)
function(fuzz_target name)
  cmake_parse_arguments(arg "" "" "SOURCES;LIBS" ${ARGN})
  add_executable(fuzz-${name} property_test_main.c ${name}.c ${arg_SOURCES})
  set(programs fuzz-${name})
  if(LOCKD_FUZZ)
    add_executable(search-${name} libfuzzer_main.c ${name}.c ${arg_SOURCES})
    target_link_options(search-${name} PRIVATE -fsanitize=fuzzer)
    list(APPEND programs search-${name})
  endif()
  foreach(program ${programs})
    target_include_directories(${program} PRIVATE ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/client-lib/include)
    target_compile_definitions(${program} PRIVATE _GNU_SOURCE)
    target_link_libraries(${program} PRIVATE invariants ${arg_LIBS} fuzz-common)
  endforeach()
  lockd_test(fuzz.${name} quick TIMEOUT 120 COMMAND fuzz-${name})
  # Replay the saved corpus (kept/) and the inputs of past failures (found/).
  file(GLOB kept CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/kept/${name})
  file(GLOB found CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/found/${name}/*)
  if(kept OR found)
    list(TRANSFORM kept PREPEND "--kept;")
    lockd_test(fuzz.${name}-known quick TIMEOUT 120 COMMAND fuzz-${name} ${kept} ${found})
  endif()
endfunction()

set(node ${PROJECT_SOURCE_DIR}/tests/unit/node/harness/cluster.c)
fuzz_target(frames LIBS api)
fuzz_target(peer_hello LIBS peers)
fuzz_target(requests SOURCES ${node} LIBS node PkgConfig::CMOCKA)
fuzz_target(commands LIBS state)
fuzz_target(bootstrap_entry LIBS node)
fuzz_target(backups SOURCES snapshot_helpers.c LIBS state)
fuzz_target(snapshots SOURCES snapshot_helpers.c LIBS peers)
set(cli ${PROJECT_SOURCE_DIR}/cli)
fuzz_target(config_files SOURCES ${cli}/cert/hosts.c
            ${PROJECT_SOURCE_DIR}/gateways/base/user_file.c LIBS config)
fuzz_target(command_lines SOURCES ${PROJECT_SOURCE_DIR}/gateways/base/options.c
            ${PROJECT_SOURCE_DIR}/gateways/http/base/options.c LIBS cli io lockd-client -Wl,--wrap=report)
fuzz_target(text_values SOURCES ${cli}/base/slots.c
            ${cli}/cert/hosts.c LIBS fuzz-client io PkgConfig::JANSSON)
fuzz_target(http_requests LIBS web)
fuzz_target(redis_requests LIBS redis-gateway -Wl,--wrap=users_find)
fuzz_target(workloads SOURCES ${PROJECT_SOURCE_DIR}/gateways/base/jwt.c ${PROJECT_SOURCE_DIR}/gateways/base/identity.c
            LIBS io PkgConfig::CJOSE PkgConfig::GNUTLS PkgConfig::JANSSON)
fuzz_target(replies LIBS fuzz-client)
fuzz_target(certificates LIBS tls)
fuzz_target(websocket LIBS api)
fuzz_target(tunnel_responses LIBS lockd-parts)
fuzz_target(tunnel_filter SOURCES ${PROJECT_SOURCE_DIR}/gateways/http/tunnel/filter.c LIBS api)
