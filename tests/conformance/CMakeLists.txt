# SPDX-License-Identifier: Apache-2.0
# The conformance suite, in three parts that can run side by side. driver.py builds the drivers of Go and Java.
add_executable(driver-c drivers/driver.c)
target_link_libraries(driver-c PRIVATE lockd-shared Threads::Threads)
target_compile_definitions(driver-c PRIVATE _GNU_SOURCE)

if(LOCKD_SANITIZE) # Python cannot load a library with sanitizers.
  set(languages --languages c,go,java,node)
endif()
foreach(part waits signals faults)
  integration_test(run full NAME conformance.${part} WAITS PROCESSORS 2 ARGS ${languages} ${part})
endforeach()
