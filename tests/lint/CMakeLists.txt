# SPDX-License-Identifier: Apache-2.0
# The project's lint rules, as ctest cases. Each script takes the root of a source tree, so that planted.sh can verify
# on a small tree with deliberate violations that every rule fails.
set(here ${CMAKE_CURRENT_SOURCE_DIR})
lockd_test(lint.includes quick COMPUTES COMMAND ${here}/includes.sh ${PROJECT_SOURCE_DIR})
lockd_test(lint.leftovers full COMPUTES COMMAND ${here}/leftovers.sh ${PROJECT_SOURCE_DIR})
lockd_test(lint.headers full COMPUTES
           COMMAND ${here}/headers.sh ${PROJECT_SOURCE_DIR} ${PROJECT_BINARY_DIR} ${CMAKE_C_COMPILER}
                   ${CMAKE_CXX_COMPILER})
lockd_test(lint.documents full COMPUTES COMMAND ${here}/documents.sh ${PROJECT_SOURCE_DIR})
lockd_test(lint.lease_rules quick COMPUTES COMMAND ${here}/lease_rules.py ${PROJECT_SOURCE_DIR})
lockd_test(lint.style full COMPUTES COMMAND ${here}/style.sh ${PROJECT_SOURCE_DIR} ${PROJECT_BINARY_DIR})
foreach(tool shellcheck flake8 mypy eslint)
  lockd_test(lint.${tool} full COMPUTES COMMAND ${here}/scripts.sh ${PROJECT_SOURCE_DIR} ${tool})
endforeach()
lockd_test(lint.workflows full COMPUTES COMMAND ${here}/workflows.sh ${PROJECT_SOURCE_DIR})
lockd_test(lint.line_endings full COMPUTES COMMAND ${here}/line_endings.sh ${PROJECT_SOURCE_DIR})
# A stale entry would exempt a future file of that name.
lockd_test(lint.older_files quick COMPUTES WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}
           COMMAND xargs -a tests/lint/older-files.txt stat --printf=)
lockd_test(lint.test_scripts_can_fail full COMPUTES COMMAND ${here}/test_scripts_can_fail.sh ${PROJECT_SOURCE_DIR})
lockd_test(lint.selection full COMPUTES COMMAND ${here}/selection.sh ${PROJECT_SOURCE_DIR})
lockd_test(lint.planted full COMPUTES ON_CHANGE tests/lint .clang-* .shellcheckrc .flake8 tests/sdk/npm
           COMMAND ${here}/planted.sh ${here} ${CMAKE_C_COMPILER} ${CMAKE_CXX_COMPILER})

# Sanitizers add their own symbols, so only uninstrumented builds are checked.
if(NOT LOCKD_SANITIZE)
  lockd_test(lint.symbols quick COMPUTES NEEDS lockd-core
             COMMAND ${here}/symbols.sh $<TARGET_FILE:raft> $<TARGET_FILE:state> $<TARGET_FILE:node> $<TARGET_FILE:api>
                     $<TARGET_OBJECTS:node> $<TARGET_OBJECTS:lockd-core>)
endif()
