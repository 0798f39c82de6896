#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# run.sh BUILD RECIPE [ARGUMENT...]: runs RECIPE.py, which follows a page of docs/recipes on several hosts. lockd is
# installed in a private /usr/local. The programs change to their own users, so the test needs real root privileges.
here=$(dirname "$(realpath "$0")")
. "$here/../integration/harness/doc_commands.bash"
[ $# -ge 2 ] && [ -e "$here/$2.py" ] ||
	{ echo "usage: $0 BUILD hot_standby|celery_beat|postgresql|virtual_ip|ctdb" >&2; exit 64; }
if [ "${TYPED_ALONE:-}" != yes ]; then
	[ "$(id -u)" -eq 0 ] && unshare --mount --net true || { echo "skipped: needs root and namespaces"; exit 77; }
	TYPED_ALONE=yes exec unshare --mount --net --pid --fork --kill-child --mount-proc "$0" "$@"
fi
python=$(command -pv python3)
doc_install "$(realpath "$1")"
chmod 755 "$work"
rm install.log && touch out # fail() prints these files
"$python" -B "$here/$2.py" "${@:3}" || { [ $? -ne 77 ] || exit 77; fail "$2.py"; }
echo ok
