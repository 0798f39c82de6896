# SPDX-License-Identifier: Apache-2.0
# The configuration tests write files in their own working directory.
unit_test(server-config config/test_config.c LIBS config)
unit_test(server-default_data config/test_default_data.c LIBS config)
unit_test(server-config_environment config/test_config_environment.c LIBS config)
foreach(unit survey systemd_watchdog web)
  unit_test(server-${unit} test_${unit}.c LIBS server)
endforeach()
unit_test(server-iterations test_iterations.c ${PROJECT_SOURCE_DIR}/lockd/server/monitoring/iterations.c LIBS node)
unit_test(server-tls_setup test_tls_setup.c ../tls/certificate_generator.c LIBS server)
unit_test(server-exposition monitoring/test_exposition.c monitoring/exposition_fault.c LIBS server)
target_compile_definitions(test-server-exposition PRIVATE SOURCE_DIR="${PROJECT_SOURCE_DIR}")

# This test links only the listed files, and provides fake connections.
set(io ${PROJECT_SOURCE_DIR}/lockd/io)
unit_test(server-client_connections test_client_connections.c ${PROJECT_SOURCE_DIR}/lockd/server/client_connections.c
          ${io}/event_loop/events.c ${io}/logging/fatal.c
          ${io}/logging/throttle.c LIBS common raft api)

foreach(unit client_connections config config_environment default_data exposition survey tls_setup web)
  target_compile_definitions(test-server-${unit} PRIVATE _GNU_SOURCE)
endforeach()
