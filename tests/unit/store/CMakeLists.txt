# SPDX-License-Identifier: Apache-2.0
# Tests of the data directory, with a fake node that only records what the store passes to it.
add_library(test-store-scene OBJECT harness/fake_node.c harness/scene.c)
target_link_libraries(test-store-scene PUBLIC store PkgConfig::SQLITE PkgConfig::XXHASH)
target_include_directories(test-store-scene PRIVATE ${PROJECT_SOURCE_DIR})
target_compile_definitions(test-store-scene PUBLIC _GNU_SOURCE)
foreach(unit folder reserve superblock wal store store_damage store_full store_install store_snapshot successors)
  unit_test(store-${unit} test_${unit}.c LIBS test-store-scene)
endforeach()
unit_test(store-store_flips corruption/test_store_flips.c harness/regions.c LIBS test-store-scene)
# The test intercepts faccessat() and SQLite's system calls.
unit_test(store-store_scarce test_store_scarce.c LIBS test-store-scene)
target_link_options(test-store-store_scarce PRIVATE -Wl,--wrap=faccessat)
# The test intercepts the calls that change directory entries, to simulate a process that dies between them.
unit_test(store-past corruption/test_past.c LIBS test-store-scene)
target_link_options(test-store-past PRIVATE -Wl,--wrap=renameat,--wrap=mkdirat,--wrap=fsync)
unit_test(store-reset test_reset.c LIBS test-store-scene)
target_link_options(test-store-reset PRIVATE -Wl,--wrap=renameat,--wrap=mkdirat,--wrap=fsync)
