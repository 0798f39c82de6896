# SPDX-License-Identifier: Apache-2.0
# lockd-web: status page and HTTP API. It shares endpoint discovery, duration parsing and the JSON form of locks with
# lockctl, and the log formats with lockd.
enable_language(ASM)
pkg_check_modules(GNUTLS REQUIRED IMPORTED_TARGET gnutls) # libmicrohttpd's TLS library
file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.c *.S)
list(REMOVE_ITEM sources ${CMAKE_CURRENT_SOURCE_DIR}/main.c)
# Everything but main() is an object library, so that a fuzz target can link it.
add_library(web OBJECT ${sources}
  ${PROJECT_SOURCE_DIR}/cli/base/duration.c ${PROJECT_SOURCE_DIR}/cli/base/endpoints.c ${PROJECT_SOURCE_DIR}/cli/base/event_name.c ${PROJECT_SOURCE_DIR}/cli/base/text_file.c
  ${PROJECT_SOURCE_DIR}/cli/base/cluster_summary.c ${PROJECT_SOURCE_DIR}/cli/base/lock_json.c
  ${PROJECT_SOURCE_DIR}/api/settings.c ${PROJECT_SOURCE_DIR}/api/text.c
  ${PROJECT_SOURCE_DIR}/lockd/io/logging/log.c ${PROJECT_SOURCE_DIR}/lockd/io/logging/log_json.c
  ${PROJECT_SOURCE_DIR}/lockd/io/logging/log_queue.c ${PROJECT_SOURCE_DIR}/api/duration.c
  ${PROJECT_SOURCE_DIR}/cli/base/correction.c ${PROJECT_SOURCE_DIR}/cli/base/escape.c
  ${PROJECT_SOURCE_DIR}/net/ipv6_hint.c)
file(GLOB page CONFIGURE_DEPENDS page/* openapi.json)
set_source_files_properties(base/asset_files.S PROPERTIES
  OBJECT_DEPENDS "${page}" COMPILE_OPTIONS "-Wa,-I${CMAKE_CURRENT_SOURCE_DIR}")
target_compile_definitions(web PUBLIC _GNU_SOURCE)
target_include_directories(web PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(web PUBLIC version lockd-client PkgConfig::MICROHTTPD PkgConfig::GNUTLS PkgConfig::JANSSON
  Threads::Threads)
add_executable(lockd-web main.c)
target_link_libraries(lockd-web PRIVATE web)
# Find liblockd relative to the executable, like lockctl.
file(RELATIVE_PATH bin_to_lib ${CMAKE_INSTALL_FULL_BINDIR} ${CMAKE_INSTALL_FULL_LIBDIR})
set_target_properties(lockd-web PROPERTIES INSTALL_RPATH "$ORIGIN/${bin_to_lib}")
install(TARGETS lockd-web RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
