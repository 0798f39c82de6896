# SPDX-License-Identifier: Apache-2.0
# The other scripts take minutes, so scripts/search.sh runs them.
lockd_test(platforms.packages_script full TIMEOUT 240 COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/packages_script.sh)
