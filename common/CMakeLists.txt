# SPDX-License-Identifier: Apache-2.0
# Code that several programs share. The libraries are static, so a program gets only the parts that it calls.
function(add_common_library name)
  file(GLOB sources CONFIGURE_DEPENDS ${ARGN})
  add_library(${name} STATIC ${sources})
  target_compile_definitions(${name} PRIVATE _GNU_SOURCE)
  target_include_directories(${name} PUBLIC ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/api/include
    ${PROJECT_SOURCE_DIR}/client-lib/include ${PROJECT_SOURCE_DIR}/raft/include)
  # The target api would add the protocol's libraries to every program.
  target_link_libraries(${name} PUBLIC $<TARGET_FILE:api> Threads::Threads)
  add_dependencies(${name} api)
endfunction()

add_common_library(common log/*.c net/*.c system/*.c text/*.c)
# liblockd contains all objects of this one.
add_common_library(common-discovery discovery/*.c)
target_link_libraries(common PUBLIC common-discovery PkgConfig::JANSSON)
add_common_library(common-metrics metrics/*.c)
target_link_libraries(common-metrics PRIVATE PkgConfig::MICROHTTPD)
# This one calls the public functions of liblockd.
add_common_library(common-views views/*.c)
target_link_libraries(common-views PUBLIC common)
