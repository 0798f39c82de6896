# SPDX-License-Identifier: Apache-2.0
# A program that uses a check also links the library that it checks.
add_library(invariants STATIC raft.c state.c)
target_include_directories(invariants PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(invariants PRIVATE $<COMPILE_ONLY:raft> $<COMPILE_ONLY:state>)
add_dependencies(invariants api)
