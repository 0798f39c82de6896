#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Builds the manual as a static site in build/site, and fails if a link is broken. It installs its dependencies.
set -euo pipefail
[ $# -eq 0 ] || {
	echo "usage: scripts/site.sh" >&2
	exit 64
}
cd "$(dirname "$0")/.."
scripts/packages.sh site

# The Python reference comes from the imported package, which loads liblockd.
cmake --preset release >/dev/null
cmake --build --preset release --target lockd-shared
rm -rf build/site
LD_LIBRARY_PATH=$PWD/build/release/client-lib /usr/bin/python3 -B scripts/site/build_site.py build/site
echo "open $PWD/build/site/index.html in a browser"
