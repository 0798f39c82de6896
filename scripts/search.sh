#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The long search for bugs. It runs the named parts, goes on after a failure, and ends with a summary.
# shellcheck disable=SC2317 # The parts are called by name.
set -euo pipefail
cd "$(dirname "$0")/.."

all_parts=(tests variants release current platforms packages clusters gitea services models simulator faults mutants
	fuzzers sanitizers coverage busy timing retention)
usage() {
	cat <<'END'
usage: scripts/search.sh [PART...] [FROM..TO]

Runs the given parts, or all of them:
  tests       scripts/test.sh --all, which includes what CI omits
  variants    the search tier: variants of tests, and the benchmark runner
  release     the unit tests in the release build
  current     the newest Clang, libraries, runtimes and Redis clients; needs
              micromamba
  platforms   ARM64 in an emulator, other C libraries, free-threaded Python, the
              packages for Python, Go and Java under Wine, and bare Debian 12
              and 13; needs root and micromamba
  packages    the files of a release, the container image, pip and FetchContent;
              needs root, Debian 12 and micromamba
  clusters    long runs of real clusters, and the upgrade from older releases
  gitea       Gitea from conda-forge, with its global lock on lockd-redis
  services    the recipes for Redis, Celery, PostgreSQL, a virtual IP and CTDB;
              needs root
  models      the models of leases and slot moves, and the largest log entries,
              with wider bounds
  simulator   simulated clusters from many seeds
  faults      disk faults, bit flips and a kill at every disk system call
  mutants     every deliberate bug must be detected
  fuzzers     libFuzzer on each parser; FUZZ_SECONDS in total (default 4200)
  sanitizers  all tests under ASan, UBSan and TSan
  coverage    the line coverage of the quick tier, per directory
  busy        the tests with real processes, ROUNDS times (default 3), beside
              one busy loop per core; prints the failures of each test
  timing      limits on durations and system calls; needs an idle machine
  retention   every way of holding a lock in every disturbance, compared with
              the previous release; needs root and an idle machine

The seeded parts start at a random seed, which is printed. The simulator runs
100,000 seeds, and the other parts fewer. FROM..TO selects the seeds instead.
SEED_PERCENT=10 runs only the first tenth of each range of seeds.
END
}

release=$PWD/build/release
jobs=$(nproc)
first=$((RANDOM * 32768 + RANDOM + 1))
seeds=$first..$((first + 99999))
percent=${SEED_PERCENT:-100}
[[ $percent =~ ^([1-9][0-9]?|100)$ ]] || {
	echo "$0: SEED_PERCENT is '$percent'; set it to a whole number from 1 to 100" >&2
	exit 64
}
rounds=${ROUNDS:-3}
[[ $rounds =~ ^[1-9][0-9]*$ ]] || {
	echo "$0: ROUNDS is '$rounds'; set it to a positive whole number" >&2
	exit 64
}

# step COMMAND...: runs a command of a part, and records its failure for the summary.
step() {
	printf '\n== %s\n' "${*#run_test}"
	"$@" || echo "${*#run_test}" >>"$failures"
}

