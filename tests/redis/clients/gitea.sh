#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# gitea.sh BUILD: runs gitea.py.
#   GITEA   the program; by default, micromamba installs that of conda-forge
set -euo pipefail
build=${1:?usage: gitea.sh BUILD} here=$(realpath "$(dirname "$0")")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
if [ -z "${GITEA:-}" ]; then
	command -v micromamba >/dev/null || {
		echo "skipped: needs the path of Gitea in GITEA, or micromamba"
		exit 77
	}
	chmod 755 "$work" # Gitea does not run as root.
	micromamba create -q -y -p "$work/conda" --override-channels -c conda-forge gitea >/dev/null
	GITEA=$work/conda/bin/gitea
fi
"$GITEA" --version
GITEA=$GITEA PYTHONPATH=$here/.. "$here/../run.sh" "$build" clients/gitea
