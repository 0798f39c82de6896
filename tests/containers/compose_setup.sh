#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# compose_setup.sh BUILD SOURCE: runs the script of Compose's service `setup` on directories in place of volumes.
# shellcheck source=tests/integration/harness/test.bash
. "$(dirname "$0")/../integration/harness/test.bash"
((EUID == 0)) || { echo "skipped: changing a file's owner needs root"; exit 77; }
cluster_begin "$(realpath "$1")" 1
setup=$2/containers/compose-setup.sh
export PATH=$bin/cli:$PATH
mkdir -p "$folder"/root/{setup,volumes/{lockd,gateway}-{0,1,2}}
cd "$folder/root/setup" || exit
keys_are() {
	[ "$(find "../volumes/$1" -name '*.key' -user 7600 -perm 600 -printf '%f\n' | sort -u | xargs)" = "$2" ] ||
		fail "$1 has other keys than $2: $(ls -lR "../volumes/$1")"
}

echo "a cluster without a CA gets no certificates"
mkdir ../volumes/lockd-1/data
expect_exit 64 "$setup"
expect_text "$folder/err" compose-insecure.yaml
[ -z "$(find .. -type f)" ] || fail "the refusal has left files"
rmdir ../volumes/lockd-1/data

echo "each service gets only its own keys, and the log has no token"
expect_exit 0 "$setup"
expect_text "$folder/out" 'docker compose cp setup:/setup/lockd-certs/users/app'
! grep -Ff lockd-certs/users/app/token "$folder"/{out,err} || fail "the token is in the log"
keys_are lockd-2 node.key
keys_are gateway-2 'gateway.key user-app.key'
expect_exit 0 "$bin/lockd/lockd" --check-config --config ../volumes/lockd-2/node/lockd.conf \
	--tls-key ../volumes/lockd-2/node/node.key

echo "a command's changes are delivered, and the next start undoes none"
mkdir ../volumes/lockd-1/data
expect_exit 0 "$setup" lockctl setup user ci
expect_exit 0 "$setup" lockctl cert revoke user:app
keys_are gateway-2 'gateway.key user-ci.key'
cp -r .. "$folder/before"
expect_exit 0 "$setup"
expect_exit 0 diff -r "$folder/before" ..
echo ok
