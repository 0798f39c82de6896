#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# node_types.sh SOURCE: checks the declarations and the source of the Node.js package, and that they agree.
# It also checks the JSDoc types of the status page.
set -euo pipefail
cd "${1:?usage: node_types.sh SOURCE}"
types=/usr/share/nodejs/@types
[ -d $types/node ] || types=build/debian-nodejs$types # see scripts/packages.sh
if ! command -v tsc >/dev/null || [ ! -d $types/node ]; then
	echo "skipped: tsc or the type declarations of Node.js are not installed"
	exit 77
fi
check() { tsc --strict --noEmit --target es2022 --module commonjs --typeRoots "$@"; }

# A user needs no other declarations than those of AbortSignal.
check sdk/node/none --lib es2022,dom --exactOptionalPropertyTypes tests/sdk/node/usage.ts
check $types --types node --lib es2022,dom --skipLibCheck --allowJs --checkJs --noUnusedLocals --noImplicitReturns \
	sdk/node/index.js tests/sdk/node/implementation.ts

tsc --noEmit --target es2022 --module es2022 --lib es2022,dom,dom.iterable --typeRoots sdk/node/none --allowJs --checkJs \
	gateways/http/page/*.js

# `await using` needs a newer compiler than Debian's.
if modules=$(tests/sdk/npm/install.sh --find); then
	PATH=$modules/.bin:$PATH check sdk/node/none --lib es2022,dom,esnext.disposable --skipDefaultLibCheck \
		tests/sdk/node/{usage,disposal}.ts
else
	echo "skipped: the types for await using, because the npm packages are not installed"
fi
