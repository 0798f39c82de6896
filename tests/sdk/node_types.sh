#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# node_types.sh SOURCE: checks the declarations and the source of the Node.js package, and that they agree.
# It also checks the JSDoc types of the status page.
set -euo pipefail
cd "${1:?usage: node_types.sh SOURCE}"
modules=$(tests/sdk/npm/install.sh --find) || {
	echo "$0: TypeScript is not installed; run scripts/packages.sh" >&2
	exit 1
}
check() { "$modules/.bin/tsc" --noEmit --target esnext "$@"; }

# A user needs no other declarations than those of AbortSignal, and those of disposal only for `await using`.
check --strict --module nodenext --lib es2022,dom --exactOptionalPropertyTypes tests/sdk/node/usage.ts
check --strict --module nodenext --lib esnext,dom tests/sdk/node/{usage,disposal}.ts

check --strict --module nodenext --lib esnext --typeRoots "$modules/@types" --types node --skipLibCheck --allowJs \
	--checkJs --noUnusedLocals --noImplicitReturns sdk/node/index.js tests/sdk/node/implementation.ts

check --strict false --module es2022 --lib es2022,dom --allowJs --checkJs gateways/http/page/*.js
