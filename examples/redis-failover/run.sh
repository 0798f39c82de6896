#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# run.sh [BUILD]: shows what a failover just after a grant does to a redis-py lock, on Redis and on lockd. It needs
# redis-server and redis-py, but not root. Without BUILD, it first builds lockd in build/release.
set -euo pipefail
here=$(realpath "$(dirname "$0")")
if [ $# -gt 1 ] || { [ $# -eq 1 ] && [ ! -x "$1/gateways/redis/lockd-redis" ]; }; then
	echo "usage: $0 [BUILD], where the directory BUILD contains a build of lockd and lockd-redis" >&2
	exit 64
fi
# The first python3 in PATH may not see the distribution's packages.
python=python3
$python -c 'import redis' 2>/dev/null || python=/usr/bin/python3
if ! command -v redis-server >/dev/null || ! $python -c 'import redis' 2>/dev/null; then
	echo "$0: install Redis and redis-py first (Debian: redis-server python3-redis)" >&2
	exit 77
fi
[ $# -eq 1 ] || (
	cd "$here/../.."
	cmake --preset release >/dev/null
	cmake --build --preset release --target lockd lockctl lockd-redis | tail -n 1
)

. "$here/../../scripts/cluster.bash"
cluster_begin "$(realpath "${1:-$here/../../build/release}")" 7
# The job is in the background so that the exit trap can end it, together with its servers.
setsid $python -B -u "$here/compare.py" "$bin" "$folder" "${ports[@]}" &
comparison=$!
trap 'kill -KILL -- -$comparison 2>/dev/null || true; cluster_end' EXIT
wait $comparison
