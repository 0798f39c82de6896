# SPDX-License-Identifier: Apache-2.0
# The contract: schemas, status map, limits, frames. Shared by server and client.
include(schemas.cmake)
add_library(api STATIC archive.c arena.c buffer.c checksum.c duration.c frame.c quorum.c settings.c slot.c status.c
  text.c websocket.c wire.c ${generated})
# Include paths for "api/frame.h" (from the source root), <lockd/status.h> and "api/client.pb-c.h".
target_include_directories(api PUBLIC ${PROJECT_SOURCE_DIR} include ${CMAKE_CURRENT_BINARY_DIR})
target_link_libraries(api PUBLIC PkgConfig::PROTOBUF_C PkgConfig::XXHASH PRIVATE PkgConfig::LIBMD)
