#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# setup_merge.sh BUILD: `lockctl setup merge` reconciles copies of a CA directory, also during a replacement of the CA.
. "$(dirname "$0")/../harness/test.bash"
folder=$(mktemp -d "${TMPDIR:-/tmp}/lockd.XXXXXX")
trap 'rm -rf "$folder"' EXIT
lockctl=$(realpath "$1")/cli/lockctl
cd "$folder" || exit 1

a() { expect_exit 0 "$lockctl" "$@" --dir a; }
b() { expect_exit 0 "$lockctl" "$@" --dir b; }
fork() { echo "$1" && rm -rf b && cp -a a b; }
sums() { find "$1" -type f -exec sha256sum {} + | sort; }
# admits COPY CERTIFICATE: the trust files of node 1 in that copy accept the certificate.
admits() { openssl verify -CAfile "$1/hosts/n1/node/ca.crt" -crl_check -CRLfile "$1/hosts/n1/node/ca.crl" "$2" >verified 2>&1; }
users_of() { awk '/^user/ {print $3}' "$1/hosts/n1/web/users" | xargs; }

# After a merge in each direction, both copies give the hosts the same files, except for the CRLs' signatures.
converge() {
	a setup merge b
	b setup merge a
	diff -r -x ca.crl a/hosts b/hosts >difference || fail "the copies differ: $(cat difference)"
	for copy in a b; do openssl crl -noout -text -in $copy/ca.crl | grep Serial | sort >$copy.serials; done
	cmp a.serials b.serials || fail "the revocations differ"
	# The second merge can have moved a holder of b to `revoked`, and a gets a copy of that.
	before=$(sums a | grep -v ' a/revoked/')
	a setup merge b
	[ "$(sums a | grep -v ' a/revoked/')" = "$before" ] || fail "a merge of equal copies has an effect"
	before=$(sums a)
	a setup merge b
	[ "$(sums a)" = "$before" ] || fail "a repeated merge has an effect"
}

# refuses PATTERN
refuses() {
	before=$(sums a)
	expect_exit 64 "$lockctl" setup merge b --dir a
	expect_text err "$1"
	[ "$(sums a)" = "$before" ] || fail "a refused merge has changed files"
}

a setup hosts n1 n2 --also typo
for user in app ci old; do a setup user $user; done
expect_exit 64 "$lockctl" setup merge ./a/ --dir a
expect_exit 64 "$lockctl" setup merge nowhere --dir a

fork "Each copy revokes, renews and adds"
cp a/users/old/user.crt old.crt
a cert revoke user:ci
a setup hosts --also first --drop typo --with metrics
b cert renew user:ci
cp b/users/ci/user.crt renewed.crt
b cert revoke user:old
b setup user report
b setup hosts --also second
b setup hosts n3
echo 'profile = wan' >>b/hosts/n2/node/lockd.conf
a setup merge b
mv a/hosts/n2/node/lockd.conf{.new,.offered}
expect_text a/hosts/n2/node/lockd.conf '^profile = wan'
mv a/hosts/n2/node/lockd.conf{.offered,} && rm b/hosts/n2/node/lockd.conf
converge
for certificate in old.crt renewed.crt; do ! admits a $certificate || fail "$certificate is valid"; done
admits a b/users/report/user.crt || fail "$(cat verified)"
[ "$(users_of a)" = 'app report' ] || fail "the users are $(users_of a)"
for name in first second; do for host in n1 n3; do expect_text a/hosts/$host/web/options "--host $name"; done; done
! grep typo a/hosts/n1/web/options || fail "a dropped name has returned"
expect_text b/hosts/n3/node/lockd.conf '^listen-metrics'

fork "A reinstatement, a replaced key and a removed token reach the older copy"
a cert reinstate user:old
a cert revoke user:report
a setup user report
a setup user app --without token
converge
[ "$(users_of b)" = 'old report' ] && admits b a/users/old/user.crt || fail "the users are $(users_of b)"

fork "Two keys for one holder"
a setup hosts n4
b setup hosts other
refuses "have each issued a key for node:4.*'lockctl cert revoke node:4'"
b cert revoke node:4 gateway:other
converge
expect_text b/hosts/n1/node/lockd.conf '^peer = 4 n4:'

fork "A replacement of the CA"
for step in switch finish cancel; do expect_exit 64 "$lockctl" cert replace-ca $step --dir a; done
a cert replace-ca begin
b setup user late
converge
cmp a/next/ca.key b/next/ca.key || fail "the copies have different next CAs"
b cert replace-ca cancel
converge
[ ! -e a/next ] || fail "the replacement goes on"
cp a/users/late/user.crt late.crt
a cert replace-ca begin
expect_exit 64 "$lockctl" cert replace-ca finish --dir a
a cert replace-ca switch
before=$(sums a)
a cert replace-ca switch
[ "$(sums a)" = "$before" ] || fail "a repeated step has an effect"
! cmp -s {a,b}/users/late/user.key && cmp {a,b}/users/late/token || fail "the key stays, or the token changes"
refuses 'have different CAs'
admits a late.crt || fail "the old CA is not trusted: $(cat verified)"
cp a/users/old/user.crt new.crt && cp b/users/old/user.crt old.crt
a cert revoke user:old
! admits a old.crt && ! admits a new.crt || fail "a revocation does not cover both CAs"
rm a/previous/ca.key
a cert revoke user:report
expect_text err 'the previous CA has no key, so its certificate for user:report stays valid until'
fork "Its last step"
a cert replace-ca finish
converge
! admits b late.crt && admits b a/users/late/user.crt || fail "$(cat verified)"

echo "An interrupted switch is completed"
a cert replace-ca begin
mkdir a/previous && cp a/ca.* a/previous && cp a/next/ca.key a
expect_exit 64 "$lockctl" cert replace-ca finish --dir a
expect_text err "still has a certificate of the previous CA; repeat the step 'switch'"
a cert replace-ca switch
a cert replace-ca finish
admits a a/hosts/n2/node/node.crt || fail "$(cat verified)"
echo ok
