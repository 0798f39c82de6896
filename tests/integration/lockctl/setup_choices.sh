#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# setup_choices.sh BUILD: later commands of `lockctl setup` and `lockctl cert` keep earlier choices, warn about input
# that cannot work, and correct mistakes.
. "$(dirname "$0")/../harness/test.bash"
folder=$(mktemp -d "${TMPDIR:-/tmp}/lockd.XXXXXX")
trap 'rm -rf "$folder"' EXIT
lockctl=$(realpath "$1")/cli/lockctl
cd "$folder" || exit 1
hosts=lockd-certs/hosts users=lockd-certs/users

ctl() { expect_exit 0 "$lockctl" "$@"; }
begin() { echo "$1" && rm -rf lockd-certs; }
peers() { awk '$1 == "peer" {print $3 "=" $4}' "$hosts/$1/node/lockd.conf" | xargs; }
listed() { "$lockctl" cert ls --json 2>/dev/null | jq -r --arg who "$1" ".certificates[] | select(.holder == \$who).$2"; }
has_key_on_hosts() { grep -rqF -- "$(sed -n 2p "$users/$1/user.key")" $hosts; }

# expect HOLDER FIELD VALUE
expect() { [ "$(listed "$1" "$2")" = "$3" ] || fail "$2 of $1: '$(listed "$1" "$2")' instead of '$3'"; }

# lasts FILE DAYS
lasts() {
	openssl x509 -noout -checkend $(($2 * 86400 - 3600)) -in "$1" >/dev/null &&
		! openssl x509 -noout -checkend $(($2 * 86400 + 3600)) -in "$1" >/dev/null ||
		fail "$1 does not last $2 days: $(openssl x509 -noout -enddate -in "$1")"
}

begin "Names and periods"
ctl setup hosts n1 n2 --also locks.example --days 90
ctl setup hosts n2 --also 10.0.0.2
ctl setup hosts n3
expect node:2 hosts n2,locks.example,10.0.0.2
expect gateway:n3 hosts n3,locks.example
for file in node/node.crt web/gateway.crt web/gateway-client.crt host/host.crt; do
	for host in n2 n3; do lasts $hosts/$host/$file 90; done
done
ctl cert revoke node:2 gateway:n2
ctl setup hosts n2
expect node:2 hosts n2,locks.example,10.0.0.2
ctl cert nodes $hosts/n1/node/lockd.conf --also balancer
ctl cert gateway n2 --also web
expect node:2 hosts n2,locks.example,10.0.0.2,balancer
expect gateway:n2 hosts n2,locks.example,10.0.0.2,web
ctl setup hosts --drop locks.example,balancer
ctl setup hosts n4
expect node:4 hosts n4
expect_exit 64 "$lockctl" setup hosts --drop n1
expect_text err 'must stay in its certificate'
ctl setup user app --days 30
ctl cert revoke user:app
ctl setup user app
lasts $users/app/user.crt 30
ctl setup user app --days 10
lasts $users/app/user.crt 10
expect user:app serial "$(openssl x509 -noout -serial -in $users/app/user.crt | cut -d= -f2)"
expect user:app state valid
ctl cert renew user:app
lasts $users/app/user.crt 10
ctl cert renew node:4 --days 200
ctl cert revoke node:4 gateway:n4
sed -i /n4/d lockd-certs/setup-hosts.conf
ctl setup hosts n5
expect_text out '^  lockctl cluster add 5$'
ctl setup hosts 4=n6
lasts $hosts/n6/node/node.crt 90

echo "The CA's expiry shortens certificates only until it is renewed"
ctl cert renew authority --days 5
ctl cert renew node:1
expect_text err "no certificate is valid after the CA's expiry .*lockctl cert renew authority"
lasts $hosts/n1/node/node.crt 5
ctl cert renew
[ ! -s out ] || fail "a renewal that gains nothing: $(cat out)"
ctl cert renew authority --days 1000
ctl cert renew
lasts $hosts/n1/node/node.crt 90
[ "$(openssl crl -noout -nextupdate -in $hosts/n1/node/ca.crl | cut -d= -f2)" = \
	"$(openssl x509 -noout -enddate -in lockd-certs/ca.crt | cut -d= -f2)" ] || fail "the CRL ends before the CA"

