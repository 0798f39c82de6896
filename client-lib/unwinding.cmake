# SPDX-License-Identifier: Apache-2.0
# Decides how the library's stack frames treat a C++ exception; see C++ EXCEPTIONS in lockd(3). Options of source files
# come last on the command line, so the flags of a packager or an embedding project do not override them.

# A cancelled thread must unwind through the other files to reach the cleanup handler of lockd_run().
file(GLOB_RECURSE unwound_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_LIST_DIR}/src/*.c)
set_source_files_properties(${unwound_sources} PROPERTIES COMPILE_OPTIONS -funwind-tables)

# These files clean up while an exception passes through them.
set_source_files_properties(${CMAKE_CURRENT_LIST_DIR}/src/admin/backup.c ${CMAKE_CURRENT_LIST_DIR}/src/driver/run.c
  PROPERTIES COMPILE_OPTIONS -fexceptions)

# The search for a handler stops at a frame without unwind tables, and C++ then calls std::terminate(). A cleanup
# function that aborts would also run for pthread_exit(), with which an exiting Python ends a thread in a callback.
set_source_files_properties(${CMAKE_CURRENT_LIST_DIR}/src/callbacks.c
  PROPERTIES COMPILE_OPTIONS "-fno-exceptions;-fno-asynchronous-unwind-tables;-fno-unwind-tables;-fno-lto")
