#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# process_1.sh BUILD TEST [ARGUMENT...]: runs another integration test, such as locks/elections, with each
# `lockctl lock` and `lockctl campaign` as process 1 of a container. Skipped (exit 77) without root.
. "$(dirname "$0")/../harness/test.bash"
unshare --pid --fork --mount-proc true 2>/dev/null || { echo "skipped: PID namespaces need root"; exit 77; }
here=$(realpath "$(dirname "$0")") build=$(realpath "$1")
export TEST_PROCESS_1=1 # the process ID that holders report
[ "$2" != lockctl/candidates ] || exec "$here/candidates.sh" "$build" "${@:3}"

# A shell script gets a build directory in which lockctl is a wrapper.
wrapped=$(mktemp -d)
trap 'rm -r "$wrapped"' EXIT
ln -s "$build"/{gateways,lockd,tests,web} "$wrapped"
mkdir "$wrapped/cli"
cat >"$wrapped/cli/lockctl" <<END
#!/bin/sh
case " \$* " in *" lock "* | *" campaign "*) exec python3 "$here/process_1.py" "$build/cli/lockctl" "\$@" ;; esac
exec "$build/cli/lockctl" "\$@"
END
chmod +x "$wrapped/cli/lockctl"
"$here/../$2.sh" "$wrapped" "${@:3}" || fail "$2 as process 1"
