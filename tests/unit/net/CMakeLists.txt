# SPDX-License-Identifier: Apache-2.0
unit_test(net-address_queue test_address_queue.c LIBS common-discovery)
foreach(unit dial lookup)
  unit_test(net-${unit} test_${unit}.c fake_resolver.c LIBS io ${CMAKE_DL_LIBS})
  target_compile_definitions(test-net-${unit} PRIVATE _GNU_SOURCE)
endforeach()
set_tests_properties(unit.net-dial PROPERTIES
  ENVIRONMENT TSAN_OPTIONS=suppressions=${PROJECT_SOURCE_DIR}/tests/unit/io/nng.supp)
