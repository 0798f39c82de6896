# SPDX-License-Identifier: Apache-2.0
# Sourced by the scripts that install Debian packages.

# shellcheck source=scripts/package_detection.bash
. "$(dirname "${BASH_SOURCE[0]}")/package_detection.bash"

as_root() {
	if [ "$(id -u)" -eq 0 ]; then "$@"; else sudo "$@"; fi
}

# apt_get ARGUMENT...: runs apt-get as root and prints its output only after a failure. Waits up to 15 minutes for
# another package manager. The option DPkg::Lock::Timeout would not cover the locks on the package lists and the cache.
apt_get() {
	local output deadline=$((SECONDS + 900)) announced=''
	until output=$(as_root env LC_ALL=C DEBIAN_FRONTEND=noninteractive LOCKD_START_NO_SERVICE=1 \
		apt-get -y -qq "$@" 2>&1); do
		if [[ $output != *'Could not get lock'* ]] || [ $SECONDS -ge $deadline ]; then
			tail -n 20 <<<"$output" >&2
			return 1
		fi
		[ -n "$announced" ] || echo "waiting for apt's lock: $(grep -m 1 -o 'Could not get lock.*' <<<"$output")"
		announced=yes
		sleep 1
	done
}

# disable_services PACKAGE...: undoes the enabling of these packages' services and timers, with or without systemd.
disable_services() {
	local file name links
	for file in $(dpkg-query -L "$@" 2>/dev/null | grep -E '^(/etc/init\.d|(/usr)?/lib/systemd/system)/[^/]+$'); do
		name=${file##*/}
		if [[ $file == /etc/init.d/* ]]; then
			! compgen -G "/etc/rc[2-5].d/S??$name" >/dev/null || as_root update-rc.d "$name" disable >/dev/null 2>&1
			continue
		fi
		mapfile -t links < <(find /etc/systemd/system -type l -lname "*/$name" 2>/dev/null)
		if [ ${#links[@]} -gt 0 ] && [ -d /run/systemd/system ]; then
			as_root systemctl --quiet disable --now "$name"
		elif [ ${#links[@]} -gt 0 ]; then
			as_root rm -f "${links[@]}"
		fi
	done
}

# install_packages PACKAGE...: installs the missing packages, and exits with status 77 if that fails. Tests and
# benchmarks start their own servers, so no service of these packages is started or left enabled. On a system without
# apt, the function only checks that the packages' contents are present.
install_packages() (
	if ! command -v dpkg-query >/dev/null || ! command -v apt-get >/dev/null; then
		require_contents "$@" || exit 77
		exit 0
	fi

	# A package that a Debian release has renamed provides its old name.
	installed=$(dpkg-query -W -f '${db:Status-Status} ${Package} ${Provides}\n' |
		sed -nE 's/^(installed|triggers-[a-z]+) //p' | tr ',\n' '  ')
	missing=()
	for package; do
		[[ " $installed " == *" $package "* ]] || missing+=("$package")
	done
	[ ${#missing[@]} -gt 0 ] || exit 0
	if [ "$(id -u)" -ne 0 ] && ! command -v sudo >/dev/null; then
		echo "$0: these packages are missing, and installing them needs root or sudo: ${missing[*]}" >&2
		exit 77
	fi

	echo "installing: ${missing[*]}"
	apt_get update || {
		echo "$0: apt-get update failed; it needs root (or sudo) and a reachable Debian mirror" >&2
		exit 77
	}
	# A package that is only upgraded keeps the state of its services, and systemd keeps its own units.
	mapfile -t added < <(LC_ALL=C apt-get --simulate install --no-install-recommends "${missing[@]}" 2>/dev/null |
		awk '$1 == "Inst" && $3 !~ /^\[/ && $2 != "systemd" {print $2}')

	# Packages consult this program before they start a service. An existing one belongs to the administrator. Ours
	# does not affect other runs of apt.
	policy=/usr/sbin/policy-rc.d own_policy=''
	# shellcheck disable=SC2317 # The trap calls it.
	finish() {
		[ -z "$own_policy" ] || as_root rm -f "$policy"
		[ ${#added[@]} -eq 0 ] || disable_services "${added[@]}"
	}
	trap finish EXIT
	if [ ! -e "$policy" ]; then
		own_policy=yes
		# shellcheck disable=SC2016 # The policy program expands the variable.
		printf '#!/bin/sh\n[ -z "$LOCKD_START_NO_SERVICE" ] || exit 101\n' | as_root tee "$policy" >/dev/null
		as_root chmod 755 "$policy"
	fi
	apt_get install --no-install-recommends "${missing[@]}" || {
		echo "$0: apt-get install failed for: ${missing[*]}" >&2
		exit 77
	}
)
