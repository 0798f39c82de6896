# SPDX-License-Identifier: Apache-2.0
# The project's lint rules, as ctest cases. Each script takes the root of a source tree, so that planted.sh can verify
# on a small tree with deliberate violations that every rule fails.
add_test(NAME lint.includes COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/includes.sh ${PROJECT_SOURCE_DIR})
add_test(NAME lint.leftovers COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/leftovers.sh ${PROJECT_SOURCE_DIR})
add_test(NAME lint.headers COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/headers.sh ${PROJECT_SOURCE_DIR} ${PROJECT_BINARY_DIR}
                                   ${CMAKE_C_COMPILER} ${CMAKE_CXX_COMPILER})
add_test(NAME lint.documents COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/documents.sh ${PROJECT_SOURCE_DIR})
add_test(NAME lint.style COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/style.sh ${PROJECT_SOURCE_DIR} ${PROJECT_BINARY_DIR})
set_tests_properties(lint.style PROPERTIES SKIP_RETURN_CODE 77)
foreach(tool shellcheck flake8 mypy eslint)
  add_test(NAME lint.${tool} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/scripts.sh ${PROJECT_SOURCE_DIR} ${tool})
endforeach()
# A stale entry would exempt a future file of that name.
add_test(NAME lint.older_files COMMAND xargs -a tests/lint/older-files.txt stat --printf=
         WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
add_test(NAME lint.test_scripts_can_fail
         COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test_scripts_can_fail.sh ${PROJECT_SOURCE_DIR})
add_test(NAME lint.planted COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/planted.sh ${CMAKE_CURRENT_SOURCE_DIR} ${CMAKE_C_COMPILER}
                                   ${CMAKE_CXX_COMPILER})

# Sanitizers add their own symbols, so only uninstrumented builds are checked.
if(NOT LOCKD_SANITIZE)
  add_test(NAME lint.symbols COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/symbols.sh $<TARGET_FILE:raft> $<TARGET_FILE:state>
                                     $<TARGET_FILE:node> $<TARGET_FILE:api> $<TARGET_OBJECTS:node>
                                     $<TARGET_OBJECTS:lockd-core> COMMAND_EXPAND_LISTS)
endif()
