# SPDX-License-Identifier: Apache-2.0
# The conformance suite, in three parts that can run side by side. tests/sdk builds the drivers of Go and Java.
add_executable(driver-c drivers/driver.c)
target_link_libraries(driver-c PRIVATE lockd-shared Threads::Threads)
target_compile_definitions(driver-c PRIVATE _GNU_SOURCE)

if(LOCKD_SANITIZE) # Python cannot load a library with sanitizers.
  set(languages --languages c,go,java,node)
endif()
set(options WAITS PROCESSORS 2 ARGS ${languages})
integration_test(run full NAME conformance.waits ${options} waits)
integration_test(run full NAME conformance.signals TIMED ${options} signals)
integration_test(run full NAME conformance.faults ${options} faults)
set_tests_properties(conformance.waits conformance.signals conformance.faults
                     PROPERTIES FIXTURES_REQUIRED "go_programs;java_programs")
