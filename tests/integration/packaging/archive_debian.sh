#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# archive_debian.sh DIST: follows docs/INSTALL.md and docs/SETUP.md with the files of DIST, on Debian 13 hosts that boot
# systemd. Hosts 1 to 3 form the cluster and have no compiler. Host 4 is the machine of the administrator and developer.
#   ARCHIVE_IMAGES   a directory in which the root directories are kept for the next run; the default is a temporary one
# shellcheck disable=SC2016 # The hosts' shells expand the commands.
# shellcheck source=tests/integration/harness/systemd_hosts.bash
. "$(dirname "$0")/../harness/systemd_hosts.bash"
dist=$(realpath "${1:?usage: archive_debian.sh DIST}") source=$(realpath "$(dirname "$0")/../../..")
if [ "$(id -u)" -ne 0 ] || ! command -v debootstrap >/dev/null; then
	echo "skipped: needs root and debootstrap"
	exit 77
fi
if [ -z "${ARCHIVE_IMAGES:-}" ]; then
	folder=$(mktemp -d)
	trap 'rm -rf --one-file-system "$folder"' EXIT
	ARCHIVE_IMAGES=$folder "$0" "$dist"
	exit
fi

# apt_in ROOT ARGUMENT...
apt_in() {
	expect_exit 0 unshare --mount --pid --fork --kill-child --root "$1" --mount-proc \
		env DEBIAN_FRONTEND=noninteractive apt-get -q -y -o Dpkg::Options::=--force-unsafe-io --no-install-recommends "${@:2}"
}

