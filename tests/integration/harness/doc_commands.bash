# SPDX-License-Identifier: Apache-2.0
# Sourced by tests that run the commands in a document. Each test has private mount, network and PID namespaces, so the
# document's ports and paths are free and nothing is left behind.
#
#   doc_isolate "$0" ARGUMENTS…   re-executes the script in new namespaces; skips the test if they are unavailable
#   doc_install BUILD             installs BUILD into an empty /usr/local; enters the temporary directory $work
#   doc_commands FILE [HEADING]   prints the contents of the sh code blocks, starting at HEADING
#   doc_await PATTERN FILE        waits until a line of FILE matches
set -u
. "$(dirname "${BASH_SOURCE[0]}")/../../harness/unknown_commands.bash"
. "$(dirname "${BASH_SOURCE[0]}")/../../../scripts/cluster.bash" # for $patience

fail() {
	echo "FAILED: $*" >&2
	tail -n 20 "$work"/*.log "$work"/out >&2
	exit 1
}

doc_isolate() {
	[ "${TYPED_ALONE:-}" != yes ] || return 0
	unset XDG_CONFIG_HOME XDG_STATE_HOME
	unshare --map-root-user --mount --net true 2>/dev/null || { echo "skipped: no namespaces"; exit 77; }
	TYPED_ALONE=yes exec unshare --map-root-user --mount --net --pid --fork --kill-child --mount-proc "$@"
}

doc_install() {
	work=$(mktemp -d)
	trap 'rm -rf "$work"' EXIT
	# The toolchain may be in /usr/local, so the machine's directory stays on PATH under another name.
	cd /usr/local && ip link set lo up && mount -t tmpfs tmpfs /usr/local && mkdir /usr/local/.host &&
		mount --no-canonicalize --bind -o ro . /usr/local/.host || fail "no network or folder of its own"
	PATH=${PATH//\/usr\/local\//\/usr\/local\/.host\/}
	cd "$work" || exit 1
	cmake --install "$1" --prefix /usr/local >install.log 2>&1 || fail "install"
	LD_LIBRARY_PATH=/usr/local/lib:$(dirname "$(find /usr/local -xdev -name liblockd.so)") # ldconfig would write into the machine's /etc
	export LD_LIBRARY_PATH PATH=/usr/local/bin:$PATH HOME=$work TMPDIR=$work
	unset LOCKD_ENDPOINTS
	# A program must be compiled with the same sanitizer as the library.
	sanitize=$(grep -oP '^LOCKD_SANITIZE:STRING=\K.+' "$1/CMakeCache.txt")
}

doc_commands() {
	awk -v heading="${2:-}" 'heading == "" || index($0, heading) == 1 {on = 1} /^```$/ {code = 0} on && code {print} /^```sh$/ {code = 1}' "$1" |
		sed "s/^cc /cc ${sanitize:+-fsanitize=$sanitize} /"
}

doc_await() {
	local i
	for ((i = 0; i < 20 * patience; i++)); do
		grep -qs "$1" "$2" && return
		sleep 0.05
	done
	fail "$2 lacks '$1'"
}
