# SPDX-License-Identifier: Apache-2.0
# lockd check, recover, reset and restore: tools for the data directory of a stopped node.
file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.c)
add_library(offline STATIC ${sources})
target_link_libraries(offline PUBLIC peers PRIVATE PkgConfig::SQLITE PkgConfig::XXHASH PkgConfig::JANSSON)
target_compile_definitions(offline PRIVATE _GNU_SOURCE)
