#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# singleton_drop_in.sh BUILD: checks the output, errors and warnings of `lockctl singleton`, with a stub for systemctl.
# shellcheck source=tests/integration/harness/test.bash
. "$(dirname "$0")/../harness/test.bash"
lockctl=$(realpath "$1")/cli/lockctl gate=$(realpath "$1")/libexec/lockd/lockctl-gate
[ -e "$gate" ] || { echo "skipped: built without libsystemd"; exit 77; }
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder" || exit 1
cat >systemctl <<'END'
#!/bin/sh
[ "$1 $2 $3" = "show --no-pager --" ] && [ "$4" != broken.service ] || exit 1
cat "${0%/*}/$4" 2>/dev/null || echo LoadState=not-found
END
chmod +x systemctl
export PATH=$folder:$PATH

# unit NAME PROPERTY...
unit() { printf '%s\n' "${@:2}" LoadState=loaded Restart=always >"$1"; }
has_line() { grep -qxF -- "$1" out || fail "no line '$1' in: $(cat out)"; }

unit worker.service Type=forking
expect_exit 0 "$lockctl" singleton worker
has_line "ExecCondition=+:\"$gate\" admit %n"
has_line "ExecStartPre=+:\"$gate\" check %n"
[ ! -s err ] || fail "$(cat err)"

touch 'c "a"' %h
expect_exit 0 "$lockctl" singleton worker.service --ttl 1.5m --timeout 2s --once-per 1h --endpoints '/run/50%"$x'\\ \
	--tls-ca 'c "a"' --tls-cert %h --tls-key /nowhere --tls-crl off
has_line "ExecCondition=+:\"$gate\" admit %n --ttl 90s --timeout 2s --once-per 1h --endpoints \"/run/50%%\\\"\$x\\\\\" \
--tls-ca \"$folder/c \\\"a\\\"\" --tls-cert \"$folder/%%h\" --tls-key \"/nowhere\" --tls-crl \"off\""
expect_text err 'warning: --tls-key: /nowhere does not exist'

# refuses STATUS TEXT ARGUMENT...: lockctl must give the reason, and print nothing that could be installed by mistake.
refuses() {
	expect_exit "$1" "$lockctl" singleton "${@:3}"
	expect_text err "^lockctl: singleton: .*$2"
	[ ! -s out ] || fail "it prints $(cat out)"
}
for text in $'/a\nExecStart=/b' $'/a\rb' $'/caf\xe9'; do
	refuses 64 'control character or invalid UTF-8' worker --endpoints "$text"
	refuses 64 'control character or invalid UTF-8' worker --tls-ca "$text"
	refuses 64 'control character or invalid UTF-8' worker --tls-cert %h --tls-key "$text"
done
refuses 64 'expected a comma-separated list' worker --endpoints 'a:b'
refuses 64 'invalid service name' a.timer
refuses 64 'invalid service name' "a'; touch harm; '"
refuses 64 'invalid service name' 'a%n'
refuses 64 'invalid service name' ''
refuses 64 'the maximum is 239' "$(printf %0240d 0)"
refuses 70 'does not exist' another
refuses 70 'systemctl show. failed' broken

refuses_unit() { unit a.service "${@:2}" && refuses 70 "$1" a; }
accepts_unit() { unit a.service "$@" && expect_exit 0 "$lockctl" singleton a; }
refuses_unit masked LoadState=masked
refuses_unit 'no process for lockctl to kill' Type=oneshot RemainAfterExit=yes
refuses_unit RootDirectoryStartOnly RootDirectory=/jail
refuses_unit RefuseManualStart RefuseManualStop=yes
refuses_unit SuccessExitStatus 'SuccessExitStatus=143 199'
mkdir a.service.d
echo 'ExecStart=/usr/bin/lockctl lock services/%N --notify -- /a' | tee a.service.d/lockd.conf >a.service.d/override.conf
refuses_unit 'override.conf already wraps' \
	"DropInPaths=$folder/a.service.d/lockd.conf $folder/a.service.d/override.conf"
accepts_unit "DropInPaths=$folder/a.service.d/lockd.conf"

printf '[Service]\n ExecCondition = \n' | tee a.service.d/10-early.conf >a.service.d/override.conf
printf '#ExecCondition=\nExecCondition=true' >a.service.d/other.conf
refuses_unit 'override.conf resets ExecCondition=' "DropInPaths=$folder/a.service.d/override.conf"
accepts_unit "DropInPaths=$folder/a.service.d/10-early.conf $folder/a.service.d/other.conf"

refuses_unit 'TemporaryFileSystem= on / .* BindPaths=/run BindReadOnlyPaths=/proc' TemporaryFileSystem=/:ro
refuses_unit 'TemporaryFileSystem= on /run .*remove that mount$' 'TemporaryFileSystem=/unused:ro /run/'
refuses_unit 'BindReadOnlyPaths= on /run ' BindReadOnlyPaths=/run:/run:rbind
refuses_unit 'BindPaths= on /run/systemd ' BindPaths=/a:/a:rbind BindPaths=-/srv:/run/systemd:rbind
refuses_unit 'MountImages= on /sys ' MountImages=/a.raw:/sys
refuses_unit "BindReadOnlyPaths=${gate%/*}" "TemporaryFileSystem=${gate%/*/*}"
accepts_unit 'TemporaryFileSystem=/unused:ro /ru /run/a' 'BindPaths=/run:/run:rbind /srv:/run/b:rbind'

unit 'b\x2dc.target' 'Before=d.target network.target'
unit d.target Before=d.target
refuses_unit 'ordered before network.target.*ordering before b.x2dc.target' 'Before=d.target "b\\x2dc.target"'
accepts_unit 'Before=d.target shutdown.target'
unit lockd.service
refuses 70 'must run for the lock to be acquired' lockd

warns() { unit a.service "${@:2}" && expect_exit 0 "$lockctl" singleton a && expect_text err "warning: .*$1"; }
warns Restart=on-failure Restart=no
warns RemainAfterExit RemainAfterExit=yes

refuses_mistake() {
	unit a.service "${@:2}" && refuses 64 "$1" a
	LOCKD_ARGUMENT_WARNINGS=off expect_exit 0 "$lockctl" singleton a
}
refuses_mistake pam_systemd PAMName=login
refuses_mistake 'add --once-per' TriggeredBy=other.timer
expect_exit 0 "$lockctl" singleton a --once-per 20h
echo ok
