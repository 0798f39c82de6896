#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Holds an IPv4 address while a command runs. See the recipe "A virtual IP address".
#
# The kernel removes the address 3 s after its last refresh. Only this process refreshes it, because the main process
# of a command ends with lockctl and its watchdog, whereas a background job could survive them.
set -u
fail() { echo "virtual-ip: $2" >&2; exit "$1"; }

# lockctl also signals the programs of a shell. Under another name, only this process gets a signal, and forwards it.
[ "${VIRTUAL_IP_PID:-}" = $$ ] || VIRTUAL_IP_PID=$$ exec -a virtual-ip bash "$0" "$@"

[[ $# -ge 3 && $1 =~ ^([0-9]+\.){3}[0-9]+$ ]] ||
	fail 64 "usage: ${0##*/} ADDRESS INTERFACE COMMAND...; give an IPv4 address without a prefix length"
command -v arping >/dev/null || fail 127 "arping is missing; install iputils-arping"
address=$1 interface=$2
refresh() { ip address replace "$address/32" dev "$interface" valid_lft 3 preferred_lft 3; }

refresh || fail 1 "cannot add $address to $interface; run as root, and see 'ip link' for the interfaces"
# A background job would ignore SIGINT and SIGQUIT, and read from /dev/null.
env --default-signal=INT,QUIT setpriv --pdeathsig KILL -- "${@:3}" <&0 &
service=$!
# shellcheck disable=SC2064 # Each trap forwards its own signal.
for signal in TERM INT QUIT HUP USR1 USR2 WINCH ABRT; do trap "kill -$signal $service 2>/dev/null" $signal; done

# The address stays while the service stops. Repeated announcements reach a neighbour that has missed one.
for ((tick = 0; ; tick++)); do
	kill -0 $service 2>/dev/null || break
	if ((tick % 10 == 0)) && refresh; then arping -q -U -c 1 -I "$interface" "$address" & fi
	sleep 0.1
done
wait $service
status=$?
# lockctl would mistake a remaining arping for a daemon.
{ for job in $(jobs -pr); do kill -KILL "$job"; done; wait; } 2>/dev/null
exit $status
