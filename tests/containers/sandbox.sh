#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# sandbox.sh DIRECTORY COMMAND...: runs COMMAND in an empty DIRECTORY, in namespaces and cgroups of its own. The command
# has no route outside, sees none of the machine's sockets or kubeconfigs, and cannot change its kernel settings.
# Exits with status 77 if that isolation is not possible. Of the environment, only PATH and TEST_* are passed on.
set -euo pipefail
work=$(realpath "${1:?usage: sandbox.sh DIRECTORY COMMAND...}")
shift
skip() {
	echo "skipped: cannot isolate the container engines: $*"
	exit 77
}
# Prints each cgroup v1 hierarchy with its directory name and this process's cgroup.
hierarchies() { sed -En 's/^[0-9]+:((name=)?([^:]+)):/\1 \3 /p' /proc/self/cgroup; }

if [ $$ -ne 1 ]; then
	namespaces=(unshare --net --mount --pid --ipc --uts --cgroup --fork --kill-child --mount-proc)
	"${namespaces[@]}" true || skip "creating namespaces needs root"
	[ -d /sys/fs/cgroup/memory ] ||
		skip "with cgroup v2, a child cgroup gets controllers only through changes to the machine's own cgroups"
	cgroups=()
	# shellcheck disable=SC2317 # The trap calls it.
	finish() {
		jobs -p | xargs -r kill -KILL 2>/dev/null || true
		for cgroup in "${cgroups[@]}"; do
			for _ in $(seq 100); do # The kernel is still ending the processes.
				! find "$cgroup" -depth -type d -exec rmdir {} + 2>/dev/null || continue 2
				sleep 0.3
			done
			echo "$0: cannot remove $cgroup" >&2
			exit 1
		done
	}
	trap finish EXIT
	while read -r _ name path; do
		cgroup=/sys/fs/cgroup/$name$path/lockd-test-$$
		mkdir "$cgroup" || skip "cannot create a cgroup"
		cgroups+=("$cgroup")
		[ "$name" != cpuset ] || cp "$cgroup"/../cpuset.{cpus,mems} "$cgroup"
	done < <(hierarchies)
	mapfile -t variables < <(env | grep '^TEST_')
	(
		for cgroup in "${cgroups[@]}"; do echo $BASHPID >"$cgroup/cgroup.procs"; done
		exec "${namespaces[@]}" env -i PATH="$PATH" "${variables[@]}" "$0" "$work" "$@"
	) &
	wait $!
	exit
fi

trap 'skip "this command failed: $BASH_COMMAND"' ERR
cd "$work"
for directory in /etc /var /opt /usr/libexec; do
	layer=$work/layers$directory
	mkdir -p "$layer"/{upper,work}
	mount -t overlay -o "lowerdir=$directory,upperdir=$layer/upper,workdir=$layer/work" overlay $directory
done
for directory in /run /dev/shm; do mount -t tmpfs tmpfs $directory; done
rm -f /etc/resolv.conf /etc/hosts
echo 'nameserver 127.0.0.1' >/etc/resolv.conf
echo '127.0.0.1 localhost machine' >/etc/hosts
hostname machine

# The new cgroups become the roots of their hierarchies.
umount -R /sys/fs/cgroup
mount -t sysfs -o ro sysfs /sys
mount -t tmpfs tmpfs /sys/fs/cgroup
while read -r options name _; do
	mount --mkdir -t cgroup -o "${options/name=/none,name=}" cgroup "/sys/fs/cgroup/$name"
done < <(hierarchies)

# The kubelet requires three settings that apply to the whole machine, so it reads them from private files.
for directory in /proc/sys/{kernel,vm,fs}; do mount --bind -o ro "$directory" "$directory"; done
for setting in vm/overcommit_memory=1 kernel/panic=10 kernel/panic_on_oops=1; do
	file=$(mktemp -p /run)
	echo "${setting#*=}" >"$file"
	mount --bind -o ro "$file" "/proc/sys/${setting%=*}"
done
mount --make-rshared / # unshare has already detached these mounts from the machine's.

ip link add machine0 type veth peer name machine1
ip address add 10.77.0.1/24 dev machine0
for link in lo machine0 machine1; do ip link set $link up; done
trap - ERR

mkdir home tmp
export HOME=$work/home TMPDIR=$work/tmp LC_ALL=C.UTF-8 KUBECONFIG=$work/kubeconfig DOCKER_HOST=unix:///run/test-podman
"$@" # This shell stays process 1, and reaps orphans.
