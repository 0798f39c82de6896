# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 4.4)
project(lockd VERSION 0.10.0 LANGUAGES C)

if(NOT (CMAKE_C_COMPILER_ID STREQUAL GNU AND CMAKE_C_COMPILER_VERSION VERSION_GREATER_EQUAL 16) AND
   NOT (CMAKE_C_COMPILER_ID STREQUAL Clang AND CMAKE_C_COMPILER_VERSION VERSION_GREATER_EQUAL 22))
  message(FATAL_ERROR "lockd needs GCC 16 or Clang 22, or a later version, but ${CMAKE_C_COMPILER} is "
    "${CMAKE_C_COMPILER_ID} ${CMAKE_C_COMPILER_VERSION}. Set CC to another compiler, and use a new build directory.")
endif()

if(NOT PROJECT_IS_TOP_LEVEL)
  include(cmake/Embedded.cmake)
  return()
endif()

include(GNUInstallDirs)
include(cmake/Options.cmake)
include(cmake/Dependencies.cmake)
include(cmake/Version.cmake)

# Folder order is dependency order: each may use what stands above it, never below.
add_subdirectory(api)
add_subdirectory(raft)
add_subdirectory(common)
add_subdirectory(tls)
add_subdirectory(lockd)
add_subdirectory(client-lib)
add_subdirectory(cli)
add_subdirectory(gateways)
add_subdirectory(systemd)
add_subdirectory(docs)

# What is not installed is built by the target `tests`, or by its own name.
add_subdirectory(examples EXCLUDE_FROM_ALL)
if(LOCKD_TESTS)
  enable_language(CXX)
  enable_testing()
  include(cmake/Tests.cmake)
  add_subdirectory(bench EXCLUDE_FROM_ALL)
  add_subdirectory(tests EXCLUDE_FROM_ALL)
  require_tiers(${PROJECT_SOURCE_DIR})
  include(cmake/TestTargets.cmake)
endif()
