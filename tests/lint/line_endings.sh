#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# line_endings.sh ROOT: the defaults of Git for Windows do not change the files that build the container image.
set -eu
. "$(dirname "$0")/../harness/unknown_commands.bash"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/source"
cp -R "$1"/{.gitattributes,cmake,containers,scripts} "$work/source"
cd "$work/source"
git init -q
git -c core.autocrlf=false add --force .
git -c core.autocrlf=true checkout-index --all --prefix="$work/windows/"
diff -rq --exclude=.git . "$work/windows"
