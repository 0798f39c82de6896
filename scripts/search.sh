#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The long search for bugs, behind the everyday tests: simulated clusters from many seeds on all cores, then
# the data folder on a disk that fails at every operation, then such clusters on such disks, then every mutant. Before
# them, the Debian packages in a clean system, 100 fail-overs of a systemd service, 3,000 programs that connect at once, and
# the models of protocols within larger bounds. Finally, all tests run under ASan, UBSan and TSan.
#   scripts/search.sh [FROM..TO]      default 1..10000
set -euo pipefail
cd "$(dirname "$0")/.."
seeds=${1:-1..10000}
[[ $seeds =~ ^[0-9]+\.\.[0-9]+$ ]] || {
	echo "usage: scripts/search.sh [FROM..TO]" >&2
	exit 64
}
scripts/packages.sh search
. scripts/ctest.bash
build release all tests
run_ctest release -j "$(nproc)" -R '^(lint.symbols|unit\.)'
for libc in glibc-2.34 musl; do run_test tests/platforms/libc.sh build/release $libc; done
for release in bookworm trixie; do run_test tests/platforms/debian.sh $release; done
run_test tests/integration/packaging/packages.sh .
run_test tests/containers/run.sh .
run_test tests/integration/packaging/pip.sh build/release .
run_test tests/integration/packaging/minimal_client_build.sh build/release . bookworm
run_test tests/integration/packaging/minimal_client_build.sh build/release . trixie
run_test tests/integration/singleton/singleton_failover.sh build/release . 20
run_test tests/web/lock_cache.sh build/release 200000
run_test tests/web/election_examples.sh build/release . node go java
tests/integration/security/tls_connection_storm.sh "$PWD/build/release" 3000
tests/integration/groups/groups_move.sh "$PWD/build/release" 6
build release tests
tests/integration/topology_matrix.sh build/release
tests/integration/server/soak_options.sh "$PWD/build/release" 3 2 10
run_test tests/released/groups_build_and_run.sh build/release
build/release/tests/unit/state/test-state-max_size_entries 300
build/release/tests/models/model-moves --long
build/release/tests/sim/lockd-sim --seeds "$seeds" --jobs "$(nproc)" --progress
build/release/tests/sim/lockd-sim --seeds 1000000..1001999 --jobs "$(nproc)" --progress # of several groups
build/release/tests/sim/lockd-sim --seeds 2000000..2009999 --jobs "$(nproc)" --progress # whose slots move
build/release/tests/sim/lockd-sim --seeds 3000000..3004999 --jobs "$(nproc)" --progress # and that live on some of the nodes
build/release/tests/sim/lockd-sim --seeds 4000000..4049999 --jobs "$(nproc)" --progress # recovery during moves
build/release/tests/sim/lockd-sim --seeds 5000000..5049999 --jobs "$(nproc)" --progress # the real client library
build/release/tests/sim/lockd-sim --seeds 6000000..6019999 --jobs "$(nproc)" --progress # leases by name
LOCKD_RECOVERY_SEEDS=1000 build/release/tests/sim/lockd-sim --scenario q22k_lost_group
build/release/tests/fault/lockd-fault --all
build/release/tests/fault/lockd-sim-store --seeds "$seeds" --points 100 --jobs "$(nproc)" --progress
build/release/tests/fault/lockd-sim-store --seeds 1000000..1000999 --points 100 --jobs "$(nproc)" --progress
run_test tests/mutants/run.sh . "$LOCKD_TEST_REPORTS/mutants"
scripts/sanitize.sh
for preset in asan tsan; do
	for setup in single groups moving; do
		TEST_SETUP=$setup STRESS_SECONDS=120 scripts/sanitize.sh "$preset" -R '^integration\.library_stress$'
	done
done
