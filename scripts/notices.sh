#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# notices.sh PACKAGE...: prints the versions and the licence notices of installed Debian packages whose code a file of a
# release contains.
set -euo pipefail
[ $# -gt 0 ] && [[ $1 != -* ]] || {
	echo "usage: scripts/notices.sh PACKAGE..." >&2
	exit 64
}
# shellcheck disable=SC1091 # The file belongs to the system.
system=$(. /etc/os-release && echo "$PRETTY_NAME")
echo "This software contains code from the following packages of $system."
printf "Debian's archive has the source of each, under the name and version in parentheses.\n\n"
dpkg-query -W -f '${Package} ${Version} (${source:Package} ${source:Version})\n' "$@"

notices=()
for package; do notices+=("/usr/share/doc/${package%:*}/copyright"); done
# Debian's notices refer to the texts of the common licences instead of repeating them.
for licence in /usr/share/common-licenses/*; do
	! grep -qsE "common-licenses/${licence##*/}([^-.0-9]|\.([^0-9]|$)|$)" "${notices[@]}" || notices+=("$licence")
done
for file in "${notices[@]}"; do
	printf '\n======== %s\n\n' "$file"
	cat "$file"
done
