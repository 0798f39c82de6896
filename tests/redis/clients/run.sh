#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# run.sh BUILD NAME [TEST...]: finds the client libraries, and runs the tests in NAME.py with ../run.sh.
#   LOCKD_TEST_REDIS_PYTHON      a Python with another version of redis-py
#   LOCKD_TEST_REDIS_NODE_PATH   a node_modules directory with other versions of the npm packages
set -euo pipefail
build=${1:?usage: run.sh BUILD NAME [TEST...]} here=$(realpath "$(dirname "$0")")
skip() {
	echo "skipped: $1 is not installed; run scripts/packages.sh"
	exit 77
}

for program in redis-server node php; do command -v $program >/dev/null || skip $program; done
NODE_PATH=${LOCKD_TEST_REDIS_NODE_PATH:-$("$here/npm/install.sh" --find)} || skip "an npm package"
php -r 'exit(extension_loaded("redis") && stream_resolve_include_path("Illuminate/Cache/autoload.php") ? 0 : 1);' ||
	skip "Laravel's cache or phpredis"
# The first python3 in PATH may not see the distribution's packages.
CLIENT_PYTHON=''
for python in python3 /usr/bin/python3; do
	$python -c 'import importlib.util as u; assert u.find_spec("tooz") and u.find_spec("redis")' 2>/dev/null &&
		CLIENT_PYTHON=$python
done
[ -n "$CLIENT_PYTHON" ] || skip "tooz or redis-py"
export NODE_PATH CLIENT_PYTHON PYTHONPATH=$here/..
exec "$here/../run.sh" "$build" "clients/$2" "${@:3}"
