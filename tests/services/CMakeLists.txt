# SPDX-License-Identifier: Apache-2.0
# A sample for the installed example scripts. `scripts/search.sh services` runs all recipes and all their faults.
if(NOT LOCKD_SANITIZE)
  integration_test(run full WAITS NAME docs.hot_standby ARGS hot_standby stale_replica change_password outdated_password
                   allow_eviction)
  integration_test(run full WAITS TIMED NAME docs.virtual_ip ARGS virtual_ip planned)
endif()
