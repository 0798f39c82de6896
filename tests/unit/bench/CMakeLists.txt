# SPDX-License-Identifier: Apache-2.0
foreach(noun options latency)
  add_executable(test-bench-${noun} test_${noun}.c)
  target_link_libraries(test-bench-${noun} PRIVATE load-parts case-filter)
  lockd_test(bench.${noun} full TIMEOUT 120 COMMAND test-bench-${noun})
endforeach()
