# SPDX-License-Identifier: Apache-2.0
# The tests with container engines are in run.sh, which scripts/search.sh calls.
lockd_test(containers.chart full COMPUTES
           COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/chart.sh ${PROJECT_SOURCE_DIR} ${PROJECT_VERSION})
integration_test(update_check full ARGS ${PROJECT_SOURCE_DIR} ON_CHANGE containers/chart/files lockd/server/monitoring)
integration_test(compose_setup full ARGS ${PROJECT_SOURCE_DIR} NEEDS lockctl-cert)
