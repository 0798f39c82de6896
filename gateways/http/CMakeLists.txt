# SPDX-License-Identifier: Apache-2.0
# lockd-web: status page and HTTP API.
enable_language(ASM)
file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.c *.S)
list(REMOVE_ITEM sources ${CMAKE_CURRENT_SOURCE_DIR}/main.c)
# Everything but main() is an object library, so that a fuzz target can link it.
add_library(web OBJECT ${sources})
file(GLOB page CONFIGURE_DEPENDS page/* openapi.json)
set_source_files_properties(base/asset_files.S PROPERTIES
  OBJECT_DEPENDS "${page}" COMPILE_OPTIONS "-Wa,-I${CMAKE_CURRENT_SOURCE_DIR}")
target_link_libraries(web PUBLIC common-views gateway-base tls PkgConfig::MICROHTTPD PkgConfig::JANSSON PkgConfig::CURL)
add_gateway(lockd-web web)
