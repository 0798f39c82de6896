#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# readme_steps.sh [--all | CTEST ARGUMENT...]: the part of debian.sh that runs inside the new system, in the checkout.
set -uo pipefail
. "$(dirname "$0")/../harness/unknown_commands.bash"
if [ ! -e ~/enabled-before ]; then
	echo "$0: this script changes the system; run tests/platforms/debian.sh instead" >&2
	exit 64
fi
failed=0
fail() {
	echo "FAILED: $*" >&2
	failed=1
}

count_packages() { dpkg-query -W | wc -l; }
bare=$(count_packages)

# run_tests ARGUMENT...: runs scripts/test.sh, and reports its duration and the packages added to the bare system.
run_tests() {
	local began=$SECONDS
	scripts/test.sh "$@" || fail "scripts/test.sh $*"
	echo "== scripts/test.sh${*:+ $*}: $((SECONDS - began)) s, $(($(count_packages) - bare)) packages"
}

scripts/toolchain.sh ~/toolchain || exit 1
export PATH=~/toolchain/bin:$PATH
scripts/demo.sh 2>&1 | tee ~/demo.log || fail "scripts/demo.sh"
! grep -E 'Killed|deprecated' ~/demo.log || fail "the demo printed a warning"
package_set=all
case $* in
'') run_tests && package_set=quick ;;
--all) run_tests && run_tests --all --skip-quick ;;
*) run_tests "$@" ;;
esac

while read -r link; do
	[[ $(dpkg-query -S "*/$(basename "$(readlink "$link")")") == *systemd:* ]] || fail "a service is enabled: $link"
done < <(find /etc/systemd/system /etc/rc[2-5].d -type l ! -name 'K*' | grep -vxFf ~/enabled-before)
[ ! -e /usr/sbin/policy-rc.d ] || fail "policy-rc.d was left behind"
# Without apt, the scripts must recognize everything that they have just installed.
bash -c 'command() { [ "$2" != apt-get ] && builtin command "$@"; }; export -f command
	scripts/packages.sh "$0"' $package_set || fail "scripts/packages.sh without apt"

installation=$(awk -v RS='```' '/^sh\n/ && / --install build/ {print substr($0, 4)}' README.md)
[ -n "$installation" ] && bash -ec "$installation" | tail -n 1 || fail "the installation"
(. scripts/apt.bash && install_packages iproute2) || fail "the installation of iproute2"
cd "$(mktemp -d)" || exit 1
# The node uses the default port, so it gets its own network namespace.
# shellcheck disable=SC2016 # The inner shell expands the variables.
sudo unshare --net sh -c 'ip link set lo up && exec runuser -u "$SUDO_USER" -- sh -ec "$0"' '
	lockctl dev &
	trap "kill $!" EXIT
	lockctl lock jobs/nightly --wait 20s -- echo "my turn"
	~/toolchain/bin/cc ~/lockd/examples/lock.c -o lock $(pkg-config --cflags --libs lockd)
	./lock' || fail "the first lock"
[ $failed -eq 0 ] && echo ok