create_images() {
	local folder=$ARCHIVE_IMAGES
	expect_exit 0 unshare --mount debootstrap --variant=minbase trixie "$folder/server"
	apt_in "$folder/server" install systemd-sysv dbus sudo openssh-server curl python3-venv
	expect_exit 0 cp -a "$folder/server" "$folder/developer"
	apt_in "$folder/developer" install g++ make cmake pkg-config libssl-dev redis-tools

	# The packages that were built on Debian 12 can be installed on Debian 13.
	expect_exit 0 cp -a "$folder/server" "$folder/packages"
	expect_exit 0 cp "$dist"/*.deb "$folder/packages"
	mapfile -t debs < <(cd "$dist" && printf '/%s\n' *.deb)
	apt_in "$folder/packages" install "${debs[@]}"
	expect_exit 0 unshare --mount --pid --fork --kill-child --root "$folder/packages" --mount-proc \
		sh -c 'mount -t devtmpfs dev /dev; lockctl dev -- lockctl lock packages -- true'
	rm -r "$folder/packages"
}
[ -d "$ARCHIVE_IMAGES/developer" ] || create_images
host_image=$ARCHIVE_IMAGES/server
hosts_begin "$dist"
out=$work/out

fail() {
	echo "FAILED: $*" >&2
	tail -n 30 "$out" >&2
	here 1 journalctl --no-pager --output cat -n 15 -u 'lockd*' >&2
	exit 1
}
# exits STATUS HOST COMMAND...: runs the command in root's home directory, which has the files of the release.
exits() {
	local status=0
	here "$2" env -C /root "${@:3}" >"$out" 2>&1 </dev/null || status=$?
	[ "$status" = "$1" ] || fail "'${*:3}' exits with status $status on host $2"
}
on() { exits 0 "$@"; }
printed() { grep -qE -- "$1" "$out" || fail "the output lacks '$1'"; }
# follow HOST BLOCK: runs a code block of the manual.
follow() { on "$1" bash -e "/shared/blocks/$2"; }
main_pids() { for i in 1 2 3; do here $i systemctl show --value --property MainPID lockd lockd-web lockd-redis; done; }

touch "$out"
"$source/tests/integration/manual/procedures.py" extract "$work/shared/blocks" \
	"$source"/docs/{INSTALL,SETUP,OPERATIONS,recipes/singleton}.md "$source/docs/man/lockd.3.scd"
cp "$source"/{examples/lock.c,tests/integration/library/exceptions.cpp,tests/integration/packaging/own_openssl.c} "$work/shared"
ssh_prepare
for i in 1 2 3 4; do
	[ $i != 4 ] || host_image=$ARCHIVE_IMAGES/developer
	host_create $i
	printf '%s\n' "127.0.0.1 localhost host$i" "10.0.0."{"1 n1","2 n2","3 n3","4 app"}.example >"$work/$i/root/etc/hosts"
	cp -aT "$work/ssh" "$work/$i/root/root/.ssh"
	cp "$dist"/{SHA256SUMS,lockd-*-linux-*.tar.gz,*.whl} "$work/$i/root/root"
	host_boot $i
done
for i in 1 2 3 4; do host_await $i && ssh_start $i; done
exits 127 1 cc --version

echo "The archive in a home directory"
on 1 sh -ec 'useradd --create-home ann; cp SHA256SUMS lockd-*.tar.gz /home/ann'
on 1 runuser --login ann --command 'bash -e /shared/blocks/INSTALL/Installation.1'
printed '^my turn$'

echo "The archive in /usr/local"
on 3 sh -ec 'cd /usr/local; rmdir sbin; ln -s bin sbin; ln -s /srv share/doc; install -d -m 2775 lib/pkgconfig'
on 2 sh -ec 'rm -rf /usr/local/lib* /usr/local/share; echo "Defaults umask=077" >/etc/sudoers.d/umask'
for i in 1 2 3 4; do follow $i "INSTALL/The binary archive.1"; done
on 3 sh -ec 'cd /usr/local; test -L sbin -a -L share/doc -a -g lib/pkgconfig'
on 2 sh -c '! find /usr/local ! -perm -o=r | grep .'
on 4 SUDO_EDITOR=true bash -e "/shared/blocks/INSTALL/Start the service.1"
on 4 lockctl lock single --wait "$patience" -- true
on 4 systemctl disable --now lockd
follow 4 "SETUP/Create the cluster.1"
on 4 lockctl health --wait "$patience"
on 1 systemctl start lockd-backup

echo "The wheel"
cluster=LOCKD_ENDPOINTS=n1.example:7600,n2.example:7600,n3.example:7600
follow 1 "INSTALL/Python package.1"
on 1 $cluster LD_LIBRARY_PATH=/usr/local/lib venv/bin/python -c 'import lockd
with lockd.Client() as client, client.lock("wheel", wait=60):
    print(open("/proc/self/maps").read())'
printed ' /root/venv/.*/liblockd-tls\.so'
printed ' /usr/lib/[^/]+/libssl\.so\.3$'

echo "C and C++ programs"
# build_programs PREFIX: with pkg-config and with CMake, against the archive in that directory.
build_programs() {
	on 4 sh -ec 'rm -rf project; mkdir project; cp /shared/lock.c project'
	on 4 env -C project PKG_CONFIG_PATH="$1/lib/pkgconfig" bash -e "/shared/blocks/lockd/LINKING.1"
	{
		printf '%s\n' 'cmake_minimum_required(VERSION 3.25)' 'project(lock C)' 'add_executable(lock lock.c)' 'install(TARGETS lock)'
		cat "$work/shared/blocks/lockd/LINKING.2"
	} >"$work/4/root/root/project/CMakeLists.txt"
	on 4 sh -ec "cd project; cmake -B build -DCMAKE_PREFIX_PATH=$1 -DCMAKE_INSTALL_RPATH_USE_LINK_PATH=ON
		cmake --build build; cmake --install build --prefix ."
	for program in project/{.,build,bin}/lock; do
		on 4 $cluster "$program"
		printed '^token [1-9]'
		on 4 ldd "$program"
		printed "=> $1/lib/.*liblockd"
	done
}
follow 4 INSTALL/Installation.1
build_programs /root/lockd
build_programs /usr/local
on 4 sh -ec 'cc /shared/own_openssl.c -o own_openssl $(pkg-config --cflags --libs lockd openssl)
	c++ /shared/exceptions.cpp -o exceptions $(pkg-config --cflags --libs lockd)
	c++ /shared/exceptions.cpp -o own_unwinder -static-libgcc -static-libstdc++ $(pkg-config --cflags --libs lockd)'
on 4 $cluster ./own_openssl
for program in exceptions own_unwinder; do on 4 lockctl dev -- ./$program; done

echo "An upgrade and a failover"
# gateways_hold HOST: both gateways of the host serve the locks.
gateways_hold() {
	here 4 sh -ec 'cd /root/app; . ./client.env; host=n'"$1"'.example
		curl -sSf --cacert ca.crt -H "Authorization: Bearer $LOCKD_BEARER_TOKEN" https://$host:7680/v1/locks | grep holder
		REDISCLI_AUTH=$LOCKD_BEARER_TOKEN redis-cli -h $host -p 7379 --tls --cacert ca.crt GET job | grep -x mine'
}
on 4 sh -ec 'REDISCLI_AUTH=$(cat app/token) redis-cli -h n1.example -p 7379 --tls --cacert app/ca.crt SET job mine NX PX 900000'
here 4 lockctl lock holder --ttl 30s -- sh -c 'touch /shared/held; until [ -e /shared/done ]; do sleep 0.2; done' &
holder=$!
eventually test -e "$work/shared/held" || fail "no holder"
on 1 sh -c 'echo "log-level = debug" >>/usr/local/etc/lockd/lockd.conf'

# In the newer archive, every program and library has other contents.
mkdir "$work/newer" && tar -x -f "$dist"/lockd-*-linux-*.tar.gz -C "$work/newer" || fail "cannot unpack"
find "$work"/newer/*/{bin,sbin,lib} -type f \( -name '*.so*' -o -executable \) -exec truncate --size +4096 {} +
(cd "$work/newer" && find ./*/ ! -type d -printf '%p\n' | cut -c 3- | tar -c -z -f newer.tar.gz -T -) || fail "cannot pack"
pids=$(main_pids)
for i in 1 2 3; do
	cp "$work/newer/newer.tar.gz" "$work/$i"/root/root/lockd-*-linux-*.tar.gz
	follow $i "INSTALL/The binary archive.1"
	on $i sh -c 'readlink /proc/$(systemctl show --value --property MainPID lockd)/exe'
	printed '\(deleted\)$'
	on $i systemctl reload lockd lockd-web lockd-redis
	eventually gateways_hold $i || fail "the gateways of host $i do not serve"
