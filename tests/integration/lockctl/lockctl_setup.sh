#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# lockctl_setup.sh BUILD: what `lockctl setup hosts` and `lockctl setup user` write, keep and refuse.
# manual/setup_manual.sh installs and runs the files.
. "$(dirname "$0")/../harness/test.bash"
folder=$(mktemp -d "${TMPDIR:-/tmp}/lockd.XXXXXX")
trap 'rm -rf "$folder"' EXIT
lockctl=$(realpath "$1")/cli/lockctl lockd=$(realpath "$1")/lockd/lockd
cd "$folder" || exit 1
hosts=lockd-certs/hosts users=lockd-certs/users
sums() { find lockd-certs -type f "$@" -exec sha256sum {} + | sort; }
peers() { awk '$1 == "peer" {print $3 "=" $4}' "$hosts/$1/node/lockd.conf" | xargs; }

# refuses PATTERN ARGUMENT...
refuses() {
	expect_exit 64 "$lockctl" setup "${@:2}"
	expect_text err "$1"
}

refuses 'has no hosts' hosts
refuses 'has no hosts' user app
for host in ../x 'a b' 'a;b' n1:7600 root@n1 n1,n2 0.0.0.0 0::0; do refuses 'invalid host' hosts n1 "$host"; done
refuses 'invalid host' hosts n1 --also -x
refuses 'listed twice' hosts n1 N1.
refuses 'at most 9 nodes' hosts n{1..10}
[ ! -e lockd-certs ] || fail "an invalid command has created files"

expect_exit 0 "$lockctl" setup hosts n1 10.0.0.2 '[FD00:0::3]' --also locks.example
expect_text out "^  scp -r lockd-certs/hosts/fd00::3 'root@\[fd00::3\]:'$"
[ "$(peers n1)" = '1=n1:7601 2=10.0.0.2:7601 3=[fd00::3]:7601' ] || fail "the peers are $(peers n1)"
for host in n1 10.0.0.2 fd00::3; do
	expect_exit 0 "$lockd" --check-config --config $hosts/$host/node/lockd.conf --tls-key $hosts/$host/node/node.key
done
expect_text $hosts/fd00::3/redis/options '--announce \[fd00::3\]:7379'
expect_text $hosts/n1/web/options '--host locks.example'
expect_text $hosts/n1/web/options '^LOCKD_WEB_DRAIN=20s$'
expect_exit 0 "$lockctl" setup hosts alone --dir single
! grep DRAIN single/hosts/alone/web/options || fail "an only gateway drains"
! grep -r '^user = ' $hosts || fail "the gateways have the administrator"

for name in '' ../x 'a b' '$(x)'; do refuses 'invalid name|is empty' user "$name"; done
expect_exit 0 "$lockctl" setup user app
for text in Go Java Node.js Python 'Redis clients' 'https://n1:7680,https://10.0.0.2:7680,https://\[fd00::3\]:7680'; do
	expect_text out "$text"
done
token=$(cat $users/app/token)
! grep -rlE "$token|PRIVATE KEY" lockd-certs | xargs stat -c '%a %n' | grep -v ^600 || fail "a secret is readable"
! grep -rF "$(sed -n 2p lockd-certs/ca.key)" $hosts $users || fail "the CA's key was copied"

# A repetition changes nothing, also after the directory has moved.
before=$(sums)
mv lockd-certs "other dir"
expect_exit 0 "$lockctl" setup hosts n1 10.0.0.2 fd00::3 --dir "other dir/"
expect_text out "scp -r 'other dir'/hosts/n1 "
expect_exit 0 "$lockctl" setup user app --dir "other dir"
mv "other dir" lockd-certs
expect_exit 0 "$lockctl" cert renew
[ ! -s out ] && [ ! -s err ] && [ "$(sums)" = "$before" ] || fail "a repetition has an effect"

# A second token and the workloads reach both gateways. No other copy of the directory drops or restores them silently.
cp -a lockd-certs older
echo next-0123456789abcdef >>$users/app/token
printf '\xef\xbb\xbfsubject = app pay:*\r\nsubject = app ci' >lockd-certs/workloads
expect_exit 0 "$lockctl" setup user app
expect_text lockd-certs/history ' cluster workloads '
expect_exit 0 "$lockctl" setup merge lockd-certs --dir older
for file in {lockd-certs,older}/hosts/n1/{web,redis}/users; do
	[ "$(sed '/^#/d; s/ user-.*//' "$file" | tr '\n' ,)" = \
		"user = app $token,user = app next-0123456789abcdef,subject = app pay:*,subject = app ci," ] || fail "$(cat "$file")"
