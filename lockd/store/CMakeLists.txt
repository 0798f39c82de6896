# SPDX-License-Identifier: Apache-2.0
# The data directory. It calls node_restore_*(), which the program that uses this library must link.
file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.c)
add_library(store STATIC ${sources})
target_include_directories(store PUBLIC ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/raft/include)
target_link_libraries(store PUBLIC api PRIVATE PkgConfig::SQLITE PkgConfig::XXHASH)
target_compile_definitions(store PRIVATE _GNU_SOURCE)
