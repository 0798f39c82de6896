# SPDX-License-Identifier: Apache-2.0
# The conformance suite. driver.py builds the drivers of the other languages.
if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/drivers/driver.c)
add_executable(driver-c drivers/driver.c)
target_link_libraries(driver-c PRIVATE lockd-shared Threads::Threads)
target_compile_definitions(driver-c PRIVATE _GNU_SOURCE)
endif()
