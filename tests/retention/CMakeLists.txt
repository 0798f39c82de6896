# SPDX-License-Identifier: Apache-2.0
# `scripts/search.sh retention` runs the whole matrix.
if(NOT LOCKD_SANITIZE)
  integration_test(sample full WAITS)
endif()
