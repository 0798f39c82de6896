#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# node.sh BUILD SOURCE VERSION: installs the Node.js package outside the checkout, and runs the README's examples and the
# tests in node/.
. "$(dirname "$0")/go_node.bash"
source=$(realpath "$2")
require node npm
package_begin "$1" "$source" node
export npm_config_cache=$folder/npm npm_config_offline=true npm_config_audit=false npm_config_update_notifier=false

expect_blocks 3
echo '{"private": true}' >package.json
expect_exit 0 sh -ec "$(readme_block sh 1)"
rm -r ../lockd/sdk/node/lib # only the installed copy may be used
[ "$(node -p 'require("lockd/package.json").version')" = "$3" ] || fail "package.json does not have the version $3"
for file in index.d.ts README.md LICENSE; do [ -s node_modules/lockd/$file ] || fail "$file is not installed"; done
readme_block js 1 >lock.mjs
readme_block js 2 >lead.mjs
verify_lock_example node lock.mjs
verify_lead_example node lead.mjs

# The tests load the package with require(). Each file must also exit by itself and without a warning.
cp "$source"/tests/sdk/node/*.js .
for file in *.test.js; do
	timeout 600 node "$file" >"$folder/out" 2>"$folder/err" || fail "$file: $(cat "$folder/out" "$folder/err")"
	! grep -v -e ExperimentalWarning -e --trace-warnings "$folder/err" || fail "$file prints a warning"
done
echo ok