done
iconv -f UTF-8 -t UTF-16 older/workloads >lockd-certs/workloads
refuses 'workloads.*save the file as UTF-8' user app
for line in 'subject = app pay:*' 'subjcet = app a' 'subject = app' "user = app $token" \
	'subject = app asubject = app b' '# the teamsubject = app b' 'claims = app - {}' 'identify = ci email'; do
	printf '%s\n' 'subject = app pay:*' "$line" >lockd-certs/workloads
	refuses 'workloads:2: ' user app
done
echo 'subject = app other' >lockd-certs/workloads
refuses 'workloads differ' merge older
rm lockd-certs/workloads
printf '%s\n' "$token" "$token" >$users/app/token
expect_exit 0 "$lockctl" setup user app
refuses 'workloads differ' merge older
refuses 'workloads differ' merge lockd-certs --dir older
rm older/workloads
expect_exit 0 "$lockctl" setup merge lockd-certs --dir older
! grep -E '^subject |next-0123' {lockd-certs,older}/hosts/n1/web/users || fail "a removed line remains"

# The company's CA and the issuers' keys reach the gateways, and other copies of the directory.
company=single/ca.crt web=$hosts/n1/web
issuer() { printf '%s\n' "issuer = ci https://ci.test $1" 'jwt = app ci repo:*' >lockd-certs/workloads; }
issuer -
printf '%s\n' 'claims = app ci {"groups": ["sre"]}' 'identify = ci email' >>lockd-certs/workloads
expect_exit 0 "$lockctl" setup user app
expect_text $web/users '^identify = ci email$'
[ ! -e $web/- ] || fail "the gateway has a key file for an issuer with discovery"
rm lockd-certs/workloads
expect_exit 0 "$lockctl" setup user app
plain=$(sums -path '*/hosts/*' -not -name history)
for name in ca.key users user-app.crt company.crt ../ci.json a/ci.json .json 'ci$(x).json' é.json; do
	issuer "$name"
	refuses 'workloads:1: .* is an invalid name; .* lockd-certs/ci.json' user app
done
issuer ci.json
refuses 'workloads:1: ci.json is missing' user app
echo '{"keys": []}' >lockd-certs/ci.json
touch lockd-certs/company.crt
expect_exit 70 "$lockctl" setup user app
expect_text err 'company.crt: contains no certificate'
[ "$(sums -path '*/hosts/*' -not -name history)" = "$plain" ] || fail "a refused file has reached the hosts"
cp $company lockd-certs/company.crt
expect_exit 0 "$lockctl" setup hosts
expect_text out 'begins to trust'
expect_exit 0 "$lockctl" setup user app
! grep restart out || fail "an unchanged CA needs a restart"
expect_exit 0 "$lockctl" setup merge lockd-certs --dir copy
for directory in lockd-certs copy; do
	expect_text $directory/hosts/n1/web/options '--https-ca /etc/lockd/web/company.crt '
	cmp $company $directory/hosts/n1/web/company.crt && cmp lockd-certs/ci.json $directory/hosts/n1/web/ci.json ||
		fail "the gateway in $directory lacks a file"
done
refuses 'CA' merge lockd-certs --dir single
[ ! -e single/company.crt ] || fail "a refused merge has added a CA"
echo >>copy/ci.json
refuses 'ci.json differ' merge copy
echo >>$web/ci.json && cp copy/ci.json lockd-certs && echo >>lockd-certs/ci.json
expect_exit 70 "$lockctl" setup hosts
expect_text err 'ci.json was edited and lacks an update'
mv $web/ci.json{.new,}
issuer /run/ci.json
rm lockd-certs/company.crt
expect_exit 0 "$lockctl" setup hosts
expect_text out 'stops trusting'
expect_text $web/users ' /run/ci.json$'
cp lockd-certs/workloads copy
refuses 'company.crt differ' merge copy
rm lockd-certs/workloads
expect_exit 0 "$lockctl" setup hosts
[ "$(sums -path '*/hosts/*' -not -name history)" = "$plain" ] || fail "a removed file has left traces"

# The recipe of 0.8.0 edits the hosts' files. They are kept, and are updated again once the CA is in the directory.
expect_exit 0 "$lockctl" setup hosts n1 --dir edited
cp $company edited/hosts/n1/web/company.crt
sed -i 's|^OPTIONS="|&--https-ca /etc/lockd/web/company.crt |' edited/hosts/n1/web/options
cp -a edited unchanged
expect_exit 0 "$lockctl" setup hosts --dir edited
diff -r edited unchanged || fail "the files of the earlier recipe have changed"
cp $company edited/company.crt
expect_exit 0 "$lockctl" setup hosts --dir edited
expect_exit 0 "$lockctl" setup hosts --with metrics --dir edited
[ ! -s err ] && grep -q listen-metrics edited/hosts/n1/web/options || fail "the options still count as edited"

