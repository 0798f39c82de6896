# SPDX-License-Identifier: Apache-2.0
# Sourced by tests that boot systemd in containers. Each container is a copy-on-write view of this machine with the
# build installed in /usr, no enabled services, and its own network. $work/shared is /shared in every container.
# shellcheck source=tests/integration/harness/test.bash
. "$(dirname "${BASH_SOURCE[0]}")/test.bash"

# Nobody waits for the containers' processes, so tests/harness/launch.sh does not see their CPU time.
record_cpu_time() {
	cat "${cgroups[@]/%//cpu.stat}" 2>/dev/null |
		awk '$1 == "usage_usec" {printf "0m%.1fs\n", $2 / 1e6}' >>"${LOCKD_TEST_CPU:-/dev/null}"
}

# hosts_begin BUILD ARGUMENT...: runs the calling script again with these arguments in namespaces of its own, and
# returns only there. If the test sets $host_image to a root directory, the containers show that instead of this machine
# and the build.
hosts_begin() {
	local hierarchy
	work=${HOSTS_WORK:-}
	if [ -z "$work" ]; then
		if [ "$(id -u)" -ne 0 ] || ! command -v systemd-nspawn >/dev/null; then
			echo "skipped: needs root and systemd-nspawn"
			exit 77
		fi
		work=$(mktemp -d)
		cgroups=()
		for hierarchy in /sys/fs/cgroup /sys/fs/cgroup/{unified,systemd}; do
			[ -e "$hierarchy/cgroup.procs" ] && cgroups+=("$hierarchy/${work##*/}")
		done
		# The containers end with the first process of the namespace; their control groups are empty a moment later.
		trap 'record_cpu_time; eventually find "${cgroups[@]}" -depth -type d -exec rmdir {} +; rm -rf "$work"' EXIT
		mkdir "${cgroups[@]}" || { echo "skipped: cannot create control groups"; exit 77; }
		HOSTS_WORK=$work unshare --mount --net --pid --fork --kill-child --mount-proc "$0" "$@"
		exit
	fi
	mount -t tmpfs tmpfs /run && mount -t tmpfs tmpfs "$work" && mkdir -p "$work"/{shared,installed/usr/local/bin} || exit 1
	if ! ip link add hub type bridge || ! ip link set hub up; then
		echo "skipped: cannot create a network bridge"
		exit 77
	fi
	[ -z "${host_image:-}" ] || return 0
	DESTDIR=$work/installed cmake --install "$1" --prefix /usr >"$work/log" 2>&1 || fail "$(cat "$work/log")"
}

# host_create I: prepares the root directory $work/I/root and the address 10.0.0.I.
host_create() {
	local root=$work/$1/root
	mkdir -p "$work/$1"/{upper,work,root}
	if ! mount -t overlay -o "lowerdir=${host_image:-$work/installed:/},upperdir=$work/$1/upper,workdir=$work/$1/work" overlay "$root" ||
		! ip netns add "host$1" || ! ip link add "port$1" type veth peer name eth0 netns "host$1"; then
		echo "skipped: cannot create an overlay mount or a network namespace"
		exit 77
	fi
	rm -rf "$root"/etc/systemd/system/*.wants "$root"/{var/lib,var/lib/private}/lockd \
		"$root"/{lockd-data,root/.local/state/lockd}
	: >"$root/etc/machine-id"
	echo "host$1" >"$root/etc/hostname"
	ip link set "port$1" master hub up
	ip -n "host$1" link set lo up
	ip -n "host$1" address add "10.0.0.$1/24" dev eth0
	ip -n "host$1" link set eth0 up
}

host_boot() {
	(
		for hierarchy in /sys/fs/cgroup/{,*/}"${work##*/}"; do
			[ ! -e "$hierarchy" ] || { mkdir "$hierarchy/$1" && echo "$BASHPID" >"$hierarchy/$1/cgroup.procs"; }
		done
		exec systemd-nspawn --quiet --register=no --keep-unit --directory="$work/$1/root" \
			--network-namespace-path="/run/netns/host$1" --bind="$work/shared:/shared" --hostname="host$1" --boot \
			--console=pipe systemd.unit=basic.target
	) </dev/null >"$work/$1.log" 2>&1 &
	nspawn[$1]=$!
}

# here I COMMAND...: runs the command on that host.
here() {
	nsenter --target "$(pgrep -P "${nspawn[$1]}" | tail -n 1)" --mount --uts --ipc --net --pid --cgroup -- \
		env -C / -i PATH="${host_image:+/usr/local/sbin:/usr/local/bin:}/usr/sbin:/usr/bin:/sbin:/bin" HOME=/root LC_ALL=C.UTF-8 "${@:2}"
}

host_runs() { kill -0 "${nspawn[$1]}" 2>/dev/null; }
host_has_booted() { ! host_runs "$1" || here "$1" systemctl is-active basic.target; }

host_await() {
	eventually host_has_booted "$1" || fail "host $1 does not boot: $(tail -n 5 "$work/$1.log")"
	host_runs "$1" || { echo "skipped: cannot boot a container: $(tail -n 1 "$work/$1.log")"; exit 77; }
}

# ssh_prepare: creates $work/ssh. Hosts that have it as /root/.ssh can log in to each other.
ssh_prepare() {
	mkdir -m 700 "$work/ssh"
	ssh-keygen -q -t ed25519 -N '' -f "$work/ssh/id_ed25519" || exit 1
	cp "$work/ssh/id_ed25519.pub" "$work/ssh/authorized_keys"
	echo "* $(cat "$work/ssh/id_ed25519.pub")" >"$work/ssh/known_hosts"
	echo 'KexAlgorithms curve25519-sha256' >"$work/ssh/config" # The default takes ten times as long.
	printf '%s\n' 'HostKey /root/.ssh/id_ed25519' 'Subsystem sftp internal-sftp' 'UsePAM yes' >"$work/ssh/sshd_config"
}

ssh_start() {
	here "$1" sh -ec 'rm -f /run/nologin; mkdir -p /run/sshd; systemd-run -q /usr/sbin/sshd -D -f /root/.ssh/sshd_config' ||
		fail "cannot start sshd on host $1"
	eventually here "$1" bash -c ": </dev/tcp/10.0.0.$1/22" || fail "sshd does not listen on host $1"
}
