# SPDX-License-Identifier: Apache-2.0
# Sourced by the scripts that install Debian packages.

# install_packages PACKAGE...: installs the missing packages, and exits with status 77 if that fails. Tests and
# benchmarks start their own servers, so no service of these packages is started or left enabled.
install_packages() (
	missing=()
	for package; do
		[ "$(dpkg-query -W -f '${db:Status-Status}' "$package" 2>/dev/null)" = installed ] || missing+=("$package")
	done
	[ ${#missing[@]} -gt 0 ] || exit 0

	if [ "$(id -u)" -eq 0 ]; then
		as_root=()
	elif command -v sudo >/dev/null; then
		as_root=(sudo)
	else
		echo "$0: these packages are missing, and installing them needs root or sudo: ${missing[*]}" >&2
		exit 77
	fi

	# A service that is already installed keeps its state.
	new_services=()
	for service in cron etcd haproxy nginx prometheus redis-server; do
		[ -e "/lib/systemd/system/$service.service" ] || new_services+=("$service")
	done
	# Packages consult this program before they start a service. An existing one belongs to the administrator.
	policy=/usr/sbin/policy-rc.d own_policy=''
	# shellcheck disable=SC2317 # The trap calls it.
	finish() {
		for service in "${new_services[@]}"; do
			[ -e "/lib/systemd/system/$service.service" ] && command -v systemctl >/dev/null || continue
			"${as_root[@]}" systemctl --quiet disable --now "$service" 2>/dev/null ||
				"${as_root[@]}" systemctl --quiet disable "$service"
		done
		[ -z "$own_policy" ] || "${as_root[@]}" rm -f "$policy"
	}
	trap finish EXIT
	if [ ! -e "$policy" ]; then
		own_policy=yes
		printf '#!/bin/sh\nexit 101\n' | "${as_root[@]}" tee "$policy" >/dev/null
		"${as_root[@]}" chmod 755 "$policy"
	fi

	echo "installing: ${missing[*]}"
	"${as_root[@]}" apt-get update -qq || {
		echo "$0: apt-get update failed; it needs root (or sudo) and a reachable Debian mirror" >&2
		exit 77
	}
	"${as_root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
		"${missing[@]}" >/dev/null || {
		echo "$0: apt-get install failed for: ${missing[*]}" >&2
		exit 77
	}
)