# as_of_0_9 FILE: gives a file in the directory `released` the spelling and the record that releases up to 0.9.0 wrote.
as_of_0_9() {
	local record
	record=$(grep -rlF "$(sha256sum <"$1" | cut -c1-64)" released) || fail "$1 has no record"
	sed -i -e 's/^  --users /  --visitors /' -e '0,/^user = app /s//visitor = app /' "$1"
	for record in $record; do sha256sum <"$1" | head -c 64 >"$record"; done
}

# The older spelling is replaced, but is no reason to merge an edited file.
expect_exit 0 "$lockctl" setup hosts n1 --dir released
expect_exit 0 "$lockctl" setup user app --dir released
for file in web/options web/users redis/options; do as_of_0_9 released/hosts/n1/$file; done
echo '# edited' >>released/hosts/n1/web/users
cp $company released/company.crt
sed -i 's|^OPTIONS="|&--https-ca /etc/lockd/web/company.crt |' released/hosts/n1/web/options
expect_exit 0 "$lockctl" setup hosts --dir released
[ -z "$(find released -name '*.new')" ] || fail "the spelling counts as an edit or an update: $(cat err)"
! grep -e --visitors released/hosts/n1/*/options || fail "the options keep the older spelling"
expect_exit 70 "$lockctl" setup user second --dir released
expect_text err 'web/users was edited and lacks an update'

# A new host changes no key and no edited file. It does not take the ID of a node from `cert nodes`.
echo 'peer = 4 other:7601 other:7600' >other.conf
expect_exit 0 "$lockctl" cert nodes other.conf
echo 'profile = wan' >>$hosts/n1/node/lockd.conf
{ sums -name '*.key'; sha256sum $hosts/n1/node/lockd.conf; } >kept
expect_exit 0 "$lockctl" setup hosts n5
sha256sum --quiet -c kept || fail "a file was overwritten"
expect_text out '^  lockctl cluster add 5$'
expect_text err 'hosts/n1/node/lockd.conf was edited'
for file in $hosts/{n1/node/lockd.conf.new,10.0.0.2/node/lockd.conf,n1/web/options} $users/{admin/lockctl.conf,app/client.env}; do
	expect_text "$file" 'n5:760'
done
expect_text $hosts/n5/redis/users "^user = app $token "
expect_exit 0 "$lockctl" setup hosts --also second.example
expect_text err 'was edited'
expect_text out 'node:1 .*n1,locks.example,second.example'
rm $hosts/n1/node/lockd.conf.new
expect_exit 0 "$lockctl" setup hosts
[ ! -s err ] || fail "the warning repeats after the merge: $(cat err)"

# Renewals and revocations reach the hosts' directories. A revoked holder does not return by itself.
expect_exit 0 "$lockctl" cert renew node:1 gateway:n1 user:app
! grep 'copy only' out || fail "a renewal prints the steps for a cluster without setup"
expect_exit 1 "$lockctl" cert revoke user:absent node:5 gateway:n5 user:admin
expect_exit 0 "$lockctl" setup hosts n6
cmp lockd-certs/nodes/1/node.crt $hosts/n1/node/node.crt && cmp $users/app/user.crt $hosts/n1/redis/user-app.crt &&
	cmp lockd-certs/gateways/n1/gateway-client.crt $hosts/n1/web/gateway-client.crt &&
	cmp lockd-certs/ca.crl $hosts/n1/node/ca.crl || fail "a copy is out of date"
[ "$(peers n6)" = '1=n1:7601 2=10.0.0.2:7601 3=[fd00::3]:7601 6=n6:7601' ] || fail "the peers are $(peers n6)"
[ ! -e $users/admin ] || fail "the administrator has returned"
expect_exit 1 "$lockctl" cert revoke user:absent user:app
! grep 'ca.crl to every node' out || fail "a revocation prints the steps for a cluster without setup"
! grep "$token" $hosts/{n1,n6}/*/users || fail "a revoked user remains"

# What the node or a gateway would reject is refused here.
before=$(sums)
refuses 'at most 9 nodes' hosts m{1..6}
refuses 'more than 16 names' hosts --also "$(echo a{1..14} | tr ' ' ,)"
[ "$(sums)" = "$before" ] || fail "a refused command has changed files"
expect_exit 0 xargs -a <(echo u{1..256}) -n 64 "$lockctl" cert user
for i in {1..256}; do echo "0123456789abcdef$i" >"$users/u$i/token"; done
refuses 'at most 256 users' user another
echo 'two words of a long token' >$users/u1/token
refuses 'users/u1/token: expected one or two lines' user u2
echo 'host = 1 again' >>lockd-certs/setup-hosts.conf
refuses 'hosts.conf:7: expected' hosts
echo ok
