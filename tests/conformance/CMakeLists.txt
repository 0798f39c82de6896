# SPDX-License-Identifier: Apache-2.0
# The conformance suite, in parts that can run side by side. tests/sdk builds the drivers of Go and Java.
add_executable(driver-c drivers/driver.c)
target_link_libraries(driver-c PRIVATE lockd-shared Threads::Threads)
target_compile_definitions(driver-c PRIVATE _GNU_SOURCE)
add_executable(mode-calls drivers/mode_calls.c)
target_link_libraries(mode-calls PRIVATE lockd-shared Threads::Threads)
target_compile_definitions(mode-calls PRIVATE _GNU_SOURCE)

if(LOCKD_SANITIZE) # Python cannot load a library with sanitizers.
  set(languages --languages c,go,java,node)
endif()
set(options WAITS PROCESSORS 2 ARGS ${languages})
foreach(part waits faults outage kinds options batches connections lists)
  integration_test(run full NAME conformance.${part} ${options} ${part})
endforeach()
foreach(part intermediaries signals requests renewals spreading)
  integration_test(run full NAME conformance.${part} TIMED ${options} ${part})
endforeach()
# Its faults use up most of the default TTL, so its JVMs cannot also wait for the CPU.
integration_test(run full NAME conformance.balancers TIMED WAITS PROCESSORS 4 ARGS ${languages} balancers)
# It runs six drivers of each language, which all repeat their TLS handshakes at the same time.
integration_test(run full NAME conformance.rotation WAITS PROCESSORS 4 ARGS ${languages} rotation)
integration_test(run full NAME conformance.burst TIMED ALONE ARGS ${languages} burst)
integration_test(run full NAME conformance.open ${options} --open exclusion)
integration_test(run full NAME conformance.modes PROCESSORS 2 ARGS ${languages} --open modes)
integration_test(run search NAME conformance.variants PROCESSORS 2 ARGS ${languages} variants)
foreach(part waits faults outage kinds options batches intermediaries balancers signals requests renewals burst open
             rotation connections lists spreading modes variants)
  set_tests_properties(conformance.${part} PROPERTIES FIXTURES_REQUIRED "go_programs;java_programs")
endforeach()

foreach(language go java node python)
  lockd_test(conformance.virtual_${language} full COMPUTES
             ON_CHANGE sdk/${language} tests/conformance/virtual_time tests/sdk/build_programs.sh
             COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/virtual_time/rules.py ${PROJECT_BINARY_DIR} ${language})
  set_tests_properties(conformance.virtual_${language} PROPERTIES FIXTURES_REQUIRED ${language}_programs)
endforeach()
