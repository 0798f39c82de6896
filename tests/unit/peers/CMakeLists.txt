# SPDX-License-Identifier: Apache-2.0
foreach(unit announced_address hello snapshot_receive succession)
  unit_test(peers-${unit} test_${unit}.c LIBS peers PkgConfig::XXHASH)
endforeach()
unit_test(peers-leader_probe test_leader_probe.c ../net/fake_resolver.c LIBS peers ${CMAKE_DL_LIBS})
# The fakes take the place of the libraries' own connections and node.
unit_test(peers-peers test_peers.c fake_network.c peers_stubs.c LIBS peers)
target_link_options(test-peers-peers PRIVATE -Wl,--wrap=getrandom)
target_compile_options(test-peers-peers PRIVATE $<$<CONFIG:Debug>:-O1>) # It runs for longer than it compiles.

# These tests link only the listed files, and provide fake connections.
set(io ${PROJECT_SOURCE_DIR}/lockd/io)
set(peers ${PROJECT_SOURCE_DIR}/lockd/peers)
set(table ${peers}/peer_table.c)
unit_test(peers-founding test_founding.c ${peers}/founding.c ${peers}/hello.c ${table} ${io}/event_loop/events.c
  ${io}/logging/fatal.c
          ${io}/system/clock.c LIBS common raft api)
unit_test(peers-peer_table test_peer_table.c ${table} ${io}/logging/fatal.c
  LIBS common raft api)
unit_test(peers-urgent test_urgent.c ${peers}/urgent.c ${io}/logging/fatal.c LIBS common raft api)
unit_test(peers-peer_snapshots test_peer_snapshots.c ${peers}/peer_snapshots.c ${peers}/snapshot_send.c
          ${peers}/snapshot_receive.c ${table} ${io}/event_loop/events.c ${io}/logging/fatal.c ${io}/metrics.c
          LIBS common raft api PkgConfig::XXHASH)

foreach(unit founding hello leader_probe peer_snapshots peer_table peers snapshot_receive succession urgent)
  target_compile_definitions(test-peers-${unit} PRIVATE _GNU_SOURCE)
endforeach()
