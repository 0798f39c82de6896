# SPDX-License-Identifier: Apache-2.0
set(timeout 300)
if(LOCKD_SANITIZE)
  set(timeout 900)
endif()

# Compiling and linking these tests takes longer than running them.
add_compile_options($<$<CONFIG:Debug>:-O0>)
include(CheckLinkerFlag)
check_linker_flag(C -fuse-ld=gold HAVE_GOLD)
if(HAVE_GOLD AND NOT LOCKD_SANITIZE)
  add_link_options(-fuse-ld=gold)
endif()

add_library(case-filter OBJECT harness/case_filter.c)
target_link_libraries(case-filter PUBLIC PkgConfig::CMOCKA)
target_link_options(case-filter INTERFACE -Wl,--wrap=_cmocka_run_group_tests)

# unit_test(name sources… LIBS libraries…): one cmocka program, one ctest case.
# The subdirectories of a component's tests mirror those of its source. A source that is given without a directory may
# be in any of them.
function(unit_test name)
  cmake_parse_arguments(arg "" "" "LIBS" ${ARGN})
  set(sources)
  foreach(source ${arg_UNPARSED_ARGUMENTS})
    if(NOT source MATCHES /)
      file(GLOB_RECURSE found ${source})
      if(NOT found)
        message(FATAL_ERROR "${source} does not exist in or below ${CMAKE_CURRENT_SOURCE_DIR}")
      endif()
      set(source ${found})
    endif()
    list(APPEND sources ${source})
  endforeach()
  add_executable(test-${name} ${sources})
  target_include_directories(test-${name} PRIVATE ${PROJECT_SOURCE_DIR})
  target_link_libraries(test-${name} PRIVATE invariants ${arg_LIBS} case-filter)
  set(options quick TIMEOUT ${timeout})
  if(name MATCHES ^client-) # These tests wait for the library's timeouts.
    list(APPEND options WAITS)
  elseif(name MATCHES "^(node-avoidance|store-store_flips)$") # These take more than 10 CPU seconds.
    set(options full COMPUTES)
  endif()
  lockd_test(unit.${name} ${options} COMMAND test-${name})
endfunction()

foreach(room api net raft tls state node store io peers offline server client cli gateways bench)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${room}/CMakeLists.txt)
    add_subdirectory(${room})
  endif()
endforeach()
