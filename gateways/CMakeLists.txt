# SPDX-License-Identifier: Apache-2.0
# The gateways share endpoint discovery and argument parsing with lockctl, the search for TLS files with the
# library, and the log formats, TLS checks and measurements with lockd.
file(GLOB sources CONFIGURE_DEPENDS base/*.c)
set(shared api/duration.c api/settings.c api/text.c cli/base/correction.c cli/base/duration.c cli/base/endpoints.c
  cli/base/escape.c cli/base/patterns.c cli/base/text_file.c lockd/io/logging/log.c lockd/io/logging/log_json.c
  lockd/io/logging/log_queue.c net/ipv6_hint.c client-lib/src/driver/credential_sources.c lockd/io/system/process.c
  lockd/node/base/latency.c)
list(TRANSFORM shared PREPEND ${PROJECT_SOURCE_DIR}/)
add_library(gateway-base STATIC ${sources} ${shared})
target_compile_definitions(gateway-base PUBLIC _GNU_SOURCE)
target_include_directories(gateway-base PUBLIC ${PROJECT_SOURCE_DIR} PRIVATE ${PROJECT_SOURCE_DIR}/raft/include)
target_link_libraries(gateway-base PUBLIC version lockd-client PkgConfig::GNUTLS Threads::Threads
  PRIVATE tls PkgConfig::MICROHTTPD PkgConfig::CJOSE PkgConfig::JANSSON)

# add_gateway(NAME LIBRARY): the program NAME, from main.c and the object library that has the other sources.
function(add_gateway name library)
  add_executable(${name} main.c)
  target_link_libraries(${name} PRIVATE ${library})
  # Find liblockd relative to the executable, like lockctl.
  file(RELATIVE_PATH bin_to_lib ${CMAKE_INSTALL_FULL_BINDIR} ${CMAKE_INSTALL_FULL_LIBDIR})
  set_target_properties(${name} PROPERTIES INSTALL_RPATH "$ORIGIN/${bin_to_lib}")
  install(TARGETS ${name} RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
endfunction()

add_subdirectory(http ${PROJECT_BINARY_DIR}/web) # scripts find lockd-web there in every version
add_subdirectory(redis)
