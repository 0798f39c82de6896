# SPDX-License-Identifier: Apache-2.0
foreach(unit address blocks clock_slew connection handshakes inbox log log_queue metrics process throttle)
  unit_test(io-${unit} test_${unit}.c LIBS io)
endforeach()
unit_test(io-connection_tls network/test_connection_tls.c ../tls/certificate_generator.c LIBS io)
set_tests_properties(unit.io-connection unit.io-connection_tls PROPERTIES
  ENVIRONMENT TSAN_OPTIONS=suppressions=${CMAKE_CURRENT_SOURCE_DIR}/nng.supp)

# These tests link only the listed files, and provide a fake store or fake connections.
set(io ${PROJECT_SOURCE_DIR}/lockd/io)
set(beneath ${io}/event_loop/inbox.c ${io}/event_loop/blocks.c ${io}/logging/fatal.c ${io}/system/clock.c ${io}/metrics.c)
unit_test(io-storage disk/test_storage.c ${io}/disk/storage.c ${io}/disk/last_write_time.c ${beneath} LIBS common raft api
  Threads::Threads)
unit_test(io-last_write_time disk/test_last_write_time.c ${io}/disk/last_write_time.c LIBS common raft api)
unit_test(io-checkpointer disk/test_checkpointer.c ${io}/disk/checkpointer.c ${beneath} LIBS common raft api Threads::Threads)
unit_test(io-disk_probe disk/test_disk_probe.c ${io}/disk/disk_probe.c ${PROJECT_SOURCE_DIR}/lockd/store/failure.c
  ${beneath} LIBS common raft api Threads::Threads)
unit_test(io-events event_loop/test_events.c ${io}/event_loop/events.c ${io}/logging/fatal.c LIBS common raft api)

foreach(unit address blocks checkpointer connection connection_tls disk_probe events inbox log log_queue metrics process
  storage throttle)
  target_compile_definitions(test-io-${unit} PRIVATE _GNU_SOURCE)
endforeach()
