# SPDX-License-Identifier: Apache-2.0
foreach(unit examination recovery restoration service_data)
  unit_test(offline-${unit} test_${unit}.c LIBS offline peers PkgConfig::SQLITE PkgConfig::XXHASH PkgConfig::JANSSON)
  target_compile_definitions(test-offline-${unit} PRIVATE _GNU_SOURCE)
endforeach()
