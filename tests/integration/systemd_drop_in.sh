#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# systemd_drop_in.sh BUILD: what `lockctl singleton` makes of a service's files, as systemctl would show them.
. "$(dirname "$0")/test.bash"
lockctl=$(realpath "$1")/cli/lockctl
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cat >"$folder/systemctl" <<'END'
#!/bin/sh
[ "$*" = "cat --no-pager -- $(cat "${0%/*}/name")" ] && cat "${0%/*}/files"
END
chmod +x "$folder/systemctl"
export PATH=$folder:$PATH

# service NAME: its files are standard input
service() { echo "$1" >"$folder/name"; cat >"$folder/files"; }
# starts COMMAND: the last line of the drop-in that starts something
starts() { expect_text "$folder/out" "^ExecStart=$1\$"; }

service worker.service <<'END'
# /lib/systemd/system/worker.service
[Unit]
Description=ExecStart=/not/this
[Service]
Type = notify
ExecStart = /usr/bin/old
ExecStart=
ExecStart=-:/usr/bin/worker --name "%H $$" \
# in between
    --last

# /etc/systemd/system/worker.service.d/lockd.conf
[Service]
ExecStart=
ExecStart=/usr/bin/lockctl lock services/%N -- /usr/bin/old

# /etc/systemd/system/worker.service.d/more.conf
[Service]
Nice=5
END
expect_exit 0 "$lockctl" singleton worker
starts "-:$lockctl lock services/%N --notify -- /usr/bin/worker --name \"%H \\$\\$\"      --last"
expect_text "$folder/out" '^Type=notify$'
expect_exit 0 "$lockctl" singleton worker.service --ttl 1.5m --timeout 2s --endpoints '/run/50%'
starts "-:$lockctl lock services/%N --notify --ttl 90s --timeout 2s --endpoints \"/run/50%%\" -- .*"

# refuses NAME TEXT: it says why, and prints nothing that could be installed by mistake
refuses() {
	expect_exit "${3:-70}" "$lockctl" singleton "$1"
	expect_text "$folder/err" "^lockctl: singleton: .*$2"
	[ ! -s "$folder/out" ] || fail "it prints $(cat "$folder/out")"
}
printf '[Service]\nType=forking\nExecStart=/a\n' | service a.service
refuses a 'stays in the foreground'
printf '[Service]\nType=oneshot\nExecStart=/a\n' | service a.service
refuses a 'once-per'
printf '[Service]\nExecStart=@/a b\n' | service a.service
refuses a 'the @ prefix'
printf '[Service]\nExecStop=/a\n' | service a.service
refuses a 'has no ExecStart='
refuses another 'systemctl cat another.service. failed'
refuses a.timer 'invalid service name' 64
refuses "a'; touch $folder/harm; '" 'invalid service name' 64
refuses '' 'invalid service name' 64
echo ok
