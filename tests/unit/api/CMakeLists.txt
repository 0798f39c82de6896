# SPDX-License-Identifier: Apache-2.0
foreach(unit archive arena buffer checksum frame quorum schema settings slot status text websocket wire)
  unit_test(${unit} test_${unit}.c LIBS api)
endforeach()
target_link_libraries(test-archive PRIVATE PkgConfig::XXHASH)