# prepare PACKAGE_SET [TARGET...]: installs the packages and builds the targets. A failure ends the part.
prepare() {
	scripts/packages.sh "$1"
	[ $# -eq 1 ] || build release "${@:2}"
}

# share [COUNT]: prints the first SEED_PERCENT of the seeds, or of the first COUNT of them.
share() {
	local from=$((10#${seeds%..*})) to=$((10#${seeds#*..}))
	[ $# -eq 0 ] || [ $((to - from)) -lt "$1" ] || to=$((from + $1 - 1))
	echo "$from..$((from + (to - from) * percent / 100))"
}

part_tests() {
	step env -u LOCKD_TEST_SINCE scripts/test.sh --all
}

part_variants() {
	prepare variants all tests
	step run_ctest release -j "$jobs" -L search
}

part_release() {
	prepare quick all tests
	step run_ctest release -j "$jobs" -R '^(lint.symbols|unit\.)'
}

part_current() {
	prepare all
	for subject in clang libraries runtimes; do step run_test tests/platforms/current.sh $subject; done
}

part_platforms() {
	prepare search all
	step run_test tests/platforms/arm64.sh build/release
	for libc in glibc-2.34 musl; do step run_test tests/platforms/libc.sh build/release "$libc"; done
	step run_test tests/platforms/python_free_threaded.sh build/release
	step run_test tests/platforms/wine.sh build/release
	for debian in bookworm trixie; do step run_test tests/platforms/debian.sh "$debian" --all; done
}

part_packages() {
	prepare search all tests
	step scripts/release.sh
	for test in archive_bare archive_debian archive_reproducible static_lockctl language_packages; do
		step run_test "tests/integration/packaging/$test.sh" build/dist
	done
	for test in upgrade changed_defaults; do
		for kind in archive debian; do
			step run_test "tests/integration/packaging/$test.sh" build/dist "$kind"
		done
	done
	step run_test tests/integration/packaging/static_relink.sh
	step run_test env DEBS=build/dist tests/integration/packaging/packages.sh .
	step run_test tests/containers/run.sh build/release
	step run_test tests/integration/packaging/pip.sh build/release .
	for debian in bookworm trixie; do
		step run_test tests/integration/packaging/minimal_client_build.sh build/release . "$debian"
	done
}

part_clusters() {
	prepare search all tests
	step run_test tests/integration/singleton/singleton_failover.sh build/release . 20
	step run_test env SEEDS="$(share 40)" tests/redis/run.sh build/release linearizability
	step run_test tests/integration/setup/setup_model.sh build/release files "$(share 300)"
	step run_test tests/integration/setup/setup_model.sh build/release hosts "$(share 30)"
	step run_test tests/web/lock_cache.sh build/release 200000
	step tests/integration/security/tls_connection_storm.sh "$release" 3000
	step tests/integration/groups/groups_move.sh "$release" 6
	step tests/integration/topology_matrix.sh build/release
	step tests/integration/server/soak_options.sh "$release" 3 2 10
}

part_gitea() {
	prepare all lockd lockctl lockctl-cert lockd-redis
	step run_test tests/redis/clients/gitea.sh build/release
}

part_services() {
	prepare services all
	for recipe in hot_standby celery_beat postgresql virtual_ip ctdb; do
		step run_test tests/services/run.sh build/release "$recipe"
	done
}

part_models() {
	prepare all test-state-max_size_entries model-moves
	step tests/models/leases/check.sh all
	step tests/models/leases/check.sh wide
	step build/release/tests/unit/state/test-state-max_size_entries 300
	step build/release/tests/models/model-moves --long
}

part_simulator() {
	prepare quick lockd-sim
	step build/release/tests/sim/lockd-sim --seeds "$(share)" --jobs "$jobs" --keep-going --progress
	# Only a long run has time to replace a voter and then its substitute.
	step build/release/tests/sim/lockd-sim --seeds "$(share 2000)" --jobs "$jobs" --keep-going --seconds 30 \
		--set unrestricted,dead_voters,spare_after,spares=3
	step env LOCKD_RECOVERY_SEEDS=1000 build/release/tests/sim/lockd-sim --scenario q22k_lost_group
}

part_faults() {
	prepare all lockd lockctl ledger lockd-fault lockd-sim-store test-store-store_flips
	step build/release/tests/fault/lockd-fault --all
	step build/release/tests/fault/lockd-sim-store --seeds "$(share 5000)" --points 100 --jobs "$jobs" --keep-going \
		--progress
	step build/release/tests/unit/store/test-store-store_flips --places 1000
	step run_test tests/integration/storage/kill_points.sh "$release" all
}

part_mutants() {
	prepare all
	step run_test tests/mutants/run.sh . "$LOCKD_TEST_REPORTS/mutants"
}

part_fuzzers() {
	prepare all
	step tests/fuzz/run.sh "${FUZZ_SECONDS:-4200}"
}

part_sanitizers() {
	prepare all
	for preset in asan tsan; do
		step scripts/sanitize.sh "$preset"
		for setup in single groups moving; do
			step env TEST_SETUP="$setup" STRESS_SECONDS=120 \
				scripts/sanitize.sh "$preset" -R '^integration\.library_stress$'
		done
	done
}

part_coverage() {
	step scripts/coverage.sh
}

part_busy() {
	local failed=$LOCKD_TEST_REPORTS/busy last=build/dev/Testing/Temporary/LastTestsFailed.log part=$BASHPID i
	prepare all
	build dev all tests
	# Like the tests, each loop has a session. The loops end with this part, even if it is killed.
	for ((i = 0; i < jobs; i++)); do setsid sh -c 'while [ -e "/proc/$0" ]; do :; done' "$part" & done
	: >"$failed"
	for ((i = 1; i <= rounds; i++)); do
		printf '\n== round %d of %d\n' "$i" "$rounds"
		rm -f $last
		run_ctest dev -j $((2 * jobs)) -L integration -LE search </dev/null || cut -d : -f 2 $last >>"$failed"
	done
	sort "$failed" | uniq -c | sort -rn | while read -r count name; do
		echo "$name failed in $count of $rounds rounds"
	done >>"$failures"
}

part_timing() {
	prepare all all tests
	LOCKD_TEST_TIMING=1 step run_ctest release -L timed
	step run_test bench/counts/check.py --build "$release"
}

part_retention() {
	prepare all all
	step run_test tests/retention/compare.sh build/release
}

parts=()
for argument; do
	if [[ $argument =~ ^[0-9]+\.\.[0-9]+$ ]]; then
		seeds=$argument
	elif declare -F -- "part_$argument" >/dev/null; then
		parts+=("$argument")
	elif [[ $argument == -h || $argument == --help ]]; then
		usage
		exit 0
	else
		echo "$0: '$argument' is neither a part nor a range of seeds" >&2
		usage >&2
		exit 64
	fi
done
[ ${#parts[@]} -gt 0 ] || parts=("${all_parts[@]}")

. scripts/ctest.bash
trap 'exit 130' INT
repeat="to repeat this search: ${SEED_PERCENT:+SEED_PERCENT=$percent }scripts/search.sh ${parts[*]} $seeds"
echo "$repeat"
failures=$LOCKD_TEST_REPORTS/failures summary='' failed=0
for part in "${parts[@]}"; do
	printf '\n==== %s\n' "$part"
	: >"$failures"
	began=$SECONDS
	# In a condition, the subshell would ignore `set -e`.
	set +e
	(
		set -e
		"part_$part"
	)
	status=$?
	set -e
	[ $status -eq 0 ] || echo "installing the packages or building" >>"$failures"
	result=passed
	[ ! -s "$failures" ] || result=FAILED failed=1
	summary+=$(
		printf '\n%-11s %s  %5d s\n' "$part" $result $((SECONDS - began))
		sed 's/^ */    /' "$failures"
	)
done
printf '\n== summary%s\n\n%s\n' "$summary" "$repeat"
exit $failed
