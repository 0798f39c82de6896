#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# lockctl_cert.sh BUILD SOURCE: verifies the output of `lockctl cert` with openssl(1). Node certificates are valid for
# servers and clients, and only for the node's hosts; user certificates are valid only for clients. Keys are private, no
# file is overwritten, renewal keeps the key, and revoked certificates are in the CRL.
. "$(dirname "$0")/../harness/test.bash"
folder=$(mktemp -d "${TMPDIR:-/tmp}/lockd.XXXXXX")
trap 'rm -rf "$folder"' EXIT
lockctl=$(realpath "$1")/cli/lockctl
source=$2
cd "$folder" || exit 1
ca=lockd-certs/ca.crt

# good|bad PURPOSE [FLAGS…] CERTIFICATE: `openssl verify` must accept (good) or reject (bad) the certificate.
good() { openssl verify -x509_strict -CAfile "$ca" -purpose "$@" >verified 2>&1 || fail "not good for $*: $(cat verified)"; }
bad() { ! openssl verify -x509_strict -CAfile "$ca" -purpose "$@" >verified 2>&1 || fail "good for $*"; }
host_matches() { openssl x509 -noout -in "$1" -"$2" "$3" | grep -q 'does match'; }

# `lockctl cert` needs OpenSSL, but lockctl itself must start without it.
! ldd "$lockctl" | grep -E 'lib(ssl|crypto)' || fail "lockctl loads OpenSSL"

cat >lockd.conf <<end
# a comment
log-level = info
peer = 1 10.0.0.1:7601 n1.example:7600   # another
peer = 2 [fd00::2]:7601 [fd00::2]:7600
end
expect_exit 0 "$lockctl" cert nodes lockd.conf --also locks.example,127.0.0.1
expect_text out '^  scp lockd-certs/nodes/2/\* root@\[fd00::2\]:/etc/lockd/$'
expect_exit 0 "$lockctl" cert user alice bob --days 30
one=lockd-certs/nodes/1/node.crt two=lockd-certs/nodes/2/node.crt alice=lockd-certs/users/alice/user.crt
for purpose in sslserver sslclient; do good $purpose $one; good $purpose $two; done
good sslclient $alice
bad sslserver $alice
for name in 'host n1.example' 'host locks.example' 'ip 10.0.0.1' 'ip 127.0.0.1'; do
	host_matches $one "check${name% *}" "${name#* }" || fail "$one is not for $name"
done
host_matches $two checkip fd00::2 || fail "$two is not for fd00::2"
! host_matches $two checkip 10.0.0.1 || fail "$two is for another node's address"
[ "$(openssl x509 -noout -subject -nameopt RFC2253 -in $alice)" = 'subject=CN=alice' ] || fail "whose is it: $(openssl x509 -noout -subject -in $alice)"
openssl x509 -noout -ext subjectAltName -in $alice | grep -q '^ *URI:user:alice$' || fail "no URI user:alice"
for key in lockd-certs/ca.key lockd-certs/*/*/*.key; do
	[ "$(stat -c %a "$key")" = 600 ] || fail "$key can be read by others"
	openssl pkey -check -noout -in "$key" >out 2>&1 || fail "$key: $(cat out)"
done
cmp -s <(openssl x509 -noout -pubkey -in $one) <(openssl pkey -pubout -in lockd-certs/nodes/1/node.key) || fail "another key"

# A second run changes nothing. A node whose address has changed gets a new certificate and keeps its key.
find lockd-certs -type f -exec sha256sum {} + | sort >before
expect_exit 0 "$lockctl" cert nodes lockd.conf
expect_exit 64 "$lockctl" cert user alice
expect_text err 'users/alice already exists'
sha256sum -c --quiet before || fail "something was written over"
sed -i 's/10\.0\.0\.1/10.0.0.9/' lockd.conf
expect_exit 0 "$lockctl" cert nodes lockd.conf
host_matches $one checkip 10.0.0.9 || fail "$one is not for the new address"
good sslserver $one
[ "$(sha256sum --quiet -c before 2>/dev/null | sed '/history/d; s/:.*//')" = $one ] || fail "more than one certificate has changed"

# `cert renew` renews the certificates that expire soon, or the named ones. Alice's 30 days have only just begun.
serial() { openssl x509 -noout -serial -in "$1"; }
was=$(serial $alice)
expect_exit 0 "$lockctl" cert renew
[ ! -s out ] && [ "$(serial $alice)" = "$was" ] || fail "renewed too early: $(cat out)"
expect_exit 0 "$lockctl" cert renew user:alice authority
[ "$(serial $alice)" != "$was" ] || fail "not renewed"
good sslclient $alice
good sslserver $one
cmp -s $ca lockd-certs/users/bob/ca.crt || fail "bob has the old authority"
openssl x509 -noout -checkend $((29 * 86400)) -in $alice >/dev/null || fail "renewed for less than 30 days"
! openssl x509 -noout -checkend $((31 * 86400)) -in $alice >/dev/null || fail "renewed for more than 30 days"

