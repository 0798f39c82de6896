# SPDX-License-Identifier: Apache-2.0
# Prints the version of this source tree, such as 1.2.3+g0123abc, or writes it to a C header if it has changed.
#   cmake [-DHEADER=FILE] -P cmake/BuildVersion.cmake
# The release is set by project() in CMakeLists.txt. The commit comes from Git or, in an exported tree, from
# cmake/commit.txt, which `git archive` fills in. If neither has it, the version is the release alone.
cmake_minimum_required(VERSION 4.4)
cmake_path(GET CMAKE_CURRENT_LIST_DIR PARENT_PATH source)

file(STRINGS ${source}/CMakeLists.txt project REGEX "^project\\(lockd ")
string(REGEX MATCH "[0-9]+\\.[0-9]+\\.[0-9]+" version "${project}")

# Without the test for .git, a copy inside another project's repository would get the commit of that project.
if(EXISTS ${source}/.git)
  execute_process(COMMAND git rev-parse --verify HEAD WORKING_DIRECTORY ${source}
    OUTPUT_VARIABLE commit OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
endif()
if(NOT commit)
  file(STRINGS ${CMAKE_CURRENT_LIST_DIR}/commit.txt commit)
endif()
if(commit MATCHES "^[0-9a-f]+$")
  string(SUBSTRING ${commit} 0 7 commit)
  string(APPEND version +g${commit})
endif()

if(DEFINED HEADER)
  file(CONFIGURE OUTPUT ${HEADER} CONTENT "#define LOCKD_VERSION \"@version@\"\n")
else()
  execute_process(COMMAND ${CMAKE_COMMAND} -E echo ${version})
endif()
