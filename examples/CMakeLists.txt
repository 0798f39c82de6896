# SPDX-License-Identifier: Apache-2.0
# The examples from README.md and the manual, built like a user's program.
foreach(example lock election counter successor loop)
  add_executable(${example} ${example}.c)
  target_link_libraries(${example} PRIVATE lockd-shared)
endforeach()
add_executable(fenced fencing/fenced.c)
target_include_directories(fenced PRIVATE ${PROJECT_SOURCE_DIR}/client-lib/include)
