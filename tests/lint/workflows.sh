#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# workflows.sh ROOT: checks the GitHub Actions workflows with actionlint, from PATH or else from conda-forge.
set -euo pipefail
cd "${1:?usage: workflows.sh ROOT}"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

mapfile -t scripts < <(grep -ohE '(\.ci|scripts)/[a-z_.]+' .github/workflows/*.yml)
[ ${#scripts[@]} -gt 0 ] || { echo "no workflow calls a script"; exit 1; }
for script in "${scripts[@]}"; do
	[ -x "$script" ] || { echo "a workflow calls $script, which is not an executable file"; exit 1; }
done

if ! command -v actionlint >/dev/null; then
	timeout 300 micromamba create -q -y -p "$work/conda" --override-channels -c conda-forge actionlint >/dev/null || {
		echo "skipped: needs actionlint, or micromamba and a connection to conda-forge"
		exit 77
	}
	PATH=$PATH:$work/conda/bin
fi
actionlint .github/workflows/*.yml