begin "Bearer tokens"
ctl setup hosts n1
ctl setup user admin
! has_key_on_hosts admin && [ ! -e $users/admin/token ] || fail "the administrator has got a token"
ctl cert user alice
for user in admin alice; do
	ctl cert revoke user:$user
	ctl setup user $user
	ctl setup user $user
	! has_key_on_hosts $user && [ ! -e $users/$user/token ] || fail "the gateways have got $user"
done
ctl setup user admin --with token
expect_text err "warning: every gateway gets the administrator's key"
ctl cert revoke user:admin
ctl setup user admin
has_key_on_hosts admin || fail "the replacement has lost the choice"
ctl setup user admin --without token
! has_key_on_hosts admin && ! grep -q TOKEN $users/admin/client.env || fail "the token stays"
expect_exit 64 "$lockctl" setup user admin --with metrics
expect_text err "unknown feature 'metrics'; expected token"

begin "Gateways refuse anonymous clients unless that is turned off"
refusing() { [ "$(grep -l -e --no-anonymous $hosts/*/*/options | wc -l)" = "$1" ] || fail "not $1 gateways refuse"; }
ctl setup hosts n1
refusing 1
ctl setup hosts --without no-anonymous
expect_text out 'try-restart lockd-web'
ctl setup hosts n2
refusing 0
grep -qx LOCKD_WEB_ANONYMOUS=local $hosts/n2/web/options || fail "the gateway does not serve local clients"
ctl setup hosts --with no-anonymous
ctl setup hosts n3
refusing 3
rm -r lockd-certs
echo 'peer = 1 n1:7601 n1:7600' >adopted.conf
ctl cert nodes adopted.conf
ctl setup hosts n1
refusing 1

begin "Tunnels are off until they are chosen, and need a gateway"
tunnelling() { [ "$(grep -l -e --tunnels $hosts/*/*/options | wc -l)" = "$1" ] || fail "not $1 gateways have tunnels"; }
ctl setup hosts n1
tunnelling 0
ctl setup hosts --with tunnels
expect_text out 'try-restart lockd-web'
ctl setup hosts n2
tunnelling 2
ctl setup hosts --without tunnels
expect_text out 'try-restart lockd-web'
tunnelling 0
ctl cert revoke gateway:n1 gateway:n2
expect_exit 64 "$lockctl" setup hosts --with tunnels
expect_text err 'tunnels need lockd-web'
ctl setup hosts n1
tunnelling 0
ctl cert revoke gateway:n1
ctl setup hosts n2 --with tunnels
tunnelling 1

begin "Revoked holders stay revoked, and leave no files"
ctl setup hosts n1 n2 n3 --with metrics
ctl setup user app
ctl cert revoke gateway:n1 host:n1
ctl cert revoke node:2
expect_text out 'gateway:n2 stays valid'
expect_text out 'lockctl cert revoke user:app && lockctl setup user app$'
ctl setup hosts n4 --also x
ctl setup hosts --also y
for holder in gateway:n1 host:n1 host:n2; do expect $holder state revoked; done
[ "$(cd $hosts && echo n[12]/*)" = 'n1/history n1/node' ] || fail "files stay: $(ls -R $hosts)"
expect_text $hosts/n4/node/lockd.conf '^listen-metrics = 0.0.0.0:7602$'
[ "$(grep -oP "'\K[^']+" lockd-certs/prometheus.yml | xargs)" = 'n1:7602 n3:7602 n4:7602 n3:7681 n4:7681 n3:7380 n4:7380' ] ||
	fail "$(cat lockd-certs/prometheus.yml)"
ctl cert reinstate node:2
expect host:n2 state valid
expect_exit 1 "$lockctl" cert reinstate node:2
ctl setup hosts --without metrics
! grep -rq listen-metrics $hosts && [ ! -e lockd-certs/prometheus.yml ] || fail "the metrics stay"

