#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# compose-setup [COMMAND...]: the service `setup` of compose.yaml. It creates the CA if there is none, runs COMMAND or
# renews the certificates, and copies each service's files to its volume. The CA is in ./lockd-certs, and ../volumes
# has the mount points lockd-N and gateway-N for each node.
set -euo pipefail
shopt -s extglob nullglob
nodes=(../volumes/lockd-*)
nodes=("${nodes[@]##*/}")

create_ca() {
	local data=(../volumes/lockd-*/data) names=("${nodes[@]/lockd/web}" "${nodes[@]/lockd/redis}" 127.0.0.1) IFS=,
	if ((${#data[@]})); then
		echo "The volumes contain a cluster, but no CA, and new certificates would lock out its clients. To run it" \
			"without TLS, add compose-insecure.yaml. For a cluster with TLS, see Upgrade containers in" \
			"docs/COMPATIBILITY.md." >&2
		exit 64
	fi
	lockctl setup hosts "${nodes[@]}" --also "${names[*]}" --without root-access
	lockctl setup user app
}

# deliver SOURCE TARGET: replaces each file atomically, and the user file after the keys that it names.
deliver() {
	local file
	install -d -o 7600 -g 0 -m 770 "${2%/*}" "$2"
	for file in "$1"/!(users) "$1"/user[s]; do
		install -o 7600 -m 600 "$file" "$2/.new"
		mv "$2/.new" "$2/${file##*/}"
	done
	for file in "$2"/*; do [ -e "$1/${file##*/}" ] || rm "$file"; done
}

[ -e lockd-certs/ca.crt ] || create_ca >/dev/null
if (($#)); then
	"$@"
else
	lockctl cert renew
	echo "To get the bearer token and the certificates of the user app, run:" \
		"docker compose cp setup:/setup/lockd-certs/users/app ."
fi
for node in "${nodes[@]}"; do
	deliver "lockd-certs/hosts/$node/node" "../volumes/$node/node"
	for kind in web redis; do deliver "lockd-certs/hosts/$node/$kind" "../volumes/${node/lockd/gateway}/$kind"; done
done
