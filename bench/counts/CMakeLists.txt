# SPDX-License-Identifier: Apache-2.0
# The programs for `bench/bench --check`. check.py runs them.
add_executable(counts-load load.c)
target_link_libraries(counts-load PRIVATE lockd-shared Threads::Threads)

# counts-core counts instructions, so it is compiled the same way in every build: optimised, with assertions and without
# sanitizers. The deterministic modules are compiled again for it.
set(pure ${PROJECT_SOURCE_DIR}/common/system/latency.c)
foreach(room api raft state node)
  get_target_property(folder ${room} SOURCE_DIR)
  get_target_property(files ${room} SOURCES)
  foreach(file ${files})
    cmake_path(ABSOLUTE_PATH file BASE_DIRECTORY ${folder})
    foreach(property COMPILE_OPTIONS COMPILE_DEFINITIONS)
      get_source_file_property(value ${file} TARGET_DIRECTORY ${room} ${property})
      if(value)
        set_source_files_properties(${file} PROPERTIES ${property} "${value}")
      endif()
    endforeach()
    list(APPEND pure ${file})
  endforeach()
endforeach()
set_property(DIRECTORY PROPERTY LINK_OPTIONS "")

add_executable(counts-core core.c trio.c allocation.c ${pure})
add_dependencies(counts-core api)
target_include_directories(counts-core PRIVATE
  $<TARGET_PROPERTY:api,INCLUDE_DIRECTORIES> $<TARGET_PROPERTY:raft,INCLUDE_DIRECTORIES>)
target_compile_options(counts-core PRIVATE -O2 -g -fno-sanitize=all)
target_link_libraries(counts-core PRIVATE PkgConfig::PROTOBUF_C PkgConfig::XXHASH PkgConfig::LIBBSD)
target_link_options(counts-core PRIVATE -Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc)

# The first test checks the parsers and the pass/fail logic on synthetic counts. The second checks the counts of the
# deterministic core, except with sanitizers, whose overhead would be counted too. The counts of real processes depend
# on scheduling, so only `bench/bench --check` compares them.
lockd_test(bench.counts_planted full WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}
           COMMAND python3 -B -m unittest test_counts)
if(NOT LOCKD_SANITIZE)
  lockd_test(bench.counts full COMPUTES LABELS bench
             COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check.py --build ${PROJECT_BINARY_DIR}
                     --only core_one,core_many,core_keepalive,hold)
endif()
