#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# apply.sh SOURCE: checks that each mutant still applies.
set -eu
cd "${1:?usage: apply.sh SOURCE}"
failed=0
for patch in tests/mutants/*.patch; do
	patch -s --dry-run -p1 <"$patch" || { echo "$patch does not apply"; failed=1; }
done
exit $failed