done
[ "$pids" = "$(main_pids)" ] || fail "a service has restarted"
on 1 grep -x 'log-level = debug' /usr/local/etc/lockd/lockd.conf
for i in 1 2 3; do
	on $i bash -ec "$(sed "s/--can-stop 3/--can-stop $i/" "$work/shared/blocks/OPERATIONS/Upgrade.2")"
done
follow 1 OPERATIONS/Upgrade.4

leader=$(here 4 lockctl status --json | jq -er '.nodes[] | select(.role == "leader").node') || fail "no leader"
on "$leader" sh -ec 'systemctl kill --signal KILL lockd; systemctl stop lockd'
on 4 lockctl lock after --wait "$patience" -- true
for i in 1 2 3; do eventually gateways_hold $i || fail "the gateways of host $i do not serve after the failover"; done
touch "$work/shared/done"
wait $holder || fail "the holder has lost its lock"

echo "A singleton"
printf '[Service]\nExecStart=/bin/sleep infinity\n' >"$work/2/root/etc/systemd/system/worker.service"
follow 2 "singleton/Run a systemd service on one host at a time.1"
eventually here 2 systemctl is-active worker || fail "the singleton does not start"
exits 75 4 lockctl lock services/worker --try -- true

echo "Uninstalling"
follow 1 "INSTALL/The binary archive.2"
on 1 sh -c '! find /usr/local -path /usr/local/etc -prune -o -path "*lock*" ! -type d -print | grep .'
on 1 ls /usr/local/etc/lockd/lockd.conf /var/lib/lockd/raft.db
on 1 sh -c '! find /var/lib -name lockd-web | grep .'
echo ok
