#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# wine.sh BUILD [--languages LIST] [SCENARIO...]: tests the packages for Python, Go and Java as Windows programs under
# Wine, against servers on Linux. micromamba installs conda-forge's Python and JDK for Windows.
# shellcheck source=tests/integration/harness/test.bash
. "$(dirname "$0")/../integration/harness/test.bash"
bin=$(realpath "${1:?usage: wine.sh BUILD [--languages LIST] [SCENARIO...]}") source=$(realpath "$(dirname "$0")/../..")
shift
if [ "$(uname -m)" != x86_64 ] || ! hash wine wineserver micromamba go javac; then
	echo "skipped: needs x86-64, micromamba and the packages of 'scripts/packages.sh search'"
	exit 77
fi
# shellcheck source=tests/integration/packaging/python.bash
. "$source/tests/integration/packaging/python.bash"
folder=$(mktemp -d) windows=$source/tests/platforms/wine_program.sh
# The overrides keep Wine from downloading Mono and Gecko, and from adding entries to the desktop's menu.
export TMPDIR=$folder WINEPREFIX=$folder/wine WINEDEBUG=-all WINEDLLOVERRIDES='mscoree,mshtml,winemenubuilder.exe='
unset DISPLAY
drive=$WINEPREFIX/drive_c
trap 'wineserver --kill; wineserver --wait; rm -rf "$folder"' EXIT
cd "$folder" || exit 1
exec </dev/null

mkdir wine
{ wineserver --persistent && wine wineboot --init && wine winecfg -v win10; } >wine.log 2>&1 || fail "$(cat wine.log)"
# From Python 3.12, the module `platform`, which setuptools uses, calls a function that Wine 8 lacks.
expect_exit 0 micromamba create -q -y -p "$drive/conda" --platform win-64 --override-channels -c conda-forge \
	python=3.11 pip setuptools openjdk=17
# On Linux, micromamba puts pip and setuptools where a Python for Linux would look for them.
if [ -d "$drive/conda/lib" ]; then
	mv "$drive"/conda/lib/python3*/site-packages/* "$drive/conda/Lib/site-packages"
	rm -r "${drive:?}/conda/lib"
fi

copy_source tree
build_sdist tree
build_pure_wheel
expect_exit 0 "$windows" python.exe -m pip install --no-build-isolation --target from-sdist dist/*.tar.gz
expect_exit 0 "$windows" python.exe -m pip install --find-links dist lockd
expect_text out 'py3-none-any.whl'
expect_exit 0 diff -r --strip-trailing-cr --exclude __pycache__ from-sdist/lockd "$drive/conda/Lib/site-packages/lockd"
run_two_calls "$windows" python.exe
echo "Python: the source distribution, the pure wheel and the two calls"

expect_exit 0 env -C "$source" GOOS=windows GOPROXY=off \
	go build -buildvcs=false -o "$drive/driver.exe" ./tests/conformance/drivers/go
expect_exit 0 "$source/tests/sdk/build_programs.sh" "$bin" java
expect_exit 0 jar --create --file "$drive/Program Files/tests.jar" --main-class LabelProgram -C "$bin/tests/sdk/java" .
expect_exit 0 "$windows" java.exe -jar 'C:\Program Files\tests.jar' secret
expect_text out '^tests.jar \(pid [0-9]+ on [[:alnum:]]'

conformance() {
	"$source/tests/conformance/run.sh" "$bin" --launcher "$windows" --languages python-http,asyncio-http,go,java "$@" ||
		fail "the conformance suite under Wine"
}
if [ $# -gt 0 ]; then
	conformance "$@"
else
	# Java decodes its command line with the ANSI code page, which lacks the characters of these scenarios' names.
	conformance --languages python-http,asyncio-http,go values several_names
	# A scenario cannot run here if it signals a driver or needs its Unix process ID.
	conformance exclusion queue_order abandoned_waits cancelled_holder refusals access_rules closed_client cooldown \
		leader_change gateway_faults lost_responses interrupted_stream recall revocation immediate_revocation \
		causes_of_loss shared_mode once_per_period
fi
echo ok
