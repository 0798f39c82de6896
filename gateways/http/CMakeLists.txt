# SPDX-License-Identifier: Apache-2.0
# lockd-web: status page and HTTP API. It shares the cluster summary and the JSON form of locks with lockctl.
enable_language(ASM)
file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.c *.S)
list(REMOVE_ITEM sources ${CMAKE_CURRENT_SOURCE_DIR}/main.c)
# Everything but main() is an object library, so that a fuzz target can link it.
add_library(web OBJECT ${sources} ${PROJECT_SOURCE_DIR}/cli/base/cluster_summary.c
  ${PROJECT_SOURCE_DIR}/cli/base/expiry.c ${PROJECT_SOURCE_DIR}/cli/base/tls_warnings.c
  ${PROJECT_SOURCE_DIR}/cli/base/swaps.c ${PROJECT_SOURCE_DIR}/cli/base/warnings.c
  ${PROJECT_SOURCE_DIR}/cli/base/event_name.c ${PROJECT_SOURCE_DIR}/cli/base/lock_json.c
  ${PROJECT_SOURCE_DIR}/cli/base/holder_process.c ${PROJECT_SOURCE_DIR}/cli/base/wait_graph.c)
file(GLOB page CONFIGURE_DEPENDS page/* openapi.json)
set_source_files_properties(base/asset_files.S PROPERTIES
  OBJECT_DEPENDS "${page}" COMPILE_OPTIONS "-Wa,-I${CMAKE_CURRENT_SOURCE_DIR}")
target_link_libraries(web PUBLIC gateway-base PkgConfig::MICROHTTPD PkgConfig::JANSSON)
add_gateway(lockd-web web)
