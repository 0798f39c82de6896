#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# coverage.sh [CTEST_ARGUMENT...]: runs the quick tier, or those of its tests that the arguments select, with the
# coverage preset. Prints the line coverage of each directory of the product, and writes an HTML report.
# A process that is killed by a signal records nothing.
set -euo pipefail
cd "$(dirname "$0")/.."
case ${1:-} in -h | --help)
	echo "usage: scripts/coverage.sh [CTEST_ARGUMENT...]   as in -R unit; the default is the quick tier"
	exit 0
	;;
esac

scripts/packages.sh coverage
. scripts/ctest.bash
build coverage all quick-tests
find build/coverage -name '*.gcda' -delete
failed=0
run_ctest coverage -j "$(nproc)" -L quick -E '^lint\.' "$@" </dev/null || failed=1

report=build/coverage/report
rm -rf $report
mkdir $report
gcovr --root . --filter '(api|cli|client-lib|common|gateways|lockd|raft|tls)/' -j "$(nproc)" \
	--json-summary $report/summary.json --html-details $report/index.html build/coverage

printf '\n== line coverage\n'
jq -r '.files | (group_by(.filename | sub("/[^/]*$"; ""))[] | [(.[0].filename | sub("[^/]*$"; "")), .]), ["total", .] |
	[.[0], (.[1] | map(.line_covered) | add), (.[1] | map(.line_total) | add)] | @tsv' $report/summary.json |
	awk -F '\t' '$3 > 0 {printf "%-36s %6d of %6d %5.1f%%\n", $1, $2, $3, 100 * $2 / $3}'
echo "The lines of each file are in $report/index.html."
exit $failed
