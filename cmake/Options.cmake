# SPDX-License-Identifier: Apache-2.0
set(CMAKE_C_STANDARD 11)
set(CMAKE_C_EXTENSIONS ON)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_CXX_STANDARD 17)
set(CMAKE_C_VISIBILITY_PRESET hidden)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)

option(LOCKD_TESTS "Enable the test and benchmark targets (requires cmocka and a C++ compiler)" ON)
set(LOCKD_WERROR OFF CACHE STRING "Treat warnings as errors: ON, OFF, or TESTED for the GCC of Debian 12 and 13")
option(LOCKD_SELF_CONTAINED "Make the shared library depend only on the C library, for scripts/archive.sh" OFF)
option(LOCKD_FUZZ "Enable the libFuzzer targets in tests/fuzz (requires clang)" OFF)
option(LOCKD_COVERAGE "Record line coverage for gcov" OFF)
set(LOCKD_SANITIZE "" CACHE STRING "Value for -fsanitize=, e.g. address,undefined or thread")

add_compile_options(-Wall -Wextra -Wshadow -Wundef -Wpointer-arith -Wwrite-strings -Wvla -fno-strict-aliasing)
add_compile_options("$<$<COMPILE_LANGUAGE:C>:-Wstrict-prototypes;-Wmissing-prototypes;-Wold-style-definition>")
# The warnings of another compiler, or of the headers that come with it, must not stop a newcomer's tests.
if(LOCKD_WERROR STREQUAL TESTED AND
   NOT "${CMAKE_C_COMPILER_ID} ${CMAKE_C_COMPILER_VERSION}" MATCHES "^GNU (12|14)\\.2\\.")
  set(LOCKD_WERROR OFF)
endif()
if(LOCKD_WERROR)
  add_compile_options(-Werror)
endif()
if(LOCKD_SANITIZE)
  add_compile_options(-fsanitize=${LOCKD_SANITIZE} -fno-omit-frame-pointer -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${LOCKD_SANITIZE})
endif()
# Without atomic updates, threads corrupt the counters.
if(LOCKD_COVERAGE)
  add_compile_options(--coverage -fprofile-update=atomic)
  add_link_options(--coverage)
endif()
# NULL + 0 is undefined in C, and UBSan reports it, but all existing compilers handle it correctly.
if(LOCKD_FUZZ)
  add_compile_options(-fno-sanitize=pointer-overflow)
endif()
# Assertions stay on in every build, because a crash is safer than a wrong result.
foreach(config RELEASE RELWITHDEBINFO MINSIZEREL)
  string(REPLACE "-DNDEBUG" "" CMAKE_C_FLAGS_${config} "${CMAKE_C_FLAGS_${config}}")
endforeach()

find_program(CCACHE ccache)
if(CCACHE)
  set(CMAKE_C_COMPILER_LAUNCHER ${CCACHE})
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CCACHE})
endif()
