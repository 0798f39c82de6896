#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Holds locks in every way of ways.bash during each disturbance of disturbances.bash, on a cluster with TLS and access
# rules. Prints one line per disturbance, with WAY:COUNT for each way whose holders were told to stop.
set -u
here=$(realpath "$(dirname "$0")")
usage() {
	cat <<'END'
usage: matrix.sh [OPTION...] PREFIX [DISTURBANCE...]

PREFIX is an installation of lockd. It provides the programs, the recipes and
the balancers' configurations. Without DISTURBANCE, all disturbances run.

  --clients PREFIX   take lockctl, the library and the gateways from there
  --packages SOURCE  take the packages in sdk/ from this source tree
  --crowd N          connect N idle clients to each node (default 0)
  --distance MS      the round-trip time from the holders to all other machines
  --holders N        the number of holders of each way (default 4)
  --ways REGEX       run only the ways whose names match

Exits with 1 if a holder was told to stop, with 2 if the run is invalid, and
with 77 without root. KEEP_FOLDER=1 keeps the logs.
END
	exit "$1"
}

arguments=("$@") clients='' packages=$here/../.. crowd=0 distance_ms=0 holders=4 way_pattern=.
while [[ ${1:-} == -* ]]; do
	case $1:${2:-} in
	--clients:?*) clients=$2 ;;
	--packages:?*) packages=$2 ;;
	--crowd:?*) crowd=$2 ;;
	--distance:?*) distance_ms=$2 ;;
	--holders:?*) holders=$2 ;;
	--ways:?*) way_pattern=$2 ;;
	-h:* | --help:*) usage 0 ;;
	*) usage 64 >&2 ;;
	esac
	shift 2
done
[[ $# -gt 0 && "$crowd $distance_ms $holders" =~ ^((0|[1-9][0-9]*)\ ){2}[1-9][0-9]*$ ]] || usage 64 >&2
prefix=$(realpath -e "$1") && clients=$(realpath -e "${clients:-$1}") && packages=$(realpath -e "$packages") || exit 64
shift

# All processes end with their PID namespace.
if [ -z "${RETENTION_FOLDER:-}" ]; then
	namespaces=(unshare --net --pid --fork --kill-child --mount-proc)
	"${namespaces[@]}" ip link add br0 type bridge 2>/dev/null || { echo "skipped: namespaces need root"; exit 77; }
	folder=$(mktemp -d "${TMPDIR:-/tmp}/lockd.XXXXXX")
	trap 'if [ -n "${KEEP_FOLDER:-}" ]; then echo "kept: $folder" >&2; else rm -rf "$folder"; fi' EXIT
	trap '{ kill -KILL $!; wait $!; } 2>/dev/null; exit 130' HUP INT TERM
	RETENTION_FOLDER=$folder LOCKD_OWN_NETWORK=1 setpriv --pdeathsig KILL "${namespaces[@]}" "$0" "${arguments[@]}" &
	wait $!
	exit
fi

folder=$RETENTION_FOLDER
. "$here/../integration/harness/sites.bash"
. "$here/machines.bash"
. "$here/ways.bash"
. "$here/disturbances.bash"
cd "$folder" || exit 2

# Replaces the harness's function, whose status 1 here means that a holder was told to stop.
fail() {
	echo "FAILED: ${disturbance:+$disturbance: }$*" >&2
	tail -n 4 ./*.log >&2
	exit 2
}

# shellcheck disable=SC2046 # The names are single words.
[ $# -gt 0 ] || set -- $(declare -F | sed -n 's/^declare -f disturb_//p')
for name; do
	declare -F "disturb_$name" >/dev/null || { echo "$0: '$name' is not in disturbances.bash" >&2; exit 64; }
done

trap cluster_kill_all EXIT
machines_start
holders_warm_up
cells=0 failed=0
for disturbance; do
	length_s=${lengths_s[$disturbance]:-10}
	eventually cluster_is_ready || fail "the cluster is not healthy, or lacks idle clients"
	holders_start
	find_roles
	"disturb_$disturbance"
	heal
	sleep 2 # The end of a fault disturbs the clients too.
	holders_end
	echo "$disturbance: ${stopped[*]:-none}"
	cells=$((cells + ${#ways[@]})) failed=$((failed + ${#stopped[@]}))
done
echo "holders were told to stop in $failed of $cells cells"
[ $failed -eq 0 ]
