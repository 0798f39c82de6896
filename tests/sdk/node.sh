#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# node.sh BUILD SOURCE VERSION: installs the Node.js package outside the checkout, and runs the README's examples and the
# tests in node/.
. "$(dirname "$0")/go_node.bash"
source=$(realpath "$2")
require git node npm prlimit
package_begin "$1" "$source" node
export npm_config_cache=$folder/npm npm_config_offline=true npm_config_audit=false npm_config_update_notifier=false

version=$3

# verify_installation BLOCK DIRECTORY: runs a command of the README, which installs the package's files in the directory.
verify_installation() {
	rm -rf node_modules package-lock.json
	echo '{"private": true}' >package.json
	expect_exit 0 sh -ec "$(readme_block sh "$1")"
	[ "$(node -p 'require("lockd/package.json").version')" = "$version" ] ||
		fail "command $1 installs a package.json without the version $version"
	for file in index.d.ts README.md LICENSE; do [ -s "$2/$file" ] || fail "$file is not installed"; done
	[ ! -e node_modules/lockd/CMakeLists.txt ] || fail "command $1 installs the whole repository"
	expect_exit 0 node -e 'new (require("lockd").Client)()'
}

expect_blocks 10
cp "$source"/{package.json,CMakeLists.txt} ../lockd
publish_repository "$folder/lockd"
verify_installation 3 node_modules/lockd
verify_installation 2 node_modules/lockd/sdk/node
rm -r ../lockd/sdk/node/lib # only the installed copy may be used
readme_block js 1 >lock.mjs
readme_block js 2 >lead.mjs
readme_block js 4 >report.mjs
readme_block js 5 >unit.mjs
expect_exit 0 node unit.mjs
verify_first_run "$(readme_block sh 1)" node lock.mjs
verify_lock_example node lock.mjs
verify_lock_example node report.mjs
verify_lead_example node lead.mjs
cp "$source"/tests/sdk/node/*.js .
if modules=$("$source/tests/sdk/npm/install.sh" --find); then
	ln -s "$modules"/{node-cron,@opentelemetry} node_modules
	readme_block js 6 >locks.mjs
	expect_exit 0 node metrics.js
	scheduled_example js >scheduled.mjs
	verify_scheduled_example node scheduled.mjs
	PATH=$modules/.bin:$PATH expect_exit 0 sh -ec "$(readme_block sh 4)"
	expect_exit 0 "$modules/.bin/esbuild" report.mjs --bundle --platform=node --target=node26 --minify --outfile=bundle.cjs
	mv bundle.?js "$folder" # no node_modules is there
	for bundle in "$folder"/bundle.{mjs,cjs}; do verify_lock_example node "$bundle"; done
else
	echo "skipped: the metrics, the scheduled job and the bundles, because the npm packages are not installed"
fi

# The tests load the package with require(). Each file must also exit by itself and without a warning.
for file in *.test.js; do
	timeout 600 node "$file" >"$folder/out" 2>"$folder/err" || fail "$file: $(cat "$folder/out" "$folder/err")"
	! grep '' "$folder/err" || fail "$file prints a warning"
done
echo ok