echo "A CRL that was copied by hand is not undone by a renewal"
cp -a lockd-certs other
ctl cert revoke user:app --dir other
cp other/ca.crl lockd-certs
expect_exit 70 "$lockctl" cert renew user:app
expect_text err "complete the revocation with 'lockctl cert revoke user:app'"
ctl cert revoke user:app
! grep -r 'user-app' $hosts/*/*/users || fail "the user stays"

echo "Stray files"
ctl setup user ci
ctl setup user report
touch {$users,lockd-certs/{nodes,issued,revoked}}/{README,Thumbs.db}
mkdir $users/notes && cp -a $users/ci $users/ci.old
ctl cert revoke user:ci
ctl cert renew node:1
cmp lockd-certs/ca.crl $hosts/n3/node/ca.crl || fail "the revocation has not reached the hosts"
[ "$(awk '/^user/ {print $3}' $hosts/n3/web/users)" = report ] || fail "$(cat $hosts/n3/web/users)"

echo "An edited CRL"
echo '# a comment' >>$hosts/n3/node/ca.crl
expect_exit 70 "$lockctl" cert revoke user:report
expect_text err 'hosts/n3/node/ca.crl was edited and lacks a revocation'
rm $hosts/n3/node/ca.crl
ctl setup hosts

begin "Node IDs"
printf 'peer = %s\n' '1 a:7601 a:7600' '3 b:7601 b:7600' '7 c:7601 c:7600' >lockd.conf
ctl cert nodes lockd.conf
key=$(cat lockd-certs/nodes/7/node.key)
expect_exit 64 "$lockctl" setup hosts 3=a
expect_text err 'whose certificate is for another host'
ctl setup hosts c a b
[ "$(peers a)" = '7=c:7601 1=a:7601 3=b:7601' ] && [ "$(cat $hosts/c/node/node.key)" = "$key" ] || fail "$(peers a)"
[ ! -e $hosts/a/host ] || fail "an adopted cluster has not chosen root's identity"
for host in 3=d 4=b 0=d 65536=d '5=d 5=e'; do
	# shellcheck disable=SC2086 # One case has two hosts.
	expect_exit 64 "$lockctl" setup hosts $host
done
ctl cert revoke node:3 gateway:b
ctl setup hosts 3=bb
[ "$(peers a)" = '7=c:7601 1=a:7601 3=bb:7601' ] && [ ! -e $hosts/b ] || fail "$(peers a)"
expect node:3 hosts bb

begin "Names and CAs that clients reject"
ctl setup hosts lock_1 --also 10.0.0.256
expect_text err "warning: 'lock_1' contains an underscore"
expect_text err "warning: '10.0.0.256' is neither"
ctl cert gateway web_1
expect_text err 'underscore'
echo 'peer = 9 node_9:7601 node_9:7600' >lockd.conf
ctl cert nodes lockd.conf
[ ! -s err ] || fail "a warning about a node's name: $(cat err)"
ctl cert nodes lockd.conf --also balancer
echo 'peer = 9 moved:7601 moved:7600' >lockd.conf
ctl cert nodes lockd.conf
expect node:9 hosts moved,balancer
for usage in '' keyUsage=keyCertSign,cRLSign; do
	rm -rf own && mkdir own
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -keyout own/ca.key -out own/ca.crt \
		-subj /CN=Own -days 900 ${usage:+-addext $usage} 2>err || fail "$(cat err)"
	ctl setup hosts n1 --dir own
	warns=$(grep -c 'has no key usage, so clients that verify strictly' err)
	rejects=$(openssl verify -x509_strict -CAfile own/ca.crt own/gateways/n1/gateway.crt 2>&1 | grep -c 'verification failed')
	[ "$warns" = "$rejects" ] && [ "$warns" = $((${#usage} == 0)) ] || fail "'$usage': $warns warnings, $rejects rejections"
done
echo ok
