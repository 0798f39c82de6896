# SPDX-License-Identifier: Apache-2.0
foreach(unit address blocks connection inbox log metrics process throttle)
  unit_test(io-${unit} test_${unit}.c LIBS io)
endforeach()
unit_test(io-connection_tls test_connection_tls.c ../tls/certificate_generator.c LIBS io)
set_tests_properties(unit.io-connection unit.io-connection_tls PROPERTIES
  ENVIRONMENT TSAN_OPTIONS=suppressions=${CMAKE_CURRENT_SOURCE_DIR}/nng.supp)

# These tests link only the listed files, and provide a fake store or fake connections.
set(io ${PROJECT_SOURCE_DIR}/lockd/io)
set(beneath ${io}/inbox.c ${io}/blocks.c ${io}/fatal.c ${io}/log.c ${io}/log_json.c ${io}/clock.c ${io}/metrics.c ${PROJECT_SOURCE_DIR}/lockd/node/base/latency.c)
unit_test(io-storage test_storage.c ${io}/storage.c ${io}/last_write_time.c ${beneath} LIBS raft api Threads::Threads)
unit_test(io-last_write_time test_last_write_time.c ${io}/last_write_time.c LIBS raft api)
unit_test(io-checkpointer test_checkpointer.c ${io}/checkpointer.c ${beneath} LIBS raft api Threads::Threads)
unit_test(io-events test_events.c ${io}/events.c ${io}/fatal.c ${io}/log.c ${io}/log_json.c LIBS raft api)

foreach(unit address blocks checkpointer connection connection_tls events inbox log metrics process storage throttle)
  target_compile_definitions(test-io-${unit} PRIVATE _GNU_SOURCE)
endforeach()
