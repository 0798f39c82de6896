#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# wine_program.sh PROGRAM ARGUMENT...: runs python.exe, java.exe or the conformance driver of a language, as wine.sh has
# installed them. wine_stdio.py explains the redirections.
set -euo pipefail
here=$(realpath "$(dirname "$0")")
python='C:\conda\python.exe' driver=Z:$here/../conformance/drivers/driver.py
java=('C:\conda\Library\lib\jvm\bin\java.exe' -XX:TieredStopAtLevel=1 -XX:+UseSerialGC)
launch() { exec wine "$python" "Z:$here/wine_stdio.py" "$@" 3>&1 4>&2 >/dev/null 2>&1; }

program=$1
shift
case $program in
python.exe) { wine "$python" "$@" 2>&1 >&3 3>&- | cat >&2; } 3>&1 | cat ;;
java.exe) launch "${java[@]}" "$@" ;;
python-http) launch "$driver" "$@" ;;
asyncio-http) launch "$driver" --asyncio "$@" ;;
go) exec wine 'C:\driver.exe' "$@" ;;
java) launch "${java[@]}" -cp 'C:\Program Files\tests.jar' Driver "$@" ;;
*) echo "$0: '$program' does not run under Wine" >&2 && exit 64 ;;
esac
