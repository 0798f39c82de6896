# SPDX-License-Identifier: Apache-2.0
# debian.sh and libc.sh take minutes, so scripts/search.sh runs them.
add_test(NAME platforms.packages_script COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/packages_script.sh)
set_tests_properties(platforms.packages_script PROPERTIES TIMEOUT 60)
