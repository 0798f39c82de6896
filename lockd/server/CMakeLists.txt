# SPDX-License-Identifier: Apache-2.0
# The running node.
file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.c)
list(FILTER sources EXCLUDE REGEX "/server/config/[^/]*$")
add_library(server STATIC ${sources})
target_link_libraries(server PUBLIC config peers PRIVATE common-metrics)
target_compile_definitions(server PRIVATE _GNU_SOURCE)

# The configuration is a library of its own so that its tests need nothing else.
file(GLOB sources CONFIGURE_DEPENDS config/*.c)
add_library(config STATIC ${sources})
target_include_directories(config PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(config PUBLIC api common raft Threads::Threads)
target_compile_definitions(config PRIVATE _GNU_SOURCE)
