# SPDX-License-Identifier: Apache-2.0
# The conformance suite, in parts that can run side by side. tests/sdk builds the drivers of Go and Java.
add_executable(driver-c drivers/driver.c)
target_link_libraries(driver-c PRIVATE lockd-shared Threads::Threads)
target_compile_definitions(driver-c PRIVATE _GNU_SOURCE)

if(LOCKD_SANITIZE) # Python cannot load a library with sanitizers.
  set(languages --languages c,go,java,node)
endif()
set(options WAITS PROCESSORS 2 ARGS ${languages})
foreach(part waits faults outage kinds batches)
  integration_test(run full NAME conformance.${part} ${options} ${part})
endforeach()
foreach(part intermediaries signals requests renewals)
  integration_test(run full NAME conformance.${part} TIMED ${options} ${part})
endforeach()
integration_test(run full NAME conformance.burst TIMED PROCESSORS 2 ARGS ${languages} burst)
integration_test(run full NAME conformance.options PROCESSORS 2 ARGS ${languages} options)
foreach(part waits faults outage kinds options batches intermediaries signals requests renewals burst)
  set_tests_properties(conformance.${part} PROPERTIES FIXTURES_REQUIRED "go_programs;java_programs")
endforeach()
