#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# install.sh [--find]: installs the packages of package-lock.json into the user's cache directory, unless they are
# there. With --find, it installs nothing, and prints their directory or fails.
set -euo pipefail
cd "$(dirname "$0")"
cache=${XDG_CACHE_HOME:-$HOME/.cache}/lockd
target=$cache/npm-$(sha256sum package-lock.json | cut -c 1-16)
if [ "${1:-}" = --find ]; then
	[ -d "$target" ] && echo "$target/node_modules"
	exit
fi
[ ! -d "$target" ] || exit 0

echo "installing the npm packages of the tests in $target"
mkdir -p "$cache"
work=$(mktemp -d "$cache/partial.XXXXXX")
trap 'rm -rf "$work"' EXIT
cp package.json package-lock.json "$work"
(cd "$work" && npm ci --ignore-scripts --no-audit --no-fund --no-update-notifier --loglevel=error >/dev/null)
# Another run may have finished first.
mv -T "$work" "$target" 2>/dev/null || [ -d "$target" ]