# `cert revoke` revokes every certificate ever issued to Alice, and no others. She can then get a new one.
cp $alice alice.crt
openssl x509 -in "lockd-certs/issued/${was#serial=}.crt" -out older.crt
by_list=(-crl_check -CRLfile lockd-certs/ca.crl)
listed() { bad sslclient "${by_list[@]}" "$1"; expect_text verified 'certificate revoked'; }
good sslclient "${by_list[@]}" alice.crt
expect_exit 0 "$lockctl" cert revoke user:alice
listed alice.crt
listed older.crt
good sslclient "${by_list[@]}" lockd-certs/users/bob/user.crt
expect_exit 1 "$lockctl" cert revoke user:alice
expect_exit 0 "$lockctl" cert ls --json
[ "$(jq -r '.certificates | map("\(.holder) \(.state)") | join(", ")' out)" = 'node:1 valid, node:2 valid, user:alice revoked, user:bob valid' ] ||
	fail "$(cat out)"
expect_exit 0 "$lockctl" cert user alice
good sslclient "${by_list[@]}" $alice
expect_exit 1 "$lockctl" cert revoke user:nobody node:2
expect_text out '^node:2  .* revoked'
listed alice.crt

for who in '' n node: user: user:.a authority; do expect_exit 64 "$lockctl" cert revoke "$who"; done

# `cert ls` does not succeed without output when an allocation fails. A sanitizer's allocator cannot be replaced.
if ! ldd "$lockctl" | grep -q 'lib[at]san'; then
	scarce=${lockctl%/cli/lockctl}/tests/integration/libfailing_malloc.so
	for n in $(seq 0 40); do
		LD_PRELOAD=$scarce SCARCE_CALLOC_ONLY=1 SCARCE_AFTER=$n SCARCE_TIMES=1 \
			"$lockctl" cert ls >out 2>>errors && expect_text out '^node:1 '
	done
	expect_text errors 'cannot list the certificates: .*memory'
fi

# An external CA needs only ca.crt and ca.key.
mkdir other
openssl req -x509 -newkey rsa:2048 -nodes -keyout other/ca.key -out other/ca.crt -subj '/O=Example/CN=Old authority' -days 30 -addext keyUsage=keyCertSign,cRLSign 2>/dev/null
expect_exit 0 "$lockctl" cert user carol --dir other
ca=other/ca.crt
good sslclient other/users/carol/user.crt
expect_exit 0 "$lockctl" cert revoke user:carol --dir other

# The openssl commands in the manual create equivalent certificates.
awk '/^```/ {code = !code; next} code' "$source/docs/man/lockctl-setup.1.scd" | awk '/^openssl/ {on = 1} on; !/\\$/ {on = 0}' >manual
mkdir by_hand && cp other/ca.* by_hand
(cd by_hand && sh -e ../manual) >out 2>&1 || fail "as printed: $(cat out)"
for purpose in sslserver sslclient; do good $purpose by_hand/node.crt; done
host_matches by_hand/node.crt checkhost n1.example || fail "not for its host"
good sslclient by_hand/user.crt
bad sslserver by_hand/user.crt

# Invalid input gets an error message and leaves no files behind.
expect_exit 64 "$lockctl" cert user dave --dir nowhere
expect_text err "nowhere contains no CA; create one with 'lockctl cert nodes FILE'"
expect_exit 64 "$lockctl" cert user 'a b' "$(printf 'x%.0s' {1..65})"
expect_exit 64 "$lockctl" cert renew alice
expect_text err "'alice': expected node:ID, gateway:HOST, host:HOST, user:NAME or authority"
echo 'listen-client = 0.0.0.0:7600' >all.conf
expect_exit 64 "$lockctl" cert nodes all.conf --dir fresh
expect_text err 'a certificate cannot use a wildcard address'
echo 'peer = 1 a:1' >short.conf
expect_exit 64 "$lockctl" cert nodes short.conf --dir fresh
expect_text err '^lockctl: short.conf:1: peer = 1 a:1: expected ID PEER_ADDRESS CLIENT_ADDRESS'
[ ! -e fresh ] || fail "an authority for nobody"
mkdir taken && touch taken/file
expect_exit 64 "$lockctl" cert nodes lockd.conf --dir taken
[ "$(ls -A taken)" = file ] && ! compgen -G 'taken.*' >/dev/null || fail "left behind: $(ls -A . taken)"
echo ok
